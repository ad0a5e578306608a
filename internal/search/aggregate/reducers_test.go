package aggregate

import (
	"fmt"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/search/expression"
)

// reduceNumbers applies a reducer, such as "SUM 1 @price", to one document for each number.
func reduceNumbers(t *testing.T, numbers []float64, reducer string) (result expression.Value) {
	t.Helper()
	var docs testDocuments
	for _, x := range numbers {
		docs = append(docs, map[string]string{"price": strconv.FormatFloat(x, 'g', -1, 64)})
	}
	steps, failure := parseSteps("GROUPBY 0 REDUCE " + reducer)
	plan, err := steps.Plan(testSchema, nil)
	if failure != "" || err != nil {
		t.Fatalf("%s: %s%v", reducer, failure, err)
	}
	for rows := plan.Rows(docs.hits(), docs); rows.Next(); {
		rows.Properties(func(_ string, v expression.Value) { result = v })
	}
	return result
}

// exactMoments returns the sum, the mean and the sample standard deviation, each rounded only at the end.
func exactMoments(numbers []float64) (sum, mean, deviation float64) {
	exact := func(x float64) *big.Float { return big.NewFloat(x).SetPrec(4400) } // enough bits for any sum of squares
	total, squares, n := exact(0), exact(0), float64(len(numbers))
	for _, x := range numbers {
		total.Add(total, exact(x))
		squares.Add(squares, exact(0).Mul(exact(x), exact(x)))
	}
	sum, _ = total.Float64()
	mean, _ = exact(0).Quo(total, exact(n)).Float64()
	if n > 1 {
		variance := squares.Sub(squares.Mul(squares, exact(n)), total.Mul(total, total))
		deviation, _ = variance.Sqrt(variance.Quo(variance, exact(n*(n-1)))).Float64()
	}
	return sum, mean, deviation
}

func sequence(n int, first, step float64) []float64 {
	numbers := make([]float64, n)
	for i := range numbers {
		numbers[i] = first + float64(i)*step
	}
	return numbers
}

func TestReducersAgainstExactArithmetic(t *testing.T) {
	for name, numbers := range map[string][]float64{
		"single":        {7},
		"zeros":         sequence(10, 0, 0),
		"constant":      sequence(1000, 0.1, 0),
		"huge constant": sequence(10, math.MaxFloat64, 0),
		"integers":      sequence(100, 1, 1),
		"tiny":          sequence(100, 1e-300, 1e-301),
		"subnormal":     sequence(100, 0, 1e-320),
		"huge":          sequence(100, 1e307, 1e306),
		"close":         sequence(100, 1e15, 0.125),
		"canceling":     {1e16, 1, 1, 1, -1e16},
		"extremes":      {1e308, 1e308, 1e-300, -1e308, -1e308},
		"growing":       {1e-200, 1e-100, 1, 1e100, 1e200, 3e200},
	} {
		sorted := slices.Sorted(slices.Values(numbers))
		n, distinct := len(sorted), slices.Compact(slices.Clone(sorted))
		want := map[string]float64{
			"COUNT 0": float64(n), "COUNT_DISTINCT 1 @price": float64(len(distinct)),
			"MIN 1 @price": sorted[0], "FIRST_VALUE 4 @price BY @price ASC": sorted[0],
			"MAX 1 @price": sorted[n-1], "FIRST_VALUE 4 @price BY @price DESC": sorted[n-1],
		}
		for _, percent := range []int{0, 7, 29, 50, 55, 100} {
			rank := max((percent*n+99)/100, 1)
			want[fmt.Sprint("QUANTILE 2 @price ", float64(percent)/100)] = sorted[rank-1]
		}
		sum, mean, deviation := exactMoments(numbers)
		want["SUM 1 @price"], want["AVG 1 @price"] = sum, mean
		for range 2 {
			slices.Reverse(numbers)
			for reducer, want := range want {
				if got := reduceNumbers(t, numbers, reducer).Number; got != want {
					t.Errorf("%s: %s is %v, want %v", name, reducer, got, want)
				}
			}
			got := reduceNumbers(t, numbers, "STDDEV 1 @price").Number
			if !(math.Abs(got-deviation) <= 1e-14*deviation) {
				t.Errorf("%s: STDDEV is %v, want %v", name, got, deviation)
			}
			lists := map[string][]float64{"TOLIST 1 @price": distinct, "RANDOM_SAMPLE 2 @price 1000": sorted}
			for reducer, want := range lists {
				var got []float64
				for _, v := range reduceNumbers(t, numbers, reducer).List {
					got = append(got, v.Number)
				}
				slices.Sort(got)
				if !slices.Equal(got, want) {
					t.Errorf("%s: %s is %v, want %v", name, reducer, got, want)
				}
			}
		}
	}
}

