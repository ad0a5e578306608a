package geohash

import (
	"math"
	"math/rand/v2"
	"testing"

	"vermilion/internal/testutil/campaign"
)

// TestDistanceOfInvalidPoints checks that the coordinates from a search expression cannot cause a panic.
func TestDistanceOfInvalidPoints(t *testing.T) {
	values := []float64{0, 2, 91, -500, 1e9, 1e308, math.Inf(1), math.NaN()}
	for _, lon := range values {
		for _, lat := range values {
			if d := Distance(Point{Lon: lon, Lat: lat}, Point{Lon: 1, Lat: 2}); d < 0 {
				t.Errorf("the distance of (%v, %v) is %v", lon, lat, d)
			}
		}
	}
}

// TestEncode checks that a point round-trips to within one cell.
func TestEncode(t *testing.T) {
	r := rand.New(rand.NewPCG(campaign.Seed(t)+1, 2))
	for range 10_000 {
		p := Point{(r.Float64()*2 - 1) * LonMax, (r.Float64()*2 - 1) * LatMax}
		bits := Encode(p)
		got := Decode(bits)
		if math.Abs(got.Lon-p.Lon) > 3e-6 || math.Abs(got.Lat-p.Lat) > 3e-6 {
			t.Fatalf("%v became %v", p, got)
		}
		if again := Encode(got); again != bits {
			t.Fatalf("%v: %x, then %x", p, bits, again)
		}
	}
}

// TestText checks the standard example geohash, at the tip of Jutland.
func TestText(t *testing.T) {
	if got := string(AppendText(nil, Point{10.40744, 57.64911})); got != "u4pruydqqv0" {
		t.Error(got)
	}
}

// TestRangesCover checks that every point of an area is in exactly one of its ranges, and that its Finder accepts the
// point.
func TestRangesCover(t *testing.T) {
	r := rand.New(rand.NewPCG(campaign.Seed(t)+3, 4))
	for range 2000 {
		a := Area{Center: Point{r.Float64()*240 - 120, r.Float64()*120 - 60}, Box: r.IntN(2) == 0}
		size := math.Exp(r.Float64() * math.Log(2e6)) // 1 m to 2000 km
		a.Radius, a.Width, a.Height = size, size*(0.1+r.Float64()), size*(0.1+r.Float64())
		ranges, inside, finder := a.Ranges(nil), a.containsFunc(), a.Finder()
		for range 50 {
			degrees := size / 111_000
			p := Decode(Encode(Point{
				clamp(a.Center.Lon+(r.Float64()*4-2)*degrees, LonMax), clamp(a.Center.Lat+(r.Float64()*2-1)*degrees, LatMax),
			}))
			in, bits := 0, Encode(p)
			if _, found := finder.Find(float64(bits)); found != inside(p) {
				t.Fatalf("%+v: %v is found: %t", a, p, found)
			}
			if !inside(p) {
				continue
			}
			for _, rg := range ranges {
				if rg.Min <= bits && bits < rg.Max {
					in++
				}
			}
			if in != 1 {
				t.Fatalf("%+v: %v is in %d of the ranges %v", a, p, in, ranges)
			}
		}
	}
}

func TestDistance(t *testing.T) {
	palermo, catania := Point{13.361389, 38.115556}, Point{15.087269, 37.502669}
	if d := Distance(palermo, catania); math.Abs(d-166274.2578) > 1e-4 {
		t.Error(d)
	}
	if d := Distance(palermo, palermo); d != 0 {
		t.Error(d)
	}
}

// TestHaversine checks the documented precision, for distances from millimeters to half the globe.
func TestHaversine(t *testing.T) {
	r := rand.New(rand.NewPCG(9, 8))
	for range 100_000 {
		a := Point{(r.Float64()*2 - 1) * LonMax / 2, (r.Float64()*2 - 1) * LatMax}
		b := Point{a.Lon + (r.Float64()*2-1)*180*math.Exp(-20*r.Float64()), a.Lat * r.Float64()}
		if r.IntN(2) == 0 {
			b.Lat = a.Lat + (a.Lon-b.Lon)/3
		}
		if !b.Valid() {
			continue
		}
		half := math.Sin(Distance(a, b) / (2 * earthRadius))
		center := NewCenter(a)
		if got, want := center.Haversine(b), half*half; math.Abs(got-want) > 1e-13*want {
			t.Fatalf("%v to %v: %v, not %v, which is %v more", a, b, got, want, got/want-1)
		}
	}
}

// TestApproxDistance checks the documented precision, for nearby and antipodal points.
func TestApproxDistance(t *testing.T) {
	r := rand.New(rand.NewPCG(7, 8))
	for range 100_000 {
		a := Point{(r.Float64()*2 - 1) * LonMax, (r.Float64()*2 - 1) * LatMax}
		b := Point{(r.Float64()*2 - 1) * LonMax, (r.Float64()*2 - 1) * LatMax}
		switch near := math.Exp(-20 * r.Float64()); r.IntN(3) {
		case 0:
			b = Point{a.Lon + near, a.Lat - near*r.Float64()}
		case 1:
			b = Point{a.Lon + 180 - near, -a.Lat + near}
		}
		if got, want := ApproxDistance(a, b), Distance(a, b); math.Abs(got-want) > 1e-13*want {
			t.Fatalf("%v to %v: %v, not %v", a, b, got, want)
		}
	}
}

func BenchmarkDistance(b *testing.B) {
	x, y := Point{15, 37}, Point{13, 38}
	for name, distance := range map[string]func(a, b Point) float64{"exact": Distance, "about": ApproxDistance} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				distance(x, y)
			}
		})
	}
}

func BenchmarkInside(b *testing.B) {
	a := Area{Center: Point{15, 37}, Radius: 1e6}
	inside, p := a.containsFunc(), Encode(Point{13, 38})
	for b.Loop() {
		inside(Decode(p))
	}
}
