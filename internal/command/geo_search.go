package command

import (
	"cmp"
	"math"
	"slices"
	"sort"

	"vermilion/internal/base/geohash"
	"vermilion/internal/base/num"
	"vermilion/internal/types"
)

const (
	errNoPosition    = "ERR could not decode requested zset member"
	errAnyCount      = "ERR the ANY argument requires COUNT argument"
	errCountPositive = "ERR COUNT must be > 0"
)

// geoQuery is a parsed GEOSEARCH, GEOSEARCHSTORE or GEORADIUS* command.
type geoQuery struct {
	isGeosearch bool // true for GEOSEARCH and GEOSEARCHSTORE, which specify the area through options
	canStore    bool // the command can store its result

	area                          geohash.Area
	fromMember, fromPoint         bool // FROMMEMBER or FROMLONLAT was given
	byRadius                      bool // BYRADIUS was given; for BYBOX and BYPOLYGON, see area.Box and area.Vertices
	unit                          float64
	withCoord, withDist, withHash bool
	count                         int64 // 0 means no limit
	any                           bool  // ANY: stop after count matches
	order                         int   // 1 for ASC, -1 for DESC, 0 for unsorted
	storeResult                   bool  // store the result instead of replying with it
	storeDist                     bool  // STOREDIST: store distances as the scores

	*geoHits
}

// geoHits holds the results of a search.
type geoHits struct {
	members []geoHit
	names   []byte // concatenated member names
}

// The geoHits buffers in Ctx are reused by the next command, unless their capacities exceed these limits.
const (
	maxRetainedHits  = 4096
	maxRetainedNames = 128 << 10
)

// geoHit is a member inside the search area.
type geoHit struct {
	from, to int // byte range of the member name in geoHits.names
	score    float64
	// haversine of the angular distance from the center, used as the sort key; 0 if the results are unsorted
	haversine float64
}

func (m *geoHit) point() geohash.Point { return geohash.DecodeScore(m.score) }

func georadius(c *Ctx)           { searchRadius(c, geoQuery{canStore: true}) }
func georadiusRO(c *Ctx)         { searchRadius(c, geoQuery{}) }
func georadiusbymember(c *Ctx)   { searchRadiusByMember(c, geoQuery{canStore: true}) }
func georadiusbymemberRO(c *Ctx) { searchRadiusByMember(c, geoQuery{}) }
func geosearch(c *Ctx)           { searchArea(c, 0, 2, geoQuery{isGeosearch: true}) }
func geosearchstore(c *Ctx) {
	searchArea(c, 1, 3, geoQuery{isGeosearch: true, canStore: true, storeResult: true})
}

// searchRadius implements GEORADIUS key longitude latitude radius unit [options].
func searchRadius(c *Ctx, q geoQuery) {
	z, ok := c.zsetToRead(0)
	if !ok {
		return
	}
	if q.area.Center, ok = c.pointArgs(2); ok && q.parseRadius(c, 4) && q.parseOptions(c, 6, z) {
		q.run(c, z)
	}
}

// searchRadiusByMember implements GEORADIUSBYMEMBER key member radius unit [options]. The radius is not validated if
// the key does not exist.
func searchRadiusByMember(c *Ctx, q geoQuery) {
	z, ok := c.zsetToRead(0)
	if !ok {
		return
	}
	if !z.IsNil() && (!q.parseMember(c, 2, z) || !q.parseRadius(c, 3)) {
		return
	}
	if q.parseOptions(c, 5, z) {
		q.run(c, z)
	}
}

// searchArea implements GEOSEARCH and GEOSEARCHSTORE. srcKey is the index of the source key in c.Keys, and firstOption
// is the argument index of the first option.
func searchArea(c *Ctx, srcKey, firstOption int, q geoQuery) {
	z, ok := c.zsetToRead(srcKey)
	if ok && q.parseOptions(c, firstOption, z) {
		q.run(c, z)
	}
}

// parseMember looks up the member in argument i in z, and uses its position as the center of the search.
func (q *geoQuery) parseMember(c *Ctx, i int, z types.ZSet) (ok bool) {
	q.area.Center, ok = positionOf(z, c.Args[i])
	switch {
	case ok:
	case c.likeValkey():
		c.Error("ERR member " + string(c.Args[i]) + " does not exist")
	default:
		c.Error(errNoPosition)
	}
	return ok
}

