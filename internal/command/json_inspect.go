package command

import "vermilion/internal/types/json"

// This file implements the read-only JSON commands that report properties of nodes, such as JSON.TYPE and JSON.ARRLEN.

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

// jsonInspector describes a read-only command, such as JSON.STRLEN, that reports a property of each matched node. The
// command applies to only one kind of node, such as strings.
type jsonInspector struct {
	kind  json.Kind
	reply func(c *Ctx, v json.Value)
	// The next three fields define the replies if the path is a legacy (RedisJSON v1) path.
	noKey          func(c *Ctx) // replies if the key does not exist
	noMatch        func(c *Ctx) // replies if the path matches nothing
	wrongKindError string       // the error text if the first match is not of the expected kind
	// noKeyError is the error text if the key does not exist and the path is a JSONPath.
	noKeyError string
	// If lenient is true, a malformed legacy path matches nothing instead of causing an error.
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
		kind:           json.String,
		reply:          func(c *Ctx, v json.Value) { c.Int(int64(len(v.Text()))) },
		noKey:          (*Ctx).Null,
		noMatch:        errorReply(errJSONPath),
		wrongKindError: errJSONExpected + "string",
		noKeyError:     errJSONMissing,
	}).run(c)
}

func jsonArrLen(c *Ctx) {
	(&jsonInspector{
		kind:           json.Array,
		reply:          replyLen,
		noKey:          (*Ctx).Null,
		noMatch:        errorReply(errJSONPath),
		wrongKindError: errJSONPath + " or not an array",
		noKeyError:     errJSONMissing,
	}).run(c)
}

func jsonObjLen(c *Ctx) {
	(&jsonInspector{
		kind:           json.Object,
		reply:          replyLen,
		noKey:          (*Ctx).Null,
		noMatch:        (*Ctx).Null,
		wrongKindError: errJSONExpected + "object",
		noKeyError:     errJSONPath + " or not an object",
		lenient:        true,
	}).run(c)
}

func jsonObjKeys(c *Ctx) {
	(&jsonInspector{
		kind: json.Object,
		reply: func(c *Ctx, v json.Value) {
			c.Array(v.Len())
			it := v.Elements()
			for it.Next() {
				c.Bulk(it.Key)
			}
		},
		noKey:          (*Ctx).Null,
		noMatch:        (*Ctx).Null,
		wrongKindError: errJSONPath + " or not an object",
		noKeyError:     errJSONMissing,
		lenient:        true,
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
	it := array.Elements()
	for ; i < stop && it.Next(); i++ {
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
	p, ok := c.jsonPathOrExpr(2)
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

// replyRESP replies with v in the format of JSON.RESP.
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
		it := v.Elements()
		for it.Next() {
			c.replyRESP(it.Value)
		}
	default:
		c.Array(1 + 2*v.Len())
		c.Status("{")
		it := v.Elements()
		for it.Next() {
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
