package command

import (
	"fmt"
	"math"
	"slices"
	"unicode/utf8"

	"vermilion/internal/base/budget"
	"vermilion/internal/base/textfile"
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

// parsePath parses a JSONPath or a legacy (RedisJSON v1) path, and charges the command's CPU and memory budget for
// parsing.
func (c *Ctx) parsePath(text []byte) (*json.Path, error) {
	if !c.budget.Parse(len(text)) {
		return nil, c.budget.Err()
	}
	path, err := json.ParsePath(string(text))
	if err != nil {
		return nil, fmt.Errorf("%w%s", err, textfile.Hint(text))
	}
	return path, nil
}

// jsonPath parses argument i as a path that selects nodes of a document. A missing argument means the document's root.
// Computed expressions are rejected, because they produce new values instead of selecting existing nodes. On failure
// jsonPath replies with an error.
func (c *Ctx) jsonPath(i int) (p *json.Path, ok bool) {
	if p, ok = c.jsonPathOrExpr(i); ok && p.IsComputed() {
		c.Error(errJSONReadOnly)
		return nil, false
	}
	return p, ok
}

// jsonPathOrExpr is like jsonPath, but also accepts computed expressions.
func (c *Ctx) jsonPathOrExpr(i int) (p *json.Path, ok bool) {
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
// path is not validated. If lenient is true, a malformed legacy path matches nothing instead of causing an error. ok is
// false if the command has failed.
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

// limitText configures the JSON formatting options l so that serialization stops once the reply exceeds the budget.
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
	allLegacy := true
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
		allLegacy = allLegacy && p.Legacy
		names, found = append(names, path), append(found, s.Matches())
	}
	if allLegacy && slices.ContainsFunc(found, func(v []json.Match) bool { return len(v) == 0 }) {
		c.Error(errJSONPath)
		return
	}
	mark := c.Mark()
	c.limitText(l)
	c.Buf = l.AppendNamed(c.Buf, names, func(b []byte, i int) []byte {
		if allLegacy {
			return l.Append(b, found[i][0].Value, 1)
		}
		return l.AppendList(b, found[i], 1)
	})
	if c.replyFits() {
		c.SetBulk(mark)
	}
}

// replyExpanded replies with the matches of each path as RESP3 values, for JSON.GET with FORMAT EXPAND or EXPAND1. If
// deep is false (EXPAND1), strings, arrays and objects are serialized as JSON text instead.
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
		c.replyEach(found, func(v json.Value) { c.replyNative(v, deep) })
	}
}

// replyNative replies with v as a RESP3 value. If deep is false, strings and containers are serialized as JSON text.
func (c *Ctx) replyNative(v json.Value, deep bool) {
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
		it := v.Elements()
		for it.Next() {
			c.replyNative(it.Value, true)
		}
	default:
		c.Map(v.Len())
		it := v.Elements()
		for it.Next() {
			c.Bulk(it.Key)
			c.replyNative(it.Value, true)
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
	if !c.allowPlainKeys() {
		return
	}
	p, ok := c.jsonPathOrExpr(len(c.Args) - 1)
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
