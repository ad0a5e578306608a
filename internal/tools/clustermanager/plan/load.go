package plan

import (
	"cmp"
	"math"
	"slices"

	"vermilion/internal/base/crc"
)

// Load is how much of one resource, such as memory or CPU time, each slot uses.
type Load struct {
	Slots [crc.Slots]float64

	// intervals holds each master's total load in each sampling interval. It is nil if the load is not a sampled rate.
	intervals map[*Node][]float64
}

// Of returns the load of a set of slots.
func (l *Load) Of(slots *Slots) (sum float64) {
	for slot := range slots.All() {
		sum += l.Slots[slot]
	}
	return sum
}

// Total returns the load of all slots.
func (l *Load) Total() (sum float64) {
	for _, load := range l.Slots {
		sum += load
	}
	return sum
}

const (
	// Intervals is the number of consecutive intervals in which a rate is sampled.
	Intervals = 6

	// confidence is the critical value of Student's t distribution for a two-sided 99% interval with Intervals-1
	// degrees of freedom.
	confidence = 4.03
)

// Rates are the rates of all slots in each sampling interval.
type Rates [Intervals][crc.Slots]float64

// Estimate returns the expected load of the masters' slots, given sampled rates.
//
// Using each slot's mean would give a biased plan. In a short sample, some slots look busy only by chance, so a plan
// that picks the busiest slots moves less load than expected (the winner's curse).
//
// Estimate therefore splits the sample into two halves. It sorts a master's slots by their load in the even-numbered
// intervals, and then estimates their load from the odd-numbered intervals, averaging neighbors whose values contradict
// the sort order. A slot that is busy in both halves keeps its load, while slots that differ only by chance get equal
// estimates.
func Estimate(masters []*Node, rates *Rates) *Load {
	load := &Load{intervals: make(map[*Node][]float64)}
	for _, n := range masters {
		var slots []slotSample
		totals := make([]float64, Intervals)
		for slot := range n.Slots.All() {
			var halves [2]float64
			for i := range Intervals {
				halves[i%2] += rates[i][slot]
				totals[i] += rates[i][slot]
			}
			slots = append(slots, slotSample{slot: slot, rank: halves[0], value: halves[1]})
		}
		load.intervals[n] = totals
		load.spread(mean(totals), slots)
	}
	return load
}

// slotSample holds two independent measurements of a slot: one to rank it and one to estimate its load.
type slotSample struct {
	slot        int
	rank, value float64
}

// spread divides a master's load among its slots.
func (l *Load) spread(total float64, slots []slotSample) {
	slices.SortFunc(slots, func(a, b slotSample) int { return cmp.Compare(a.rank, b.rank) })
	sum := 0.0
	for _, s := range slots {
		sum += s.value
	}
	rest := slots
	for _, p := range isotonic(slots) {
		fraction := 1 / float64(len(slots))
		if sum > 0 {
			fraction = p.mean() / sum
		}
		for _, s := range rest[:p.count] {
			l.Slots[s.slot] = total * fraction
		}
		rest = rest[p.count:]
	}
}

// pool is a run of samples that get the same estimate.
type pool struct {
	count int
	sum   float64
}

func (p pool) mean() float64 { return p.sum / float64(p.count) }

// isotonic divides samples, which are sorted by rank, into pools whose mean values ascend. This is isotonic regression
// by the pool adjacent violators algorithm (Ayer et al. 1955).
func isotonic(samples []slotSample) (pools []pool) {
	for len(samples) > 0 {
		var p pool
		for p.count < len(samples) && samples[p.count].rank == samples[0].rank {
			p.sum += samples[p.count].value
			p.count++
		}
		samples = samples[p.count:]
		for len(pools) > 0 && pools[len(pools)-1].mean() >= p.mean() {
			last := pools[len(pools)-1]
			pools = pools[:len(pools)-1]
			p = pool{count: last.count + p.count, sum: last.sum + p.sum}
		}
		pools = append(pools, p)
	}
	return pools
}

// noise returns the margin of sampling error in the difference between a master's load and its target load. The target
// is the given fraction of the total load. As in a paired t-test, the difference is computed separately for each
// interval, so traffic that rises and falls on all masters together does not count as noise.
func (l *Load) noise(n *Node, fraction float64) float64 {
	differences := slices.Clone(l.intervals[n])
	if differences == nil {
		return 0
	}
	for _, totals := range l.intervals {
		for i, total := range totals {
			differences[i] -= fraction * total
		}
	}
	average, squares := mean(differences), 0.0
	for _, d := range differences {
		squares += (d - average) * (d - average)
	}
	return confidence * math.Sqrt(squares/(Intervals-1)/Intervals)
}

func mean(values []float64) float64 {
	sum := 0.0
	for _, v := range values {
		sum += v
	}
	return sum / float64(len(values))
}
