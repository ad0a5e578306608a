package server_test

import (
	"fmt"
	"maps"
	"math"
	"math/big"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/net/resp"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/campaign"
)

// The tests in this file compare the aggregators with a model that computes in exact arithmetic.

var aggregators = strings.Fields(
	"min max sum avg count range std.p std.s var.p var.s countnan countall first last twa")

// reducers are the aggregators that GROUPBY accepts.
var reducers = aggregators[:12]

// valueSets holds the values from which one series is drawn.
var valueSets = [][]float64{
	{1, 2, 3.5, -7, 20.25},
	{0.1},
	{1e9 + 0.1},
	{1e9 + 0.25, 1e9 + 0.5, 1e9 + 1},
	{1e16, -1e16, 1, 3},
	{1e-170, 3e-170, -2e-170, 0},
	{5e-324, 2e-323},
	{1e200, -3e200, 1, 1e-200},
	{1.5e308, -1.4e308, 1e308},
	{math.MaxFloat64},
}

// seriesModel maps times to values.
type seriesModel map[int64]float64

func drawValue(rng *rand.Rand, set []float64) float64 {
	if rng.IntN(6) == 0 {
		return math.NaN()
	}
	return set[rng.IntN(len(set))]
}

// add adds a sample to the model and to a series with the duplicate policy LAST.
func (m seriesModel) add(c *servertest.Client, key string, t int64, value float64) {
	c.Want(fmt.Sprintf("TS.ADD %s %d %v", key, t, value), fmt.Sprint(t))
	if _, taken := m[t]; !taken || !math.IsNaN(value) {
		m[t] = value
	}
}

// numbers returns the ascending times of the values that are not NaN.
func (m seriesModel) numbers() []int64 {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(m)), func(t int64) bool { return math.IsNaN(m[t]) })
}

// valuesIn returns the values in [from, to] in the order of time.
func (m seriesModel) valuesIn(from, to int64) (values []float64) {
	for t := from; t <= to; t++ {
		if value, ok := m[t]; ok {
			values = append(values, value)
		}
	}
	return values
}

func exact(x float64) *big.Rat { return new(big.Rat).SetFloat64(x) }

func rounded(x *big.Rat) float64 {
	f, _ := x.Float64()
	return f
}

// heightAt returns the height of the line through the numbers at a time between the first and the last of them.
func (m seriesModel) heightAt(times []int64, t int64) *big.Rat {
	i, found := slices.BinarySearch(times, t)
	if found {
		return exact(m[t])
	}
	height := exact(m[times[i]])
	height.Sub(height, exact(m[times[i-1]]))
	height.Mul(height, big.NewRat(t-times[i-1], times[i]-times[i-1]))
	return height.Add(height, exact(m[times[i-1]]))
}

// meanHeight returns the mean height of that part of the line that lies in [from, to].
func (m seriesModel) meanHeight(from, to int64) float64 {
	times := m.numbers()
	from, to = max(from, times[0]), min(to, times[len(times)-1])
	if from == to {
		return rounded(m.heightAt(times, from))
	}
	sum := new(big.Rat)
	for t := from; t < to; t++ {
		sum.Add(sum, m.heightAt(times, t))
		sum.Add(sum, m.heightAt(times, t+1))
	}
	return rounded(sum.Quo(sum, big.NewRat(2*(to-from), 1)))
}

// bounds is an interval that must contain a result. If the bounds are NaN, so must the result be.
type bounds struct{ low, high float64 }

var anyResult = bounds{math.Inf(-1), math.Inf(1)}

func exactly(x float64) bounds { return bounds{x, x} }

// near allows for an error in the twelfth digit, and for an absolute error.
func near(x, slack float64) bounds {
	if math.IsInf(x, 0) {
		return exactly(x)
	}
	slack += 2e-12*math.Abs(x) + 2*math.SmallestNonzeroFloat64
	return bounds{x - slack, x + slack}
}

func (b bounds) contain(x float64) bool {
	return b == anyResult || (b.low <= x && x <= b.high) || (math.IsNaN(b.low) && math.IsNaN(x))
}

func magnitude(values []float64) float64 { return max(slices.Max(values), -slices.Min(values)) }

