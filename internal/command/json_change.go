package command

import (
	"slices"
	"strconv"

	"vermilion/internal/base/num"
	"vermilion/internal/types/json"
)

// jsonChange describes a command that modifies the nodes that a path matches, such as JSON.TOGGLE or JSON.ARRAPPEND.
// The command applies only to nodes for which acceptsKind returns true, and skips the other matches.
type jsonChange struct {
	acceptsKind func(k json.Kind) bool
	// wrongKindError ends the error message that is sent if a legacy (RedisJSON v1) path matches no node of an accepted
	// kind.
	wrongKindError string
	event          string
	growth         int // maximum number of bytes that the command adds to the document for each match
	// initial is the JSON text of a node that json-auto-create-deep-paths creates, or "" if the command creates none.
	initial string
	// check, if not nil, reports whether match i can be modified. When it returns false, it must have replied with an
	// error, and the command modifies nothing.
	check func(ed *json.Editor, i int) (ok bool)
	// isNoop, if not nil, reports whether the command would leave the accepted node v unchanged.
	isNoop func(v json.Value) bool
	// change modifies match i and returns a function that writes the reply for that match.
	change func(ed *json.Editor, i int) (reply func())
	// reply, if not nil, writes the whole reply, in place of the per-match reply functions that the change callback
	// returns. matches is the number of matches, and lastChanged is the index of the last modified match.
	reply func(p *json.Path, matches, lastChanged int)
}

func isKind(want json.Kind) func(json.Kind) bool { return func(k json.Kind) bool { return k == want } }

// run modifies the matches of the path in argument i. For a JSONPath, the reply has one element per match. For a legacy
// path, all matches are modified too, but the reply describes only the last modified match.
func (ch *jsonChange) run(c *Ctx, i int) {
	p, ed, created := ch.open(c, i)
	if ed == nil {
		return
	}
	replies := make([]func(), len(ed.Matches()))
	n := 0
	last := 0
	changed := false
	for at := range replies {
		if v := ed.Node(at); ch.acceptsKind(v.Kind()) {
			if ch.check != nil && !ch.check(ed, at) {
				return
			}
			n, last = n+1, at
			changed = changed || ch.isNoop == nil || !ch.isNoop(v)
		}
	}
	if p.Legacy && n == 0 && (ch.reply == nil || c.Proto == 2) {
		c.Error(errJSONPath + " or " + ch.wrongKindError)
		return
	}
	for _, at := range ed.Backwards() {
		if ch.acceptsKind(ed.Node(at).Kind()) {
			replies[at] = ch.change(ed, at)
		}
	}
	ed.Done()
	if changed && created != nil {
		if err := c.storeCreated(0, *created); err != "" {
			c.Error(err)
			return
		}
	}
	if changed {
		c.jsonChanged(0, ch.event)
	}
	ch.writeReply(c, p, replies, last)
}

// writeReply replies for all matches of p. last is the index of the last modified match.
func (ch *jsonChange) writeReply(c *Ctx, p *json.Path, replies []func(), last int) {
	switch {
	case ch.reply != nil:
		ch.reply(p, len(replies), last)
	case p.Legacy:
		replies[last]()
	default:
		c.Array(len(replies))
		for _, reply := range replies {
			if reply == nil {
				reply = c.Null
			}
			reply()
		}
	}
}

// jsonToggle implements JSON.TOGGLE key path.
func jsonToggle(c *Ctx) {
	if !c.checkMaxArgs(3) {
		return
	}
	legacy := json.IsLegacy(c.Args[2])
	(&jsonChange{
		acceptsKind: isKind(json.Bool), wrongKindError: "not a bool", event: "json.toggle",
		change: func(ed *json.Editor, i int) func() {
			toggled := !ed.Node(i).Bool()
			ed.Replace(i, json.BoolValue(toggled))
			switch {
			case legacy:
				return func() { c.BulkString(strconv.FormatBool(toggled)) }
			case toggled:
				return func() { c.Int(1) }
			}
			return func() { c.Int(0) }
		},
	}).run(c, 2)
}

// jsonStrAppend implements JSON.STRAPPEND key [path] json-string.
func jsonStrAppend(c *Ctx) {
	path, last := 2, 3
	if len(c.Args) == 3 {
		path, last = len(c.Args), 2 // the path is omitted
	}
	var suffix json.Value
	(&jsonChange{
		acceptsKind: isKind(json.String), wrongKindError: "not a string", event: "json.strappend",
		growth: len(c.Args[last]), initial: `""`,
		check: func(*json.Editor, int) (ok bool) {
			if suffix != nil { // already parsed for an earlier match
				return true
			}
			if suffix, ok = c.jsonArg(last, "ERR "); ok && suffix.Kind() != json.String {
				c.Error(errJSONExpected + "string")
				return false
			}
			return ok
		},
		change: func(ed *json.Editor, i int) func() {
			text := slices.Concat(ed.Node(i).Text(), suffix.Text())
			ed.Replace(i, json.StringValue(text))
			return func() { c.Int(int64(len(text))) }
		},
	}).run(c, path)
}

