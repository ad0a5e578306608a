package command

import (
	"fmt"
	"math"
	"slices"
	"unicode/utf8"

	"vermilion/internal/base/num"
	"vermilion/internal/keyspace"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
	"vermilion/internal/types/suggest"
)

var suggestionHandlers = Handlers{
	"ft.sugadd": sugAdd,
	"ft.sugdel": sugDel,
	"ft.sugget": sugGet,
	"ft.suglen": sugLen,
}

// editSuggestions returns an editor for the suggestion dictionary in e, the entry of c.Keys[0].
func (c *Ctx) editSuggestions(e entry.Entry) *suggest.Editor {
	a := c.DB.Arena(c.Keys[0])
	return &suggest.Editor{
		Dictionary:  types.Object(a, e),
		Resize:      func(size int) []byte { return types.ResizeObject(a, e, size) },
		BeforeWrite: func(from, to int) { types.BeforeObjectWrite(a, e, from, to) },
	}
}

// sugAdd implements FT.SUGADD key string score [INCR] [PAYLOAD payload].
func sugAdd(c *Ctx) {
	if len(c.Args) < 4 || len(c.Args) > 7 {
		c.wrongArity()
		return
	}
	var payload []byte
	increment := false
	for i := 4; i < len(c.Args); i++ {
		switch {
		case c.Is(i, "incr"):
			increment = true
		case !c.Is(i, "payload"):
			c.Error("Unknown argument `" + string(c.Args[i]) + "`")
			return
		case i+1 == len(c.Args):
			c.Error("Invalid payload: Expected an argument, but none provided")
			return
		default:
			i++
			payload = c.Args[i]
		}
	}
	e, ok := c.Write(0, entry.Suggestions)
	if !ok {
		return
	}
	score, ok := c.floatArgOr(3, "ERR invalid score")
	if !ok {
		return
	}
	if utf8.RuneCount(c.Args[2]) > suggest.MaxRunes && !c.MustObey {
		c.Error(fmt.Sprintf("ERR a suggestion can have at most %d characters", suggest.MaxRunes))
		return
	}
	a := c.DB.Arena(c.Keys[0])
	if e.IsNil() {
		e = c.DB.Add(c.W, c.Keys[0], entry.Suggestions, entry.Native, types.NewObject(a, suggest.EmptySize))
	}
	ed := c.editSuggestions(e)
	if added := float32(score); increment && math.IsInf(float64(added), 0) && !c.isReplayed() &&
		ed.Len() > 0 && ed.Score(c.Args[2]) == -added {
		c.Error("ERR resulting score is not a number (NaN)")
		return
	}
	grown := ed.Size() + ed.Size()/4 + len(c.Args[2]) + len(payload)
	needsLargeBlock := grown > keyspace.PinThreshold && grown > len(ed.Dictionary)
	if (needsLargeBlock && c.ChecksCapacity() && !c.DB.HasCapacity(c.Keys[0], grown)) ||
		!ed.Add(c.Args[2], float32(score), increment, payload) {
		c.Error(ErrOOM)
		return
	}
	c.Int(int64(ed.Len()))
	c.changedWithoutEvent()
}

// sugDel implements FT.SUGDEL key string.
func sugDel(c *Ctx) {
	if len(c.Args) != 3 {
		c.wrongArity()
		return
	}
	e, ok := c.Write(0, entry.Suggestions)
	if !ok {
		return
	}
	if e.IsNil() {
		c.Int(0)
		return
	}
	ed := c.editSuggestions(e)
	if !ed.Delete(c.Args[2]) {
		c.Int(0)
		return
	}
	if ed.Len() == 0 {
		c.DB.Delete(c.W, c.Keys[0], false)
	} else if !e.Frozen() && ed.Size() < len(ed.Dictionary)/2 {
		ed.Resize(ed.Size())
	}
	c.Int(1)
	c.changedWithoutEvent()
}

// suggestions returns the dictionary at c.Keys[0], or nil if the key does not exist.
func (c *Ctx) suggestions() (d suggest.Dictionary, ok bool) {
	e, ok := c.Read(0, entry.Suggestions)
	if !ok || e.IsNil() {
		return nil, ok
	}
	return types.Object(c.DB.Arena(c.Keys[0]), e), true
}

// sugLen implements FT.SUGLEN key.
func sugLen(c *Ctx) {
	if len(c.Args) != 2 {
		c.wrongArity()
		return
	}
	d, ok := c.suggestions()
	switch {
	case !ok:
	case d == nil:
		c.Int(0)
	default:
		c.Int(int64(d.Len()))
	}
}

const (
	maxPrefixLen          = 199 // maximum prefix length for FT.SUGGET, in bytes
	defaultMaxSuggestions = 5   // default for MAX
)

// sugGet implements FT.SUGGET key prefix [FUZZY] [WITHSCORES] [WITHPAYLOADS] [MAX num].
func sugGet(c *Ctx) {
	if len(c.Args) < 3 || len(c.Args) > 10 {
		c.wrongArity()
		return
	}
	if len(c.Args[2]) > maxPrefixLen {
		c.Error("Invalid query length")
		return
	}
	limit := defaultMaxSuggestions
	fuzzy := false
	scores := false
	payloads := false
	trim := false
	for i := 3; i < len(c.Args); i++ {
		switch {
		case c.Is(i, "fuzzy"):
			fuzzy = true
		case c.Is(i, "withscores"):
			scores = true
		case c.Is(i, "withpayloads"):
			payloads = true
		case c.Is(i, "trim"):
			trim = true
		case c.Is(i, "optimize"): // accepted and ignored
		case c.Is(i, "max"):
			i++
			var errText string
			limit, errText = c.maxSuggestionsArg(i)
			if errText != "" {
				c.Error("SEARCH_PARSE_ARGS MAX: " + errText)
				return
			}
		default:
			c.Error("SEARCH_PARSE_ARGS Unrecognized argument: " + string(c.Args[i]))
			return
		}
	}
	d, ok := c.suggestions()
	if !ok {
		return
	}
	var found []suggest.Suggestion
	if d != nil {
		c.budget.AllowInput(len(d))
		found = d.Find(c.Args[2], limit, fuzzy)
	}
	if trim && len(found) > 0 {
		best := found[0].Score
		found = slices.DeleteFunc(found, func(s suggest.Suggestion) bool { return s.Score < best/10 })
	}
	c.replySuggestions(found, scores, payloads)
}

// maxSuggestionsArg parses argument i as the value of MAX. On failure it returns an error text.
func (c *Ctx) maxSuggestionsArg(i int) (n int, errText string) {
	if i == len(c.Args) {
		return 0, "Expected an argument, but none provided"
	}
	limit, ok := num.ParseInt(c.Args[i])
	switch {
	case !ok:
		return 0, "Could not convert argument to expected type"
	case limit < 1 || limit > math.MaxUint32:
		return 0, "Value is outside acceptable bounds"
	}
	return int(limit), ""
}

func (c *Ctx) replySuggestions(found []suggest.Suggestion, scores, payloads bool) {
	mark, n := c.Mark(), 0
	for _, s := range found {
		c.Bulk(s.Text)
		n++
		if scores {
			c.Double(float64(s.Score))
			n++
		}
		if payloads {
			if s.Payload == nil {
				c.Null()
			} else {
				c.Bulk(s.Payload)
			}
			n++
		}
		if !c.replyFits() {
			return
		}
	}
	c.SetArray(mark, n)
}