// parseRadius parses a radius and a unit, starting at argument i.
func (q *geoQuery) parseRadius(c *Ctx, i int) (ok bool) {
	radius, ok := c.floatArgOr(i, "ERR need numeric radius")
	if !ok {
		return false
	}
	if radius < 0 {
		c.Error("ERR radius cannot be negative")
		return false
	}
	q.unit, ok = c.unitArg(i + 1)
	q.area.Radius = radius * q.unit
	return ok
}

// parseBox parses a width, a height and a unit, starting at argument i.
func (q *geoQuery) parseBox(c *Ctx, i int) (ok bool) {
	width, ok := c.floatArgOr(i, "ERR need numeric width")
	if !ok {
		return false
	}
	height, ok := c.floatArgOr(i+1, "ERR need numeric height")
	if !ok {
		return false
	}
	if width < 0 || height < 0 {
		c.Error("ERR height or width cannot be negative")
		return false
	}
	q.unit, ok = c.unitArg(i + 2)
	q.area.Box = true
	q.area.Width = width * q.unit
	q.area.Height = height * q.unit
	return ok
}

// parsePolygon parses a vertex count and the vertices, starting at argument i, and returns the number of arguments
// consumed. argsLeft is the number of remaining arguments, including argument i.
func (q *geoQuery) parsePolygon(c *Ctx, i, argsLeft int) (used int, ok bool) {
	const badNumber = "ERR invalid number of vertices"
	n, ok := c.IntArgOr(i, badNumber)
	switch {
	case !ok:
		return 0, false
	case n > math.MaxInt32:
		c.Error(badNumber)
		return 0, false
	case n < 3 || n > int64(argsLeft-1)/2:
		c.Error("ERR GEOSEARCH BYPOLYGON must have at least 3 vertices")
		return 0, false
	}
	vertices := make([]geohash.Point, n)
	for j := range vertices {
		if vertices[j], ok = c.pointArgs(i + 1 + 2*j); !ok {
			return 0, false
		}
	}
	q.area, q.unit = geohash.Polygon(vertices), 1
	return 1 + 2*int(n), true
}

// parseOptions parses the options, starting at argument i. z is the source, which is nil if the key does not exist.
func (q *geoQuery) parseOptions(c *Ctx, i int, z types.ZSet) bool {
	for ; i < len(c.Args); i++ {
		argsLeft := len(c.Args) - 1 - i // number of arguments after argument i
		switch {
		case c.Is(i, "withdist"):
			q.withDist = true
		case c.Is(i, "withhash"):
			q.withHash = true
		case c.Is(i, "withcoord"):
			q.withCoord = true
		case c.Is(i, "any"):
			q.any = true
		case c.Is(i, "asc"):
			q.order = 1
		case c.Is(i, "desc"):
			q.order = -1
		case c.Is(i, "count") && argsLeft >= 1:
			var ok bool
			if q.count, ok = c.IntArg(i + 1); !ok {
				return false
			}
			if q.count <= 0 {
				c.Error(errCountPositive)
				return false
			}
			i++
		default:
			used, ok := q.parseAreaOrStore(c, i, argsLeft, z)
			if !ok {
				return false
			}
			i += used
		}
	}
	return q.validate(c)
}

// parseAreaOrStore parses an option that specifies the center, the shape or the destination. It returns the number of
// operands consumed.
func (q *geoQuery) parseAreaOrStore(c *Ctx, i, argsLeft int, z types.ZSet) (used int, ok bool) {
	switch {
	case q.canStore && !q.isGeosearch && argsLeft >= 1 && (c.Is(i, "store") || c.Is(i, "storedist")):
		q.storeResult, q.storeDist = true, c.Is(i, "storedist")
		return 1, true
	case q.canStore && q.isGeosearch && c.Is(i, "storedist"):
		q.storeDist = true
		return 0, true
	case q.isGeosearch && !q.byRadius && !q.area.Box && !q.fromMember && !q.fromPoint && argsLeft >= 2 &&
		c.Is(i, "bypolygon"):
		return q.parsePolygon(c, i+1, argsLeft)
	case q.area.Vertices != nil: // BYPOLYGON excludes all other center and shape options
	case q.isGeosearch && !q.fromPoint && argsLeft >= 1 && c.Is(i, "frommember"):
		q.fromMember = true
		return 1, z.IsNil() || q.parseMember(c, i+1, z)
	case q.isGeosearch && !q.fromMember && argsLeft >= 2 && c.Is(i, "fromlonlat"):
		q.fromPoint = true
		q.area.Center, ok = c.pointArgs(i + 1)
		return 2, ok
	case q.isGeosearch && !q.area.Box && argsLeft >= 2 && c.Is(i, "byradius"):
		q.byRadius = true
		return 2, q.parseRadius(c, i+1)
	case q.isGeosearch && !q.byRadius && argsLeft >= 3 && c.Is(i, "bybox"):
		return 3, q.parseBox(c, i+1)
	}
	c.Error(ErrSyntax)
	return 0, false
}

