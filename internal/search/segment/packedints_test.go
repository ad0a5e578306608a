package segment

import (
	"math/rand/v2"
	"slices"
	"testing"

	"vermilion/internal/testutil/campaign"
)

func TestPackedIntsOfAllWidths(t *testing.T) {
	r := rand.New(rand.NewPCG(campaign.Seed(t)+1, 1))
	for width := range 33 {
		for _, n := range []int{0, 1, 31, 32, 33, 1000} {
			span := uint64(1) << width
			base := uint32(r.Uint64N(1<<32 - span + 1))
			var all PackedInts
			for range n {
				all.add(base + uint32(r.Uint64N(span)))
			}
			compact, extended := all.compact(), NewPackedInts(n, base, base+uint32(span-1))
			for tok := range slices.Chunk(all.words, 1+r.IntN(7)) {
				extended.Extend(tok)
			}
			for i, want := range all.words {
				if compact.At(i) != want || extended.At(i) != want || all.At(i) != want {
					t.Fatalf("%d bits: number %d of %d is %d, want %d", width, i, n, compact.At(i), want)
				}
			}
			if maxWords := (n*max(1, width) + 31) / 32; compact.n != n || len(compact.words) > maxWords {
				t.Errorf("%d numbers of %d bits became %d in %d words", n, width, compact.n, len(compact.words))
			}
		}
	}
}
