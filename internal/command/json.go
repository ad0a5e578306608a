package command

import (
	"math"
	"slices"
	"unicode/utf8"

	"vermilion/internal/base/budget"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
	"vermilion/internal/types/json"
)

var jsonHandlers = Handlers{
	"json.arrappend": jsonArrAppend,
	"json.arrindex":  jsonArrIndex,
	"json.arrinsert": jsonArrInsert,
	"json.arrlen":    jsonArrLen,
	"json.arrpop":    jsonArrPop,
	"json.arrtrim":   jsonArrTrim,
	"json.clear":     jsonClear,
	"json.debug":     jsonDebug,
	"json.del":       jsonDel,
	"json.forget":    jsonDel,
	"json.get":       jsonGet,
	"json.merge":     jsonMerge,
	"json.mget":      jsonMGet,
	"json.mset":      jsonMSet,
	"json.numincrby": jsonNumIncrBy,
	"json.nummultby": jsonNumMultBy,
	"json.numpowby":  jsonNumPowBy,
	"json.objkeys":   jsonObjKeys,
	"json.objlen":    jsonObjLen,
	"json.resp":      jsonResp,
	"json.set":       jsonSet,
	"json.strappend": jsonStrAppend,
	"json.strlen":    jsonStrLen,
	"json.toggle":    jsonToggle,
	"json.type":      jsonType,
}

const (
	errJSONType     = "Existing key has wrong Redis type"
	errJSONMissing  = "ERR could not perform this operation on a key that doesn't exist"
	errJSONUTF8     = "Couldn't parse as UTF-8 string"
	errJSONInt      = "Couldn't parse as integer"
	errJSONPath     = "ERR Path does not exist"
	errJSONRoot     = "ERR new objects must be created at the root"
	errJSONIndex    = "ERR array index out of range"
	errJSONBounds   = "ERR index out of bounds"
	errJSONFormat   = "ERR wrong reply format"
	errJSONFormat2  = "ERR FORMAT argument is not supported on RESP2"
	errJSONSize     = "ERR JSON document exceeds the maximum size"
	errJSONReadOnly = "ERR computed/projection expressions are only supported by JSON.GET/JSON.MGET/JSON.RESP"
	errJSONExpected = "WRONGTYPE wrong type of path value - expected "
)

// jsonText returns argument i. If the argument is not valid UTF-8, it replies with an error.
func (c *Ctx) jsonText(i int) (text []byte, ok bool) {
	if !utf8.Valid(c.Args[i]) {
		c.Error(errJSONUTF8)
		return nil, false
	}
	return c.Args[i], true
}

// parsePath parses a JSONPath or legacy path and charges the budget for parsing.
func (c *Ctx) parsePath(text []byte) (*json.Path, error) {
	if !c.budget.Parse(len(text)) {
		return nil, c.budget.Err()
	}
	return json.ParsePath(string(text))
}

// jsonPath parses argument i as a path that selects nodes of a document. A missing argument means the root. On failure,
// or if the path is a computed expression, it replies with an error.
func (c *Ctx) jsonPath(i int) (p *json.Path, ok bool) {
	if p, ok = c.readPath(i); ok && p.IsComputed() {
		c.Error(errJSONReadOnly)
		return nil, false
	}
	return p, ok
}

// readPath is like jsonPath, but also accepts computed expressions.
func (c *Ctx) readPath(i int) (p *json.Path, ok bool) {
	if i >= len(c.Args) {
		return json.Root, true
	}
	text, ok := c.jsonText(i)
	if !ok {
		return nil, false
	}
	p, err := c.parsePath(text)
	if err != nil {
		c.Error(err.Error())
	}
	return p, err == nil
}

// document returns the JSON document in e, the entry of c.Keys[i], or nil if the key does not exist. If the key has
// another type, it replies with an error.
func (c *Ctx) document(i int, e entry.Entry) (doc json.Value, ok bool) {
	switch {
	case e.IsNil():
		return nil, true
	case e.Type() != entry.JSON:
		c.Error(errJSONType)
		return nil, false
	}
	doc = types.Object(c.DB.Arena(c.Keys[i]), e)
	c.allowInput(c.Keys[i].Name, doc.Size())
	return doc, true
}