// reduceExactly returns the result of an aggregator other than twa, and whether the aggregator has used any value.
// slack is the absolute error that a standard deviation may have.
func reduceExactly(kind string, values []float64, slack float64) (want bounds, used bool) {
	numbers := slices.DeleteFunc(slices.Clone(values), math.IsNaN)
	counts := map[string]int{"count": len(numbers), "countall": len(values), "countnan": len(values) - len(numbers)}
	if n, ok := counts[kind]; ok || (kind == "sum" && len(numbers) == 0) {
		return exactly(float64(n)), n != 0
	}
	if len(numbers) == 0 {
		return exactly(math.NaN()), false
	}
	low, high := slices.Min(numbers), slices.Max(numbers)
	selected := map[string]float64{
		"min": low, "max": high, "range": high - low, "first": numbers[0], "last": numbers[len(numbers)-1],
	}
	if value, ok := selected[kind]; ok {
		return exactly(value), true
	}
	sum := new(big.Rat)
	for _, x := range numbers {
		sum.Add(sum, exact(x))
	}
	mean := new(big.Rat).Quo(sum, big.NewRat(int64(len(numbers)), 1))
	switch {
	case kind == "sum" || kind == "avg":
		sumSlack := 1e-28 * magnitude(numbers) // compensated summation has twice the digits of a float64
		if magnitude(numbers) > 1e307 {        // unless the sum overflows
			sumSlack = 1e-14 * magnitude(numbers)
		}
		return near(rounded(map[string]*big.Rat{"sum": sum, "avg": mean}[kind]), sumSlack), true
	case low == high && slack < 1e-12*magnitude(numbers):
		return exactly(0), true
	}
	return spreadExactly(kind, numbers, mean, slack), true
}

// spreadExactly returns a standard deviation or a variance.
func spreadExactly(kind string, numbers []float64, mean *big.Rat, slack float64) bounds {
	squares, n := new(big.Rat), int64(len(numbers))
	for _, x := range numbers {
		distance := new(big.Rat).Sub(exact(x), mean)
		squares.Add(squares, distance.Mul(distance, distance))
	}
	if strings.HasSuffix(kind, ".s") {
		n = max(n-1, 1)
	}
	variance := new(big.Float).SetRat(squares.Quo(squares, big.NewRat(n, 1)))
	deviation, _ := variance.Sqrt(variance).Float64()
	b := near(deviation, slack)
	b.low = max(b.low, 0)
	if strings.HasPrefix(kind, "var") {
		return bounds{b.low * b.low, b.high * b.high}
	}
	return b
}

// aggregation describes a query, or the query that is equivalent to a rule.
type aggregation struct {
	kind                string
	from, to            int64
	duration, alignment int64
	empty               bool
	precision           float64 // the error of a standard deviation, relative to the values
}

type expectedRow struct {
	time int64
	bounds
}

// rows returns the result of an aggregation in ascending order. set holds the values that the series has ever had.
func (m seriesModel) rows(a aggregation, set []float64) (rows []expectedRow) {
	numbers := m.numbers()
	for start := a.alignment%a.duration - a.duration; start <= a.to; start += a.duration {
		from, to := max(start, a.from), min(start+a.duration-1, a.to)
		if from > to {
			continue
		}
		values := m.valuesIn(from, to)
		want, used := reduceExactly(strings.Replace(a.kind, "twa", "last", 1), values, a.precision*magnitude(set))
		i, _ := slices.BinarySearch(numbers, from)
		enclosed := 0 < i && i < len(numbers)
		inner := len(m.valuesIn(a.from, to)) != 0 && len(m.valuesIn(from, a.to)) != 0
		switch {
		case !used && !(a.empty && (enclosed || inner)):
			continue
		case a.kind == "twa" && (used || enclosed):
			want = near(m.meanHeight(from, min(start+a.duration, a.to)), 1e-13*magnitude(set))
		case a.kind == "twa": // there is no line, so Redis guesses
			want = anyResult
		case a.kind == "last" && !used && i > 0:
			want = exactly(m[numbers[i-1]])
		}
		rows = append(rows, expectedRow{max(start, 0), want})
	}
	return rows
}

