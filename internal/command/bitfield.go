package command

import (
	"encoding/binary"
	"math"

	"vermilion/internal/base/num"
	"vermilion/internal/config"
	"vermilion/internal/storage/entry"
)

const errFieldType = "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is."

// fieldOverflow is the OVERFLOW mode of BITFIELD: how to handle a result that does not fit in its field.
type fieldOverflow uint8

const (
	overflowWrap fieldOverflow = iota // reduce modulo 2^width
	overflowSat                       // saturate at the minimum or maximum
	overflowFail                      // store nothing and reply with null
)

type fieldVerb uint8

const (
	fieldGet fieldVerb = iota
	fieldSet
	fieldIncrby
)

// bitField is the location and type of an integer in a bitmap.
type bitField struct {
	offset int64 // bit offset of the most significant bit
	width  uint  // in bits: 1 to 64 if signed, 1 to 63 if unsigned
	signed bool
}

// fieldOp is one operation of a BITFIELD command.
type fieldOp struct {
	bitField
	verb     fieldVerb
	overflow fieldOverflow
	operand  int64 // value for SET, or increment for INCRBY
}

func bitfield(c *Ctx) { runFieldOps(c, false) }

func bitfieldRO(c *Ctx) { runFieldOps(c, true) }

// runFieldOps implements BITFIELD and BITFIELD_RO.
func runFieldOps(c *Ctx, readOnly bool) {
	var buf [8]fieldOp
	ops, lastBit, ok := parseFieldOps(c, buf[:0])
	switch {
	case !ok:
	case lastBit < 0:
		readFields(c, ops)
	case readOnly:
		c.Error("ERR BITFIELD_RO only supports the GET subcommand")
	default:
		changeFields(c, ops, lastBit)
	}
}

// parseFieldOps parses the command's operations and appends them to ops. lastBit is the highest bit that any operation
// may modify, or -1 if all operations are GETs. On failure it replies with an error.
func parseFieldOps(c *Ctx, ops []fieldOp) (all []fieldOp, lastBit int64, ok bool) {
	mode := overflowWrap
	lastBit = -1
	for i := 2; i < len(c.Args); {
		op := fieldOp{overflow: mode}
		words := 3
		switch argsLeft := len(c.Args) - i - 1; {
		case c.Is(i, "get") && argsLeft >= 2:
		case c.Is(i, "set") && argsLeft >= 3:
			op.verb, words = fieldSet, 4
		case c.Is(i, "incrby") && argsLeft >= 3:
			op.verb, words = fieldIncrby, 4
		case c.Is(i, "overflow") && argsLeft >= 1:
			if mode, ok = overflowArg(c, i+1); !ok {
				return nil, 0, false
			}
			i += 2
			continue
		default:
			c.Error(ErrSyntax)
			return nil, 0, false
		}
		if op.bitField, ok = fieldArgs(c, i+1); !ok {
			return nil, 0, false
		}
		if op.verb != fieldGet {
			if op.operand, ok = c.IntArg(i + 3); !ok {
				return nil, 0, false
			}
			lastBit = max(lastBit, op.offset+int64(op.width)-1)
		}
		ops = append(ops, op)
		i += words
	}
	return ops, lastBit, true
}

func overflowArg(c *Ctx, i int) (mode fieldOverflow, ok bool) {
	switch {
	case c.Is(i, "wrap"):
		return overflowWrap, true
	case c.Is(i, "sat"):
		return overflowSat, true
	case c.Is(i, "fail"):
		return overflowFail, true
	default:
		c.Error("ERR Invalid OVERFLOW type specified")
		return 0, false
	}
}

// fieldArgs parses a field's type from argument i and its offset from argument i+1. On failure it replies with an
// error.
func fieldArgs(c *Ctx, i int) (f bitField, ok bool) {
	kind := c.Args[i]
	if len(kind) < 2 || (kind[0] != 'i' && kind[0] != 'u') {
		c.Error(errFieldType)
		return f, false
	}
	maxWidth := int64(63)
	if kind[0] == 'i' {
		f.signed, maxWidth = true, 64
	}
	width, ok := num.ParseInt(kind[1:])
	if !ok || width < 1 || width > maxWidth {
		c.Error(errFieldType)
		return f, false
	}
	f.width = uint(width)
	f.offset, ok = bitOffset(c, c.Args[i+1], width)
	return f, ok
}

// readFields executes operations that are all GETs.
func readFields(c *Ctx, ops []fieldOp) {
	e, ok := c.Read(0, entry.String)
	if !ok {
		return
	}
	var b []byte
	if !e.IsNil() {
		b = c.stringValue(0, e)
	}
	c.Array(len(ops))
	for i := range ops {
		c.Int(ops[i].load(b))
	}
}