// readJSON evaluates the path in argument i on the document at c.Keys[0]. If the key does not exist, doc is nil and the
// path is not validated. If lenient is true, a malformed legacy path matches nothing instead of causing an error.
func (c *Ctx) readJSON(i int, lenient bool) (doc json.Value, p *json.Path, found []json.Match, ok bool) {
	if doc, ok = c.document(0, c.DB.Read(c.W, c.Keys[0])); !ok {
		return nil, nil, nil, false
	}
	if doc == nil {
		return nil, &json.Path{Legacy: i >= len(c.Args) || json.IsLegacy(c.Args[i])}, nil, true
	}
	if lenient && i < len(c.Args) && json.IsLegacy(c.Args[i]) {
		p, err := c.parsePath(c.Args[i])
		switch {
		case err != nil:
			return doc, &json.Path{Legacy: true}, nil, true
		case p.IsComputed():
			c.Error(errJSONReadOnly)
			return nil, nil, nil, false
		}
		if _, ok = c.jsonText(i); !ok {
			return nil, nil, nil, false
		}
		found, ok = c.evalPath(p, doc)
		return doc, p, found, ok
	}
	if p, ok = c.jsonPath(i); !ok {
		return nil, nil, nil, false
	}
	found, ok = c.evalPath(p, doc)
	return doc, p, found, ok
}

// evalPath returns the nodes of doc that p matches. ok is false if the evaluation exceeds the budget.
func (c *Ctx) evalPath(p *json.Path, doc json.Value) (found []json.Match, ok bool) {
	s := p.SelectWithin(doc, c.budget)
	s.Release()
	return s.Matches(), s.Err() == nil
}

// limitText configures l to stop serializing when the reply exceeds the budget.
func (c *Ctx) limitText(l *json.Layout) {
	l.Max = c.replyFrom + min(c.budget.MaxReply(), math.MaxInt-c.replyFrom)
}

// replyEach replies with an array that has one element per match. It stops early if the reply exceeds the budget.
func (c *Ctx) replyEach(found []json.Match, reply func(v json.Value)) {
	c.Array(len(found))
	for _, m := range found {
		reply(m.Value)
		if !c.replyFits() {
			return
		}
	}
}

// jsonGet implements JSON.GET key [INDENT indent] [NEWLINE newline] [SPACE space] [path ...].
func jsonGet(c *Ctx) {
	var layout json.Layout
	var paths [][]byte
	expand := ""
	for i := 2; i < len(c.Args); i++ {
		if _, ok := c.jsonText(i); !ok {
			return
		}
		var option *string
		switch {
		case c.Is(i, "indent"):
			option = &layout.Indent
		case c.Is(i, "newline"):
			option = &layout.Newline
		case c.Is(i, "space"):
			option = &layout.Space
		case c.Is(i, "format"):
			if c.Proto == 2 && len(paths) == 0 {
				c.Error(errJSONFormat2)
				return
			}
			option = &expand
		case c.Is(i, "noescape"):
			continue
		default:
			paths = append(paths, c.Args[i])
			continue
		}
		i++
		if i == len(c.Args) {
			c.wrongArity()
			return
		}
		*option = string(c.Args[i])
	}
	if expand != "" && !slices.Contains([]string{"STRING", "EXPAND", "EXPAND1"}, expand) {
		c.Error(errJSONFormat)
		return
	}
	if len(paths) == 0 {
		paths = [][]byte{[]byte(json.Root.Text)}
	}
	doc, ok := c.document(0, c.DB.Read(c.W, c.Keys[0]))
	switch {
	case !ok:
	case doc == nil:
		c.Null()
	case expand != "" && expand != "STRING" && c.Proto == 3:
		c.replyExpanded(doc, paths, expand == "EXPAND")
	case len(paths) == 1:
		c.replyPath(doc, paths[0], &layout)
	default:
		c.replyPaths(doc, paths, &layout)
	}
}

// replyPath replies with the matches of one path, serialized as JSON text.
func (c *Ctx) replyPath(doc json.Value, path []byte, l *json.Layout) {
	p, err := c.parsePath(path)
	if err != nil {
		c.Error(err.Error())
		return
	}
	if found, ok := c.evalPath(p, doc); ok && !c.replyMatches(p, found, l) {
		c.Error(errJSONPath)
	}
}

