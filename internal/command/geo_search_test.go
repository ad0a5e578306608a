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

// Each of these searches finds a member that Redis and 0.1.0 overlook.
func TestGeoStoreReplaysAsLogged(t *testing.T) {
	const places = "GEOADD g 147.5 83.6 north 82.6 79.9 near 180 10 edge 179.9 10 west"
	for search, member := range map[string]string{
		"GEOSEARCHSTORE d g FROMLONLAT 82.6 79.8 BYRADIUS 1188 km": "near",
		"GEORADIUS g 82.6 79.8 1188 km COUNT 2 ANY STORE d":        "near",
		"GEOSEARCHSTORE d g FROMLONLAT 179.999 10 BYBOX 50 50 km":  "west",
		"GEORADIUSBYMEMBER g west 50 km STORE d":                   "west",
	} {
		for _, isImport := range []bool{false, true} {
			r := newRunner(t)
			r.c.MustObey, r.c.W.ImportSource = !isImport, isImport
			r.want(places, ":4|")
			r.want(search, ":1|")
			r.want("ZRANGE d 0 -1", "*1|$4|"+member+"|")
		}
		master := newRunner(t).logged()
		master.want(places, ":4|")
		master.log = nil
		master.want(search, ":2|")
		if got := strings.Join(master.log, "; "); !strings.HasPrefix(got, "DEL d; ZADD d ") {
			t.Errorf("%s propagates %s", search, got)
		}
	}
}

func TestOrdinaryGeoStoreIsPropagatedAsSent(t *testing.T) {
	const search = "GEOSEARCHSTORE d g FROMLONLAT 15 37 BYRADIUS 200 km"
	r := newRunner(t).logged()
	r.want("GEOADD g 13.36 38.11 Palermo 15.08 37.5 Catania", ":2|")
	r.log = nil
	r.want(search, ":2|")
	if got := strings.Join(r.log, "; "); got != search {
		t.Errorf("propagates %s", got)
	}
}