// validate reports whether the combination of options is valid. If not, it replies with an error.
func (q *geoQuery) validate(c *Ctx) bool {
	text := ""
	switch {
	case q.storeResult && (q.withDist || q.withHash || q.withCoord):
		text = "STORE option in GEORADIUS"
		if q.isGeosearch {
			text = "GEOSEARCHSTORE"
		}
		text = "ERR " + text + " is not compatible with WITHDIST, WITHHASH and WITHCOORD options"
	case q.isGeosearch && !q.fromMember && !q.fromPoint && q.area.Vertices == nil:
		text = "ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for " + ErrorArg(c.Args[0], 128)
	case q.isGeosearch && !q.byRadius && !q.area.Box && q.area.Vertices == nil:
		areas := "BYRADIUS and BYBOX"
		if c.likeValkey() {
			areas = "BYRADIUS, BYBOX and BYPOLYGON"
		}
		text = "ERR exactly one of " + areas + " can be specified for " + ErrorArg(c.Args[0], 128)
	case q.any && q.count == 0:
		text = errAnyCount
	default:
		return true
	}
	c.Error(text)
	return false
}

// run searches z and then replies with the results or stores them.
func (q *geoQuery) run(c *Ctx, z types.ZSet) {
	if q.order == 0 && q.count != 0 && !q.any {
		q.order = 1
	}
	q.area.Estimated = c.isReplayed()
	q.geoHits = &c.geoHits
	q.members, q.names = q.members[:0], q.names[:0]
	if !z.IsNil() {
		q.find(z)
	}
	members, n := q.members, len(q.members)
	if q.count != 0 {
		n = int(min(q.count, int64(n)))
	}
	if q.order != 0 {
		q.sort(members, n)
	}
	if q.storeResult {
		q.store(c, members[:n])
	} else {
		q.reply(c, members[:n])
	}
	if cap(q.members) > maxRetainedHits || cap(q.names) > maxRetainedNames {
		*q.geoHits = geoHits{}
	}
}

// maxPartialSort is the largest COUNT for which geoQuery.sort uses a top-k insertion sort instead of sorting all
// members.
const maxPartialSort = 64

// sort moves the n members that are nearest to the center into members[:n], in sorted order. For DESC, it selects the n
// farthest members instead. Members at equal distances keep the order in which they were found.
func (q *geoQuery) sort(members []geoHit, n int) {
	order := func(a, b geoHit) int {
		switch difference, tolerance := a.haversine-b.haversine, 1e-12*a.haversine; {
		case difference > tolerance:
			return q.order
		case difference < -tolerance:
			return -q.order
		}
		return cmp.Or(q.order*q.compare(&a, &b), cmp.Compare(a.from, b.from))
	}
	if n > maxPartialSort {
		n = len(members)
	}
	first := members[:n]
	slices.SortFunc(first, order)
	for _, m := range members[n:] {
		if order(m, first[n-1]) >= 0 {
			continue
		}
		i := sort.Search(n, func(i int) bool { return order(m, first[i]) < 0 })
		copy(first[i+1:], first[i:])
		first[i] = m
	}
}

// compare compares two members by their exact distances from the center.
func (q *geoQuery) compare(a, b *geoHit) int {
	if a.score == b.score {
		return 0
	}
	return cmp.Compare(geohash.Distance(q.area.Center, a.point()), geohash.Distance(q.area.Center, b.point()))
}

