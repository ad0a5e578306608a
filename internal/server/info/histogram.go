package info

import (
	"math/bits"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/observe/metrics"
	"vermilion/internal/server/engine"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// latencyHistogram is LATENCY HISTOGRAM; it runs with the gate closed.
func (o *Observer) latencyHistogram(s *engine.Session, c *command.Ctx) {
	stats := o.CommandStats()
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

// histogramRows are the rows that LATENCY HISTOGRAM is about: all, or those of the names.
func (o *Observer) histogramRows(names [][]byte) (rows []*cmdtable.Row) {
	if len(names) == 0 {
		return cmdtable.All()
	}
	for _, name := range names {
		if row := o.Commands.LookupFullName(name); row != nil {
			rows = append(rows, row)
		}
	}
	return rows
}

// The histogram's steps are powers of two, from 1024 ns to about a second; each counts what its class of the
// measurements, a 128th wide, reaches as well.
const (
	firstStep = 10
	lastStep  = 30
)

// distribution is how many calls took up to each step, in microseconds.
func distribution(h *hdrhistogram.Histogram) []metrics.Bucket {
	steps := make([]metrics.Bucket, lastStep+1-firstStep)
	for _, bar := range h.Distribution() {
		if bar.Count != 0 {
			steps[stepOf(bar.From)-firstStep].Count += bar.Count
		}
	}
	sum := int64(0)
	for i := range steps {
		sum += steps[i].Count
		steps[i] = metrics.Bucket{UpTo: stepEnd(firstStep+i) / 1000, Count: sum}
	}
	return steps
}

// replyDistribution replies the number of calls and their distribution, without the steps that add nothing.
func replyDistribution(c *command.Ctx, h *hdrhistogram.Histogram) {
	c.Map(2)
	c.BulkString("calls")
	c.Int(h.TotalCount())
	c.BulkString("histogram_usec")
	n, mark, before := 0, c.Mark(), int64(0)
	for _, step := range distribution(h) {
		if step.Count == before {
			continue
		}
		before = step.Count
		c.Int(step.UpTo)
		c.Int(step.Count)
		n++
	}
	c.SetMap(mark, n)
}

// stepOf is the step that counts the measurements of the class that begins at ns.
func stepOf(ns int64) int {
	if ns <= 1<<firstStep {
		return firstStep
	}
	return min(bits.Len64(uint64(ns-1)), lastStep)
}

// stepEnd is the longest time that a step counts, in ns.
func stepEnd(step int) int64 {
	if step == lastStep {
		return 1<<lastStep - 1 // where measurements end
	}
	return 1<<step + 1<<(step-7) - 1
}
