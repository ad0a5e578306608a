package command

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/testutil/campaign"
)

// TestNearestOfMany checks that COUNT returns a prefix of the unlimited result, including when distances tie.
func TestNearestOfMany(t *testing.T) {
	r := newRunner(t)
	rng := rand.New(rand.NewPCG(campaign.Seed(t)+1, 2))
	for i := range 2 * maxRetainedHits {
		lon, lat := fmt.Sprint(2+float64(rng.IntN(20))/100), fmt.Sprint(48+float64(rng.IntN(20))/100)
		r.do("GEOADD", "k", lon, lat, "place:"+strconv.Itoa(i))
	}
	for _, order := range []string{"ASC", "DESC"} {
		search := []string{"GEOSEARCH", "k", "FROMLONLAT", "2.1", "48.1", "BYRADIUS", "10", "km", order}
		_, all, _ := strings.Cut(r.do(search...), "\r\n")
		for _, count := range []int{1, 2, 10, maxPartialSort, maxPartialSort + 1, 300} {
			_, some, _ := strings.Cut(r.do(append(search, "COUNT", strconv.Itoa(count))...), "\r\n")
			want := strings.Join(strings.SplitAfter(all, "\r\n")[:min(2*count, strings.Count(all, "\r\n"))], "")
			if some != want {
				t.Errorf("%s COUNT %d: %q, want %q", order, count, some, want)
			}
		}
	}
}
