package json

import (
	"encoding/binary"
	"math"
)

// Operation is the arithmetic of JSON.NUMINCRBY, JSON.NUMMULTBY or JSON.NUMPOWBY.
type Operation struct {
	ints   func(a, b int64) int64 // returns the low 64 bits of the result
	floats func(a, b float64) float64
	power  bool
}

// The supported operations.
var (
	Add = Operation{
		ints:   func(a, b int64) int64 { return a + b },
		floats: func(a, b float64) float64 { return a + b },
	}
	Multiply = Operation{
		ints:   func(a, b int64) int64 { return a * b },
		floats: func(a, b float64) float64 { return a * b },
	}
	Raise = Operation{ints: intPower, floats: power, power: true}
)

const (
	errOverflow  = replyError("ERR numeric overflow")
	errNotNumber = replyError("ERR result is not a number")
)

// Apply returns the result of the operation on v and operand. Two signed 64-bit integers yield a signed integer or an
// overflow error. If v is an array element (isElement), the operands and the result may also be unsigned, as in
// RedisJSON's typed integer arrays. All other operands yield a floating-point number.
func (op Operation) Apply(v, operand Value, isElement bool) (Value, error) {
	estimate := op.floats(v.Float(), operand.Float())
	integers := (v.isInt64() && operand.isInt64()) || (isElement && v.Kind() == Integer && operand.Kind() == Integer)
	if !integers {
		switch {
		case !math.IsNaN(estimate) && !math.IsInf(estimate, 0):
			return appendFloat(nil, estimate), nil
		case isElement && v.Kind() == Number:
			return nil, errOverflow
		}
		return nil, errNotNumber
	}
	if op.power && (operand.Float() < 0 || operand.Float() > math.MaxUint32) {
		return nil, errOverflow
	}
	// Detect overflow by comparing with the floating-point estimate. A result that has wrapped around is off by a
	// multiple of 2^64. That is far more than the rounding error of the estimate, so a large difference means overflow.
	const tolerance = 1 << 62
	low := op.ints(v.lowBits(), operand.lowBits())
	switch {
	case math.Abs(float64(low)-estimate) < tolerance:
		return appendInt(nil, low), nil
	case isElement && math.Abs(float64(uint64(low))-estimate) < tolerance:
		return binary.LittleEndian.AppendUint64(Value{tagUint64}, uint64(low)), nil
	}
	return nil, errOverflow
}

// Replay is like Apply, but is used for commands from a master or an append-only file, which must not be rejected. Such
// a command may come from a server without overflow detection, so on overflow Replay reproduces that server's result:
// signed integers wrap around, and unsigned integers are computed in floating point.
func (op Operation) Replay(v, operand Value, isElement bool) (Value, error) {
	result, err := op.Apply(v, operand, isElement)
	switch {
	case err == nil:
		return result, nil
	case v.isInt64() && operand.isInt64():
		return appendInt(nil, op.ints(v.lowBits(), operand.lowBits())), nil
	}
	return op.Apply(v, operand, false)
}

func (v Value) isInt64() bool { return v.Kind() == Integer && v[0] != tagUint64 }

// lowBits returns the 64-bit two's complement representation of an Integer.
func (v Value) lowBits() int64 {
	n, ok := v.Int()
	if !ok {
		return int64(v.uint())
	}
	return n
}

// intPower is exponentiation by squaring. It ignores all but the low 32 bits of the exponent.
func intPower(base, exponent int64) int64 {
	n := int64(1)
	for exp := uint32(exponent); exp > 0; exp >>= 1 {
		if exp&1 != 0 {
			n *= base
		}
		base *= base
	}
	return n
}
