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

// searchCluster handles FT.SEARCH on the coordinator, the cluster node that received the command from the client.
func (s *Search) searchCluster(session *engine.Session, c *command.Ctx) {
	s.gather(session, c, s.parseClusterSearch)
}

// parseClusterSearch is the queryParser of FT.SEARCH.
func (s *Search) parseClusterSearch(ix *registry.Index, args [][]byte, proto int) (distributedQuery, error) {
	q, err := s.parseSearch(ix, args)
	if err == nil {
		err = q.checkFormat(proto)
	}
	return q, err
}

// searchPartial handles FT.SEARCH from a coordinator. It replies with this master's hits, called a partial result.
func (s *Search) searchPartial(session *engine.Session, c *command.Ctx) {
	s.replyPartial(session, c, s.parsePartialSearch)
}

// parsePartialSearch is the partialParser of FT.SEARCH. Each master returns its top offset+limit hits, because all of
// the global top hits may be on that master.
func (s *Search) parsePartialSearch(ix *registry.Index, args [][]byte) (*searchQuery, replyFunc, error) {
	q, err := s.parseSearch(ix, args)
	if err != nil {
		return nil, nil, err
	}
	s.applyShardRatio(q.root)
	client := *q
	q.clientQuery = &client
	if q.limit != 0 {
		q.offset, q.limit = 0, q.offset+q.limit
		knn, ok := q.root.(*query.KNN)
		// If a KNN query is not sorted by ascending distance, return all K hits. The requested page is taken from the K
		// nearest hits of all masters, and only the coordinator can determine which hits those are.
		if ok && (q.descending || q.order.distance != knn.DistanceField) {
			q.limit = min(knn.K, config.MaxSearchRows)
		}
	}
	return q, q.reply, nil
}

// extraArgs implements distributedQuery.
func (r *request) extraArgs() [][]byte {
	return [][]byte{
		[]byte("DIALECT"), strconv.AppendInt(nil, int64(r.Dialect), 10),
		[]byte("TIMEOUT"), strconv.AppendInt(nil, int64(r.timeout), 10),
	}
}

// A partial result of FT.SEARCH consists of the number of matches, the partialFlags, and an array for each hit. That
// array holds the key, score, distance and sort key, and the hit encoded for the client. Floating-point numbers are
// sent as integers that hold their IEEE 754 bits.

// writePartialHeader is like writeHeader for a partial result.
func writePartialHeader(out *resp.Writer, found *exec.Result) (mark int) {
	mark = out.Mark()
	out.Int(int64(found.Total))
	out.Int(partialFlags(found.TimedOut, found.Truncated))
	return mark
}

// Flags that mark a partial result as incomplete.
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

// writePartialHit is like writeHit for a partial result.
func (q *searchQuery) writePartialHit(v *document.Viewer, k keyspace.Key, out *resp.Writer, h *exec.Hit) {
	out.Array(5)
	out.Bulk(h.Key)
	out.Int(int64(math.Float64bits(h.Score)))
	distance := 0.0
	if knn, ok := q.root.(*query.KNN); ok {
		distance, _ = distanceOf(h, knn.DistanceField)
	}
	out.Int(int64(math.Float64bits(distance)))
	switch key := q.sortKeyOf(v, k, h); {
	case !key.present:
		out.Null()
	case key.text != nil:
		out.Bulk(key.text)
	default:
		out.Int(int64(math.Float64bits(key.number)))
	}
	mark := out.Mark()
	q.clientQuery.writeHit(v, k, out, h)
	out.SetBulk(mark)
}

// remoteHit is a hit received from a master.
type remoteHit struct {
	key      string
	score    float64
	distance float64
	sortKey  sortKey
	encoded  string // the hit as it appears in the client's reply
}

func decodeFloat(v resp.Value) float64 { return math.Float64frombits(uint64(v.Int)) }

// decodeHit decodes a hit written by writePartialHit.
func decodeHit(v resp.Value) remoteHit {
	fields := v.Elems
	hit := remoteHit{
		key: fields[0].Str, score: decodeFloat(fields[1]), distance: decodeFloat(fields[2]), encoded: fields[4].Str,
	}
	switch key := fields[3]; {
	case key.Null:
	case key.Type == resp.TypeInt:
		hit.sortKey.present, hit.sortKey.number = true, decodeFloat(key)
	default:
		hit.sortKey.present, hit.sortKey.text = true, []byte(key.Str)
	}
	return hit
}

// merge implements distributedQuery.
func (q *searchQuery) merge(partials []resp.Value, out *resp.Writer) {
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
	if knn, ok := q.root.(*query.KNN); ok {
		found.Total = min(found.Total, knn.K)
		slices.SortStableFunc(hits, func(a, b remoteHit) int { return cmp.Compare(a.distance, b.distance) })
		hits = hits[:min(len(hits), knn.K)]
	}
	q.sortMerged(hits)
	hits = hits[min(q.offset, len(hits)):]
	hits = hits[:min(q.limit, len(hits))]
	mark := q.writeHeader(out, &found)
	for i := range hits {
		out.Buf = append(out.Buf, hits[i].encoded...)
	}
	q.writeFooter(out, &found, mark, len(hits))
}

// sortMerged sorts the hits of all masters. The sort is stable, so tied hits are ordered by the master that sent them,
// and then by their position in that master's reply. That order depends neither on LIMIT nor on which node coordinates,
// so pages do not overlap.
func (q *searchQuery) sortMerged(hits []remoteHit) {
	switch {
	case q.unranked:
	case q.sortBy != "":
		slices.SortStableFunc(hits, func(a, b remoteHit) int { return a.sortKey.compare(&b.sortKey, q.descending) })
	default:
		slices.SortStableFunc(hits, func(a, b remoteHit) int { return cmp.Compare(b.score, a.score) })
	}
}