// dropSurplus keeps only the best members for a small COUNT, before the buffer grows too large to be reused. Another
// member must follow, so that mayDifferInRedis still sees more than COUNT.
func (q *geoQuery) dropSurplus() {
	if len(q.members) == maxRetainedHits/2 && q.count != 0 && q.count <= maxPartialSort {
		q.sort(q.members, int(q.count))
		q.members = q.members[:q.count]
	}
}

// find collects the members of z that are inside the area, or at least those that the result needs.
func (q *geoQuery) find(z types.ZSet) {
	var buf [9]geohash.Range
	finder, center := q.area.Finder(), geohash.NewCenter(q.area.Center)
	for _, r := range q.area.Ranges(buf[:0]) {
		from, to := z.ByScore(types.ScoreRange{Min: float64(r.Min), Max: float64(r.Max), MaxEx: true})
		it := z.Range(from, to, false)
		for it.Next() {
			m := geoHit{from: len(q.names), score: it.Score()}
			at, inside := finder.Find(m.score)
			if !inside {
				continue
			}
			q.names = append(q.names, it.Member()...)
			m.to = len(q.names)
			if q.order != 0 {
				m.haversine = center.Haversine(at)
			}
			q.dropSurplus()
			q.members = append(q.members, m)
			if q.any && int64(len(q.members)) == q.count {
				return
			}
		}
	}
}

func (q *geoQuery) reply(c *Ctx, members []geoHit) {
	fields := 1
	for _, with := range [...]bool{q.withDist, q.withHash, q.withCoord} {
		if with {
			fields++
		}
	}
	c.Array(len(members))
	for i := range members {
		m := &members[i]
		if fields > 1 {
			c.Array(fields)
		}
		c.Bulk(q.names[m.from:m.to])
		if q.withDist {
			c.replyDistance(q.area.Center, m.point(), q.unit)
		}
		if q.withHash {
			c.Int(int64(m.score))
		}
		if q.withCoord {
			c.replyCoordinates(m.point())
		}
	}
}

// store saves the members as a sorted set. The destination is the first key for GEOSEARCHSTORE and the last key for
// GEORADIUS.
func (q *geoQuery) store(c *Ctx, members []geoHit) {
	destination, event := len(c.Keys)-1, "georadiusstore"
	if q.isGeosearch {
		destination, event = 0, "geosearchstore"
	}
	result := types.NewTempZSet(c.DB.Arena(c.Keys[destination]))
	rewrite := c.Propagating() && (c.needsExactCopies() || q.mayDifferInRedis(len(members)))
	var pairs [][]byte
	for i := range members {
		m := &members[i]
		score := m.score
		if q.storeDist {
			score = geohash.Distance(q.area.Center, m.point()) / q.unit
		}
		result.Append(q.names[m.from:m.to], score)
		if rewrite {
			pairs = append(pairs, num.AppendDouble(nil, score), q.names[m.from:m.to])
		}
	}
	storeZSet(c, destination, &result, event)
	if rewrite {
		c.rewriteAsValue(c.Keys[destination], zaddWord, pairs)
	}
	// The dirty counter must grow by one per stored member. storeZSet has already added 1.
	c.W.Dirty += int64(max(len(members)-1, 0))
}

// mayDifferInRedis reports whether a Redis replica could store another result than these n members. Redis lacks
// BYPOLYGON, and its C library decides the last digit of a distance, and which of two equally near members COUNT drops.
func (q *geoQuery) mayDifferInRedis(n int) bool {
	return q.area.Vertices != nil || q.storeDist || n < len(q.members) || q.mayDifferFromEstimate()
}

// mayDifferFromEstimate reports whether a replay, which searches the estimated area, could find other members.
func (q *geoQuery) mayDifferFromEstimate() bool {
	estimate := q.area
	estimate.Estimated = true
	var buf [9]geohash.Range
	ranges, finder := estimate.Ranges(buf[:0]), estimate.Finder()
	if q.any && !slices.Equal(ranges, q.area.Ranges(nil)) { // ANY takes the members in the order of the ranges
		return true
	}
	return slices.ContainsFunc(q.members, func(m geoHit) bool {
		_, inside := finder.Find(m.score)
		return !inside || !slices.ContainsFunc(ranges, func(r geohash.Range) bool {
			return float64(r.Min) <= m.score && m.score < float64(r.Max)
		})
	})
}
