package command

import (
	"bytes"
	"math"

	"vermilion/internal/base/num"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/storage/entry"
)

// embStrMax is the maximum length of an embstr-encoded string.
const embStrMax = 44

func incr(c *Ctx) { addInteger(c, 1) }

func decr(c *Ctx) { addInteger(c, -1) }

func incrby(c *Ctx) {
	if n, ok := c.IntArg(2); ok {
		addInteger(c, n)
	}
}

func decrby(c *Ctx) {
	n, ok := c.IntArg(2)
	switch {
	case !ok:
	case n == math.MinInt64: // -n would overflow
		c.Error("ERR decrement would overflow")
	default:
		addInteger(c, -n)
	}
}

// addInteger adds delta to the integer at c.Keys[0]. A missing key counts as 0.
func addInteger(c *Ctx, delta int64) {
	e, ok := c.Write(0, entry.String)
	if !ok {
		return
	}
	n, ok := integerValue(c, e)
	if !ok {
		return
	}
	if (delta < 0 && n < math.MinInt64-delta) || (delta > 0 && n > math.MaxInt64-delta) {
		c.Error(ErrOverflow)
		return
	}
	n += delta
	if !e.IsNil() && e.Encoding() == entry.Int {
		e.SetInteger(n)
	} else {
		c.DB.SetInteger(c.W, c.Keys[0], n, keyspace.KeepExpiry)
	}
	c.Changed(0, config.NotifyString, "incrby", 1)
	c.Int(n)
}

// integerValue returns the integer value of e, the entry of the string at c.Keys[0], or 0 if e is nil. If the string is
// not an integer, it replies with an error.
func integerValue(c *Ctx, e entry.Entry) (n int64, ok bool) {
	switch {
	case e.IsNil():
		return 0, true
	case e.Encoding() == entry.Int:
		return e.Integer(), true
	}
	if n, ok = num.ParseInt(c.stringValue(0, e)); !ok {
		c.Error(ErrNotInteger)
	}
	return n, ok
}

// floatValue is the floating-point version of integerValue.
func floatValue(c *Ctx, e entry.Entry) (x num.LongDouble, ok bool) {
	switch {
	case e.IsNil():
		return x, true
	case e.Encoding() == entry.Int:
		return num.LongDoubleFromInt(e.Integer()), true
	}
	if x, ok = num.ParseLongDouble(c.stringValue(0, e)); !ok {
		c.Error(ErrNotFloat)
	}
	return x, ok
}

// incrbyfloat implements INCRBYFLOAT in x87 long double precision (see num.LongDouble). It always stores the result as
// text. The command is propagated as SET, so a replica stores the same result even if its floating-point arithmetic
// differs.
func incrbyfloat(c *Ctx) {
	e, ok := c.Write(0, entry.String)
	if !ok {
		return
	}
	x, ok := floatValue(c, e)
	if !ok {
		return
	}
	delta, ok := num.ParseLongDouble(c.Args[2])
	if !ok {
		c.Error(ErrNotFloat)
		return
	}
	x = x.Add(delta)
	if x.IsNaNOrInf() {
		c.Error(ErrNaNOrInfinity)
		return
	}
	text := x.AppendHuman(c.scratch[:0])
	storeFloat(c, text, keyspace.KeepExpiry)
	c.Changed(0, config.NotifyString, "incrbyfloat", 1)
	c.Bulk(text)
	if c.Propagating() {
		c.Rewrite(setWord, c.Args[1], bytes.Clone(text), keepttlWord)
	}
}

// storeFloat stores the text of a number at c.Keys[0]. It never uses the int encoding, even if the number is an
// integer.
func storeFloat(c *Ctx, text []byte, expiry int64) {
	enc := entry.EmbStr
	if len(text) > embStrMax {
		enc = entry.Raw
	}
	c.DB.SetRaw(c.W, c.Keys[0], text, enc, expiry)
}
