package script

import (
	"strconv"
	"strings"

	"vermilion/internal/script/lua"
)

// maxReplyDepth is how many levels of tables a reply may have; Redis stops where the stack of its interpreter is full.
const maxReplyDepth = 8000 - 4

// reply replies a value of Lua.
func (r *Run) reply(v lua.Value, depth int) {
	if depth > maxReplyDepth {
		r.Host.Error("ERR reached lua stack limit", false)
		return
	}
	switch v.Type() {
	case lua.TypeString:
		text, _ := v.AsString()
		r.Out.BulkString(text)
	case lua.TypeNumber:
		f, _ := v.AsNumber()
		r.Out.Int(lua.Integer(f))
	case lua.TypeBoolean:
		switch {
		case r.proto == 3:
			r.Out.Bool(v.Truth())
		case v.Truth():
			r.Out.Int(1)
		default:
			r.Out.Null()
		}
	case lua.TypeTable:
		if t := v.AsTable(); !r.replySpecial(t, depth) {
			r.replyArray(t, depth)
		}
	default:
		r.Out.Null()
	}
}

func (r *Run) replyArray(t *lua.Table, depth int) {
	n := 0
	for !t.Index(n + 1).IsNil() {
		n++
	}
	r.Out.Array(n)
	for i := range n {
		r.reply(t.Index(i+1), depth+1)
	}
}

// replySpecial replies a table with a field that names another type of reply, and says whether it is one.
func (r *Run) replySpecial(t *lua.Table, depth int) bool {
	if !t.HasFields() {
		return false
	}
	if text, ok := t.Field("err").AsString(); ok {
		r.Host.Error(strings.Clone(text), t.Field(knownError) == lua.True)
		return true
	}
	if text, ok := t.Field("ok").AsString(); ok {
		line, _, _ := strings.Cut(text, "\x00")
		r.Out.Status(line)
		return true
	}
	if f, ok := t.Field("double").AsNumber(); ok {
		r.Out.Double(f)
		return true
	}
	if digits, ok := t.Field("big_number").AsString(); ok {
		r.Out.BigNumber(strings.NewReplacer("\r", " ", "\n", " ").Replace(digits))
		return true
	}
	if v := t.Field("verbatim_string").AsTable(); v != nil {
		format, isText := v.Field("format").AsString()
		text, has := v.Field("string").AsString()
		if isText && has {
			r.Out.Verbatim(format, []byte(text))
			return true
		}
	}
	if pairs := t.Field("map").AsTable(); pairs != nil {
		r.Out.Map(size(pairs))
		for k, v := range pairs.All {
			r.reply(k, depth+1)
			r.reply(v, depth+1)
		}
		return true
	}
	if members := t.Field("set").AsTable(); members != nil {
		r.Out.Set(size(members))
		for k := range members.All {
			r.reply(k, depth+1)
		}
		return true
	}
	return false
}

// size counts the fields of a table.
func size(t *lua.Table) (n int) {
	for range t.All {
		n++
	}
	return n
}

// replyFailure replies the error that has ended the run, and where it happened. ended is why the host has ended it, if
// so.
func (r *Run) replyFailure(v lua.Value, at failure, ended error) {
	text, known := failureText(v)
	if ended != nil {
		text, known = "ERR "+ended.Error(), false
	}
	if at.source != "" {
		text += " script: " + r.name + ", on " + at.source + ":" + strconv.Itoa(at.line) + "."
	}
	r.Host.Error(text, known)
}

// failureText is the text of an error with its code word; known says that it was the reply of a command.
func failureText(v lua.Value) (text string, known bool) {
	t := v.AsTable()
	if t == nil {
		return "ERR " + v.String(), false
	}
	if text, ok := t.Field("err").ToString(); ok {
		return strings.Clone(text), t.Field(knownError) == lua.True
	}
	return "ERR unknown error", false
}

// knownError is the field of an error that says that the statistics have it.
const knownError = "ignore_error_stats_update"

// errorTable is an error as redis.pcall returns it, from the text of an error reply. Without a code word it gets ERR.
func (m *machine) errorTable(text string, known bool) lua.Value {
	t := m.NewTable(0, 0)
	t.SetField("err", m.Text(text))
	if known {
		t.SetField(knownError, lua.True)
	}
	return t.Value()
}

// parser turns the reply of a command into values of Lua. The server has written it, so it is well formed.
type parser struct {
	m  *machine
	in []byte
}

// line takes a line without its end.
func (p *parser) line() string {
	i := 0
	for p.in[i] != '\r' {
		i++
	}
	line := p.in[:i]
	p.in = p.in[i+2:]
	return string(line)
}

// length takes a line with a number that is no larger than the reply.
func (p *parser) length() int {
	n, i, sign := 0, 0, 1
	if p.in[0] == '-' {
		sign, i = -1, 1
	}
	for ; p.in[i] != '\r'; i++ {
		n = n*10 + int(p.in[i]-'0')
	}
	p.in = p.in[i+2:]
	return n * sign
}

func (p *parser) text(n int) lua.Value {
	text := p.m.Bytes(p.in[:n])
	p.in = p.in[n+2:]
	return text
}

// value takes one reply.
func (p *parser) value() lua.Value {
	kind := p.in[0]
	p.in = p.in[1:]
	switch kind {
	case '$', '*':
		n := p.length()
		switch {
		case n < 0:
			return lua.False
		case kind == '$':
			return p.text(n)
		}
		return p.array(n)
	case ':':
		return lua.Number(float64(p.length()))
	case '+':
		return p.single("ok", lua.String(p.line()))
	case '-':
		return p.m.errorTable(withCode(p.line()), true)
	case '_':
		p.line()
		return lua.Value{}
	case '#':
		return lua.Bool(p.line() == "t")
	case ',':
		f, _ := lua.ParseNumber(p.line())
		return p.single("double", lua.Number(f))
	case '(':
		return p.single("big_number", lua.String(p.line()))
	case '=':
		n := p.length()
		v := p.m.NewTable(0, 0)
		v.SetField("format", lua.String(string(p.in[:3])))
		p.in = p.in[4:]
		v.SetField("string", p.text(n-4))
		return p.single("verbatim_string", v.Value())
	case '%':
		return p.single("map", p.pairs(p.length()))
	case '~':
		return p.single("set", p.members(p.length()))
	case '|': // scripts do not get attributes
		p.pairs(p.length())
		return p.value()
	}
	panic("BUG: script: a reply of an unknown type: " + strconv.QuoteRune(rune(kind)))
}

func (p *parser) array(n int) lua.Value {
	t := p.m.NewList(n)
	for i := range n {
		t.SetIndex(i+1, p.value())
	}
	return t.Value()
}

func (p *parser) pairs(n int) lua.Value {
	t := p.m.NewTable(0, 0)
	for range n {
		k := p.value()
		t.Set(k, p.value())
	}
	return t.Value()
}

func (p *parser) members(n int) lua.Value {
	t := p.m.NewTable(0, 0)
	for range n {
		t.Set(p.value(), lua.True)
	}
	return t.Value()
}

// single is a table with one field.
func (p *parser) single(name string, v lua.Value) lua.Value {
	t := p.m.NewTable(0, 0)
	t.SetField(name, v)
	return t.Value()
}

// withCode is the text of an error reply, with ERR in front if it is a single word.
func withCode(text string) string {
	if strings.Contains(text, " ") {
		return text
	}
	return "ERR " + text
}