// wantRows checks the samples of a reply to the query.
func wantRows(t *testing.T, query string, reply resp.Value, want []expectedRow, model any) {
	t.Helper()
	if strings.Contains(query, "REVRANGE") {
		slices.Reverse(reply.Elems)
	}
	same := slices.EqualFunc(reply.Elems, want, func(row resp.Value, want expectedRow) bool {
		value, err := strconv.ParseFloat(row.Elems[1].Str, 64)
		return err == nil && row.Elems[0].Int == want.time && want.contain(value)
	})
	if !same || reply.IsError() {
		t.Fatalf("%s on %v:\ngot  %s\nwant %v", query, model, servertest.Flat(reply), want)
	}
}

func direction(rng *rand.Rand) string { return []string{"RANGE", "REVRANGE"}[rng.IntN(2)] }

// drawFilter returns a filter option, or none, and the samples that pass it.
func (m seriesModel) drawFilter(rng *rand.Rand, set []float64) (option string, passed seriesModel) {
	passed = maps.Clone(m)
	switch rng.IntN(4) {
	case 0:
		low := set[rng.IntN(len(set))]
		high := max(low, set[rng.IntN(len(set))])
		maps.DeleteFunc(passed, func(_ int64, value float64) bool { return !(low <= value && value <= high) })
		return fmt.Sprint("FILTER_BY_VALUE ", low, high), passed
	case 1:
		times := rng.Perm(100)[:30]
		maps.DeleteFunc(passed, func(t int64, _ float64) bool { return !slices.Contains(times, int(t)) })
		return "FILTER_BY_TS " + strings.Trim(fmt.Sprint(times), "[]"), passed
	}
	return "", passed
}

func TestAggregatorsAreExact(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		for seed := range campaign.Seeds(t, 500) {
			rng, set := rand.New(rand.NewPCG(seed, 0)), valueSets[seed%uint64(len(valueSets))]
			c.Want("FLUSHALL", "OK")
			c.Want("TS.CREATE s CHUNK_SIZE 48 DUPLICATE_POLICY last", "OK")
			model := seriesModel{}
			for range 1 + rng.IntN(40) {
				model.add(c, "s", rng.Int64N(100), drawValue(rng, set))
			}
			for _, kind := range aggregators {
				a := aggregation{
					kind: kind, from: rng.Int64N(50), to: 40 + rng.Int64N(80),
					duration: 1 + rng.Int64N(30), alignment: rng.Int64N(50),
					empty: rng.IntN(2) == 0, precision: 0x1p-52,
				}
				filter, passed := model.drawFilter(rng, set)
				query := fmt.Sprintf("TS.%s s %d %d %s ALIGN %d AGGREGATION %s %d",
					direction(rng), a.from, a.to, filter, a.alignment, kind, a.duration)
				if a.empty {
					query += " EMPTY"
				}
				wantRows(t, query, c.Do(strings.Fields(query)...), passed.rows(a, set), model)
			}
		}
	})
}

func TestReducersAreExact(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		for seed := range campaign.Seeds(t, 100) {
			rng, set := rand.New(rand.NewPCG(seed, 0)), valueSets[seed%uint64(len(valueSets))]
			c.Want("FLUSHALL", "OK")
			var values [4][]float64 // by time
			for member := range 9 {
				for time := range 1 + member%len(values) {
					value := drawValue(rng, set)
					c.Want(fmt.Sprintf("TS.ADD s%d %d %v LABELS a b", member, time, value), fmt.Sprint(time))
					values[time] = append(values[time], value)
				}
			}
			for _, kind := range reducers {
				var rows []expectedRow
				for time := range values {
					want, used := reduceExactly(kind, values[time], 0x1p-52*magnitude(set))
					if kind == "sum" && !used {
						want = exactly(math.NaN())
					}
					rows = append(rows, expectedRow{int64(time), want})
				}
				query := fmt.Sprintf("TS.M%s - + FILTER a=b GROUPBY a REDUCE %s", direction(rng), kind)
				wantRows(t, query, c.Line(query).Elems[0].Elems[2], rows, values)
			}
		}
	})
}

