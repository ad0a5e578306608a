package timeseries

import "math"

// The types in this file compute each result twice: with the formula of RedisTimeSeries, and in a way that withstands
// cancellation and overflow. Products are converted to float64 to keep the compiler from fusing them with additions,
// because all servers must get the same bits.

// choose returns plain if it is right to about 12 digits, and otherwise accurate. Ordinary results thus equal those of
// RedisTimeSeries to the last bit.
func choose(plain, accurate float64) float64 {
	if isFinite(accurate) && math.Abs(plain-accurate) <= 1e-12*math.Abs(accurate) {
		return plain
	}
	return accurate
}

func isFinite(x float64) bool { return math.Abs(x) <= math.MaxFloat64 }

// roundingError returns what sum, the rounded result of a+b, lacks. This is the step of Neumaier's summation.
func roundingError(a, b, sum float64) float64 {
	if math.Abs(a) < math.Abs(b) {
		return (b - sum) + a
	}
	return (a - sum) + b
}

// overflowScale makes room for 2^63 times the largest float64.
const overflowScale = 0x1p-128

// total is a compensated sum that survives overflow.
type total struct {
	plain float64
	// rest is the rounding error of plain. Once plain has overflowed, it is the whole sum times overflowScale.
	rest float64
}

// add adds x times weight.
func (t *total) add(x, weight float64) {
	term := float64(x * weight)
	sum := t.plain + term
	switch {
	case isFinite(sum):
		t.rest += roundingError(t.plain, term, sum)
	case isFinite(t.plain):
		t.rest = float64((t.plain+t.rest)*overflowScale) + float64(x*overflowScale*weight)
	default:
		t.rest += float64(x * overflowScale * weight)
	}
	t.plain = sum
}

// addValues adds the values of the samples.
func (t *total) addValues(samples []Sample) {
	plain, rest := t.plain, t.rest
	for _, s := range samples {
		sum := plain + s.Value
		rest += roundingError(plain, s.Value, sum)
		plain = sum
	}
	if isFinite(plain) {
		t.plain, t.rest = plain, rest
		return
	}
	for _, s := range samples {
		t.add(s.Value, 1)
	}
}

func (t *total) sum() float64 {
	if isFinite(t.plain) {
		return choose(t.plain, t.plain+t.rest)
	}
	return t.rest / overflowScale
}

// mean returns the sum divided by n, the total weight of its terms.
func (t *total) mean(n float64) float64 {
	if sum := t.sum(); isFinite(sum) || !isFinite(t.rest) {
		return sum / n
	}
	if isFinite(t.plain) {
		return t.plain / n
	}
	// Rounding must not make the mean of finite values infinite.
	return max(min(t.rest/n/overflowScale, math.MaxFloat64), -math.MaxFloat64)
}

// moments computes a variance with the update formula of Youngs and Cramer.
type moments struct {
	count   float64
	squares float64 // the sum of the squares of the values

	// The other fields describe the values times scale().
	sum        float64
	lost       float64 // the rounding error of sum
	deviations float64 // the sum of the squares of the distances from the mean
}

// tinySquares is the value of moments.squares below which the squares of distances could underflow.
const tinySquares = 0x1p-800

// scale returns the power of two that brings the values into a range in which they can be squared.
func (m *moments) scale() float64 {
	switch {
	case m.squares < tinySquares:
		return 0x1p600
	case m.squares > math.MaxFloat64:
		return 0x1p-600
	}
	return 1
}

func (m *moments) add(value float64) {
	oldScale := m.scale()
	m.squares += float64(value * value)
	scale := m.scale()
	if scale != oldScale {
		factor := scale / oldScale
		m.sum = float64(m.sum * factor)
		m.lost = float64(m.lost * factor)
		m.deviations = float64(m.deviations * factor * factor)
	}
	x, n := float64(value*scale), m.count
	m.count++
	if m.deviations == 0 && n*x == m.sum { // all values are equal, and rounding must not suggest otherwise
		m.sum = float64(m.count * x)
		m.lost = math.FMA(m.count, x, -m.sum)
		return
	}
	m.deviations += m.deviationOf(x, n)
	sum := m.sum + x
	m.lost += roundingError(m.sum, x, sum)
	m.sum = sum
}

// deviationOf returns what the scaled value x adds to the deviations of the n values in m.sum.
func (m *moments) deviationOf(x, n float64) float64 {
	d := math.FMA(n, x, -m.sum) - m.lost
	return float64(d / (n * (n + 1)) * d)
}

// remove takes back one of at least two values. It keeps the scale.
func (m *moments) remove(value float64) {
	least := 0.0
	if m.squares >= tinySquares {
		least = tinySquares
	}
	if isFinite(m.squares) {
		m.squares = max(m.squares-float64(value*value), least)
	}
	x := float64(value * m.scale())
	m.count--
	m.sum -= x
	m.deviations = max(m.deviations-m.deviationOf(x, m.count), 0)
}

// plainVariance returns the variance of the population by the formula of RedisTimeSeries.
func (m *moments) plainVariance() float64 {
	sum, n := m.sum/m.scale(), m.count
	mean := sum / n
	return (m.squares - 2*sum*sum/n + float64(mean*mean*n)) / n
}

// result returns the value of StdP, StdS, VarP or VarS.
func (m *moments) result(kind Aggregator) float64 {
	n, scale := m.count, m.scale()
	plain, scaled := m.plainVariance(), m.deviations/n
	if (kind == VarS || kind == StdS) && n > 1 {
		plain, scaled = plain*n/(n-1), m.deviations/(n-1)
	}
	if kind == StdP || kind == StdS {
		return choose(math.Sqrt(plain), math.Sqrt(scaled)/scale)
	}
	return choose(plain, scaled/scale/scale)
}