// replyMatches replies with the matches as JSON text: an array for a JSONPath, or the first match for a legacy path. If
// a legacy path has no match, it returns false without replying.
func (c *Ctx) replyMatches(p *json.Path, found []json.Match, l *json.Layout) bool {
	mark := c.Mark()
	c.limitText(l)
	switch {
	case !p.Legacy:
		c.Buf = l.AppendList(c.Buf, found, 0)
	case len(found) == 0:
		return false
	default:
		c.Buf = found[0].AppendText(c.Buf, l)
	}
	if c.replyFits() {
		c.SetBulk(mark)
	}
	return true
}

// replyPaths replies with a JSON object that maps each path to its matches. Malformed paths are omitted.
func (c *Ctx) replyPaths(doc json.Value, paths [][]byte, l *json.Layout) {
	one := true
	var names [][]byte
	var found [][]json.Match
	seen := map[string]bool{}
	for _, path := range paths {
		p, err := c.parsePath(path)
		if err != nil || seen[string(path)] {
			continue
		}
		seen[string(path)] = true
		c.budget.AllowSteps(budget.StepsPerItem)
		s := p.SelectWithin(doc, c.budget)
		if s.Err() != nil {
			return
		}
		one = one && p.Legacy
		names, found = append(names, path), append(found, s.Matches())
	}
	if one && slices.ContainsFunc(found, func(v []json.Match) bool { return len(v) == 0 }) {
		c.Error(errJSONPath)
		return
	}
	mark := c.Mark()
	c.limitText(l)
	c.Buf = l.AppendNamed(c.Buf, names, func(b []byte, i int) []byte {
		if one {
			return l.Append(b, found[i][0].Value, 1)
		}
		return l.AppendList(b, found[i], 1)
	})
	if c.replyFits() {
		c.SetBulk(mark)
	}
}

// replyExpanded replies with the matches of each path as RESP3 values. If deep is false, containers are serialized as
// JSON text.
func (c *Ctx) replyExpanded(doc json.Value, paths [][]byte, deep bool) {
	c.Array(len(paths))
	for _, path := range paths {
		p, err := c.parsePath(path)
		if err != nil {
			c.Array(0)
			continue
		}
		found, ok := c.evalPath(p, doc)
		if !ok {
			return
		}
		c.replyEach(found, func(v json.Value) { c.expand(v, deep) })
	}
}

func (c *Ctx) expand(v json.Value, deep bool) {
	switch k := v.Kind(); {
	case k == json.Null:
		c.Null()
	case k == json.Bool:
		c.Writer.Bool(v.Bool())
	case k == json.Integer || k == json.Number:
		c.replyNumber(v)
	case k == json.String && deep:
		c.Bulk(v.Text())
	case !deep:
		c.Bulk(v.AppendText(nil, &json.Layout{}))
	case k == json.Array:
		c.Array(v.Len())
		for it := v.Elements(); it.Next(); {
			c.expand(it.Value, true)
		}
	default:
		c.Map(v.Len())
		for it := v.Elements(); it.Next(); {
			c.Bulk(it.Key)
			c.expand(it.Value, true)
		}
	}
}

func (c *Ctx) replyNumber(v json.Value) {
	if n, ok := v.Int(); v.Kind() == json.Integer && ok {
		c.Int(n)
	} else {
		c.Double(v.Float())
	}
}

// jsonMGet implements JSON.MGET key [key ...] path.
func jsonMGet(c *Ctx) {
	p, ok := c.readPath(len(c.Args) - 1)
	if !ok {
		return
	}
	c.Array(len(c.Keys))
	for i, k := range c.eachKey() {
		e := c.DB.Read(c.W, k)
		if e.IsNil() || e.Type() != entry.JSON {
			c.Null()
			continue
		}
		doc, _ := c.document(i, e)
		found, ok := c.evalPath(p, doc)
		if !ok {
			return
		}
		if !c.replyMatches(p, found, &json.Layout{}) {
			c.Null()
		}
	}
}

