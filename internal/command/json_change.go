package command

import (
	"slices"
	"strconv"

	"vermilion/internal/base/num"
	"vermilion/internal/types/json"
)

// jsonChange is a command that changes parts of one kind.
type jsonChange struct {
	kind  func(k json.Kind) bool
	other string // what is missing where a path that means one part finds none of the kind
	event string
	more  int // bytes by which the document may grow
	// check, unless nil, reports whether match i can be changed. If not, it has sent an error and nothing changes.
	check func(ed *json.Editor, i int) (ok bool)
	// idle says that a part stays as it is, though it is of the kind; nil: none does.
	idle func(v json.Value) bool
	// change changes part i and returns its reply.
	change func(ed *json.Editor, i int) (reply func())
	// reply replies for all parts, of which some were changed, instead of those replies; nil: it does not.
	reply func(p *json.Path, parts, changed int)
}

func isKind(want json.Kind) func(json.Kind) bool { return func(k json.Kind) bool { return k == want } }

// run changes what the path in argument i finds. A path that means one part changes all that it finds, too, and its
// reply is that of the last one.
func (ch *jsonChange) run(c *Ctx, i int) {
	_, p, ed := c.openJSON(i, ch.more, errorReply(errJSONMissing))
	if ed == nil {
		return
	}
	replies, n, last, changed := make([]func(), len(ed.Matches())), 0, 0, false
	for at := range replies {
		if v := ed.Node(at); ch.kind(v.Kind()) {
			if ch.check != nil && !ch.check(ed, at) {
				return
			}
			n, last = n+1, at
			changed = changed || ch.idle == nil || !ch.idle(v)
		}
	}
	if p.Legacy && n == 0 && (ch.reply == nil || c.Proto == 2) {
		c.Error(errJSONPath + " or " + ch.other)
		return
	}
	for _, at := range ed.Backwards() {
		if ch.kind(ed.Node(at).Kind()) {
			replies[at] = ch.change(ed, at)
		}
	}
	ed.Done()
	if changed {
		c.jsonChanged(0, ch.event)
	}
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

// jsonToggle is JSON.TOGGLE key path.
func jsonToggle(c *Ctx) {
	if !c.checkMaxArgs(3) {
		return
	}
	one := json.IsLegacy(c.Args[2])
	(&jsonChange{
		kind: isKind(json.Bool), other: "not a bool", event: "json.toggle",
		change: func(ed *json.Editor, i int) func() {
			is := !ed.Node(i).Bool()
			ed.Replace(i, json.BoolValue(is))
			switch {
			case one:
				return func() { c.BulkString(strconv.FormatBool(is)) }
			case is:
				return func() { c.Int(1) }
			}
			return func() { c.Int(0) }
		},
	}).run(c, 2)
}

// jsonStrAppend is JSON.STRAPPEND key [path] json-string.
func jsonStrAppend(c *Ctx) {
	path, last := 2, 3
	if len(c.Args) == 3 {
		path, last = len(c.Args), 2 // no path
	}
	var more json.Value
	(&jsonChange{
		kind: isKind(json.String), other: "not a string", event: "json.strappend", more: len(c.Args[last]),
		check: func(*json.Editor, int) (ok bool) {
			if more != nil { // for another part
				return true
			}
			if more, ok = c.jsonArg(last, "ERR "); ok && more.Kind() != json.String {
				c.Error(errJSONExpected + "string")
				return false
			}
			return ok
		},
		change: func(ed *json.Editor, i int) func() {
			text := slices.Concat(ed.Node(i).Text(), more.Text())
			ed.Replace(i, json.StringValue(text))
			return func() { c.Int(int64(len(text))) }
		},
	}).run(c, path)
}

// changeArrays is a command that changes arrays. change returns the reply.
func (c *Ctx) changeArrays(event string, more int, change func(ed *json.Editor, i int) (reply func())) {
	(&jsonChange{kind: isKind(json.Array), other: "not an array", event: event, more: more, change: change}).run(c, 2)
}

// jsonArrAppend is JSON.ARRAPPEND key path json [json ...].
func jsonArrAppend(c *Ctx) {
	values, n, ok := c.jsonArgs(3)
	if !ok {
		return
	}
	c.changeArrays("json.arrappend", len(values), func(ed *json.Editor, i int) func() {
		have := ed.Node(i).Len()
		ed.Insert(i, have, values, n)
		return func() { c.Int(int64(have + n)) }
	})
}

// jsonArrInsert is JSON.ARRINSERT key path index json [json ...].
func jsonArrInsert(c *Ctx) {
	index, ok := c.IntArgOr(3, errJSONInt)
	if !ok {
		return
	}
	values, n, ok := c.jsonArgs(4)
	if !ok {
		return
	}
	place := func(v json.Value) int64 {
		if index < 0 {
			return index + int64(v.Len())
		}
		return index
	}
	(&jsonChange{
		kind: isKind(json.Array), other: "not an array", event: "json.arrinsert", more: len(values),
		check: func(ed *json.Editor, i int) bool {
			v := ed.Node(i)
			ok := place(v) >= 0 && place(v) <= int64(v.Len())
			if !ok {
				c.Error(errJSONBounds)
			}
			return ok
		},
		change: func(ed *json.Editor, i int) func() {
			have := ed.Node(i).Len()
			ed.Insert(i, int(place(ed.Node(i))), values, n)
			return func() { c.Int(int64(have + n)) }
		},
	}).run(c, 2)
}

// jsonArrPop is JSON.ARRPOP key [FORMAT format] [path [index]].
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
		kind: isKind(json.Array), other: "not an array", event: "json.arrpop", idle: json.Value.IsEmpty,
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
			return func() { c.expand(popped, format == "EXPAND") }
		},
	}).run(c, path)
}

