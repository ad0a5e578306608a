package geohash

import (
	"math"
	"math/big"
	"math/rand/v2"
	"testing"
)

// taylorSin returns the sine of x to 200 bits, or the cosine.
func taylorSin(x *big.Float, cosine bool) *big.Float {
	next := func() *big.Float { return new(big.Float).SetPrec(300) }
	square := next().Mul(x, x)
	term, n := next().Set(x), int64(1)
	if cosine {
		term, n = next().SetInt64(1), 0
	}
	result := next().Set(term)
	for range 40 {
		term.Mul(term, square)
		term.Quo(term, next().SetInt64(-(n+1)*(n+2)))
		result.Add(result, term)
		n += 2
	}
	return result
}

func exact(x float64) *big.Float { return new(big.Float).SetPrec(300).SetFloat64(x) }

// TestRounding checks that the results are correctly rounded.
func TestRounding(t *testing.T) {
	random := rand.New(rand.NewPCG(5, 6))
	for range 500 {
		tiny := math.Exp(-35 * random.Float64())
		for _, x := range []float64{math.Pi * random.Float64(), math.Pi - tiny, tiny, -tiny} {
			if want, _ := taylorSin(exact(x), false).Float64(); sin(x) != want {
				t.Fatalf("sin(%v) = %v, want %v", x, sin(x), want)
			}
		}
		for _, x := range []float64{math.Pi / 2 * random.Float64(), -tiny} {
			if want, _ := taylorSin(exact(x), true).Float64(); cos(x) != want {
				t.Fatalf("cos(%v) = %v, want %v", x, cos(x), want)
			}
		}
		for _, x := range []float64{random.Float64(), 1 - tiny, tiny} {
			got := asin(x)
			below, above := exact(math.Nextafter(got, -1)), exact(math.Nextafter(got, 2))
			half := exact(0.5)
			low, high := below.Add(below, exact(got)), above.Add(above, exact(got)) // twice the rounding boundaries
			if (got != math.Pi/2 && taylorSin(high.Mul(high, half), false).Cmp(exact(x)) < 0) ||
				taylorSin(low.Mul(low, half), false).Cmp(exact(x)) > 0 {
				t.Fatalf("asin(%v) = %v, want the correctly rounded value", x, got)
			}
		}
	}
	if sin(0) != 0 || cos(0) != 1 || asin(0) != 0 || asin(1) != math.Pi/2 {
		t.Error(sin(0), cos(0), asin(0), asin(1))
	}
}
