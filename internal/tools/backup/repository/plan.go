package repository

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"
)

// slack is how far the newest objects of two timelines may be apart while both count as being written.
const slack = 15 * time.Second

// endOfTime is later than all objects.
var endOfTime = time.Unix(1<<40, 0)

// A Target selects a state of one shard. With neither Time nor Position, it is the latest state.
type Target struct {
	Shard    string    // may be empty if the source is not a cluster, and is ignored with Position
	Time     time.Time // the state after the writes that had arrived by then
	Position Position  // the caller must check that the offset is between transactions
	Timeline string    // a replication ID; considers only the timelines that are related to it by forks
}

// A Plan is the way to one state: a base, and the log from there to Position.
type Plan struct {
	Shard    string
	Position Position
	Time     time.Time // when the source is known to have been in this state
	Inexact  bool      // the writer was away or behind: writes between Time and the target's time may be missing
	Base     Object

	catalog *Catalog
}

// An UnavailableError says that a state cannot be restored.
type UnavailableError struct {
	Reason        string
	Cause         error     // why an object cannot be used, or nil
	Before, After time.Time // the nearest restorable times; zero if there is none
}

func (e *UnavailableError) Error() string {
	text := e.Reason
	if e.Cause != nil {
		text += ": " + e.Cause.Error()
	}
	var times []string
	for _, t := range []time.Time{e.Before, e.After} {
		if !t.IsZero() {
			times = append(times, formatTime(t))
		}
	}
	switch len(times) {
	case 1:
		text += "; the nearest restorable time is " + times[0]
	case 2:
		text += "; the nearest restorable times are " + strings.Join(times, " and ")
	}
	return text
}

func (e *UnavailableError) Unwrap() error { return e.Cause }

func formatTime(t time.Time) string { return t.UTC().Format(time.RFC3339Nano) }

// unavailable returns the error for a state of shard, or of any shard if that is empty, near the time t.
func (c *Catalog) unavailable(shard string, t time.Time, cause error, format string, args ...any) error {
	e := &UnavailableError{Reason: fmt.Sprintf(format, args...), Cause: cause}
	if errors.Is(cause, ErrWrongKey) {
		return e // the key is unlikely to fit the objects that were not tried
	}
	for _, r := range c.Ranges() {
		if shard != "" && !c.timelines[r.ID].family.shards[shard] {
			continue
		}
		if !r.To.After(t) && r.To.After(e.Before) {
			e.Before = r.To
		}
		if r.From.After(t) && e.After.IsZero() {
			e.After = r.From
		}
	}
	return e
}

// Plan returns the way to a target. If there is none, the error is an *UnavailableError.
func (c *Catalog) Plan(ctx context.Context, target Target) (*Plan, error) {
	return retry(ctx, c, func(c *Catalog) (*Plan, error) { return c.plan(ctx, target) })
}

// retry calls try with new listings for as long as it finds objects unusable, and once more if it finds something
// unavailable: a listing can miss both a merged segment and its parts.
func retry[T any](ctx context.Context, c *Catalog, try func(*Catalog) (T, error)) (T, error) {
	for listedAgain := false; ; {
		result, err := try(c)
		if _, ok := errors.AsType[*UnavailableError](err); ok {
			if listedAgain {
				return result, err
			}
			listedAgain = true
		} else if !unusable(err) {
			return result, err
		}
		if c, err = c.repo.Catalog(ctx); err != nil {
			return result, err
		}
	}
}

func (c *Catalog) plan(ctx context.Context, target Target) (*Plan, error) {
	if target.Position.ID != "" {
		return c.planPosition(ctx, target.Position)
	}
	t, err := c.current(target)
	if err != nil {
		return nil, err
	}
	p := &Plan{Shard: t.last().Shard, Position: Position{t.id, t.tip}, Time: t.last().To}
	if target.Shard != "" {
		p.Shard = target.Shard
	}
	if !target.Time.IsZero() {
		if err := c.locate(ctx, t, target.Time, p); err != nil {
			return nil, err
		}
	}
	if err := c.complete(p); err != nil {
		return nil, err
	}
	return p, nil
}