var jsonTypeNames = [...]string{
	json.Null: "null", json.Bool: "boolean", json.Integer: "integer", json.Number: "number", json.String: "string",
	json.Array: "array", json.Object: "object",
}

// jsonType implements JSON.TYPE key [path].
func jsonType(c *Ctx) {
	doc, p, found, ok := c.readJSON(2, true)
	if !ok {
		return
	}
	if c.Proto == 3 {
		c.Array(1)
	}
	switch {
	case doc == nil, p.Legacy && len(found) == 0:
		c.Null()
	case p.Legacy:
		c.BulkString(jsonTypeNames[found[0].Kind()])
	default:
		c.replyEach(found, func(v json.Value) { c.BulkString(jsonTypeNames[v.Kind()]) })
	}
}

// jsonInspector describes a read-only command that reports a property of the matched nodes of one kind, such as
// JSON.STRLEN.
type jsonInspector struct {
	kind  json.Kind
	reply func(c *Ctx, v json.Value)
	// Replies for a legacy path.
	noKey          func(c *Ctx) // the key does not exist
	noMatch        func(c *Ctx) // the path matches nothing
	wrongKindError string       // error if the match has another kind
	// noKeyError is the error for a JSONPath if the key does not exist.
	noKeyError string
	// lenient is passed to readJSON.
	lenient bool
}

func errorReply(text string) func(c *Ctx) { return func(c *Ctx) { c.Error(text) } }

func (m *jsonInspector) run(c *Ctx) {
	doc, p, found, ok := c.readJSON(2, m.lenient)
	switch {
	case !ok:
	case doc == nil && p.Legacy:
		m.noKey(c)
	case doc == nil:
		c.Error(m.noKeyError)
	case !p.Legacy:
		c.replyEach(found, func(v json.Value) {
			if v.Kind() == m.kind {
				m.reply(c, v)
			} else {
				c.Null()
			}
		})
	case len(found) == 0:
		m.noMatch(c)
	case found[0].Kind() != m.kind:
		c.Error(m.wrongKindError)
	default:
		m.reply(c, found[0].Value)
	}
}

func replyLen(c *Ctx, v json.Value) {
	c.budget.Step(v.LenSteps())
	c.Int(int64(v.Len()))
}

func jsonStrLen(c *Ctx) {
	(&jsonInspector{
		kind: json.String, reply: func(c *Ctx, v json.Value) { c.Int(int64(len(v.Text()))) },
		noKey: (*Ctx).Null, noMatch: errorReply(errJSONPath), wrongKindError: errJSONExpected + "string", noKeyError: errJSONMissing,
	}).run(c)
}

func jsonArrLen(c *Ctx) {
	(&jsonInspector{
		kind: json.Array, reply: replyLen,
		noKey: (*Ctx).Null, noMatch: errorReply(errJSONPath), wrongKindError: errJSONPath + " or not an array",
		noKeyError: errJSONMissing,
	}).run(c)
}

func jsonObjLen(c *Ctx) {
	(&jsonInspector{
		kind: json.Object, reply: replyLen,
		noKey: (*Ctx).Null, noMatch: (*Ctx).Null, wrongKindError: errJSONExpected + "object",
		noKeyError: errJSONPath + " or not an object",
		lenient:    true,
	}).run(c)
}

func jsonObjKeys(c *Ctx) {
	(&jsonInspector{
		kind: json.Object, reply: func(c *Ctx, v json.Value) {
			c.Array(v.Len())
			for it := v.Elements(); it.Next(); {
				c.Bulk(it.Key)
			}
		},
		noKey: (*Ctx).Null, noMatch: (*Ctx).Null, wrongKindError: errJSONPath + " or not an object", noKeyError: errJSONMissing,
		lenient: true,
	}).run(c)
}