func TestSumOfInfinities(t *testing.T) {
	inf := math.Inf(1)
	if got := reduceNumbers(t, []float64{1, -inf, 1e308, 1e308}, "SUM 1 @price").Number; got != -inf {
		t.Errorf("the sum with one infinity is %v, want -Inf", got)
	}
	if got := reduceNumbers(t, []float64{inf, 1, -inf}, "SUM 1 @price").Number; !math.IsNaN(got) {
		t.Errorf("the sum of both infinities is %v, want NaN", got)
	}
}

// The estimate is within three standard errors of a HyperLogLog with 256 registers.
func TestCountDistinctishErrorBound(t *testing.T) {
	const standardError = 1.04 / 16
	for _, n := range []int{1, 10, 100, 1000, 20_000} {
		for _, step := range []float64{1, 0.01, 1e-300, 1e300} {
			got := reduceNumbers(t, sequence(n, 0, step), "COUNT_DISTINCTISH 1 @price").Number
			if math.Abs(got-float64(n)) > 3*standardError*float64(n) {
				t.Errorf("%d multiples of %g: the estimate is %v", n, step, got)
			}
		}
		var docs testDocuments
		for i := range n {
			docs = append(docs, map[string]string{"title": fmt.Sprint("user:", i)})
		}
		const args = "GROUPBY 0 REDUCE COUNT_DISTINCTISH 1 @title AS n"
		got, _ := strconv.ParseFloat(strings.TrimPrefix(aggregate(docs, args), "n="), 64)
		if math.Abs(got-float64(n)) > 3*standardError*float64(n) {
			t.Errorf("%d strings: the estimate is %v", n, got)
		}
	}
}

// Each value is equally likely to be in a sample.
func TestRandomSampleIsUniform(t *testing.T) {
	const rounds, size, n = 2000, 2, 8
	var counts [n]int
	for range rounds {
		for _, v := range reduceNumbers(t, sequence(n, 0, 1), fmt.Sprint("RANDOM_SAMPLE 2 @price ", size)).List {
			counts[int(v.Number)]++
		}
	}
	const want, slack = rounds * size / n, 150 // almost eight standard deviations
	if slices.Min(counts[:]) < want-slack || slices.Max(counts[:]) > want+slack {
		t.Errorf("the values were drawn %v times, want about %d each", counts, want)
	}
}

// A row without the property of BY never wins over a row that has it, wherever it comes.
func TestFirstValueWithMissingKeys(t *testing.T) {
	const args = "GROUPBY 0 REDUCE FIRST_VALUE 4 @title BY @price ASC AS a " +
		"REDUCE FIRST_VALUE 4 @title BY @price DESC AS d"
	for _, prices := range [][]string{{"1", "2", "3"}, {"3", "2", "1"}} {
		for position := range len(prices) + 1 {
			var docs testDocuments
			for _, price := range prices {
				docs = append(docs, map[string]string{"title": price, "price": price})
			}
			docs = slices.Insert(docs, position, map[string]string{"title": "none"})
			if got := aggregate(docs, args); got != "a=1 d=3" {
				t.Errorf("%v: got %s, want a=1 d=3", docs, got)
			}
		}
	}
}

func TestStdDevOfLists(t *testing.T) {
	docs := testDocuments{{"title": "1,3"}, {"title": "x,5"}}
	if got := aggregate(docs, "APPLY split(@title) AS l GROUPBY 0 REDUCE STDDEV 1 @l AS d"); got != "d=2" {
		t.Errorf("got %s, want d=2", got)
	}
}
