package ft_test

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/campaign"
)

// blob encodes numbers that the element type holds exactly.
func blob(elementType string, numbers ...float64) string {
	var b []byte
	for _, x := range numbers {
		switch bits := math.Float32bits(float32(x)); elementType {
		case "FLOAT64":
			b = binary.LittleEndian.AppendUint64(b, math.Float64bits(x))
		case "FLOAT32":
			b = binary.LittleEndian.AppendUint32(b, bits)
		case "BFLOAT16":
			b = binary.LittleEndian.AppendUint16(b, uint16(bits>>16))
		default:
			half := max(0, min(int(bits>>23&0xff)-127+15, 31))<<10 | int(bits>>13&0x3ff)
			b = binary.LittleEndian.AppendUint16(b, uint16(bits>>16&0x8000)|uint16(half))
		}
	}
	return string(b)
}

func indexingFailures(c *servertest.Client) string {
	_, rest, _ := strings.Cut(servertest.Flat(c.Do("FT.INFO", "i")), "hash_indexing_failures ")
	return strings.Fields(rest)[0][1:]
}

// foundKeys returns the keys that FT.SEARCH finds in the index i, in its order.
func foundKeys(c *servertest.Client, query string, options ...string) (keys []string) {
	c.T.Helper()
	reply := c.Do(append([]string{"FT.SEARCH", "i", query, "NOCONTENT", "LIMIT", "0", "100"}, options...)...)
	if reply.IsError() {
		c.T.Fatalf("%s: %s", query, reply.Str)
	}
	for _, key := range reply.Elems[1:] {
		keys = append(keys, key.Str)
	}
	return keys
}

func TestVectorsThatAreNotFinite(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		wantOK(c, "FT.CREATE i SCORE_FIELD __score SCHEMA t TEXT v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC COSINE")
		east, empty := blob("FLOAT32", 1, 0), blob("FLOAT32", math.NaN(), math.NaN())
		c.Do("HSET", "east", "v", east)
		c.Do("HSET", "empty", "v", empty)
		c.Do("HSET", "north", "v", blob("FLOAT32", 0, 1))
		c.Do("HSET", "overrated", "t", "x", "__score", "inf")
		got := foundKeys(c, "*=>[KNN 1 @v $q]", "PARAMS", "2", "q", east, "DIALECT", "2")
		if failures := indexingFailures(c); !slices.Equal(got, []string{"east"}) || failures != "2" {
			t.Errorf("got %q and %s failures", got, failures)
		}
		for _, command := range [][]string{
			{"FT.SEARCH", "i", "*=>[KNN 1 @v $q]", "DIALECT", "2"}, {"FT.AGGREGATE", "i", "*=>[KNN 1 @v $q]", "DIALECT", "2"},
			{"FT.SEARCH", "i", "@v:[VECTOR_RANGE 1 $q]", "DIALECT", "2"}, {"FT.HYBRID", "i", "SEARCH", "x", "VSIM", "@v", "$q"},
		} {
			if r := c.Do(append(command, "PARAMS", "2", "q", empty)...); !r.IsError() || !strings.Contains(r.Str, "NaN") {
				t.Errorf("%q: got %s", command, servertest.Flat(r))
			}
		}
	})
}

// trueDistance is the oracle's metric.
func trueDistance(metric string, a, b []float64) float64 {
	var squares, dot, normA, normB float64
	for i := range a {
		squares, dot = squares+(a[i]-b[i])*(a[i]-b[i]), dot+a[i]*b[i]
		normA, normB = math.Hypot(normA, a[i]), math.Hypot(normB, b[i])
	}
	switch {
	case metric == "L2":
		return squares
	case metric == "IP" || dot == 0:
		return 1 - dot
	}
	return 1 - dot/normA/normB
}

// TestNeighborsAmongOddVectors compares KNN with a sort of all vectors, some of which have odd components.
func TestNeighborsAmongOddVectors(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		for seed := range campaign.Seeds(t, 360) {
			elementType := []string{"FLOAT32", "FLOAT64", "FLOAT16", "BFLOAT16"}[seed%4]
			metric, algorithm := []string{"L2", "IP", "COSINE"}[seed/4%3], []string{"FLAT", "HNSW"}[seed/12%2]
			wantOK(c, fmt.Sprintf("FLUSHALL|FT.CREATE i SCHEMA g TAG v VECTOR %s 6 TYPE %s DIM 3 DISTANCE_METRIC %s",
				algorithm, elementType, metric))
			checkNeighbors(t, c, rand.New(rand.NewPCG(seed, 0)), elementType, metric)
		}
	})
}

