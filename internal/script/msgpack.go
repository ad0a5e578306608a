package script

import (
	"encoding/binary"
	"math"

	"vermilion/internal/script/lua"
)

// maxMsgpackDepth is the maximum table nesting that cmsgpack.pack encodes. Deeper tables are encoded as nil, so that
// encoding a cyclic table terminates.
const maxMsgpackDepth = 16

// openMsgpack returns a new cmsgpack library table.
func (m *vm) openMsgpack() *lua.Table {
	t := m.library([]libraryFunc{
		{"pack", msgpackPack},
		{"unpack", func(c call) int { return msgpackUnpack(c, 0, 0) }},
		{"unpack_one", func(c call) int { return msgpackUnpack(c, 1, c.Int32Or(2, 0)) }},
		{"unpack_limit", func(c call) int { return msgpackUnpack(c, c.Int32(2), c.Int32Or(3, 0)) }},
	})
	for _, field := range [][2]string{
		{"_NAME", "cmsgpack"}, {"_VERSION", "lua-cmsgpack 0.4.0"},
		{"_COPYRIGHT", "Copyright (C) 2012, Salvatore Sanfilippo"},
		{"_DESCRIPTION", "MessagePack C implementation for Lua"},
	} {
		t.SetField(field[0], lua.String(field[1]))
	}
	return t
}

func msgpackPack(c call) int {
	if c.Len() == 0 {
		c.FailArg(0, "MessagePack pack needs input.")
	}
	out := c.m.scratch[:0]
	for i := 1; i <= c.Len(); i++ {
		out = c.appendMsgpack(out, c.Arg(i), 0)
	}
	return c.returnScratch(out)
}

func (c call) appendMsgpack(out []byte, v lua.Value, depth int) []byte {
	if len(out) > maxStringLen {
		c.Fail("%s", errNoMemory)
	}
	c.Work(1)
	switch v.Type() {
	case lua.TypeString:
		text, _ := v.AsString()
		return append(appendLength(out, len(text), 0xa0, 32, 0xd9, 0xda), text...)
	case lua.TypeBoolean:
		if v.Truth() {
			return append(out, 0xc3)
		}
		return append(out, 0xc2)
	case lua.TypeNumber:
		f, _ := v.AsNumber()
		return appendMsgpackNumber(out, f)
	case lua.TypeTable:
		if depth < maxMsgpackDepth {
			return c.appendMsgpackTable(out, v.AsTable(), depth+1)
		}
	}
	return append(out, 0xc0)
}

// appendLength appends the MessagePack header of a string, array or map of length n. A length below fixLimit is packed
// into the type byte fixType. Larger lengths follow a separate type byte: type8 for 8 bits, type16 for 16 bits, or
// type16+1 for 32 bits. type8 is 0 if the type has no 8-bit form.
func appendLength(out []byte, n int, fixType byte, fixLimit int, type8, type16 byte) []byte {
	switch {
	case n < fixLimit:
		return append(out, fixType|byte(n))
	case n <= math.MaxUint8 && type8 != 0:
		return append(out, type8, byte(n))
	case n <= math.MaxUint16:
		return binary.BigEndian.AppendUint16(append(out, type16), uint16(n))
	}
	return binary.BigEndian.AppendUint32(append(out, type16+1), uint32(n))
}

func appendMsgpackNumber(out []byte, f float64) []byte {
	n := lua.Integer(f)
	if float64(n) != f || math.IsInf(f, 0) {
		if float64(float32(f)) == f {
			return binary.BigEndian.AppendUint32(append(out, 0xca), math.Float32bits(float32(f)))
		}
		return binary.BigEndian.AppendUint64(append(out, 0xcb), math.Float64bits(f))
	}
	switch {
	case n >= -32 && n <= math.MaxInt8:
		return append(out, byte(n))
	case n >= 0 && n <= math.MaxUint8:
		return append(out, 0xcc, byte(n))
	case n >= 0 && n <= math.MaxUint16:
		return binary.BigEndian.AppendUint16(append(out, 0xcd), uint16(n))
	case n >= 0 && n <= math.MaxUint32:
		return binary.BigEndian.AppendUint32(append(out, 0xce), uint32(n))
	case n >= 0:
		return binary.BigEndian.AppendUint64(append(out, 0xcf), uint64(n))
	case n >= math.MinInt8:
		return append(out, 0xd0, byte(n))
	case n >= math.MinInt16:
		return binary.BigEndian.AppendUint16(append(out, 0xd1), uint16(n))
	case n >= math.MinInt32:
		return binary.BigEndian.AppendUint32(append(out, 0xd2), uint32(n))
	}
	return binary.BigEndian.AppendUint64(append(out, 0xd3), uint64(n))
}

// appendMsgpackTable encodes t as an array if its keys are 1 to n, and as a map otherwise.
func (c call) appendMsgpackTable(out []byte, t *lua.Table, depth int) []byte {
	n := 0
	isArray := true
	last := 0.0
	for k := range t.All {
		c.Work(1)
		f, ok := k.AsNumber()
		isArray = isArray && ok && f > 0 && f <= math.MaxInt32 && f == math.Floor(f)
		if ok {
			last = max(last, f)
		}
		n++
	}
	if isArray && last == float64(n) {
		out = appendLength(out, n, 0x90, 16, 0, 0xdc)
		for i := range n {
			out = c.appendMsgpack(out, t.Index(i+1), depth)
		}
		return out
	}
	out = appendLength(out, n, 0x80, 16, 0, 0xde)
	for k, v := range t.All {
		out = c.appendMsgpack(c.appendMsgpack(out, k, depth), v, depth)
	}
	return out
}

