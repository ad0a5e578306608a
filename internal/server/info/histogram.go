package info

import (
	"math/bits"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/observe/metrics"
	"vermilion/internal/server/engine"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// latencyHistogram implements LATENCY HISTOGRAM. It runs with the gate held exclusively.
func (o *Observer) latencyHistogram(s *engine.Session, c *command.Ctx) {
	stats := o.engine.CommandStats(c.W, true)
	n, mark := 0, c.Mark()
	show := func(id int, name string) {
		if t := stats.Total(id); t.Hist != nil {
			c.BulkString(name)
			replyDistribution(c, t.Hist)
			n++
		}
	}
	for _, row := range o.histogramRows(c.Args[2:]) {
		show(row.ID, row.FullName())
		for _, sub := range row.Sub {
			show(sub.ID, sub.FullName())
		}
	}
	c.SetMap(mark, n)
}

// histogramRows returns the rows (command table entries) of the named commands, or of all commands if names is empty.
func (o *Observer) histogramRows(names [][]byte) (rows []*cmdtable.Row) {
	if len(names) == 0 {
		return o.engine.BuiltinCommands().All()
	}
	for _, name := range names {
		if row := o.engine.Commands.LookupFullName(name); row != nil {
			rows = append(rows, row)
		}
	}
	return rows
}

// LATENCY HISTOGRAM groups the fine buckets of the HDR histogram into power-of-two ranges, which are called steps here.
// Step n covers all HDR buckets that start at or below 2^n ns and are not in an earlier step. The last of them starts
// at 2^n and is 2^n/128 wide, so the step ends just above 2^n ns. The steps range from about a microsecond to about a
// second for commands.
const (
	firstStep = 10
	lastStep  = 30 // of commands
)

// distribution returns the cumulative number of calls per step, with bounds in microseconds.
func distribution(h *hdrhistogram.Histogram) []metrics.Bucket {
	last := max(lastStep, bits.Len64(uint64(h.HighestTrackableValue())))
	steps := make([]metrics.Bucket, last+1-firstStep)
	for _, bar := range h.Distribution() {
		if bar.Count != 0 {
			steps[min(stepOf(bar.From), last)-firstStep].Count += bar.Count
		}
	}
	sum := int64(0)
	for i := range steps {
		sum += steps[i].Count
		steps[i] = metrics.Bucket{UpTo: stepEnd(firstStep+i, last) / 1000, Count: sum}
	}
	return steps
}

// replyDistribution writes the number of calls and their distribution, omitting empty steps.
func replyDistribution(c *command.Ctx, h *hdrhistogram.Histogram) {
	c.Map(2)
	c.BulkString("calls")
	c.Int(h.TotalCount())
	c.BulkString("histogram_usec")
	n := 0
	mark := c.Mark()
	prevCount := int64(0)
	for _, step := range distribution(h) {
		if step.Count == prevCount {
			continue
		}
		prevCount = step.Count
		c.Int(step.UpTo)
		c.Int(step.Count)
		n++
	}
	c.SetMap(mark, n)
}

// stepOf returns the step for the HDR histogram bucket that starts at ns.
func stepOf(ns int64) int {
	if ns <= 1<<firstStep {
		return firstStep
	}
	return bits.Len64(uint64(ns - 1))
}

// stepEnd returns the inclusive upper bound of a step, in ns.
func stepEnd(step, last int) int64 {
	if step == last {
		return 1<<last - 1 // the largest recorded value
	}
	return 1<<step + 1<<(step-7) - 1
}
