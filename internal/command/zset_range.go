package command

import (
	"bytes"
	"errors"
	"math"
	"slices"
	"strconv"

	"vermilion/internal/base/num"
	"vermilion/internal/config"
	"vermilion/internal/types"
)

const (
	errScoreRange    = "ERR min or max is not a float"
	errLexRange      = "ERR min or max not valid string range item"
	errLimitByRank   = "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX"
	errScoresWithLex = "ERR syntax error, WITHSCORES not supported in combination with BYLEX"
)

// zrangeBy is what the bounds of a range are.
type zrangeBy uint8

const (
	byRank zrangeBy = iota
	byScore
	byLex
)

// zrangeQuery is what a command of the family of ZRANGE asks for. The commands with long names set by and reverse
// before the arguments are read.
type zrangeQuery struct {
	by         zrangeBy
	reverse    bool
	withScores bool
	exists     bool  // XX: without a key there is no array to reply
	start, end int64 // by rank; negative ones count from the end
	scores     types.ScoreRange
	lex        types.LexRange
	offset     int64 // of LIMIT; a negative one leaves nothing
	count      int64 // of LIMIT; a negative one is no limit
}

func zrange(c *Ctx) {
	var q zrangeQuery
	if q.parse(c, 1, true) {
		q.reply(c)
	}
}

func zrevrange(c *Ctx)        { replyRange(c, byRank, true) }
func zrangebyscore(c *Ctx)    { replyRange(c, byScore, false) }
func zrevrangebyscore(c *Ctx) { replyRange(c, byScore, true) }
func zrangebylex(c *Ctx)      { replyRange(c, byLex, false) }
func zrevrangebylex(c *Ctx)   { replyRange(c, byLex, true) }

func replyRange(c *Ctx, by zrangeBy, reverse bool) {
	q := zrangeQuery{by: by, reverse: reverse}
	if q.parse(c, 1, false) {
		q.reply(c)
	}
}

func (q *zrangeQuery) reply(c *Ctx) {
	z, ok := c.zsetToRead(0)
	if !ok {
		return
	}
	if z.IsNil() {
		if q.exists {
			c.NullArray()
		} else {
			c.Array(0)
		}
		return
	}
	from, to := q.ranks(z)
	c.scoredArray(to-from, q.withScores)
	for it := z.Range(from, to, q.reverse); it.Next(); {
		c.scoredMember(&it.ZSetMember, q.withScores)
	}
}

// parse reads the arguments: the key is number key, the bounds follow, then options. free allows BYSCORE, BYLEX and
// REV. If the arguments are wrong, the error is the reply and ok is false.
func (q *zrangeQuery) parse(c *Ctx, key int, free bool) (ok bool) {
	if !q.parseOptions(c, key+3, free, key == 1) {
		return false
	}
	switch {
	case q.count != -1 && q.by == byRank:
		c.Error(errLimitByRank)
		return false
	case q.withScores && q.by == byLex:
		c.Error(errScoresWithLex)
		return false
	}
	least, most := key+1, key+2
	if q.reverse && q.by != byRank {
		least, most = most, least
	}
	switch q.by {
	case byScore:
		q.scores, ok = c.scoreRange(least, most)
	case byLex:
		q.lex, ok = c.lexRange(least, most)
	default:
		if q.start, ok = c.IntArg(least); ok {
			q.end, ok = c.IntArg(most)
		}
	}
	return ok
}

// parseOptions reads the options from argument i on; replies allows WITHSCORES and XX.
func (q *zrangeQuery) parseOptions(c *Ctx, i int, free, replies bool) (ok bool) {
	q.count = -1
	fixed := q.by
	for ; i < len(c.Args); i++ {
		switch {
		case replies && c.Is(i, "withscores"):
			q.withScores = true
		case replies && c.Is(i, "xx"):
			q.exists = true
		case c.Is(i, "limit") && i+2 < len(c.Args):
			if q.offset, ok = c.IntArg(i + 1); !ok {
				return false
			}
			if q.count, ok = c.IntArg(i + 2); !ok {
				return false
			}
			i += 2
		case free && !q.reverse && c.Is(i, "rev"):
			q.reverse = true
		case free && q.by == fixed && c.Is(i, "bylex"):
			q.by = byLex
		case free && q.by == fixed && c.Is(i, "byscore"):
			q.by = byScore
		default:
			c.Error(ErrSyntax)
			return false
		}
	}
	return true
}

