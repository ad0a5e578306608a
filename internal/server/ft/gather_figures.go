package ft

import (
	"bytes"
	"math"
	"slices"
	"time"

	"vermilion/internal/command"
	"vermilion/internal/net/resp"
	"vermilion/internal/search"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/ft/document"
	"vermilion/internal/server/ft/registry"
)

// plainQuestion is one behind which the other nodes need nothing more.
type plainQuestion func(parts []resp.Value, to *resp.Writer)

func (plainQuestion) more() [][]byte                               { return nil }
func (q plainQuestion) answer(parts []resp.Value, to *resp.Writer) { q(parts, to) }

// tagvalsAll is FT.TAGVALS for the documents of all nodes.
func (s *Search) tagvalsAll(session *engine.Session, c *command.Ctx) {
	s.gather(session, c, func(ix *registry.Index, args [][]byte, _ int) (question, error) {
		_, err := tagField(ix.Current(), args[0])
		b := s.Cfg.NewBudget()
		return plainQuestion(func(parts []resp.Value, to *resp.Writer) {
			var tags [][]byte
			for _, part := range parts {
				for _, tag := range part.Elems {
					tags = append(tags, []byte(tag.Str))
				}
			}
			slices.SortFunc(tags, bytes.Compare)
			tags = slices.CompactFunc(tags, bytes.Equal)
			replySet(&b, to, tags)
		}), err
	})
}

// tagvalsPart is FT.TAGVALS of another node.
func (s *Search) tagvalsPart(_ *engine.Session, c *command.Ctx) {
	ix, req := s.asked(c)
	if ix == nil {
		return
	}
	g := ix.Current()
	field, err := tagField(g, c.Args[2])
	if err != nil {
		c.Error(err.Error())
		return
	}
	v := s.visitorOf(c.W)
	g.RemoveAllExpired(v)
	tags := g.TagValues(v, field)
	s.peers.BeginWholeNode(&c.Writer, req.scope)
	c.Array(len(tags))
	for _, tag := range tags {
		c.Bulk(tag)
	}
}

// infoAll is FT.INFO of a client: figures are sums of those of all nodes.
func (s *Search) infoAll(session *engine.Session, c *command.Ctx) {
	s.gather(session, c, func(ix *registry.Index, _ [][]byte, _ int) (question, error) {
		g := ix.Newest()
		return plainQuestion(func(parts []resp.Value, to *resp.Writer) {
			all := readFigures(parts[0])
			for _, part := range parts[1:] {
				all.Merge(readFigures(part))
			}
			s.peers.WithGate(func() {
				of := command.Ctx{Writer: *to}
				s.replyInfo(&of, ix, g, all)
				*to = of.Writer
			})
		}), nil
	})
}

// infoPart is FT.INFO of another node.
func (s *Search) infoPart(_ *engine.Session, c *command.Ctx) {
	ix, req := s.asked(c)
	if ix == nil {
		return
	}
	s.peers.BeginWholeNode(&c.Writer, req.scope)
	f := ix.Info(ix.Newest())
	numbers := []int64{
		int64(f.Documents), int64(f.MaxID), int64(f.Terms), int64(f.Records), int64(f.Uses),
		map[bool]int64{true: 1}[f.Backfilling], int64(math.Float64bits(f.Progress)),
		f.Bytes, f.DocTable, f.Keys, f.SortKeys, f.Positions, f.Vectors, int64(f.IndexingTime),
	}
	c.Array(len(numbers) + len(f.Failures))
	for _, n := range numbers {
		c.Int(n)
	}
	for _, of := range f.Failures {
		c.Array(3)
		c.Int(int64(of.Count))
		c.BulkString(of.Message)
		c.BulkString(of.Key)
	}
}

func readFigures(part resp.Value) registry.Info {
	number := func(i int) int { return int(part.Elems[i].Int) }
	size := func(i int) int64 { return part.Elems[i].Int }
	f := registry.Info{
		Stats: search.Stats{
			Documents: number(0), MaxID: number(1), Terms: number(2), Records: number(3),
			Memory: search.Memory{
				Bytes: size(7), DocTable: size(8), Keys: size(9), SortKeys: size(10), Positions: size(11), Vectors: size(12),
			},
		},
		Uses: number(4), Backfilling: number(5) != 0, Progress: readFloat(part.Elems[6]), IndexingTime: time.Duration(size(13)),
	}
	for _, of := range part.Elems[14:] {
		f.Failures = append(f.Failures, registry.Failure{
			Count: int(of.Elems[0].Int), Message: of.Elems[1].Str, Key: of.Elems[2].Str,
		})
	}
	return f
}

// spellcheckAll is FT.SPELLCHECK with the words of all nodes.
func (s *Search) spellcheckAll(session *engine.Session, c *command.Ctx) {
	s.gather(session, c, func(ix *registry.Index, args [][]byte, _ int) (question, error) {
		sp, err := s.understandSpelling(ix.Current(), args)
		return plainQuestion(func(parts []resp.Value, to *resp.Writer) {
			next := 0
			sp.reply(func(string, []int) ([]search.Correction, bool) {
				var shares []search.ShardCorrections
				for _, part := range parts {
					shares = append(shares, readShare(part, next))
				}
				next++
				return search.MergeCorrections(shares)
			}, to)
		}), err
	})
}

// readShare reads what a node has said of a word, by its place among the words that are looked up.
func readShare(part resp.Value, word int) search.ShardCorrections {
	share := search.ShardCorrections{Documents: int(part.Elems[0].Int)}
	if 1+word >= len(part.Elems) { // its time was over
		return share
	}
	of := part.Elems[1+word].Elems
	share.Known = of[0].Int != 0
	for i := 1; i < len(of); i += 2 {
		share.Corrections = append(share.Corrections, search.Correction{Text: of[i].Str, Score: readFloat(of[i+1])})
	}
	return share
}

// spellcheckPart is FT.SPELLCHECK of another node.
func (s *Search) spellcheckPart(session *engine.Session, c *command.Ctx) {
	ix, req := s.asked(c)
	if ix == nil {
		return
	}
	g := ix.Current()
	sp, err := s.understandSpelling(g, c.Args[2:])
	if err != nil {
		c.Error(err.Error())
		return
	}
	s.answerPart(session, c, g, req, nil, func(_ *document.Viewer, to *resp.Writer) {
		part, words := resp.Writer{Proto: 2}, 0
		correct := sp.correct(g.Core)
		sp.reply(func(word string, fields []int) ([]search.Correction, bool) {
			found, known := correct(word, fields)
			part.Array(1 + 2*len(found))
			part.Int(map[bool]int64{true: 1}[known])
			for _, f := range found {
				part.BulkString(f.Text)
				part.Int(int64(math.Float64bits(f.Score)))
			}
			words++
			sp.budget.Reply(len(part.Buf))
			return nil, true
		}, new(resp.Writer))
		if err := sp.budget.Err(); err != nil {
			to.Error(err.Error())
			return
		}
		to.Array(1 + words)
		to.Int(int64(g.Core.NumDocs()))
		to.Buf = append(to.Buf, part.Buf...)
	})
}
