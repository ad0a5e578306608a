package geohash

import (
	"math"
	"slices"
)

// Area is a search area: a circle, an axis-aligned rectangle, or a polygon.
type Area struct {
	Center        Point
	Radius        float64 // in meters; for a polygon, the radius of a bounding circle
	Width, Height float64 // size of a rectangle, in meters
	Box           bool    // whether the area is a rectangle
	Vertices      []Point // nil unless the area is a polygon

	// Estimated limits a search to the cells that Redis searches, which miss some members near a pole and at the edges
	// of the grid. Logs hold commands that have stored such results, so what it finds must never change.
	Estimated bool
}

// Polygon returns the area enclosed by at least three vertices. Its center is the spherical centroid of the vertices.
// Its edges are straight lines in longitude and latitude.
func Polygon(vertices []Point) Area {
	var x, y, z float64
	for _, v := range vertices {
		lon, lat := radians(v.Lon), radians(v.Lat)
		x += math.Cos(lat) * math.Cos(lon)
		y += math.Cos(lat) * math.Sin(lon)
		z += math.Sin(lat)
	}
	a := Area{Vertices: vertices, Center: Point{degrees(math.Atan2(y, x)), degrees(math.Atan2(z, math.Sqrt(x*x+y*y)))}}
	low, high := a.bounds()
	for _, corner := range [...]Point{low, high, {low.Lon, high.Lat}, {high.Lon, low.Lat}} {
		a.Radius = max(a.Radius, Distance(a.Center, corner))
	}
	return a
}

// polygonContains reports whether p is inside the polygon, by ray casting: a ray from p to the east must cross an odd
// number of edges.
func (a *Area) polygonContains(p Point) (inside bool) {
	from := a.Vertices[len(a.Vertices)-1]
	for _, to := range a.Vertices {
		if (to.Lat > p.Lat) != (from.Lat > p.Lat) && p.Lon < (from.Lon-to.Lon)*(p.Lat-to.Lat)/(from.Lat-to.Lat)+to.Lon {
			inside = !inside
		}
		from = to
	}
	return inside
}

// Range is the half-open interval [Min, Max) of geohashes.
type Range struct{ Min, Max uint64 }

// containsFunc returns a function that reports whether a point is in the area.
func (a *Area) containsFunc() func(p Point) bool {
	switch {
	case a.Vertices != nil:
		return a.polygonContains
	case a.Box:
		return func(p Point) bool {
			return latDistance(p.Lat, a.Center.Lat) <= a.Height/2 &&
				a.circleAround(Point{a.Center.Lon, p.Lat}, a.Width/2).contains(p)
		}
	}
	return a.circleAround(a.Center, a.Radius).contains
}

// Center is a point with precomputed values, for measuring many distances from it.
type Center struct {
	Point
	lon, lat, cos float64 // coordinates in radians, and the cosine of the latitude
}

// NewCenter returns the Center for p.
func NewCenter(p Point) Center {
	lat := radians(p.Lat)
	return Center{Point: p, lon: radians(p.Lon), lat: lat, cos: math.Cos(lat)}
}

// Haversine returns the haversine of the central angle between c and p, which increases with their distance. The
// relative error is below 1e-13. It is much faster than Distance.
func (c *Center) Haversine(p Point) float64 {
	lat := radians(p.Lat)
	u, v := quickSin((lat-c.lat)/2), quickSin((radians(p.Lon)-c.lon)/2)
	return u*u + c.cos*math.Cos(lat)*v*v
}

// circle tests whether points lie within a radius of a center. It compares the haversine of a point's distance with the
// haversine of the radius, which is fast. It computes the exact Distance only for points very near the boundary.
type circle struct {
	Center
	radius float64 // meters
	// haversine of the central angle of the radius; 0 if the radius is too large for an accurate comparison
	haversine float64
	estimated bool // see Area.Estimated
}

func (a *Area) circleAround(center Point, radius float64) *circle {
	c := &circle{Center: NewCenter(center), radius: radius, estimated: a.Estimated}
	if angle := radius / (2 * earthRadius); angle < 1 {
		sin := quickSin(angle)
		c.haversine = sin * sin
	}
	return c
}

// contains reports whether the Distance from the center to p is at most the radius.
func (c *circle) contains(p Point) bool {
	const margin = 1e-5 // relative tolerance
	if earthRadius*math.Abs(radians(p.Lat)-c.lat) > c.radius*(1+margin) {
		return false
	}
	if c.haversine != 0 {
		haversine := c.Haversine(p)
		if math.Abs(haversine-c.haversine) > c.haversine*margin {
			return haversine < c.haversine
		}
	}
	if c.estimated {
		return distance(c.Point, p, math.Inf(1)) <= c.radius
	}
	return Distance(c.Point, p) <= c.radius
}

