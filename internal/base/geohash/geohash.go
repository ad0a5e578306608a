package geohash

import "math"

const (
	steps = 26 // bits per axis

	// LonMax and LatMax are the limits of encodable coordinates, in degrees, as in Web Mercator (EPSG:900913).
	LonMax = 180.0
	LatMax = 85.05112878

	earthRadius = 6372797.560856 // meters
)

// Point is a position in degrees.
type Point struct{ Lon, Lat float64 }

// Valid reports whether the point can be encoded.
func (p Point) Valid() bool {
	return p.Lon >= -LonMax && p.Lon <= LonMax && p.Lat >= -LatMax && p.Lat <= LatMax
}

// Encode returns the 52-bit geohash of a valid point.
func Encode(p Point) uint64 { return cellOf(p, steps, LatMax).bits() }

// Decode returns the center of a geohash's cell, which is less than a meter wide.
func Decode(bits uint64) Point {
	c := cell{uint32(interleave.gather(bits)), uint32(interleave.gather(bits >> 1)), steps}
	min, max := c.corners()
	return Point{
		Lon: clamp((min.Lon+max.Lon)/2, LonMax),
		Lat: clamp((min.Lat+max.Lat)/2, LatMax),
	}
}

// DecodeScore is like Decode, but accepts any sorted-set score. Out-of-range scores, including infinities, are
// converted to integers as in Redis on x86.
func DecodeScore(score float64) Point { return Decode(scoreBits(score)) }

// scoreBits converts a sorted-set score to a geohash, like a C cast from double to uint64 on x86.
func scoreBits(score float64) uint64 {
	switch {
	case score >= 1<<64:
		return 0
	case score >= 1<<63:
		return uint64(score)
	case score < -1<<63:
		return 1 << 63
	}
	return uint64(int64(score))
}

func clamp(x, limit float64) float64 { return max(-limit, min(x, limit)) }

// AppendText appends the standard 11-character base-32 geohash of p. The standard geohash covers latitudes of ±90
// degrees instead of ±LatMax, so its bits differ from those that Encode returns.
func AppendText(dst []byte, p Point) []byte {
	const letters = "0123456789bcdefghjkmnpqrstuvwxyz"
	bits := cellOf(p, steps, 90).bits()
	for shift := 2*steps - 5; shift > 0; shift -= 5 {
		dst = append(dst, letters[bits>>shift&31])
	}
	return append(dst, '0') // only two of the 52 bits remain for the last character; like Redis, write 0
}

// Distance returns the distance between two points in meters, with the same floating-point rounding as in Redis.
func Distance(a, b Point) float64 { return distance(a, b, 1) }

// distance is Distance with a limit on the sine of half the angle. Rounding can take that above 1 at the antipode,
// which makes the result NaN.
func distance(a, b Point, maxSine float64) float64 {
	v := sin((radians(b.Lon) - radians(a.Lon)) / 2)
	if v == 0 {
		return latDistance(a.Lat, b.Lat)
	}
	latA, latB := radians(a.Lat), radians(b.Lat)
	u := sin((latB - latA) / 2)
	return 2 * earthRadius * asin(min(maxSine, math.Sqrt(float64(u*u)+float64(cos(latA)*cos(latB)*v*v))))
}

// ApproxDistance is like Distance, but ten times faster, with a relative error below 1e-13.
func ApproxDistance(a, b Point) float64 {
	v := math.Sin((radians(b.Lon) - radians(a.Lon)) / 2)
	if v == 0 {
		return latDistance(a.Lat, b.Lat)
	}
	latA, latB := radians(a.Lat), radians(b.Lat)
	u := math.Sin((latB - latA) / 2)
	half := math.Sqrt(u*u + math.Cos(latA)*math.Cos(latB)*v*v) // the sine of half the angle
	if half > 0.9 {
		return Distance(a, b) // near the antipode, asin amplifies small errors, so use the exact function
	}
	return 2 * earthRadius * math.Asin(half)
}

func latDistance(a, b float64) float64 { return earthRadius * math.Abs(radians(b)-radians(a)) }

func radians(degrees float64) float64 { return degrees * (math.Pi / 180) }
func degrees(radians float64) float64 { return radians / (math.Pi / 180) }

// cell is a rectangle in a grid that divides the map into 2^step rows and 2^step columns. lat is its row and lon is its
// column.
type cell struct {
	lat, lon uint32
	step     int
}

// cellOf returns the cell that contains p, in a grid that covers the latitudes from -latMax to latMax.
func cellOf(p Point, step int, latMax float64) cell {
	scale := float64(uint64(1) << step)
	return cell{
		lat:  uint32((p.Lat + latMax) / (2 * latMax) * scale),
		lon:  uint32((p.Lon + LonMax) / (2 * LonMax) * scale),
		step: step,
	}
}

// bits interleaves the cell's coordinates, with longitude in the higher bit of each pair.
func (c cell) bits() uint64 { return interleave.scatter(c.lat) | interleave.scatter(c.lon)<<1 }

// scores returns the range of geohashes in the cell.
func (c cell) scores() Range {
	shift, bits := 2*(steps-c.step), c.bits()
	return Range{bits << shift, (bits + 1) << shift}
}

// corners returns the southwest and northeast corners.
func (c cell) corners() (min, max Point) {
	scale := float64(uint64(1) << c.step)
	lon := func(i uint32) float64 { return -LonMax + float64(float64(i)/scale*(2*LonMax)) }
	lat := func(i uint32) float64 { return -LatMax + float64(float64(i)/scale*(2*LatMax)) }
	return Point{lon(c.lon), lat(c.lat)}, Point{lon(c.lon + 1), lat(c.lat + 1)}
}

// next returns the cell at the given offset, wrapping around at the edges of the grid.
func (c cell) next(north, east int) cell {
	mask := uint32(1)<<c.step - 1
	if north != 0 {
		c.lat = (c.lat + uint32(north)) & mask
	}
	if east != 0 {
		c.lon = (c.lon + uint32(east)) & mask
	}
	return c
}

// interleave holds the masks that move the bits of a uint32 to the even bits of a uint64, and back.
var interleave = masks{
	0x0000ffff0000ffff, 0x00ff00ff00ff00ff, 0x0f0f0f0f0f0f0f0f, 0x3333333333333333, 0x5555555555555555,
}

type masks [5]uint64

func (m *masks) scatter(x uint32) uint64 {
	v := uint64(x)
	for i, mask := range m {
		v = (v | v<<(16>>i)) & mask
	}
	return v
}

func (m *masks) gather(v uint64) uint64 {
	v &= m[4]
	for i := 3; i >= 0; i-- {
		v = (v | v>>(8>>i)) & m[i]
	}
	return (v | v>>16) & 0xffffffff
}
