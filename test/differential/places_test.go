package differential

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"vermilion/internal/testutil/campaign"
	"vermilion/test/oracle"
)

// region is where random places are: at most spread degrees from its middle.
type region struct {
	name             string // of the key
	lon, lat, spread float64
}

var regions = []region{
	{"world", 0, 0, 180}, {"country", 13, 42, 5}, {"city", -0.1, 51.5, 0.2}, {"house", 139.7, 35.7, 1e-5},
	{"north", 30, 85, 1}, {"south", -100, -85, 1}, {"dateline", 180, -17, 1}, {"antipodes", -180, 0, 0.01},
}

// place is a random longitude and latitude of the region.
func (r region) place(random *rand.Rand) []string {
	near := func(middle, limit float64) string {
		degrees := middle + (2*random.Float64()-1)*r.spread
		return strconv.FormatFloat(min(max(degrees, -limit), limit), 'f', -1, 64)
	}
	return []string{near(r.lon, 180), near(r.lat, 85.05)}
}

// center is a place from which the region is searched.
func (r region) center(random *rand.Rand) []string {
	if r.name == "antipodes" {
		r.lon = 0
	}
	return r.place(random)
}

// fill adds members to the region's key on both sides: "0", "1" ...
func (r region) fill(t *testing.T, random *rand.Rand, pair *[sides]*oracle.Client, members int) {
	t.Helper()
	add := []string{"GEOADD", r.name}
	for i := range members {
		add = append(append(add, r.place(random)...), strconv.Itoa(i))
	}
	for _, c := range pair {
		c.Must(t, add...)
	}
}

// TestPlaces asks for random places and their distances, in every form but that of scores (TestDiffStoredDistance).
func TestPlaces(t *testing.T) {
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
				steps = append(steps, Step{Argv: append(search, "ASC", "WITHDIST", "WITHCOORD", "WITHHASH")})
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
