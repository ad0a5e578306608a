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
)

// plainQuestion is one behind which the other nodes need nothing more.
type plainQuestion func(parts []resp.Value, to *resp.Writer)

func (plainQuestion) more() [][]byte                               { return nil }
func (q plainQuestion) answer(parts []resp.Value, to *resp.Writer) { q(parts, to) }

// tagvalsAll is FT.TAGVALS for the documents of all nodes.
func (s *Search) tagvalsAll(session *engine.Session, c *command.Ctx) {
	s.gather(session, c, func(ix *index, args [][]byte, _ int) (question, error) {
		_, err := ix.answering().tagField(args[0])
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
	e := ix.answering()
	field, err := e.tagField(c.Args[2])
	if err != nil {
		c.Error(err.Error())
		return
	}
	v := s.visitorOf(c.W)
	e.expireAll(v)
	tags := e.tags(v, field)
	s.beginPart(c, req)
	c.Array(len(tags))
	for _, tag := range tags {
		c.Bulk(tag)
	}
}

// infoAll is FT.INFO of a client: figures are sums of those of all nodes.
func (s *Search) infoAll(session *engine.Session, c *command.Ctx) {
	s.gather(session, c, func(ix *index, _ [][]byte, _ int) (question, error) {
		e := ix.newest()
		return plainQuestion(func(parts []resp.Value, to *resp.Writer) {
			all := readFigures(parts[0])
			for _, part := range parts[1:] {
				all.add(readFigures(part))
			}
			s.inside(func() {
				of := command.Ctx{Writer: *to}
				s.replyInfo(&of, ix, e, all)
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
	s.beginPart(c, req)
	f := ix.figures(ix.newest())
	numbers := []int64{
		int64(f.Documents), int64(f.MaxID), int64(f.Terms), int64(f.Records), int64(f.uses),
		map[bool]int64{true: 1}[f.filling], int64(math.Float64bits(f.done)),
		f.Bytes, f.DocTable, f.Keys, f.SortKeys, f.Positions, f.Vectors, int64(f.spent),
	}
	c.Array(len(numbers) + len(f.failures))
	for _, n := range numbers {
		c.Int(n)
	}
	for _, of := range f.failures {
		c.Array(3)
		c.Int(int64(of.count))
		c.BulkString(of.text)
		c.BulkString(of.key)
	}
}

func readFigures(part resp.Value) figures {
	number := func(i int) int { return int(part.Elems[i].Int) }
	size := func(i int) int64 { return part.Elems[i].Int }
	f := figures{
		Stats: search.Stats{
			Documents: number(0), MaxID: number(1), Terms: number(2), Records: number(3),
			Memory: search.Memory{
				Bytes: size(7), DocTable: size(8), Keys: size(9), SortKeys: size(10), Positions: size(11), Vectors: size(12),
			},
		},
		uses: number(4), filling: number(5) != 0, done: readFloat(part.Elems[6]), spent: time.Duration(size(13)),
	}
	for _, of := range part.Elems[14:] {
		f.failures = append(f.failures, failure{int(of.Elems[0].Int), of.Elems[1].Str, of.Elems[2].Str})
	}
	return f
}

// add adds the figures of another node. A word that several nodes have counts several times, as in Redis.
func (f *figures) add(other figures) {
	f.Documents += other.Documents
	f.MaxID += other.MaxID
	f.Terms += other.Terms
	f.Records += other.Records
	f.spent += other.spent
	f.Memory.Add(other.Memory)
	f.uses = max(f.uses, other.uses)
	f.filling = f.filling || other.filling
	f.done = min(f.done, other.done)
	for i, of := range other.failures {
		if of.count != 0 {
			f.failures[i] = failure{f.failures[i].count + of.count, of.text, of.key}
		}
	}
}

// spellcheckAll is FT.SPELLCHECK with the words of all nodes.
func (s *Search) spellcheckAll(session *engine.Session, c *command.Ctx) {
	s.gather(session, c, func(ix *index, args [][]byte, _ int) (question, error) {
		sp, err := s.understandSpelling(ix.answering(), args)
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
	e := ix.answering()
	sp, err := s.understandSpelling(e, c.Args[2:])
	if err != nil {
		c.Error(err.Error())
		return
	}
	s.answerPart(session, c, e, req, nil, func(_ *visitor, to *resp.Writer) {
		part, words := resp.Writer{Proto: 2}, 0
		correct := sp.correct(e.core)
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
		to.Int(int64(e.core.NumDocs()))
		to.Buf = append(to.Buf, part.Buf...)
	})
}