// changeArrays runs a jsonChange on the arrays that the path in argument 2 matches.
func (c *Ctx) changeArrays(event, initial string, growth int, change func(ed *json.Editor, i int) (reply func())) {
	(&jsonChange{
		acceptsKind: isKind(json.Array), wrongKindError: "not an array", event: event, growth: growth, change: change,
		initial: initial,
	}).run(c, 2)
}

// jsonArrAppend implements JSON.ARRAPPEND key path json [json ...].
func jsonArrAppend(c *Ctx) {
	values, n, ok := c.jsonArgs(3)
	if !ok {
		return
	}
	c.changeArrays("json.arrappend", "[]", len(values), func(ed *json.Editor, i int) func() {
		oldLen := ed.Node(i).Len()
		ed.Insert(i, oldLen, values, n)
		return func() { c.Int(int64(oldLen + n)) }
	})
}

// jsonArrInsert implements JSON.ARRINSERT key path index json [json ...].
func jsonArrInsert(c *Ctx) {
	index, ok := c.IntArgOr(3, errJSONInt)
	if !ok {
		return
	}
	values, n, ok := c.jsonArgs(4)
	if !ok {
		return
	}
	initial := ""
	if index == 0 { // the only valid index in a new array
		initial = "[]"
	}
	position := func(v json.Value) int64 {
		if index < 0 {
			return index + int64(v.Len())
		}
		return index
	}
	(&jsonChange{
		acceptsKind: isKind(json.Array), wrongKindError: "not an array", event: "json.arrinsert", growth: len(values),
		initial: initial,
		check: func(ed *json.Editor, i int) bool {
			v := ed.Node(i)
			ok := position(v) >= 0 && position(v) <= int64(v.Len())
			if !ok {
				c.Error(errJSONBounds)
			}
			return ok
		},
		change: func(ed *json.Editor, i int) func() {
			oldLen := ed.Node(i).Len()
			ed.Insert(i, int(position(ed.Node(i))), values, n)
			return func() { c.Int(int64(oldLen + n)) }
		},
	}).run(c, 2)
}

// jsonArrPop implements JSON.ARRPOP key [FORMAT format] [path [index]].
func jsonArrPop(c *Ctx) {
	path, format := 2, ""
	if len(c.Args) > 3 && c.Is(2, "format") {
		path, format = 4, string(c.Args[3])
		if text := c.popFormatError(format, path); text != "" {
			c.Error(text)
			return
		}
	}
	index := int64(-1)
	if len(c.Args) > path+1 {
		if n, ok := num.ParseInt(c.Args[path+1]); ok {
			index = n
		}
	}
	(&jsonChange{
		acceptsKind: isKind(json.Array), wrongKindError: "not an array", event: "json.arrpop",
		isNoop: json.Value.IsEmpty,
		change: func(ed *json.Editor, i int) func() {
			n := int64(ed.Node(i).Len())
			if n == 0 {
				return c.Null
			}
			at := index
			if at < 0 {
				at = max(at+n, 0)
			}
			at = min(at, n-1)
			it := ed.Node(i).Elements()
			it.Skip(int(at))
			it.Next()
			popped := slices.Clone(it.Value[:it.Value.Size()])
			ed.RemoveRange(i, int(at), int(at)+1)
			if format == "" || format == "STRINGS" {
				return func() { c.Bulk(popped.AppendText(nil, &json.Layout{})) }
			}
			return func() { c.replyNative(popped, format == "EXPAND") }
		},
	}).run(c, path)
}

// popFormatError validates the FORMAT option of JSON.ARRPOP and returns an error text, or "" if the option is valid.
func (c *Ctx) popFormatError(format string, path int) string {
	switch {
	case !slices.Contains([]string{"STRINGS", "EXPAND", "EXPAND1"}, format):
		return errJSONFormat
	case c.Proto == 2 && !c.MustObey:
		// A propagated command is replayed in RESP2 even if its client used RESP3, so it is exempt from this check.
		return errJSONFormat2
	case format != "STRINGS" && (path >= len(c.Args) || json.IsLegacy(c.Args[path])):
		return "Legacy paths are supported only with FORMAT STRINGS"
	}
	return ""
}

