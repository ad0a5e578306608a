package geohash

import (
	"math"
	"math/rand/v2"
	"testing"

	"vermilion/internal/testutil/campaign"
)

// searcher returns a function that tells how often a search of the area finds a member at a point.
func searcher(a Area) func(p Point) int {
	ranges, finder := a.Ranges(nil), a.Finder()
	return func(p Point) (times int) {
		bits := Encode(p)
		for _, r := range ranges {
			if r.Min <= bits && bits < r.Max {
				if _, inside := finder.Find(float64(bits)); inside {
					times++
				}
			}
		}
		return times
	}
}

func TestSearchAtTheEdges(t *testing.T) {
	for _, c := range []struct {
		area   Area
		member Point
	}{
		{Area{Center: Point{179.999, 10}, Radius: 200}, Point{180, 10}},
		{Area{Center: Point{-179.999, 10}, Radius: 200}, Point{180, 10}},
		{Area{Center: Point{0, 0}, Radius: 30e6}, Point{180, 10}},
		{Area{Center: Point{180, 10}, Radius: 200}, Point{-179.999, 10}},
		{Area{Center: Point{5, 85.05}, Radius: 200}, Point{5, LatMax}},
		{Area{Center: Point{82.6, 79.8}, Radius: 1188e3}, Point{147.5, 83.6}},
		{Area{Center: Point{0, -90}, Radius: 600e3}, Point{100, -85}},
		{Area{Center: Point{0, 0}, Radius: math.Inf(1)}, Point{180, LatMax}},
		{Polygon([]Point{{-179.9, 1}, {179.9, 1}, {179.9, 1.1}, {-179.9, 1.1}}), Point{0, 1.05}},
	} {
		if times := searcher(c.area)(c.member); times != 1 {
			t.Errorf("%+v finds %v %d times", c.area, c.member, times)
		}
	}
}

// metersBetween is the oracle's distance. It takes the angle between two unit vectors.
func metersBetween(a, b Point) float64 {
	vector := func(p Point) (x, y, z float64) {
		sinLon, cosLon := math.Sincos(p.Lon * math.Pi / 180)
		sinLat, cosLat := math.Sincos(p.Lat * math.Pi / 180)
		return cosLat * cosLon, cosLat * sinLon, sinLat
	}
	ax, ay, az := vector(a)
	bx, by, bz := vector(b)
	cross := math.Hypot(math.Hypot(ay*bz-az*by, az*bx-ax*bz), ax*by-ay*bx)
	return 6372797.560856 * math.Atan2(cross, ax*bx+ay*by+az*bz)
}

// TestSearchesOverTheGlobe compares circles, boxes and polygons of all sizes with a measurement of each member.
func TestSearchesOverTheGlobe(t *testing.T) {
	for seed := range campaign.Seeds(t, 20_000) {
		rng := rand.New(rand.NewPCG(seed, 0))
		coordinate := func(limit float64) float64 { // often at or near the limit
			inset := []float64{0, math.Exp(-15 * rng.Float64()), 0.15 * rng.Float64(), rng.Float64()}[rng.IntN(4)]
			return limit * (1 - inset) * float64(1-2*rng.IntN(2))
		}
		center, size := Point{coordinate(180), coordinate(85.05112878)}, 4e7*math.Exp(-17*rng.Float64()*rng.Float64())
		near := func() Point {
			if rng.IntN(4) == 0 {
				return Point{coordinate(180), coordinate(85.05112878)}
			}
			spread := size / 111e3 * 1.5
			lon := center.Lon + (2*rng.Float64()-1)*spread/math.Cos(center.Lat*math.Pi/180)
			if rng.IntN(4) != 0 {
				lon = math.Remainder(lon, 360)
			}
			return Point{max(-180, min(lon, 180)), max(-85.05112878, min(center.Lat+(2*rng.Float64()-1)*spread, 85.05112878))}
		}
		area := Area{Center: center, Radius: size}
		outsideBy := func(p Point) float64 { return metersBetween(center, p) - size }
		switch rng.IntN(3) {
		case 0:
			area = Area{Center: center, Box: true, Width: 2 * size * rng.Float64(), Height: 2 * size * rng.Float64()}
			outsideBy = func(p Point) float64 {
				corner := Point{center.Lon, p.Lat}
				return max(metersBetween(corner, p)-area.Width/2, metersBetween(corner, center)-area.Height/2)
			}
		case 1:
			a, b := near(), near()
			area = Polygon([]Point{a, {a.Lon, b.Lat}, b, {b.Lon, a.Lat}})
			outsideBy = func(p Point) float64 {
				return 111e3 * max(min(a.Lon, b.Lon)-p.Lon, p.Lon-max(a.Lon, b.Lon), min(a.Lat, b.Lat)-p.Lat, p.Lat-max(a.Lat, b.Lat))
			}
		}
		timesFound := searcher(area)
		for range 50 {
			p := near()
			const tolerance = 1 // meters; a member is stored with less precision
			if by, times := outsideBy(p), timesFound(p); (by < -tolerance && times != 1) || (by > tolerance && times != 0) {
				t.Fatalf("%+v finds %v %d times, which is outside by %v m", area, p, times, by)
			}
		}
	}
}
