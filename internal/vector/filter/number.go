package filter

import (
	"bytes"
	"math"
	"math/big"

	"vermilion/internal/base/num"
)

// isLarge reports whether f is so large that several integers are rounded to it.
func isLarge(f float64) bool { return math.Abs(f) >= 1<<53 }

// parseNumber parses a decimal number. One without a fraction and an exponent keeps all its digits.
func parseNumber(digits []byte) (v value, ok bool) {
	v.num, ok = num.ParseFloat(digits)
	if ok && isLarge(v.num) && !bytes.ContainsAny(digits, ".eE") {
		v.exact, ok = new(big.Int).SetString(string(digits), 10)
	}
	return v, ok
}

// isInteger reports whether the number v is an integer that no rounding has touched.
func (v *value) isInteger() bool {
	return v.exact != nil || (v.num == math.Trunc(v.num) && !isLarge(v.num))
}

// integer returns the value of a finite number without a fraction. The caller must not modify it.
func (v *value) integer() *big.Int {
	if v.exact != nil {
		return v.exact
	}
	n, _ := big.NewFloat(v.num).Int(nil)
	return n
}

// calculate applies an arithmetic operator.
func calculate(o op, a, b *value) value {
	if a.kind != number || b.kind != number {
		return value{num: math.NaN()}
	}
	result := approximate(o, a.num, b.num)
	// A result that fits in a float64 has at most 1024 bits, which bounds the work.
	mayBeRounded := (a.exact != nil || b.exact != nil || isLarge(result)) && result-result == 0
	if mayBeRounded && a.isInteger() && b.isInteger() {
		if n := calculateExactly(o, a.integer(), b.integer()); n != nil {
			if result, _ = n.Float64(); isLarge(result) && !math.IsInf(result, 0) {
				return value{num: result, exact: n}
			}
		}
	}
	return value{num: result}
}

func approximate(o op, x, y float64) float64 {
	switch o {
	case opPower:
		return math.Pow(x, y)
	case opMultiply:
		return x * y
	case opDivide:
		return x / y
	case opModulo:
		return math.Mod(x, y)
	case opPlus:
		return x + y
	}
	return x - y
}

// calculateExactly is like approximate for integers with a finite result. It returns nil if that is no integer.
func calculateExactly(o op, x, y *big.Int) *big.Int {
	n := new(big.Int)
	switch o {
	case opPower:
		if y.Sign() < 0 {
			return nil
		}
		return n.Exp(x, y, nil)
	case opMultiply:
		return n.Mul(x, y)
	case opDivide:
		if _, rest := n.QuoRem(x, y, new(big.Int)); rest.Sign() != 0 {
			return nil
		}
		return n
	case opModulo:
		return n.Rem(x, y)
	case opPlus:
		return n.Add(x, y)
	}
	return n.Sub(x, y)
}