// quickSin returns the sine of x, with a small error in the last digits.
func quickSin(x float64) float64 {
	if math.Abs(x) > 0.1 {
		return math.Sin(x)
	}
	square := x * x // multiply by reciprocals below, because division is slow
	return x * (1 - square*(1./6)*(1-square*(1./20)*(1-square*(1./42))))
}

// bounds returns the southwest and northeast corners of the area's bounding box, as Redis estimates it. That decides
// the order of the cells, but can be too small; see enclosure.
func (a *Area) bounds() (min, max Point) {
	if a.Vertices != nil {
		min, max = a.Vertices[0], a.Vertices[0]
		for _, v := range a.Vertices {
			min = Point{math.Min(min.Lon, v.Lon), math.Min(min.Lat, v.Lat)}
			max = Point{math.Max(max.Lon, v.Lon), math.Max(max.Lat, v.Lat)}
		}
		return min, max
	}
	height, width := a.Radius, a.Radius
	if a.Box {
		height, width = a.Height/2, a.Width/2
	}
	lat := degrees(height / earthRadius)
	polewardLat := a.Center.Lat + lat // the latitude nearest the pole, where the area spans the most longitude
	if a.Center.Lat < 0 {
		polewardLat = a.Center.Lat - lat
	}
	lon := degrees(width / earthRadius / math.Cos(radians(polewardLat)))
	return Point{a.Center.Lon - lon, a.Center.Lat - lat}, Point{a.Center.Lon + lon, a.Center.Lat + lat}
}

// step estimates the highest geohash precision, in bits per axis, at which a 3x3 block of grid cells around the center
// covers the area. At that precision, a cell is about as wide as the radius.
func (a *Area) step() int {
	const halfEquator = 20037726.37 // in meters
	radius := a.Radius
	if a.Box {
		radius = math.Sqrt(float64(a.Width/2*(a.Width/2)) + float64(a.Height/2*(a.Height/2)))
	}
	if radius == 0 {
		return steps
	}
	step := -1
	for ; radius < halfEquator; radius *= 2 {
		step++
	}
	if lat := math.Abs(a.Center.Lat); lat > 80 { // cells are narrower near the poles, so use larger cells
		step -= 2
	} else if lat > 66 {
		step--
	}
	return max(1, min(step, steps))
}

// neighborOffsets lists the cells to search, as offsets from the center cell.
var neighborOffsets = [...]struct{ north, east int }{
	{0, 0}, {1, 0}, {-1, 0}, {0, 1}, {0, -1}, {1, 1}, {1, -1}, {-1, 1}, {-1, -1},
}

// enclosure returns the southwest and northeast corners of a box that contains the whole area. A longitude is beyond
// ±180 if the area crosses the antimeridian.
func (a *Area) enclosure() (sw, ne Point) {
	if a.Vertices != nil {
		return a.bounds()
	}
	angle := a.Radius / earthRadius
	if a.Box {
		angle = a.Height / 2 / earthRadius
	}
	lat, lon := degrees(angle), LonMax
	if poleward := math.Abs(a.Center.Lat) + lat; a.Box { // its width is measured at each latitude
		half := math.Sin(min(a.Width/4/earthRadius, math.Pi/2))
		lon = 2 * degrees(math.Asin(min(1, half/math.Cos(radians(min(poleward, LatMax))))))
	} else if poleward < 90 {
		lon = degrees(math.Asin(min(1, math.Sin(angle)/math.Cos(radians(a.Center.Lat)))))
	}
	pad := func(x float64) float64 { return x*(1+1e-6) + 1e-9 } // for rounding errors
	lat, lon = pad(lat), pad(lon)
	return Point{a.Center.Lon - lon, a.Center.Lat - lat}, Point{a.Center.Lon + lon, a.Center.Lat + lat}
}

// A block is a rectangle of cells. Its columns wrap around at the antimeridian.
type block struct{ step, south, north, west, east int }

// blockOf returns the cells of a step that overlap a box.
func blockOf(sw, ne Point, step int) block {
	size := 1 << step
	index := func(x, limit float64) int { return int(math.Floor((x + limit) / (2 * limit) * float64(size))) }
	b := block{step, index(clamp(sw.Lat, LatMax), LatMax), index(clamp(ne.Lat, LatMax), LatMax),
		index(sw.Lon, LonMax), index(ne.Lon, LonMax)}
	b.east = min(b.east, b.west+size)
	return b
}