// ranks finds what the query asks for: the members whose ranks are from to to-1.
func (q *zrangeQuery) ranks(z types.ZSet) (from, to int) {
	n := z.Len()
	switch {
	case q.by == byRank:
		from, to = rankRange(q.start, q.end, n)
		if q.reverse {
			from, to = n-to, n-from
		}
		return from, to
	case q.offset < 0 || q.offset >= int64(n):
		return 0, 0
	case q.by == byScore:
		from, to = z.ByScore(q.scores)
	default:
		from, to = z.ByLex(q.lex, q.reverse)
	}
	found := to - from
	offset := min(int(q.offset), found)
	left := found - offset
	if q.count >= 0 {
		left = int(min(q.count, int64(left)))
	}
	if q.reverse {
		to -= offset
		return to - left, to
	}
	from += offset
	return from, from + left
}

// rankRange is the ranks from to to-1 of n that start and end stand for, which count from the end if they are negative.
func rankRange(start, end int64, n int) (from, to int) {
	if start < 0 {
		start = max(start+int64(n), 0)
	}
	if end < 0 {
		end += int64(n)
	}
	if start > end || start >= int64(n) {
		return 0, 0
	}
	return int(start), int(min(end, int64(n-1))) + 1
}

// scoredArray starts an array of n members, with their scores if withScores.
func (c *Ctx) scoredArray(n int, withScores bool) {
	if withScores && c.Proto == 2 {
		n *= 2
	}
	c.Array(n)
}

// scoredMember replies one element of a scoredArray.
func (c *Ctx) scoredMember(m *types.ZSetMember, withScores bool) {
	if !withScores {
		c.Bulk(m.Member())
		return
	}
	if c.Proto == 3 {
		c.Array(2)
	}
	c.Bulk(m.Member())
	c.Double(m.Score())
}

// scoreRange is the interval of scores between two arguments. If they are none, the error is the reply and ok is false.
func (c *Ctx) scoreRange(least, most int) (r types.ScoreRange, ok bool) {
	if r.Min, r.MinEx, ok = parseScoreBound(c.Args[least]); ok {
		r.Max, r.MaxEx, ok = parseScoreBound(c.Args[most])
	}
	if !ok {
		c.Error(errScoreRange)
	}
	return r, ok
}

// parseScoreBound reads a bound of an interval of scores; one that does not belong to it has a ( in front.
func parseScoreBound(b []byte) (score float64, exclusive, ok bool) {
	if len(b) > 0 && b[0] == '(' {
		exclusive, b = true, b[1:]
	}
	score, ok = parseLoosely(b)
	return score, exclusive, ok
}

// parseLoosely reads a number as C's strtod does, which Redis uses for bounds without its further checks: white space
// may come first, the text ends at a zero byte, no text at all is 0, and what is out of range is infinite or 0.
func parseLoosely(b []byte) (score float64, ok bool) {
	if score, ok = num.ParseFloat(b); ok {
		return score, true
	}
	if i := bytes.IndexByte(b, 0); i >= 0 {
		b = b[:i]
	}
	if len(b) == 0 {
		return 0, true
	}
	b = bytes.TrimLeft(b, " \t\n\v\f\r")
	if score, ok = num.ParseFloat(b); ok {
		return score, true
	}
	if bytes.IndexByte(b, '_') >= 0 { // which Go allows in places
		return 0, false
	}
	score, err := strconv.ParseFloat(string(b), 64)
	return score, !math.IsNaN(score) && (err == nil || errors.Is(err, strconv.ErrRange))
}

// logPlainBounds puts the command into the log with other spellings of the numbers of a scoreRange that begin with
// white space or are hexadecimal: a replica that is a Valkey refuses these.
func (c *Ctx) logPlainBounds(least, most int) {
	const odd = " \t\n\v\f\rxX"
	if !c.Propagating() || !bytes.ContainsAny(c.Args[least], odd) && !bytes.ContainsAny(c.Args[most], odd) {
		return
	}
	argv := slices.Clone(c.Args)
	for _, i := range [...]int{least, most} {
		var text []byte
		score, exclusive, _ := parseScoreBound(argv[i])
		if exclusive {
			text = []byte("(")
		}
		argv[i] = num.AppendDouble(text, score)
	}
	c.Rewrite(argv...)
}