// msgpackUnpack implements cmsgpack.unpack, unpack_one and unpack_limit. If limit and offset are both 0, it returns all
// values in the input. Otherwise it decodes up to limit values, starting at the given byte offset, and returns one
// extra result before them: the offset of the next value, or -1 at the end of the input.
func msgpackUnpack(c call, limit, offset int) int {
	text := c.Text(1)
	switch {
	case offset < 0 || limit < 0:
		c.Fail("Invalid request to unpack with offset of %d and limit of %d.", offset, len(text))
	case offset > len(text):
		c.Fail("Start offset %d greater than input length %d.", offset, len(text))
	}
	all := limit == 0 && offset == 0
	u := msgpackReader{c: c, in: text[offset:]}
	var values []lua.Value
	for len(u.in) > 0 && (all || len(values) < limit) {
		if len(values) >= maxResults {
			c.Fail("%s", errTooMany)
		}
		values = append(values, u.value())
	}
	if all {
		return c.Return(values...)
	}
	next := len(text) - len(u.in)
	if len(u.in) == 0 {
		next = -1
	}
	return c.ReturnNumber(float64(next)) + c.Return(values...)
}

const errTooMany = "stack overflow (too many return values at once; use unpack_one or unpack_limit instead.)"

// msgpackReader decodes consecutive MessagePack values from a string.
type msgpackReader struct {
	c       call
	in      string
	depth   int
	strings stringCache
}

// take consumes and returns the next n bytes.
func (u *msgpackReader) take(n int) string {
	if n > len(u.in) {
		u.c.Fail("Missing bytes in input.")
	}
	taken := u.in[:n]
	u.in = u.in[n:]
	return taken
}

// unsigned reads a big-endian unsigned integer of n bytes.
func (u *msgpackReader) unsigned(n int) (value uint64) {
	for _, b := range []byte(u.take(n)) {
		value = value<<8 | uint64(b)
	}
	return value
}

func (u *msgpackReader) value() lua.Value {
	u.c.Work(1)
	kind := u.take(1)[0]
	switch {
	case kind < 0x80:
		return lua.Number(float64(kind))
	case kind >= 0xe0:
		return lua.Number(float64(int8(kind)))
	case kind < 0x90:
		return u.pairs(int(kind & 15))
	case kind < 0xa0:
		return u.array(int(kind & 15))
	case kind < 0xc0:
		return u.text(int(kind & 31))
	}
	switch kind {
	case 0xc0:
		return lua.Value{}
	case 0xc2, 0xc3:
		return lua.Bool(kind == 0xc3)
	case 0xca:
		return lua.Number(float64(math.Float32frombits(uint32(u.unsigned(4)))))
	case 0xcb:
		return lua.Number(math.Float64frombits(u.unsigned(8)))
	case 0xcc, 0xcd, 0xce, 0xcf:
		// as in Redis, values of 2^63 and above become negative
		return lua.Number(float64(int64(u.unsigned(1 << (kind - 0xcc)))))
	case 0xd0, 0xd1, 0xd2, 0xd3:
		n := 1 << (kind - 0xd0)
		return lua.Number(float64(int64(u.unsigned(n)<<(64-8*n)) >> (64 - 8*n)))
	case 0xd9, 0xda, 0xdb:
		return u.text(int(u.unsigned(1 << (kind - 0xd9))))
	case 0xdc, 0xdd:
		return u.array(int(u.unsigned(2 << (kind - 0xdc))))
	case 0xde, 0xdf:
		return u.pairs(int(u.unsigned(2 << (kind - 0xde))))
	}
	u.c.Fail("Bad data format in input.")
	return lua.Value{}
}

func (u *msgpackReader) text(n int) lua.Value { return u.strings.value(u.c.m, u.take(n)) }

// beginTable creates a table and keeps it on the Lua stack until endTable. The memory limit counts only values that are
// reachable from Lua, so an unfinished table would otherwise not be counted.
func (u *msgpackReader) beginTable() *lua.Table {
	u.depth++
	if u.depth > maxResults/2 {
		u.c.Fail("%s", errTooMany)
	}
	t := u.c.m.NewTable(0, 0)
	u.c.Push(t.Value())
	return t
}

func (u *msgpackReader) endTable(t *lua.Table) lua.Value {
	u.depth--
	u.c.Pop()
	return t.Value()
}

func (u *msgpackReader) array(n int) lua.Value {
	t := u.beginTable()
	for i := range n {
		t.SetIndex(i+1, u.value())
	}
	return u.endTable(t)
}

func (u *msgpackReader) pairs(n int) lua.Value {
	t := u.beginTable()
	for range n {
		k := u.value()
		u.c.Set(t, k, u.value())
	}
	return u.endTable(t)
}