// jsonArrTrim implements JSON.ARRTRIM key path start stop, which keeps the elements from start to stop, inclusive.
func jsonArrTrim(c *Ctx) {
	if !c.checkMaxArgs(5) {
		return
	}
	var limits [2]int64
	for i := range limits {
		var ok bool
		if limits[i], ok = c.IntArgOr(3+i, errJSONInt); !ok {
			return
		}
	}
	c.changeArrays("json.arrtrim", "", 0, func(ed *json.Editor, i int) func() {
		n := int64(ed.Node(i).Len())
		from, to := limits[0], limits[1]
		if from < 0 {
			from = max(from+n, 0)
		}
		if to < 0 {
			to = max(to+n, 0)
		}
		to = min(to, n-1) + 1
		if from >= to {
			from, to = 0, 0
		}
		ed.RemoveRange(i, int(to), int(n))
		ed.RemoveRange(i, 0, int(from))
		return func() { c.Int(to - from) }
	})
}

// jsonNumIncrBy implements JSON.NUMINCRBY key path number.
func jsonNumIncrBy(c *Ctx) { c.jsonArithmetic("json.numincrby", "0", json.Add) }

// jsonNumMultBy implements JSON.NUMMULTBY key path number.
func jsonNumMultBy(c *Ctx) { c.jsonArithmetic("json.nummultby", "", json.Multiply) }

// jsonNumPowBy implements JSON.NUMPOWBY key path exponent.
//
// The last digit of a power depends on the processor, so the result is propagated instead of the command: the number if
// the path can match only one, and otherwise the document.
func jsonNumPowBy(c *Ctx) {
	dirty := c.W.Dirty
	c.jsonArithmetic("json.numpowby", "", json.Raise)
	if c.W.Dirty == dirty || !c.Propagating() {
		return
	}
	doc, _ := c.document(0, c.DB.Peek(c.Keys[0]))
	path, result := []byte("$"), doc
	if p, err := json.ParsePath(string(c.Args[2])); err == nil && p.IsStatic() {
		found := p.SelectWithin(doc, nil)
		defer found.Release()
		path, result = c.Args[2], found.Matches()[0].Value
	}
	c.Rewrite([]byte("JSON.SET"), c.Args[1], path, result.AppendText(nil, &json.Layout{}))
}

// jsonArithmetic applies op to every number that the path matches.
func (c *Ctx) jsonArithmetic(event, initial string, op json.Operation) {
	if !c.checkMaxArgs(4) {
		return
	}
	apply := op.Apply
	if c.MustObey {
		apply = op.Replay
	}
	var operand json.Value
	results := map[int]json.Value{}
	// latest holds the newest result for each position in the document. A path such as $[0,0] matches the same number
	// twice, and the second operation must start from the result of the first.
	latest := map[int]json.Value{}
	(&jsonChange{
		acceptsKind:    func(k json.Kind) bool { return k == json.Integer || k == json.Number },
		wrongKindError: "does not contains a number", event: event, growth: 9, initial: initial,
		check: func(ed *json.Editor, i int) (ok bool) {
			if operand == nil { // parse the operand at the first match
				if operand, ok = c.jsonArg(3, "ERR "); !ok {
					return false
				}
				if operand.Kind() != json.Integer && operand.Kind() != json.Number {
					c.Error("bad input number")
					return false
				}
			}
			v, repeated := latest[ed.Position(i)]
			if !repeated {
				v = ed.Node(i)
			}
			result, err := apply(v, operand, ed.IsElement(i))
			if err != nil {
				c.Error(err.Error())
				return false
			}
			results[i], latest[ed.Position(i)] = result, result
			return true
		},
		change: func(ed *json.Editor, i int) func() {
			ed.Replace(i, results[i])
			return nil
		},
		reply: func(p *json.Path, matches, last int) { c.replyArithmetic(p, results, matches, last) },
	}).run(c, 2)
}

// replyArithmetic replies with the result for each match, using null for matches that are not numbers.
func (c *Ctx) replyArithmetic(p *json.Path, results map[int]json.Value, matches, last int) {
	if c.Proto == 2 && p.Legacy {
		c.Bulk(results[last].AppendText(nil, &json.Layout{}))
		return
	}
	if c.Proto == 3 {
		c.Array(matches)
		for i := range matches {
			if v, ok := results[i]; ok {
				c.replyNumber(v)
			} else {
				c.Null()
			}
		}
		return
	}
	all := make([]json.Match, matches)
	for i := range all {
		all[i].Value = json.NullValue()
		if v, ok := results[i]; ok {
			all[i].Value = v
		}
	}
	c.Bulk((&json.Layout{}).AppendList(nil, all, 0))
}