// createRules creates the series s, with one destination for each aggregator, which is named after it.
func createRules(c *servertest.Client, retention int64, a aggregation) {
	c.Want("FLUSHALL", "OK")
	c.Want(fmt.Sprint("TS.CREATE s CHUNK_SIZE 48 DUPLICATE_POLICY last RETENTION ", retention), "OK")
	for _, kind := range aggregators {
		c.Want("TS.CREATE "+kind, "OK")
		c.Want(fmt.Sprintf("TS.CREATERULE s %s AGGREGATION %[1]s %d %d", kind, a.duration, a.alignment), "OK")
	}
}

func (m seriesModel) checkRules(t *testing.T, c *servertest.Client, kinds []string, a aggregation, set []float64) {
	t.Helper()
	for _, a.kind = range kinds {
		query := "TS.RANGE " + a.kind + " - + LATEST"
		wantRows(t, query, c.Line(query), m.rows(a, set), m)
	}
}

func TestRulesAreExact(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		for seed := range campaign.Seeds(t, 300) {
			rng, set := rand.New(rand.NewPCG(seed, 0)), valueSets[seed%uint64(len(valueSets))]
			a := aggregation{to: 200, duration: 1 + rng.Int64N(30), alignment: rng.Int64N(50), precision: 1e-14}
			createRules(c, 0, a)
			model := seriesModel{}
			for now := int64(0); now < 100; now += rng.Int64N(7) {
				switch from := rng.Int64N(now + 1); rng.IntN(10) {
				case 0:
					to := from + rng.Int64N(30)
					c.Want(fmt.Sprint("TS.DEL s ", from, to), fmt.Sprint(len(model.valuesIn(from, to))))
					maps.DeleteFunc(model, func(t int64, _ float64) bool { return from <= t && t <= to })
				case 1, 2, 3:
					model.add(c, "s", from, drawValue(rng, set))
				default:
					model.add(c, "s", now, drawValue(rng, set))
				}
			}
			model.checkRules(t, c, aggregators, a, set)
		}
	})
}

// hasFreedNothing reports whether the series s, which has the given retention, still stores its sample at time 0.
func hasFreedNothing(c *servertest.Client, retention int) bool {
	c.Want("TS.ALTER s RETENTION 0", "OK")
	defer c.Want(fmt.Sprint("TS.ALTER s RETENTION ", retention), "OK")
	return len(c.Line("TS.RANGE s 0 0").Elems) == 1
}

// A late or replaced sample counts like any other, although the source has only the end of its bucket.
func TestRulesOutlastRetention(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		const retention, duration = 10, 100
		c, set := servertest.Start(t, 1).Dial(), valueSets[0]
		for seed := range campaign.Seeds(t, 30) {
			rng := rand.New(rand.NewPCG(seed, 0))
			a := aggregation{to: 2 * duration, duration: duration, precision: 1e-6}
			createRules(c, retention, a)
			model := seriesModel{}
			addLate := func(now int64) { // min, max and range remember replaced values, so those must not be extreme
				if late := now - rng.Int64N(retention-1); late > 2 {
					model.add(c, "s", late, drawValue(rng, set[:3]))
				}
			}
			model.add(c, "s", 0, slices.Min(set))
			model.add(c, "s", 2, slices.Max(set))
			for now := int64(4); now < duration; now += 1 + rng.Int64N(3) {
				model.add(c, "s", now, set[rng.IntN(3)])
				addLate(now)
			}
			model.checkRules(t, c, aggregators, a, set)

			// A closed bucket keeps its result if the aggregator cannot amend it.
			model.add(c, "s", duration, 1)
			before := maps.Clone(model)
			for range 5 {
				addLate(duration - 1)
			}
			if hasFreedNothing(c, retention) { // chunks that late samples have split may outlast the bucket
				before = model
			}
			amendable := strings.Fields("min max sum count countnan countall first last")
			model.checkRules(t, c, amendable, a, set)
			before.checkRules(t, c, strings.Fields("avg range std.p std.s var.p var.s"), a, set)

			// So it does if it becomes the last bucket again.
			c.Want(fmt.Sprint("TS.DEL s ", duration, " +"), "1")
			delete(model, duration)
			model.add(c, "s", duration-1, 2)
			c.Want("TS.ALTER s RETENTION 0", "OK")
			addLate(duration - 1)
			model.checkRules(t, c, amendable, a, set)
		}
	})
}
