package benchmark

import (
	"math"
	"math/rand/v2"
	"testing"
)

func seeded() *rand.Rand { return rand.New(rand.NewPCG(1, 2)) }

func TestPutKey(t *testing.T) {
	for _, c := range []struct {
		key  uint64
		want string
	}{{0, "000000000000"}, {42, "000000000042"}, {999999999999, "999999999999"}, {1_000_000_000_007, "000000000007"}} {
		b := []byte("xxxxxxxxxxxx!")
		putKey(b, c.key)
		if string(b) != c.want+"!" {
			t.Errorf("%d: %s", c.key, b)
		}
	}
}

// TestShapes compares the observed key frequencies of each distribution with the expected ones.
func TestShapes(t *testing.T) {
	const space, draws = 1000, 200_000
	for _, name := range []string{"uniform", "zipf", "zipf:0.5", "gaussian", "gaussian:0.3"} {
		d, err := parseShape(name)
		if err != nil {
			t.Fatal(err)
		}
		d = d.withSpace(space)
		rng, seen := seeded(), [space]int{}
		for range draws {
			seen[d.draw(rng)]++
		}
		expect := expectation(d)
		for _, part := range [][2]int{{0, 1}, {0, 10}, {0, 100}, {0, 500}, {400, 600}, {900, 1000}} {
			got, want := 0.0, 0.0
			for k := part[0]; k < part[1]; k++ {
				got += float64(seen[k]) / draws
				want += expect[k]
			}
			if math.Abs(got-want) > 0.01+0.05*want {
				t.Errorf("%s: keys %d to %d: got frequency %.4f, want %.4f", name, part[0], part[1]-1, got, want)
			}
		}
	}
}

// expectation computes the probability of each key directly.
func expectation(d distribution) []float64 {
	p, sum := make([]float64, d.space), 0.0
	for k := range p {
		switch d.shape {
		case uniform:
			p[k] = 1
		case zipf:
			p[k] = math.Pow(float64(k+1), -d.param)
		case gaussian:
			x := ((float64(k)+0.5)/float64(d.space) - 0.5) / d.param
			p[k] = math.Exp(-x * x / 2)
		}
		sum += p[k]
	}
	for k := range p {
		p[k] /= sum
	}
	return p
}

func TestShapesStayInSmallSpaces(t *testing.T) {
	for _, name := range []string{"uniform", "zipf", "gaussian"} {
		for _, space := range []uint64{0, 1, 2, 3} {
			d, _ := parseShape(name)
			d = d.withSpace(space)
			for rng, i := seeded(), 0; i < 1000; i++ {
				if k := d.draw(rng); k >= max(1, space) {
					t.Fatalf("%s of %d keys: %d", name, space, k)
				}
			}
		}
	}
}

func TestZeta(t *testing.T) {
	const n = 1_000_000
	exact := 0.0
	for i := 1; i <= n; i++ {
		exact += math.Pow(float64(i), -0.99)
	}
	if got := zeta(n, 0.99); math.Abs(got-exact) > 1e-6 {
		t.Errorf("%v, want %v", got, exact)
	}
}

func TestParseShapeRefuses(t *testing.T) {
	for _, text := range []string{"", "pareto", "zipf:", "zipf:0", "zipf:1", "zipf:NaN", "gaussian:x", "uniform:0.5"} {
		if _, err := parseShape(text); err == nil {
			t.Errorf("parsing %q succeeded, want an error", text)
		}
	}
}
