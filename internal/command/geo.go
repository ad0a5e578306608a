package command

import (
	"math"
	"strconv"

	"vermilion/internal/base/geohash"
	"vermilion/internal/base/num"
	"vermilion/internal/types"
)

// A geo index is a sorted set whose scores are geohashes; see package geohash. The commands are in geo.go (individual
// members) and geo_search.go (area searches).
var geoHandlers = Handlers{
	"geoadd":               geoadd,
	"geodist":              geodist,
	"geohash":              geohashText,
	"geopos":               geopos,
	"georadius":            georadius,
	"georadius_ro":         georadiusRO,
	"georadiusbymember":    georadiusbymember,
	"georadiusbymember_ro": georadiusbymemberRO,
	"geosearch":            geosearch,
	"geosearchstore":       geosearchstore,
}

const errUnit = "ERR unsupported unit provided. please use M, KM, FT, MI"

// pointArgs parses arguments i and i+1 as a longitude and a latitude. On failure it replies with an error.
func (c *Ctx) pointArgs(i int) (p geohash.Point, ok bool) {
	if p.Lon, ok = c.scoreArg(i); !ok {
		return p, false
	}
	if p.Lat, ok = c.scoreArg(i + 1); !ok {
		return p, false
	}
	if !p.Valid() {
		c.Error("ERR invalid longitude,latitude pair " + degreesText(p.Lon) + "," + degreesText(p.Lat))
		return p, false
	}
	return p, true
}

func degreesText(f float64) string {
	if math.IsInf(f, 0) {
		return string(num.AppendDouble(nil, f))
	}
	return strconv.FormatFloat(f, 'f', 6, 64)
}

// unitArg parses argument i as a unit of length and returns its size in meters. On failure it replies with an error.
func (c *Ctx) unitArg(i int) (meters float64, ok bool) {
	switch {
	case c.Is(i, "m"):
		return 1, true
	case c.Is(i, "km"):
		return 1000, true
	case c.Is(i, "ft"):
		return 0.3048, true
	case c.Is(i, "mi"):
		return 1609.34, true
	}
	c.Error(errUnit)
	return 0, false
}

// positionOf returns the coordinates of a member of z. z may be nil.
func positionOf(z types.ZSet, member []byte) (p geohash.Point, ok bool) {
	if z.IsNil() {
		return p, false
	}
	score, ok := z.Score(member)
	return geohash.DecodeScore(score), ok
}

// geoadd implements GEOADD key [NX|XX] [CH] longitude latitude member [longitude latitude member ...]. It is executed
// and propagated as a ZADD with geohash scores.
func geoadd(c *Ctx) {
	first := 2
	nx := false
	xx := false
options:
	for ; first < len(c.Args); first++ {
		switch {
		case c.Is(first, "nx"):
			nx = true
		case c.Is(first, "xx"):
			xx = true
		case !c.Is(first, "ch"):
			break options
		}
	}
	if (len(c.Args)-first)%3 != 0 || (nx && xx) {
		c.Error(ErrSyntax)
		return
	}
	argv := append([][]byte{zaddWord}, c.Args[1:first]...)
	for i := first; i < len(c.Args); i += 3 {
		p, ok := c.pointArgs(i)
		if !ok {
			return
		}
		argv = append(argv, intText(int64(geohash.Encode(p))), c.Args[i+2])
	}
	origArgs := c.Args
	c.Args = argv
	zadd(c)
	c.Args = origArgs
	c.Rewrite(argv...)
}

var zaddWord = []byte("ZADD")

func geopos(c *Ctx) { replyPositions(c, c.replyCoordinates, c.NullArray) }

// replyPositions replies with an array that has one element per member in the arguments. It calls replyPoint for a
// member that exists, and replyMissing otherwise.
func replyPositions(c *Ctx, replyPoint func(geohash.Point), replyMissing func()) {
	z, ok := c.zsetToRead(0)
	if !ok {
		return
	}
	c.Array(len(c.Args) - 2)
	for _, member := range c.Args[2:] {
		if p, ok := positionOf(z, member); ok {
			replyPoint(p)
		} else {
			replyMissing()
		}
	}
}

// replyCoordinates replies with the longitude and latitude of p.
func (c *Ctx) replyCoordinates(p geohash.Point) {
	c.Array(2)
	for _, degrees := range [...]float64{p.Lon, p.Lat} {
		c.Double(degrees)
	}
}

func geohashText(c *Ctx) {
	var buf [16]byte
	replyPositions(c, func(p geohash.Point) { c.Bulk(geohash.AppendText(buf[:0], p)) }, c.Null)
}

// geodist implements GEODIST key member1 member2 [unit].
func geodist(c *Ctx) {
	unit := 1.0
	if len(c.Args) > 5 {
		c.Error(ErrSyntax)
		return
	}
	if len(c.Args) == 5 {
		var ok bool
		if unit, ok = c.unitArg(4); !ok {
			return
		}
	}
	z, ok := c.zsetToRead(0)
	if !ok {
		return
	}
	a, okA := positionOf(z, c.Args[2])
	b, okB := positionOf(z, c.Args[3])
	if !okA || !okB {
		c.Null()
		return
	}
	c.replyDistance(a, b, unit)
}

// replyDistance replies with the distance between two points in the given unit, with four decimal places. It uses a
// fast approximation. If the result is so close to a rounding boundary that the approximation error could change the
// last digit, it recomputes the distance with the exact formula.
func (c *Ctx) replyDistance(a, b geohash.Point, unit float64) {
	digits := geohash.ApproxDistance(a, b) / unit * 1e4
	if math.Abs(digits-math.Floor(digits)-0.5) <= digits*1e-12 {
		digits = geohash.Distance(a, b) / unit * 1e4
	}
	var buf [32]byte
	c.Bulk(strconv.AppendFloat(buf[:0], math.RoundToEven(digits)/1e4, 'f', 4, 64))
}
