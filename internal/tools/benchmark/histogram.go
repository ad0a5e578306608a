package benchmark

import (
	"math"
	"sort"

	hdr "github.com/HdrHistogram/hdrhistogram-go"
)

// Latency bounds in microseconds. Latencies above the upper bound are clamped to it. shortestUs and longestUs are the
// same as in Redis; this lower bound makes the finest bucket 8 µs wide. With --rate, latency includes the time by which
// a request is behind schedule and can be much higher, so the upper bound is longestRateUs, an hour.
const (
	shortestUs    = 10
	longestUs     = 3_000_000
	longestRateUs = 3600 * 1_000_000
)

func newHistogram(o *options) *hdr.Histogram {
	longest := int64(longestUs)
	if o.rate > 0 && !o.rateIsLimit {
		longest = longestRateUs
	}
	return hdr.New(shortestUs, longest, o.precision)
}

// buckets returns all buckets of h up to the next power of two above its upper bound. Unlike h.Distribution, it
// includes the empty buckets after the largest recorded value.
func buckets(h *hdr.Histogram) []hdr.Bar {
	all := hdr.New(h.LowestTrackableValue(), h.HighestTrackableValue(), int(h.SignificantFigures()))
	for v := int64(1); all.RecordValue(v) == nil; {
		v = v<<1 | 1
	}
	bars := all.Distribution()
	for i := range bars {
		bars[i].Count = 0
	}
	for i, b := range h.Distribution() {
		bars[i].Count = b.Count
	}
	return bars
}

// row is one line of a cumulative latency distribution. Count and Percent give the number and percentage of requests
// that took at most Msec milliseconds.
type row struct {
	Percent float64 `json:"percent"`
	Msec    float64 `json:"msec"`
	Count   int64   `json:"count"`
}

// rows collects the lines of a cumulative distribution. It skips a line whose count equals that of the previous line,
// unless the count has reached the total.
type rows struct {
	list     []row
	previous int64
	total    int64
}

func (r *rows) add(percent float64, us, count int64) {
	if count != r.previous || count == r.total {
		r.list = append(r.list, row{percent, float64(us) / 1000, count})
	}
	r.previous = count
}

// percentileRows returns the distribution at the percentiles 0, 50, 75, 87.5 and so on. Each step halves the distance
// to 100.
func percentileRows(bars []hdr.Bar, total int64) []row {
	r := rows{previous: -1, total: total}
	count, target := int64(0), 0.0
	for _, b := range bars {
		count += b.Count
		for b.Count > 0 && target <= 100*float64(count)/float64(total) {
			r.add(target, b.To, count)
			if count == total {
				r.add(100, b.To, count)
				return r.list
			}
			halvings := math.Floor(math.Log(100/(100-target))/math.Ln2) + 1
			target += 100 / math.Exp2(halvings)
		}
	}
	return r.list
}

// linearRows returns the distribution in steps of 0.1 ms up to 2 ms, and in steps of 1 ms after that. Each latency is
// rounded up to the upper bound of its histogram bucket.
func linearRows(bars []hdr.Bar, total int64) []row {
	const fine, coarse, fineUntil = 100, 1000, 2000
	r := rows{previous: -1, total: total}
	count, i := int64(0), -1
	step, level := int64(fine), int64(fine)
	for {
		from := bucketStart(bars, level)
		if count == total && (i+1 >= len(bars) || bars[i+1].From <= from) {
			return r.list
		}
		for i < 0 || bars[i].From < from {
			i++
			if i == len(bars) {
				return r.list
			}
			count += bars[i].Count
		}
		r.add(100*float64(count)/float64(total), bars[i].To, count)
		level += step
		if bars[i].To > fineUntil {
			step = coarse
		}
	}
}

// bucketStart returns the smallest value in the bucket of v.
func bucketStart(bars []hdr.Bar, v int64) int64 {
	i := sort.Search(len(bars), func(i int) bool { return bars[i].To >= v })
	if i == len(bars) {
		return v
	}
	return bars[i].From
}

// summary holds latency statistics in milliseconds.
type summary struct {
	Avg  float64 `json:"avg"`
	Min  float64 `json:"min"`
	P50  float64 `json:"p50"`
	P95  float64 `json:"p95"`
	P99  float64 `json:"p99"`
	P999 float64 `json:"p99.9"`
	Max  float64 `json:"max"`
}

func summarize(h *hdr.Histogram) summary {
	at := func(percent float64) float64 { return float64(h.ValueAtPercentile(percent)) / 1000 }
	return summary{
		Avg: h.Mean() / 1000, Min: float64(h.Min()) / 1000, Max: float64(h.Max()) / 1000,
		P50: at(50), P95: at(95), P99: at(99), P999: at(99.9),
	}
}
