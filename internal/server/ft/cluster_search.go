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
	"vermilion/internal/search/exec"
	"vermilion/internal/search/query"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/ft/document"
	"vermilion/internal/server/ft/registry"
)

// searchCluster is FT.SEARCH of a client that wants the documents of all nodes.
func (s *Search) searchCluster(session *engine.Session, c *command.Ctx) {
	s.gather(session, c, s.parseClusterSearch)
}

// parseClusterSearch is a reading.
func (s *Search) parseClusterSearch(ix *registry.Index, args [][]byte, proto int) (distributedQuery, error) {
	f, err := s.parseSearch(ix, args)
	if err == nil {
		err = f.checkFormat(proto)
	}
	return f, err
}

// searchPartial is FT.SEARCH of another node.
func (s *Search) searchPartial(session *engine.Session, c *command.Ctx) {
	s.replyPartial(session, c, s.parsePartialSearch)
}

// parsePartialSearch is a partialParser. A node sends as many hits as the client may get, in case that these are the
// best.
func (s *Search) parsePartialSearch(ix *registry.Index, args [][]byte) (*searchQuery, replyFunc, error) {
	f, err := s.parseSearch(ix, args)
	if err != nil {
		return nil, nil, err
	}
	s.applyShardRatio(f.root)
	client := *f
	f.client = &client
	if f.limit != 0 {
		f.offset, f.limit = 0, f.offset+f.limit
		knn, ok := f.root.(*query.KNN)
		// only all nodes together know which are the nearest
		if ok && (f.descending || f.order.distance != knn.DistanceField) {
			f.limit = min(knn.K, config.MostRows)
		}
	}
	return f, f.reply, nil
}

// extraArgs implements question.
func (r *request) extraArgs() [][]byte {
	return [][]byte{
		[]byte("DIALECT"), strconv.AppendInt(nil, int64(r.Dialect), 10),
		[]byte("TIMEOUT"), strconv.AppendInt(nil, int64(r.timeout), 10),
	}
}

// A part of FT.SEARCH has the number of documents, whether these are all (see shortfall), and for each hit: its key,
// its score, its distance, what it is sorted by, and what the client gets. Floating-point numbers are sent as their
// bits.

// writePartialHeader is begin for another node.
func writePartialHeader(to *resp.Writer, found *exec.Result) (mark int) {
	mark = to.Mark()
	to.Int(int64(found.Total))
	to.Int(partialFlags(found.TimedOut, found.Truncated))
	return mark
}

// What another node says of a part that is not all that it has: one of these, or both.
const (
	partialTimedOut  = 1
	partialTruncated = 2
)

func partialFlags(timedOut, truncated bool) (bits int64) {
	if timedOut {
		bits |= partialTimedOut
	}
	if truncated {
		bits |= partialTruncated
	}
	return bits
}

// writePartialHit is hit for another node.
func (f *searchQuery) writePartialHit(v *document.Viewer, k keyspace.Key, to *resp.Writer, h *exec.Hit) {
	to.Array(5)
	to.Bulk(h.Key)
	to.Int(int64(math.Float64bits(h.Score)))
	distance := 0.0
	if knn, ok := f.root.(*query.KNN); ok {
		distance, _ = distanceOf(h, knn.DistanceField)
	}
	to.Int(int64(math.Float64bits(distance)))
	switch key := f.sortKeyOf(v, k, h); {
	case !key.present:
		to.Null()
	case key.text != nil:
		to.Bulk(key.text)
	default:
		to.Int(int64(math.Float64bits(key.number)))
	}
	mark := to.Mark()
	f.client.writeHit(v, k, to, h)
	to.SetBulk(mark)
}

// remoteHit is a hit of some node.
type remoteHit struct {
	key      string
	score    float64
	distance float64
	sortKey  sortKey
	encoded  string // for the client
}

func decodeFloat(v resp.Value) float64 { return math.Float64frombits(uint64(v.Int)) }

func decodeHit(v resp.Value) remoteHit {
	fields := v.Elems
	g := remoteHit{
		key: fields[0].Str, score: decodeFloat(fields[1]), distance: decodeFloat(fields[2]), encoded: fields[4].Str,
	}
	switch key := fields[3]; {
	case key.Null:
	case key.Type == resp.TypeInt:
		g.sortKey.present, g.sortKey.number = true, decodeFloat(key)
	default:
		g.sortKey.present, g.sortKey.text = true, []byte(key.Str)
	}
	return g
}

// merge implements question.
func (f *searchQuery) merge(partials []resp.Value, to *resp.Writer) {
	var found exec.Result
	var hits []remoteHit
	for _, partial := range partials {
		found.Total += int(partial.Elems[0].Int)
		found.TimedOut = found.TimedOut || partial.Elems[1].Int&partialTimedOut != 0
		found.Truncated = found.Truncated || partial.Elems[1].Int&partialTruncated != 0
		for _, hit := range partial.Elems[2:] {
			hits = append(hits, decodeHit(hit))
		}
	}
	if knn, ok := f.root.(*query.KNN); ok {
		found.Total = min(found.Total, knn.K)
		slices.SortStableFunc(hits, func(a, b remoteHit) int { return cmp.Compare(a.distance, b.distance) })
		hits = hits[:min(len(hits), knn.K)]
	}
	f.sortMerged(hits)
	hits = hits[min(f.offset, len(hits)):]
	hits = hits[:min(f.limit, len(hits))]
	mark := f.writeHeader(to, &found)
	for i := range hits {
		to.Buf = append(to.Buf, hits[i].encoded...)
	}
	f.writeFooter(to, &found, mark, len(hits))
}

// sortMerged sorts hits. Ties keep the order of the partial results, and within each the order of its node. Neither
// depends on LIMIT or on the coordinator, so pages do not overlap.
func (f *searchQuery) sortMerged(hits []remoteHit) {
	switch {
	case f.unranked:
	case f.sortBy != "":
		slices.SortStableFunc(hits, func(a, b remoteHit) int { return a.sortKey.compare(&b.sortKey, f.descending) })
	default:
		slices.SortStableFunc(hits, func(a, b remoteHit) int { return cmp.Compare(b.score, a.score) })
	}
}
