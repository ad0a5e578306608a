package ft

import (
	"math"
	"time"

	"vermilion/internal/command"
	"vermilion/internal/net/resp"
	"vermilion/internal/observe/infotext"
	"vermilion/internal/search/index"
	"vermilion/internal/search/segment"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/ft/registry"
)

// infoCluster handles FT.INFO on the coordinator, the cluster node that received the command from the client. The reply
// combines the statistics of all masters.
func (s *Search) infoCluster(session *engine.Session, c *command.Ctx) {
	s.gather(session, c, func(ix *registry.Index, _ [][]byte, _ int) (distributedQuery, error) {
		g := ix.Newest()
		return mergeFunc(func(partials []resp.Value, out *resp.Writer) {
			all := decodeInfo(partials[0])
			for _, partial := range partials[1:] {
				all.Merge(decodeInfo(partial))
			}
			s.peers.WithGate(func() {
				item := command.Ctx{Writer: *out}
				s.replyInfo(&item, ix, g, all)
				*out = item.Writer
			})
		}), nil
	})
}

// infoPartial handles FT.INFO from a coordinator. It replies with this master's statistics, called a partial result.
func (s *Search) infoPartial(_ *engine.Session, c *command.Ctx) {
	ix, req := s.parsePeerRequest(c)
	if ix == nil {
		return
	}
	s.peers.BeginWholeNode(&c.Writer, req.scope)
	info := ix.Info(ix.Newest())
	numbers := []int64{
		int64(info.Documents), int64(info.MaxID), int64(info.Terms), int64(info.Records), int64(info.Uses),
		infotext.Flag(info.Backfilling), int64(math.Float64bits(info.Progress)),
		info.Bytes, info.DocTable, info.Keys, info.SortKeys, info.Positions, info.Vectors, int64(info.IndexingTime),
	}
	c.Array(len(numbers) + len(info.Failures))
	for _, n := range numbers {
		c.Int(n)
	}
	for _, item := range info.Failures {
		c.Array(3)
		c.Int(int64(item.Count))
		c.BulkString(item.Message)
		c.BulkString(item.Key)
	}
}

// decodeInfo decodes the partial result that infoPartial writes.
func decodeInfo(partial resp.Value) registry.Info {
	number := func(i int) int { return int(partial.Elems[i].Int) }
	size := func(i int) int64 { return partial.Elems[i].Int }
	info := registry.Info{
		Stats: index.Stats{
			Documents: number(0), MaxID: number(1), Terms: number(2), Records: number(3),
			Memory: segment.Memory{
				Bytes: size(7), DocTable: size(8), Keys: size(9), SortKeys: size(10),
				Positions: size(11), Vectors: size(12),
			},
		},
		Uses: number(4), Backfilling: number(5) != 0, Progress: decodeFloat(partial.Elems[6]),
		IndexingTime: time.Duration(size(13)),
	}
	for _, item := range partial.Elems[14:] {
		info.Failures = append(info.Failures, registry.Failure{
			Count: int(item.Elems[0].Int), Message: item.Elems[1].Str, Key: item.Elems[2].Str,
		})
	}
	return info
}
