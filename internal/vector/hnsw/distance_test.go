package hnsw

import (
	"encoding/hex"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/base/float16"
)

var (
	codesByName   = map[string]ElementType{"FP32": FP32, "FP64": FP64, "FP16": FP16}
	metricsByName = map[string]Metric{"COSINE": Cosine, "L2": L2, "IP": IP}
)

// TestDistancesMatchRedis compares distances with recorded replies of Redis Search.
func TestDistancesMatchRedis(t *testing.T) {
	text, err := os.ReadFile("testdata/distances.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		if line[0] == '#' {
			continue
		}
		f := strings.Fields(line)
		vector, _ := hex.DecodeString(f[2])
		query, _ := hex.DecodeString(f[3])
		want, err := strconv.ParseFloat(f[4], 64)
		if err != nil {
			t.Fatal(err)
		}
		o := Options{Type: codesByName[f[0]], Metric: metricsByName[f[1]], Dim: 1}
		o.Dim = len(vector) / vectorBytes(o)
		g := New(o)
		d := float64(g.Distance(g.Add(vector), query))
		if math.Abs(d-want) > 1e-6*max(math.Abs(want), 1e-3) {
			t.Errorf("%v: %v", f, d)
		}
		g.Close()
	}
}

// convert returns v as an input vector of the given element type, and the values that this vector represents.
func convert(v []float32, c ElementType) (vector []byte, numbers []float64) {
	for _, x := range v {
		switch c {
		case FP16:
			h := float16.Encode(x)
			vector, x = append(vector, byte(h), byte(h>>8)), float16.Decode(h)
		case BF16:
			h := float16.EncodeBFloat(x)
			vector, x = append(vector, byte(h), byte(h>>8)), float16.DecodeBFloat(h)
		case INT8:
			x = float32(math.Round(float64(min(max(x*30, -128), 127))))
			vector = append(vector, byte(int8(x)))
		case UINT8:
			x = float32(math.Round(float64(min(max(x*30+128, 0), 255))))
			vector = append(vector, byte(x))
		case FP64:
			for b, i := math.Float64bits(float64(x)), 0; i < 64; i += 8 {
				vector = append(vector, byte(b>>i))
			}
		default:
			vector = append(vector, Float32Bytes([]float32{x})...)
		}
		numbers = append(numbers, float64(x))
	}
	return vector, numbers
}

// metricsOf returns the metrics that an element type supports.
func metricsOf(c ElementType) []Metric {
	if c == Q8 || c == BIN {
		return []Metric{Angle}
	}
	return []Metric{Angle, Cosine, L2, IP}
}

// TestDistances checks the distances of all element types and metrics against their formulas.
func TestDistances(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 3))
	for code := FP32; code <= UINT8; code++ {
		if code == Q8 || code == BIN {
			continue
		}
		for _, metric := range metricsOf(code) {
			for _, dim := range []int{1, 7, 16, 100, 1000} {
				a, x := convert(randomVector(r, dim), code)
				b, y := convert(randomVector(r, dim), code)
				var products, squares, xx, yy float64
				for i := range x {
					products += x[i] * y[i]
					squares += (x[i] - y[i]) * (x[i] - y[i])
					xx, yy = xx+x[i]*x[i], yy+y[i]*y[i]
				}
				want, rounding := 1-products/math.Sqrt(xx*yy), 1e-6
				switch {
				case metric == L2:
					want, rounding = squares, 4e-6*squares
				case metric == IP:
					want, rounding = 1-products, 1e-6*(1+math.Sqrt(xx*yy))
				case code == FP16:
					rounding = 1.0 / (1 << 9)
				case code == BF16:
					rounding = 1.0 / (1 << 6)
				}
				g := New(Options{Dim: dim, Type: code, Metric: metric})
				n := g.Add(a)
				m := g.Add(b)
				name := fmt.Sprintf("code %d, metric %d, %d dimensions", code, metric, dim)
				if d := float64(g.Distance(n, b)); math.Abs(d-want) > rounding {
					t.Errorf("%s: %v instead of %v", name, d, want)
				}
				if d := float64(g.DistanceBetween(n, m)); math.Abs(d-want) > rounding {
					t.Errorf("%s: between nodes %v instead of %v", name, d, want)
				}
				g.Close()
			}
		}
	}
}

// TestRecallByMetric compares searches with exact results, including on rescaled data and on vectors of very different
// lengths.
func TestRecallByMetric(t *testing.T) {
	const dim = 24
	for _, c := range []struct {
		ElementType
		Metric
		unit, growth float64
	}{
		{FP32, Cosine, 1, 0}, {FP32, L2, 1, 0}, {FP32, L2, 1e-5, 0}, {FP32, L2, 1e5, 0}, {FP32, IP, 1, 0},
		{FP32, IP, 1, 3}, {FP16, L2, 1, 0}, {BF16, Cosine, 1, 0}, {FP64, L2, 1e-9, 0}, {INT8, Cosine, 1, 0},
		{INT8, IP, 1, 0}, {UINT8, L2, 1, 0},
	} {
		g := New(Options{Dim: dim, Type: c.ElementType, Metric: c.Metric})
		vectorOf := func(v []float32, i int) []byte {
			for j := range v {
				v[j] *= float32(c.unit * math.Exp(c.growth*float64(i%100)/100))
			}
			vector, _ := convert(v, c.ElementType)
			return vector
		}
		for i, v := range hardVectors(2400/slowness, dim, 1) {
			g.Add(vectorOf(v, i))
		}
		g.Link(2400)
		g.check(t)
		found, wanted := 0, 0
		for i, v := range hardVectors(50, dim, 2) {
			q := vectorOf(v, i)
			hits := g.Search(nil, q, 10, 60, nil)
			for _, h := range g.SearchExact(nil, q, 10, nil) {
				wanted++
				if slices.Contains(hits, h) {
					found++
				}
			}
		}
		if found < wanted*93/100 {
			t.Errorf("%+v: %d of %d were found", c, found, wanted)
		}
		g.Close()
	}
}
