package doubledouble

import (
	"math/big"
	"math/rand/v2"
	"testing"
)

func exact(x Float) *big.Float {
	sum := new(big.Float).SetPrec(400).SetFloat64(x.Hi)
	return sum.Add(sum, big.NewFloat(x.Lo))
}

// TestPrecision compares each operation with math/big. The relative error must be below 2^-100.
func TestPrecision(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 1000 {
		a, b := r.Float64()+0.5, r.Float64()+0.5
		x, y := Product(a, 1+r.Float64()), Product(b, 1+r.Float64())
		for name, c := range map[string]struct {
			got  Float
			want *big.Float
		}{
			"Sum":             {Sum(a, b), new(big.Float).Add(exact(Of(a)), exact(Of(b)))},
			"Product":         {Product(a, b), new(big.Float).Mul(exact(Of(a)), exact(Of(b)))},
			"Add":             {x.Add(y), new(big.Float).Add(exact(x), exact(y))},
			"Mul":             {x.Mul(y), new(big.Float).Mul(exact(x), exact(y))},
			"MulUnnormalized": {x.MulUnnormalized(y), new(big.Float).Mul(exact(x), exact(y))},
			"Div":             {x.Div(y), new(big.Float).Quo(exact(x), exact(y))},
		} {
			diff := new(big.Float).Sub(exact(c.got), c.want)
			if diff.Quo(diff, c.want).Abs(diff).Cmp(big.NewFloat(0x1p-100)) > 0 {
				t.Fatalf("%s: got %v, want %v", name, c.got, c.want)
			}
		}
	}
}