// jsonArrIndex implements JSON.ARRINDEX key path json [start [stop]].
func jsonArrIndex(c *Ctx) {
	if len(c.Args) > 6 {
		c.wrongArity()
		return
	}
	var limits [2]int64
	for i := 4; i < len(c.Args); i++ {
		var ok bool
		if limits[i-4], ok = c.IntArgOr(i, errJSONInt); !ok {
			return
		}
	}
	doc, ok := c.document(0, c.DB.Read(c.W, c.Keys[0]))
	if !ok {
		return
	}
	text, ok := c.jsonText(3)
	if !ok {
		return
	}
	value, err := json.Parse(nil, text, json.MaxDepth)
	switch {
	case err != nil:
		c.Error("ERR " + err.Error())
		return
	case doc == nil:
		c.Error(errJSONPath)
		return
	}
	p, ok := c.jsonPath(2)
	if !ok {
		return
	}
	found, ok := c.evalPath(p, doc)
	if !ok {
		return
	}
	if !p.Legacy {
		c.replyEach(found, func(v json.Value) {
			if v.Kind() == json.Array {
				c.Int(c.indexIn(v, value, limits[0], limits[1]))
			} else {
				c.Null()
			}
		})
		return
	}
	switch {
	case len(found) == 0:
		c.Error(errJSONPath)
	case found[0].Kind() != json.Array:
		c.Error(errJSONExpected + "array")
	default:
		c.Int(c.indexIn(found[0].Value, value, limits[0], limits[1]))
	}
}

// indexIn returns the index of the first element in [start, stop) of array that equals v, or -1. A stop of 0 means the
// end of the array.
func (c *Ctx) indexIn(array, v json.Value, start, stop int64) int64 {
	c.budget.Step(array.LenSteps())
	n := int64(array.Len())
	if start < 0 {
		start = max(start+n, 0)
	} else {
		start = min(start, n-1)
	}
	if stop <= 0 {
		stop = max(stop+n, 0)
	}
	i := int64(0)
	for it := array.Elements(); i < stop && it.Next(); i++ {
		if !c.budget.Step(json.CompareSteps(it.Value, v)) {
			break
		}
		if i >= start && it.Value.Equal(v) {
			return i
		}
	}
	return -1
}

// jsonResp implements JSON.RESP key [path].
func jsonResp(c *Ctx) {
	doc, ok := c.document(0, c.DB.Read(c.W, c.Keys[0]))
	if !ok {
		return
	}
	if doc == nil {
		c.Null()
		return
	}
	p, ok := c.readPath(2)
	if !ok {
		return
	}
	found, ok := c.evalPath(p, doc)
	switch {
	case !ok:
	case !p.Legacy:
		c.replyEach(found, c.replyRESP)
	case len(found) == 0:
		c.Error(errJSONPath)
	default:
		c.replyRESP(found[0].Value)
		c.replyFits()
	}
}

func (c *Ctx) replyRESP(v json.Value) {
	switch v.Kind() {
	case json.Null:
		c.Null()
	case json.Bool:
		if v.Bool() {
			c.Status("true")
		} else {
			c.Status("false")
		}
	case json.Integer:
		c.replyNumber(v)
	case json.Number:
		c.Double(v.Float())
	case json.String:
		c.Bulk(v.Text())
	case json.Array:
		c.Array(1 + v.Len())
		c.Status("[")
		for it := v.Elements(); it.Next(); {
			c.replyRESP(it.Value)
		}
	default:
		c.Array(1 + 2*v.Len())
		c.Status("{")
		for it := v.Elements(); it.Next(); {
			c.Bulk(it.Key)
			c.replyRESP(it.Value)
		}
	}
}

// jsonDebug implements JSON.DEBUG HELP and JSON.DEBUG MEMORY key [path], which reports the size of nodes in bytes.
func jsonDebug(c *Ctx) {
	switch {
	case c.Is(1, "help"):
		c.Array(2)
		c.BulkString("MEMORY <key> [path] - report the size of a JSON value in bytes")
		c.BulkString("HELP                - show this text")
		return
	case !c.Is(1, "memory"):
		c.Error("ERR unknown subcommand - try `JSON.DEBUG HELP`")
		return
	case len(c.Keys) == 0:
		c.wrongArity()
		return
	}
	doc, p, found, ok := c.readJSON(3, false)
	switch {
	case !ok:
	case doc == nil && p.Legacy:
		c.Int(0)
	case doc == nil:
		c.Array(0)
	case !p.Legacy:
		c.replyEach(found, func(v json.Value) { c.Int(int64(v.Size())) })
	case len(found) == 0:
		c.Error(errJSONPath)
	default:
		c.Int(int64(found[0].Size()))
	}
}