// lexRange is the interval of members between two arguments. If they are none, the error is the reply and ok is false.
func (c *Ctx) lexRange(least, most int) (r types.LexRange, ok bool) {
	if r.Min, ok = parseLexBound(c.Args[least]); ok {
		r.Max, ok = parseLexBound(c.Args[most])
	}
	if !ok {
		c.Error(errLexRange)
	}
	return r, ok
}

// parseLexBound reads a bound of an interval of members: - and + are the ends of all, what follows a [ belongs to it,
// what follows a ( does not.
func parseLexBound(b []byte) (bound types.LexBound, ok bool) {
	if len(b) == 0 {
		return bound, false
	}
	alone := len(b) == 1 || b[1] == 0 // Redis looks for the end of the text
	switch b[0] {
	case '-':
		return types.LexBound{Unbounded: -1}, alone
	case '+':
		return types.LexBound{Unbounded: 1}, alone
	case '(':
		return types.LexBound{Member: b[1:], Ex: true}, true
	case '[':
		return types.LexBound{Member: b[1:]}, true
	}
	return bound, false
}

func zcount(c *Ctx) {
	if r, ok := c.scoreRange(2, 3); ok {
		c.countRange(&zrangeQuery{by: byScore, scores: r, count: -1})
	}
}

func zlexcount(c *Ctx) {
	if r, ok := c.lexRange(2, 3); ok {
		c.countRange(&zrangeQuery{by: byLex, lex: r, count: -1})
	}
}

func (c *Ctx) countRange(q *zrangeQuery) {
	z, ok := c.zsetToRead(0)
	if !ok {
		return
	}
	n := 0
	if !z.IsNil() {
		from, to := q.ranks(z)
		n = to - from
	}
	c.Int(int64(n))
}

func zremrangebyrank(c *Ctx) {
	start, ok := c.IntArg(2)
	if !ok {
		return
	}
	end, ok := c.IntArg(3)
	if ok {
		c.removeRange(&zrangeQuery{start: start, end: end}, "zremrangebyrank")
	}
}

func zremrangebyscore(c *Ctx) {
	if r, ok := c.scoreRange(2, 3); ok {
		c.logPlainBounds(2, 3)
		c.removeRange(&zrangeQuery{by: byScore, scores: r, count: -1}, "zremrangebyscore")
	}
}

func zremrangebylex(c *Ctx) {
	if r, ok := c.lexRange(2, 3); ok {
		c.removeRange(&zrangeQuery{by: byLex, lex: r, count: -1}, "zremrangebylex")
	}
}

// removeRange removes what q finds and replies how many members that were.
func (c *Ctx) removeRange(q *zrangeQuery, event string) {
	z, ok := c.zsetToChange(0)
	if !ok {
		return
	}
	n := 0
	if !z.IsNil() {
		from, to := q.ranks(z)
		n = to - from
		c.cut(0, z, from, to, event)
	}
	c.Int(int64(n))
}

// cut removes the members of z, the value of c.Keys[i], whose ranks are from to to-1, and the key if nothing is left.
func (c *Ctx) cut(i int, z types.ZSet, from, to int, event string) {
	if from == to {
		return
	}
	empty := to-from == z.Len()
	if empty {
		c.DB.Delete(c.W, c.Keys[i], false)
	} else {
		z.RemoveRange(from, to)
	}
	c.Changed(i, config.NotifyZset, event, to-from)
	if empty {
		c.notifyEmptied(i)
	}
}

// zrangestore is ZRANGESTORE destination source min max [BYSCORE|BYLEX] [REV] [LIMIT offset count].
func zrangestore(c *Ctx) {
	var q zrangeQuery
	if !q.parse(c, 2, true) {
		return
	}
	if q.by == byScore {
		c.logPlainBounds(3, 4)
	}
	z, ok := c.zsetToRead(1)
	if !ok {
		return
	}
	from, to := 0, 0
	if !z.IsNil() {
		from, to = q.ranks(z)
	}
	result := types.NewTempZSet(c.DB.Arena(c.Keys[0]))
	if from < to {
		for it := z.Range(from, to, false); it.Next(); {
			result.Append(it.Member(), it.Score())
		}
	}
	storeZSet(c, 0, &result, "zrangestore")
}
