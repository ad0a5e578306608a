package ft

import (
	"math"

	"vermilion/internal/command"
	"vermilion/internal/net/resp"
	"vermilion/internal/observe/infotext"
	"vermilion/internal/search/exec"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/ft/document"
	"vermilion/internal/server/ft/registry"
)

// spellcheckCluster handles FT.SPELLCHECK on the coordinator, the cluster node that received the client's command. It
// merges the suggestions from the term dictionaries of all masters.
func (s *Search) spellcheckCluster(session *engine.Session, c *command.Ctx) {
	s.gather(session, c, func(ix *registry.Index, args [][]byte, _ int) (distributedQuery, error) {
		sp, err := s.parseSpellcheck(ix.Current(), args)
		return mergeFunc(func(partials []resp.Value, out *resp.Writer) {
			next := 0
			sp.reply(func(string, []int) ([]exec.Correction, bool) {
				var shards []exec.ShardCorrections
				for _, partial := range partials {
					shards = append(shards, decodeCorrections(partial, next))
				}
				next++
				return exec.MergeCorrections(shards)
			}, out)
		}), err
	})
}

// decodeCorrections decodes a master's suggestions for one query term. termIndex is the position of that term among the
// terms being checked.
func decodeCorrections(partial resp.Value, termIndex int) exec.ShardCorrections {
	shard := exec.ShardCorrections{Documents: int(partial.Elems[0].Int)}
	if 1+termIndex >= len(partial.Elems) { // the master timed out before this term
		return shard
	}
	item := partial.Elems[1+termIndex].Elems
	shard.IsIndexed = item[0].Int != 0
	for i := 1; i < len(item); i += 2 {
		correction := exec.Correction{Text: item[i].Str, Score: decodeFloat(item[i+1])}
		shard.Corrections = append(shard.Corrections, correction)
	}
	return shard
}

// spellcheckPartial handles an FT.SPELLCHECK that a coordinator sent to this master. It replies with the number of
// documents, followed by one array per query term. Each array holds a flag that is 1 if the term is indexed, and then
// the suggestions with their scores.
func (s *Search) spellcheckPartial(session *engine.Session, c *command.Ctx) {
	ix, req := s.parsePeerRequest(c)
	if ix == nil {
		return
	}
	g := ix.Current()
	sp, err := s.parseSpellcheck(g, c.Args[2:])
	if err != nil {
		c.Error(err.Error())
		return
	}
	s.runPartialQuery(session, c, g, req, nil, func(_ *document.Viewer, out *resp.Writer) {
		partial, words := resp.Writer{Proto: 2}, 0
		correct := sp.corrector(g.Core)
		sp.reply(func(word string, fields []int) ([]exec.Correction, bool) {
			found, isIndexed := correct(word, fields)
			partial.Array(1 + 2*len(found))
			partial.Int(infotext.Flag(isIndexed))
			for _, f := range found {
				partial.BulkString(f.Text)
				partial.Int(int64(math.Float64bits(f.Score)))
			}
			words++
			sp.budget.Reply(len(partial.Buf))
			return nil, true
		}, new(resp.Writer))
		if err := sp.budget.Err(); err != nil {
			out.Error(err.Error())
			return
		}
		out.Array(1 + words)
		out.Int(int64(g.Core.NumDocs()))
		out.Buf = append(out.Buf, partial.Buf...)
	})
}
