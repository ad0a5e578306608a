package repository

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// shards returns the sorted names of all shards that ever were in the repository.
func (c *Catalog) shards() []string {
	names := map[string]bool{}
	for _, o := range c.Objects {
		names[o.Shard] = true
	}
	return slices.Sorted(maps.Keys(names))
}

// A Period is a span of time.
type Period struct{ From, To time.Time }

// A Range is an unbroken part of a timeline.
type Range struct {
	Shard      string
	ID         string
	Start, End int64 // offsets
	Period
	Parent    Position // where the timeline forked; zero if that is not recorded
	Abandoned bool     // another timeline forked before End, so a failover may have lost the last writes
	Inexact   []Period // when the writer was away or catching up: positions are exact, but times are not
	Bases     int
	Size      int64 // bytes in the store
}

// Ranges returns what can be restored, ordered by time.
func (c *Catalog) Ranges() []Range { return c.ranges(true) }

// Stretches returns the parts of the log that OpenLog can read, whether or not a base leads to them, ordered by time.
func (c *Catalog) Stretches() []Range { return c.ranges(false) }

func (c *Catalog) ranges(fromBase bool) []Range {
	var ranges []Range
	for _, t := range c.timelines {
		pieces := c.pieces(Position{t.id, t.tip})
		end := int64(-1)
		for _, p := range pieces {
			opens := p.Kind == KindBase
			if !fromBase {
				opens = p.ID == t.id && p.Start < p.end
			}
			if !opens || p.Start <= end {
				continue
			}
			_, end = cover(pieces, p.Start)
			if r, ok := c.describe(t, p.Start, end); ok {
				ranges = append(ranges, r)
			}
		}
	}
	slices.SortFunc(ranges, func(a, b Range) int { return cmp.Or(a.From.Compare(b.From), cmp.Compare(a.ID, b.ID)) })
	return ranges
}

// describe returns the Range of t's own objects between two offsets, if there are any.
func (c *Catalog) describe(t *timeline, start, end int64) (Range, bool) {
	r := Range{ID: t.id, Start: end, End: end}
	reached := start
	for _, o := range t.objects {
		if o.arrived() < start || o.arrived() > end || c.faults[o] != nil {
			continue
		}
		from := o.From
		if o.Start < start {
			from = o.To
		}
		if r.Shard == "" || from.Before(r.From) {
			r.From = from
		}
		if o.CatchUp {
			since := cmp.Or(r.To, from)
			if n := len(r.Inexact); n > 0 && r.Inexact[n-1].To.Equal(since) {
				r.Inexact[n-1].To = o.To
			} else {
				r.Inexact = append(r.Inexact, Period{since, o.To})
			}
		}
		if o.Kind == KindBase {
			r.Bases++
		}
		r.Shard = t.last().Shard
		r.Start = min(r.Start, max(o.Start, start))
		if o.arrived() >= reached { // otherwise its time comes from a clock that was ahead, or a writer that was behind
			reached, r.To = o.arrived(), o.To
		}
		r.Size += o.Size
	}
	t.describeForks(&r)
	return r, r.Shard != ""
}

// describeForks sets r.Parent and r.Abandoned.
func (t *timeline) describeForks(r *Range) {
	lastFork := int64(-1)
	for _, fork := range t.forks {
		if fork.ID != t.id {
			lastFork = max(lastFork, fork.End)
		} else if fork.End >= r.Parent.Offset {
			r.Parent = Position{fork.Parent, fork.End}
		}
	}
	r.Abandoned = 0 <= lastFork && lastFork < min(r.End, t.lastWrite)
}

// A Gap is a period to which a shard cannot be restored.
type Gap struct {
	Shard string
	Period
}

// Gaps returns the periods between the ranges of each shard, and after them if newer objects cannot be used.
func (c *Catalog) Gaps() []Gap {
	var gaps []Gap
	ranges := c.Ranges()
	for _, shard := range c.shards() {
		var newest Range
		for _, r := range ranges {
			if r.Shard != shard {
				continue
			}
			continues := r.Start <= newest.End && c.shared(Position{newest.ID, newest.End})[r.ID] == newest.End
			if newest.ID != "" && r.From.After(newest.To) && (!continues || r.Parent.ID == "") {
				gaps = append(gaps, Gap{shard, Period{newest.To, r.From}})
			}
			if r.To.After(newest.To) {
				newest = r
			}
		}
		end := newest.To
		for _, o := range c.Objects {
			if o.To.After(end) && c.timelines[o.ID].last().Shard == shard {
				end = o.To
			}
		}
		if newest.ID != "" && end.After(newest.To) {
			gaps = append(gaps, Gap{shard, Period{newest.To, end}})
		}
	}
	return gaps
}

// Unreplayable returns the periods of a range in which a restore meets a command that the writer did not know. Each
// lasts from the start of the segment with that command until a base has its effect.
func (c *Catalog) Unreplayable(r Range) (periods []Period) {
	pieces := c.pieces(Position{r.ID, r.End})
	bases := slices.DeleteFunc(slices.Clone(pieces), func(p piece) bool { return p.Kind != KindBase })
	for _, p := range pieces {
		if p.Unknown == 0 {
			continue
		}
		period := r.Period
		if p.From.After(r.From) {
			period.From = p.From
		}
		for _, base := range bases {
			if base.Start >= min(p.Unknown, p.end) && base.To.Before(period.To) {
				period.To = base.To
			}
		}
		switch n := len(periods); {
		case !period.To.After(period.From):
		case n == 0 || period.From.After(periods[n-1].To) || period.From.Before(periods[n-1].From):
			periods = append(periods, period)
		case period.To.After(periods[n-1].To):
			periods[n-1].To = period.To
		}
	}
	return periods
}