// complete finds the base for p.Position.
func (c *Catalog) complete(p *Plan) error {
	base, _, end := c.route(p.Position)
	if end >= 0 && end == p.Position.Offset {
		p.Base = base
		p.catalog = c
		return nil
	}
	var cause error
	limits := c.shared(p.Position)
	for _, o := range c.Objects {
		if limit, ok := limits[o.ID]; ok && o.Start <= limit && o.End > end && c.faults[o] != nil {
			cause = c.faults[o]
		}
	}
	if end < 0 {
		return c.unavailable(p.Shard, p.Time, cause, "cannot restore position %s: no usable base precedes it",
			p.Position)
	}
	return c.unavailable(p.Shard, p.Time, cause, "cannot restore position %s: the log is missing after offset %d",
		p.Position, end)
}

func (c *Catalog) planPosition(ctx context.Context, position Position) (*Plan, error) {
	p := &Plan{Position: position}
	p.Shard, p.Time = c.shardAndTime(position)
	if p.Shard == "" {
		return nil, c.unavailable("", endOfTime, nil, "the repository has no timeline %s", position.ID)
	}
	if err := c.complete(p); err != nil {
		return nil, err
	}
	p.Time = p.Base.To
	_, chain, _ := c.route(position)
	if len(chain) == 0 {
		return p, nil
	}
	return p, c.repo.scan(ctx, *chain[len(chain)-1].Object, func(f *frameReader) error {
		if f.frame.End < position.Offset {
			return nil
		}
		p.Time = f.segment().TimeAt(position.Offset)
		return io.EOF
	})
}

// shardAndTime returns the shard of a position, or "" if its timeline is unknown, and a time shortly before it.
func (c *Catalog) shardAndTime(p Position) (shard string, near time.Time) {
	if t := c.timelines[p.ID]; t != nil {
		for _, o := range t.objects {
			if o.End <= p.Offset {
				near = o.To
			}
			shard = o.Shard
		}
	}
	return shard, near
}

// An activity is the period in which a timeline was written, up to some time.
type activity struct {
	*timeline
	Period
	base time.Time // of its newest base
}

func (t *timeline) activity(until time.Time) (s activity, ok bool) {
	var offset int64
	for _, o := range t.objects {
		if o.From.After(until) {
			continue
		}
		if s.timeline == nil || o.From.Before(s.From) {
			s.From = o.From
		}
		s.timeline = t
		// An earlier offset with a later time comes from a clock that was ahead, or from a writer that was behind.
		if o.arrived() >= offset {
			offset, s.To = o.arrived(), o.To
		}
		if o.Kind == KindBase {
			s.base = o.To
		}
	}
	if s.To.After(until) {
		s.To = until
	}
	for _, fork := range t.forks {
		if fork.Parent == t.id && fork.To.Before(s.To) && t.isDatedAfter(fork) {
			s.To = fork.To
		}
	}
	if s.From.After(s.To) {
		s.From = s.To
	}
	return s, s.timeline != nil
}

// isDatedAfter reports whether writes that precede a fork from t seem to have arrived long after it. Their writer's
// clock was then ahead, so only the fork tells when t ended.
func (t *timeline) isDatedAfter(fork Object) bool {
	return slices.ContainsFunc(t.objects, func(o Object) bool {
		arrival := o.From
		if o.End <= fork.Start {
			arrival = o.To
		}
		return o.Start < fork.Start && !o.CatchUp && arrival.Sub(fork.To) > slack
	})
}