func (b block) count() int { return (b.north - b.south + 1) * (b.east - b.west + 1) }

// each calls visit for each cell, and for some twice. Coordinates of exactly LonMax or LatMax are encoded in a column
// and a row just beyond the grid, which count as cells here.
func (b block) each(visit func(cell)) {
	size := 1 << b.step
	for row := b.south; row <= b.north; row++ {
		for column := b.west; column <= b.east; column++ {
			visit(cell{uint32(row), uint32(column & (size - 1)), b.step})
		}
		if b.west < 0 || b.east >= size {
			visit(cell{uint32(row), uint32(size), b.step})
		}
	}
}

// maxCells limits the cells of a search. Only areas near a pole, and polygons, come close to it.
const maxCells = 64

// Ranges appends to dst the disjoint geohash ranges that cover the area, in search order: first the cells that Redis
// searches, and then, unless the area is Estimated, those that it overlooks.
func (a *Area) Ranges(dst []Range) []Range {
	low, high := a.bounds()
	middle := Point{a.Center.Lon, clamp(a.Center.Lat, LatMax)}
	if a.Estimated {
		middle = a.Center
	}
	center := cellOf(middle, a.step(), LatMax)
	if center.step > 1 && !center.neighborsCover(low, high) {
		center = cellOf(middle, center.step-1, LatMax)
	}
	var needed block
	if !a.Estimated {
		from, to := a.enclosure()
		for needed = blockOf(from, to, center.step); needed.count() > maxCells; {
			needed = blockOf(from, to, needed.step-1)
			center = cellOf(middle, needed.step, LatMax)
		}
	}
	first := len(dst)
	add := func(c cell) {
		if r := c.scores(); !slices.Contains(dst[first:], r) {
			dst = append(dst, r)
		}
	}
	sw, ne := center.corners()
	for _, d := range neighborOffsets {
		if center.step >= 2 && ((d.north < 0 && sw.Lat < low.Lat) || (d.north > 0 && ne.Lat > high.Lat) ||
			(d.east < 0 && sw.Lon < low.Lon) || (d.east > 0 && ne.Lon > high.Lon)) {
			continue // skip this neighbor, because the center cell already extends past the area on that side
		}
		add(center.next(d.north, d.east))
	}
	if !a.Estimated {
		needed.each(add)
	}
	return dst
}

// neighborsCover reports whether c and its neighbors cover the given bounding box.
func (c cell) neighborsCover(min, max Point) bool {
	_, north := c.next(1, 0).corners()
	south, _ := c.next(-1, 0).corners()
	_, east := c.next(0, 1).corners()
	west, _ := c.next(0, -1).corners()
	return north.Lat >= max.Lat && south.Lat <= min.Lat && east.Lon >= max.Lon && west.Lon <= min.Lon
}

// Finder tests whether members of a sorted set are in an area. Most members in the scanned ranges are outside the area,
// so Finder first applies a cheap bounding-box check to the member's score (its geohash), without converting it to
// degrees.
type Finder struct {
	inside        func(p Point) bool
	south, west   uint32 // southwest cell of the bounding box
	height, width uint32 // extent of the bounding box, in cells
}

// Finder returns a Finder for the area, which must not change afterwards.
func (a *Area) Finder() Finder {
	f := Finder{inside: a.containsFunc(), height: math.MaxUint32, width: math.MaxUint32}
	min, max := a.enclosure()
	if a.Estimated {
		min, max = a.bounds()
		margin := (max.Lon - min.Lon) / 50 // bounds underestimates the width of a large rectangle
		min.Lon, max.Lon = min.Lon-margin, max.Lon+margin
	}
	if !min.Valid() || !max.Valid() || (a.Estimated && (max.Lon-min.Lon > 10 || max.Lat > 80 || min.Lat < -80)) {
		return f // skip the bounding-box check: the area reaches beyond the grid, or the estimate is too rough
	}
	from, to := cellOf(min, steps, LatMax), cellOf(max, steps, LatMax)
	f.south, f.height = from.lat, to.lat-from.lat
	f.west, f.width = from.lon, to.lon-from.lon
	return f
}

// Find reports whether the member with the given score is in the area. If so, it also returns the member's position.
func (f *Finder) Find(score float64) (p Point, inside bool) {
	bits := scoreBits(score)
	if uint32(interleave.gather(bits))-f.south > f.height || uint32(interleave.gather(bits>>1))-f.west > f.width {
		return p, false
	}
	p = Decode(bits)
	return p, f.inside(p)
}