// changeFields executes a list of operations of which at least one is SET or INCRBY. It extends the string to include
// lastBit, even if OVERFLOW FAIL then rejects every write.
func changeFields(c *Ctx, ops []fieldOp, lastBit int64) {
	e, ok := c.Write(0, entry.String)
	if !ok || !checkStringCapacity(c, e, int(lastBit>>3)+1) {
		return
	}
	for i := range ops {
		if op := &ops[i]; op.verb != fieldGet {
			c.DB.PrepareStringWrite(c.Keys[0], e, int(op.offset>>3), int((op.offset+int64(op.width)+7)>>3))
		}
	}
	b, grown := growBitmap(c, e, lastBit, lastBit)
	changes := 0
	c.Array(len(ops))
	for i := range ops {
		op := &ops[i]
		old := op.load(b)
		if op.verb == fieldGet {
			c.Int(old)
			continue
		}
		value, ok := op.result(old)
		if !ok {
			c.Null()
			continue
		}
		op.store(b, value)
		if grown || value != old {
			changes++
		}
		if op.verb == fieldSet {
			c.Int(old)
		} else {
			c.Int(value)
		}
	}
	if changes > 0 {
		c.Changed(0, config.NotifyString, "setbit", changes)
	} else if grown {
		// OVERFLOW FAIL rejected every write, so Redis counts no change. Propagate anyway, because the string has grown
		// and replicas must grow it too.
		c.forcePropagation()
	}
}

// result returns the value that SET or INCRBY stores in a field whose current value is old. ok is false if the result
// overflows in FAIL mode.
func (op *fieldOp) result(old int64) (value int64, ok bool) {
	base, delta := op.operand, int64(0)
	if op.verb == fieldIncrby {
		base, delta = old, op.operand
	}
	over, under := op.checkRange(base, delta)
	switch {
	case !over && !under:
		return base + delta, true
	case op.overflow == overflowFail:
		return 0, false
	case op.overflow == overflowWrap:
		return op.wrap(base + delta), true
	case over:
		_, value = op.limits()
	default:
		value, _ = op.limits()
	}
	return value, true
}

// limits returns the minimum and maximum values of the field.
func (f *bitField) limits() (low, high int64) {
	if f.signed {
		high = math.MaxInt64 >> (64 - f.width)
		return -high - 1, high
	}
	return 0, 1<<f.width - 1
}

// checkRange reports whether base + delta overflows or underflows the field.
//
// For INCRBY, base is the field's current value, and over and under have their arithmetic meaning. For SET, base is the
// new value, which may be any integer, and delta is 0. To match Redis, two kinds of negative SET values are reported as
// overflows rather than underflows:
//   - For an unsigned field, any negative value, because Redis reads it as a large unsigned number.
//   - For a signed field, a value so negative that subtracting it from the field's maximum overflows an int64.
func (f *bitField) checkRange(base, delta int64) (over, under bool) {
	low, high := f.limits()
	if !f.signed {
		over = base < 0 || base > high || delta > high-base
		return over, !over && delta < -base
	}
	if f.width == 64 {
		return base >= 0 && delta > high-base, base < 0 && delta < low-base
	}
	over = base > high || delta > high-base
	return over, !over && (base < low || delta < low-base)
}

// wrap returns v modulo 2^width, sign-extended if the field is signed.
func (f *bitField) wrap(v int64) int64 {
	if f.signed {
		return v << (64 - f.width) >> (64 - f.width)
	}
	return v & (1<<f.width - 1)
}

// A field spans at most nine bytes. The methods load and store copy those bytes into a temporary array, the window. The
// first eight bytes form a big-endian word, in which the field starts (offset mod 8) bits from the top. Any remaining
// bits are at the top of the ninth byte.

// load returns the field's value in the bitmap b. Bits beyond the end of b read as zero.
func (f *bitField) load(b []byte) int64 {
	var window [9]byte
	copy(window[:], bytesFrom(b, f.firstByte(b)))
	shift := uint(f.offset & 7)
	v := binary.BigEndian.Uint64(window[:])<<shift | uint64(window[8])>>(8-shift)
	if f.signed {
		return int64(v) >> (64 - f.width)
	}
	return int64(v >> (64 - f.width))
}

// store writes the low width bits of v to the field. b must contain the whole field.
func (f *bitField) store(b []byte, v int64) {
	b = bytesFrom(b, f.firstByte(b))
	var window [9]byte
	copy(window[:], b)
	shift := uint(f.offset & 7)
	mask := ^uint64(0) << (64 - f.width)
	top := uint64(v) << (64 - f.width)
	w := binary.BigEndian.Uint64(window[:])&^(mask>>shift) | top>>shift
	binary.BigEndian.PutUint64(window[:], w)
	window[8] = window[8]&^byte(mask<<(8-shift)) | byte(top<<(8-shift))
	copy(b, window[:])
}

// firstByte returns the index of the field's first byte, capped at len(b).
func (f *bitField) firstByte(b []byte) int { return int(min(f.offset>>3, int64(len(b)))) }