func checkNeighbors(t *testing.T, c *servertest.Client, rng *rand.Rand, elementType, metric string) {
	odd := []float64{math.NaN(), math.Inf(1), math.Inf(-1), 0, math.Copysign(0, -1), 0x1p-14, 0x1p15}
	if elementType != "FLOAT16" {
		odd = append(odd, 0x1p-100, 0x1.fp127, -0x1.fp127)
	}
	if elementType == "FLOAT64" {
		odd = append(odd, 0x1p-700, 0x1p700)
	}
	vector := func(oddPercent int) (v []float64) {
		for range 3 {
			if v = append(v, float64(rng.IntN(65)-32)/8); rng.IntN(100) < oddPercent {
				v[len(v)-1] = odd[rng.IntN(len(odd))]
			}
		}
		return v
	}
	query, distances, failures := vector(0), map[string]float64{}, 0
	for i := range 60 {
		v := vector([]int{0, 30, 100}[rng.IntN(3)])
		c.Do("HSET", strconv.Itoa(i), "g", "all", "v", blob(elementType, v...))
		if slices.ContainsFunc(v, func(x float64) bool { return math.IsNaN(x) || math.IsInf(x, 0) }) {
			failures++
		} else {
			distances[strconv.Itoa(i)] = trueDistance(metric, query, v)
		}
	}
	if got := indexingFailures(c); got != strconv.Itoa(failures) {
		t.Errorf("%s: got %s failures, want %d", elementType, got, failures)
	}
	for _, filter := range []string{"*", "@g:{all}"} {
		k := 1 + rng.IntN(20)
		found := foundKeys(c, fmt.Sprintf("%s=>[KNN %d @v $q]", filter, k), "PARAMS", "2", "q", blob(elementType, query...),
			"DIALECT", "2")
		if len(found) != k {
			t.Fatalf("%s %s: got %d of %d neighbors", elementType, metric, len(found), k)
		}
		for key, distance := range distances {
			if slices.Contains(found, key) || math.Abs(distance) > 1e37 { // a float32 cannot order such distances
				continue
			}
			for _, other := range found {
				if d, ok := distances[other]; !ok || d > distance+0.02*max(1, math.Abs(distance)) {
					t.Fatalf("%s %s: %s at %v hides %s at %v", elementType, metric, other, d, key, distance)
				}
			}
		}
	}
}

func TestFailingIndexFilter(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		c.Do("FT.CREATE", "i", "FILTER", "@age * 12 > 200", "SCHEMA", "name", "TEXT")
		wantOK(c, "HSET adult age 30|HSET child age 3|HSET typo age thirty|SET string x")
		if got, failures := foundKeys(c, "*"), indexingFailures(c); !slices.Equal(got, []string{"adult"}) || failures != "1" {
			t.Errorf("got %q and %s failures", got, failures)
		}
	})
}

func TestGeoFieldAtTheEdges(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		wantOK(c, "FT.CREATE i SCHEMA p GEO|HSET line p 180,10|HSET north p 147.5,83.6")
		for area, key := range map[string]string{"179.999 10 200 m": "line", "82.6 79.8 1188 km": "north", "0 90 800 km": "north"} {
			if got := foundKeys(c, "@p:["+area+"]"); !slices.Equal(got, []string{key}) {
				t.Errorf("%s: got %q, want %s", area, got, key)
			}
		}
	})
}

// A synonym is stored as it was given, so one from a release that split fewer words is like a new one.
func TestSynonymsFollowTokenizer(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		wantOK(c, "FT.CREATE i SCHEMA t TEXT|FT.SYNUPDATE i g L’auto voiture auto\u00admobile")
		for key, text := range map[string]string{"a": "voici l’auto", "b": "une voiture", "c": "automobile", "d": "auto"} {
			c.Do("HSET", key, "t", text)
		}
		for range 2 {
			for _, query := range []string{"voiture", "l’auto", "@t:L’AUTO", "auto\u00admobile"} {
				for _, dialect := range []string{"1", "2"} {
					got := foundKeys(c, query, "DIALECT", dialect)
					if slices.Sort(got); !slices.Equal(got, []string{"a", "b", "c"}) {
						t.Errorf("%s in dialect %s: got %q", query, dialect, got)
					}
				}
			}
			if got := foundKeys(c, "l’auto", "VERBATIM"); !slices.Equal(got, []string{"a"}) {
				t.Errorf("VERBATIM: got %q", got)
			}
			wantOK(c, "DEBUG RELOAD")
		}
	})
}

func TestSplitSynonymsMatchNothingUnrelated(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		c.Do("HSET", "d", "t", "vitamin c for the sales department in new york: 5 net, auto l, let s")
		for _, options := range []string{"", "NOOFFSETS "} {
			wantOK(c, "FT.CREATE i "+options+"SCHEMA t TEXT")
			for _, synonym := range []string{
				"c++", "c#", ".net", "vitamin a", "IT department", "new york", "new-york",
				"5€", "¿net", "it’s", "l’auto",
			} {
				c.Do("FT.SYNUPDATE", "i", synonym, synonym, "other")
				if got := foundKeys(c, "other"); len(got) != 0 {
					t.Fatalf("%s%s matches %q", options, synonym, got)
				}
			}
			wantOK(c, "FT.DROPINDEX i")
		}
	})
}
