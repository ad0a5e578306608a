package ft

import (
	"math"
	"math/rand/v2"
	"testing"

	"vermilion/internal/base/num"
	"vermilion/internal/search/expression"
)

func TestRoundAsReply(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	numbers := []float64{math.Copysign(0, -1), math.Inf(1), 1e300, 0.1, 1e-6, 99999999999.95, 999999999999.5}
	for range 10_000 {
		scale := math.Pow10(r.IntN(24) - 20)
		numbers = append(numbers, r.NormFloat64()*scale*1e12, (float64(r.Int64N(1e12))+0.5)*scale)
	}
	for _, f := range numbers {
		want, _ := num.ParseFloat(expression.AppendNumber(nil, f))
		if got := roundAsReply(f); math.Float64bits(got) != math.Float64bits(want) {
			t.Fatalf("roundAsReply(%v) = %v, want %v", f, got, want)
		}
	}
}
