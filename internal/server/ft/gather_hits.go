package ft

import (
	"cmp"
	"math"
	"slices"
	"strconv"

	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/search"
	"vermilion/internal/search/query"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/ft/document"
	"vermilion/internal/server/ft/registry"
)

// searchAll is FT.SEARCH of a client that wants the documents of all nodes.
func (s *Search) searchAll(session *engine.Session, c *command.Ctx) {
	s.gather(session, c, s.readSearch)
}

// readSearch is a reading.
func (s *Search) readSearch(ix *registry.Index, args [][]byte, proto int) (question, error) {
	f, err := s.understand(ix, args)
	if err == nil {
		err = f.checkFormat(proto)
	}
	return f, err
}

// searchPart is FT.SEARCH of another node.
func (s *Search) searchPart(session *engine.Session, c *command.Ctx) {
	s.replyPart(session, c, s.readSearchPart)
}

// readSearchPart is a partReading. A node sends as many hits as the client may get, in case that these are the best.
func (s *Search) readSearchPart(ix *registry.Index, args [][]byte) (*find, func(*document.Viewer, *resp.Writer), error) {
	f, err := s.understand(ix, args)
	if err != nil {
		return nil, nil, err
	}
	s.applyShardRatio(f.root)
	whole := *f
	f.whole = &whole
	if f.limit != 0 {
		f.offset, f.limit = 0, f.offset+f.limit
		near, ok := f.root.(*query.KNN)
		// only all nodes together know which are the nearest
		if ok && (f.descending || f.order.distance != near.DistanceField) {
			f.limit = min(near.K, config.MostRows)
		}
	}
	return f, f.reply, nil
}

// more implements question.
func (r *request) more() [][]byte {
	return [][]byte{
		[]byte("DIALECT"), strconv.AppendInt(nil, int64(r.Dialect), 10),
		[]byte("TIMEOUT"), strconv.AppendInt(nil, int64(r.timeout), 10),
	}
}

// A part of FT.SEARCH has the number of documents, whether these are all (see shortfall), and for each hit: its key,
// its score, its distance, what it is sorted by, and what the client gets. Floating-point numbers are sent as their
// bits.

// beginHits is begin for another node.
func beginHits(to *resp.Writer, found *search.Result) (mark int) {
	mark = to.Mark()
	to.Int(int64(found.Total))
	to.Int(shortfall(found.TimedOut, found.Truncated))
	return mark
}

// What another node says of a part that is not all that it has: one of these, or both.
const (
	partLate = 1
	partCut  = 2
)

func shortfall(late, cut bool) (bits int64) {
	if late {
		bits |= partLate
	}
	if cut {
		bits |= partCut
	}
	return bits
}

// hitOfPart is hit for another node.
func (f *find) hitOfPart(v *document.Viewer, k keyspace.Key, to *resp.Writer, h *search.Hit) {
	to.Array(5)
	to.Bulk(h.Key)
	to.Int(int64(math.Float64bits(h.Score)))
	distance := 0.0
	if near, ok := f.root.(*query.KNN); ok {
		distance, _ = distanceOf(h, near.DistanceField)
	}
	to.Int(int64(math.Float64bits(distance)))
	switch key := f.sortKeyOf(v, k, h); {
	case !key.has:
		to.Null()
	case key.text != nil:
		to.Bulk(key.text)
	default:
		to.Int(int64(math.Float64bits(key.number)))
	}
	mark := to.Mark()
	f.whole.hit(v, k, to, h)
	to.SetBulk(mark)
}

// gathered is a hit of some node.
type gathered struct {
	key      string
	score    float64
	distance float64
	sortKey  sortKey
	text     string // for the client
}

func readFloat(v resp.Value) float64 { return math.Float64frombits(uint64(v.Int)) }

func readHit(v resp.Value) gathered {
	of := v.Elems
	g := gathered{key: of[0].Str, score: readFloat(of[1]), distance: readFloat(of[2]), text: of[4].Str}
	switch by := of[3]; {
	case by.Null:
	case by.Type == resp.TypeInt:
		g.sortKey.has, g.sortKey.number = true, readFloat(by)
	default:
		g.sortKey.has, g.sortKey.text = true, []byte(by.Str)
	}
	return g
}

// answer implements question.
func (f *find) answer(parts []resp.Value, to *resp.Writer) {
	var found search.Result
	var hits []gathered
	for _, part := range parts {
		found.Total += int(part.Elems[0].Int)
		found.TimedOut = found.TimedOut || part.Elems[1].Int&partLate != 0
		found.Truncated = found.Truncated || part.Elems[1].Int&partCut != 0
		for _, of := range part.Elems[2:] {
			hits = append(hits, readHit(of))
		}
	}
	if near, ok := f.root.(*query.KNN); ok {
		found.Total = min(found.Total, near.K)
		slices.SortStableFunc(hits, func(a, b gathered) int { return cmp.Compare(a.distance, b.distance) })
		hits = hits[:min(len(hits), near.K)]
	}
	f.arrange(hits)
	hits = hits[min(f.offset, len(hits)):]
	hits = hits[:min(f.limit, len(hits))]
	mark := f.begin(to, &found)
	for i := range hits {
		to.Buf = append(to.Buf, hits[i].text...)
	}
	f.end(to, &found, mark, len(hits))
}

// arrange sorts hits. Ties keep the order of the partial results, and within each the order of its node. Neither
// depends on LIMIT or on the coordinator, so pages do not overlap.
func (f *find) arrange(hits []gathered) {
	switch {
	case f.unranked:
	case f.sortBy != "":
		slices.SortStableFunc(hits, func(a, b gathered) int { return a.sortKey.compare(&b.sortKey, f.descending) })
	default:
		slices.SortStableFunc(hits, func(a, b gathered) int { return cmp.Compare(b.score, a.score) })
	}
}