// popFormatError is what is wrong with the format that JSON.ARRPOP should reply in, "" if nothing is.
func (c *Ctx) popFormatError(format string, path int) string {
	switch {
	case !slices.Contains([]string{"STRINGS", "EXPAND", "EXPAND1"}, format):
		return errJSONFormat
	case c.Proto == 2 && !c.MustObey: // commands of RESP3 clients are replayed in RESP2
		return errJSONFormat2
	case format != "STRINGS" && (path >= len(c.Args) || json.IsLegacy(c.Args[path])):
		return "Legacy paths are supported only with FORMAT STRINGS"
	}
	return ""
}

// jsonArrTrim is JSON.ARRTRIM key path start stop: only the elements from start to stop stay.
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
	c.changeArrays("json.arrtrim", 0, func(ed *json.Editor, i int) func() {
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

// jsonNumIncrBy is JSON.NUMINCRBY key path number.
func jsonNumIncrBy(c *Ctx) { c.calculate("json.numincrby", json.Add) }

// jsonNumMultBy is JSON.NUMMULTBY key path number.
func jsonNumMultBy(c *Ctx) { c.calculate("json.nummultby", json.Multiply) }

// jsonNumPowBy is JSON.NUMPOWBY key path exponent.
func jsonNumPowBy(c *Ctx) { c.calculate("json.numpowby", json.Raise) }

// calculate applies an operation to the numbers that the path finds.
func (c *Ctx) calculate(event string, op json.Operation) {
	if !c.checkMaxArgs(4) {
		return
	}
	apply := op.Apply
	if c.MustObey {
		apply = op.Replay
	}
	var by json.Value
	results := map[int]json.Value{}
	latest := map[int]json.Value{} // by position: a path such as $[0,0] finds a number more than once
	(&jsonChange{
		kind:  func(k json.Kind) bool { return k == json.Integer || k == json.Number },
		other: "does not contains a number", event: event, more: 9,
		check: func(ed *json.Editor, i int) (ok bool) {
			if by == nil { // else it was read for another part
				if by, ok = c.jsonArg(3, "ERR "); !ok {
					return false
				}
				if by.Kind() != json.Integer && by.Kind() != json.Number {
					c.Error("bad input number")
					return false
				}
			}
			v, repeated := latest[ed.Position(i)]
			if !repeated {
				v = ed.Node(i)
			}
			result, err := apply(v, by, ed.IsElement(i))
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
		reply: func(p *json.Path, parts, last int) { c.replyCalculated(p, results, parts, last) },
	}).run(c, 2)
}

// replyCalculated replies the results for some parts; those that are no numbers have none.
func (c *Ctx) replyCalculated(p *json.Path, results map[int]json.Value, parts, last int) {
	if c.Proto == 2 && p.Legacy {
		c.Bulk(results[last].AppendText(nil, &json.Layout{}))
		return
	}
	if c.Proto == 3 {
		c.Array(parts)
		for i := range parts {
			if v, ok := results[i]; ok {
				c.replyNumber(v)
			} else {
				c.Null()
			}
		}
		return
	}
	all := make([]json.Match, parts)
	for i := range all {
		all[i].Value = json.NullValue()
		if v, ok := results[i]; ok {
			all[i].Value = v
		}
	}
	c.Bulk((&json.Layout{}).AppendList(nil, all, 0))
}
