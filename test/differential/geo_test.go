package differential

import (
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"vermilion/internal/testutil/campaign"
	"vermilion/test/oracle"
)

// region is an area for random geo points, which lie at most spread degrees from its center.
type region struct {
	name             string // key name
	lon, lat, spread float64
}

var regions = []region{
	{"world", 0, 0, 180}, {"country", 13, 42, 5}, {"city", -0.1, 51.5, 0.2}, {"house", 139.7, 35.7, 1e-5},
	{"north", 30, 85, 1}, {"south", -100, -85, 1}, {"dateline", 180, -17, 1}, {"antipodes", -180, 0, 0.01},
}

// point returns a random longitude and latitude in the region.
func (r region) point(random *rand.Rand) []string {
	near := func(middle, limit float64) string {
		degrees := middle + (2*random.Float64()-1)*r.spread
		return strconv.FormatFloat(min(max(degrees, -limit), limit), 'f', -1, 64)
	}
	return []string{near(r.lon, 180), near(r.lat, 85.05)}
}

// center returns an origin for searches in the region.
func (r region) center(random *rand.Rand) []string {
	if r.name == "antipodes" {
		r.lon = 0
	}
	return r.point(random)
}

// fill adds members named "0", "1", ... to the region's key on both servers.
func (r region) fill(t *testing.T, random *rand.Rand, pair *[sides]*oracle.Client, members int) {
	t.Helper()
	add := []string{"GEOADD", r.name}
	for i := range members {
		add = append(append(add, r.point(random)...), strconv.Itoa(i))
	}
	for _, c := range pair {
		c.Must(t, add...)
	}
}

// touchesEdge reports whether the region reaches the date line or comes near a pole, where Redis misses members.
func (r region) touchesEdge() bool {
	return math.Abs(r.lon)+r.spread >= 180 || math.Abs(r.lat)+r.spread > 80
}

// wantSuperset checks that a search finds at least the members that it finds in Redis; see TestDiffGeoEdges.
func wantSuperset(t *testing.T, pair *[sides]*oracle.Client, search []string) {
	t.Helper()
	found := map[string]bool{}
	for _, member := range pair[ours].Must(t, search...).Elems {
		found[string(member.Raw)] = true
	}
	for _, member := range pair[real].Must(t, search...).Elems {
		if !found[string(member.Raw)] {
			t.Fatalf("%q does not find %s", search, member)
		}
	}
}

// TestGeoQueries compares queries for random points and their distances. Distances stored as scores are covered by
// TestDiffStoredDistance.
func TestGeoQueries(t *testing.T) {
	const members, searches = 500, 20
	w := NewHarness(t, 2)
	pair, err := w.conn("")
	if err != nil {
		t.Fatal(err)
	}
	random := rand.New(rand.NewPCG(campaign.Seed(t)+3, 4))
	units := []string{"m", "km", "ft", "mi"}
	for _, r := range regions {
		r.fill(t, random, pair, members)
		var all []string
		for i := range members {
			all = append(all, strconv.Itoa(i))
		}
		steps := []Step{
			{Argv: append([]string{"GEOPOS", r.name}, all...)},
			{Argv: append([]string{"GEOHASH", r.name}, all...)},
		}
		for i := range all {
			steps = append(steps, Step{Argv: []string{"GEODIST", r.name, "0", all[i], units[i%len(units)]}})
		}
		for i := range searches {
			unit, size := units[i%len(units)], strconv.FormatFloat(r.spread*random.Float64()*100_000, 'f', 3, 64)
			for _, shape := range [][]string{{"BYRADIUS", size, unit}, {"BYBOX", size, size, unit}} {
				search := slices.Concat([]string{"GEOSEARCH", r.name, "FROMLONLAT"}, r.center(random), shape)
				search = append(search, "ASC", "WITHDIST", "WITHCOORD", "WITHHASH")
				if r.touchesEdge() {
					wantSuperset(t, pair, search)
				} else {
					steps = append(steps, Step{Argv: search})
				}
			}
		}
		found, err := w.Play(steps)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range found {
			t.Errorf("%s: %.80s\nours: %.300s\nreal: %.300s", r.name, d.Steps[len(d.Steps)-1], d.Ours, d.Real)
		}
	}
}