// current returns the timeline that the source was on at the time of the target.
func (c *Catalog) current(target Target) (*timeline, error) {
	until := target.Time
	if until.IsZero() {
		until = endOfTime
	}
	chosen := c.timelines[target.Timeline]
	if target.Timeline != "" && chosen == nil {
		return nil, &UnavailableError{Reason: "the repository has no timeline " + target.Timeline}
	}
	var seen []activity
	for _, t := range c.timelines {
		if chosen != nil && chosen.family != t.family {
			continue
		}
		if s, ok := t.activity(until); ok && (target.Shard == "" || t.family.shards[target.Shard]) {
			seen = append(seen, s)
		}
	}
	if len(seen) == 0 && target.Time.IsZero() {
		return nil, c.unavailable(target.Shard, until, nil, "the repository has no backup")
	}
	if len(seen) == 0 {
		return nil, c.unavailable(target.Shard, until, nil, "there is no backup as old as %s", formatTime(until))
	}
	if target.Time.IsZero() {
		seen = withoutSuperseded(seen)
	}
	slices.SortFunc(seen, func(a, b activity) int { return a.From.Compare(b.From) })
	newest := slices.MaxFunc(seen, func(a, b activity) int { return a.To.Compare(b.To) })
	best := newest
	for _, s := range seen {
		if newest.To.Sub(s.To) > slack || s.To.Before(newest.From) {
			continue
		}
		if s.conflictsWith(newest) {
			const format = "two datasets were backed up to this repository at once; choose the timeline %s or %s"
			return nil, &UnavailableError{Reason: fmt.Sprintf(format, newest.id, s.id)}
		}
		// A second writer may follow a deposed master for a while, so the timeline that began later wins.
		if s.From.After(best.From) && s.To.After(best.base) {
			best = s
		}
	}
	return best.timeline, nil
}

// conflictsWith reports whether two concurrent timelines belong to different datasets. Two sources can have the same
// name, so it is also enough that unrelated timelines of a shard have coexisted for long.
func (s activity) conflictsWith(other activity) bool {
	if s.family == other.family {
		return false
	}
	together := min(s.To.Sub(other.From), s.To.Sub(s.From), other.To.Sub(other.From))
	if together > 4*slack && overlap(s.family.shards, other.family.shards) {
		return true
	}
	return !overlap(s.family.sources, other.family.sources)
}

func overlap(a, b map[string]bool) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(a)), func(key string) bool { return b[key] })
}

// locate sets p to the newest position of t that had arrived by the time when.
func (c *Catalog) locate(ctx context.Context, t *timeline, when time.Time, p *Plan) error {
	reached := Mark{Offset: -1}
	advance := func(offset int64, at time.Time) {
		if offset > reached.Offset || (offset == reached.Offset && at.After(reached.Time)) {
			reached = Mark{offset, at}
		}
	}
	var cause error
	for _, o := range t.objects {
		switch {
		case o.From.After(when):
		case !o.To.After(when):
			advance(o.arrived(), o.To)
		case c.faults[o] != nil:
			cause = c.faults[o]
			advance(o.Start, o.From)
		default:
			err := c.repo.scan(ctx, o, func(f *frameReader) error {
				if f.frame.To.After(when) {
					s := f.segment()
					offset := s.offsetAt(when)
					if !s.From.After(when) {
						advance(offset, s.TimeAt(offset))
					}
					return io.EOF
				}
				advance(f.frame.End, f.frame.To)
				return nil
			})
			if err != nil {
				return err
			}
		}
	}
	p.Position.Offset = reached.Offset
	p.Time = reached.Time
	// Only an object that goes on from this position shows that nothing is missing in between.
	continued := false
	for _, next := range c.pieces(p.Position) {
		if next.end < reached.Offset || next.To.Before(when) {
			continue
		}
		continued = true
		if !next.CatchUp && next.ID == t.id {
			p.Time = when
		}
	}
	if !continued && reached.Time.Before(when) {
		if when.After(c.Objects[len(c.Objects)-1].To) {
			return c.unavailable(p.Shard, when, cause, "the backup ends before %s", formatTime(when))
		}
		return c.unavailable(p.Shard, when, cause, "%s is in a gap of the backup", formatTime(when))
	}
	p.Inexact = p.Time.Before(when)
	return nil
}
