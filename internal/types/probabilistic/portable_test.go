package probabilistic

import (
	"math"
	"testing"

	"pgregory.net/rapid"
)

func TestPortableMath(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		x := rapid.Float64Range(1e-17, 1e17).Draw(t, "x")
		if got, want := portableLog(x), math.Log(x); math.Abs(got-want) > 1e-15*math.Abs(want) {
			t.Errorf("portableLog(%v) = %v, want %v", x, got, want)
		}
		base, n := rapid.Float64Range(0.5, 1).Draw(t, "base"), rapid.Uint32Range(0, 1000).Draw(t, "n")
		if got, want := portablePow(base, n), math.Pow(base, float64(n)); math.Abs(got-want) > 1e-12*want {
			t.Errorf("portablePow(%v, %d) = %v, want %v", base, n, got, want)
		}
	})
}
