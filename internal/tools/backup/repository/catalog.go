package repository

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"
)

// A Catalog is an immutable listing of a repository.
type Catalog struct {
	Objects []Object // ordered by To; without those of KindEnd, which no restore reads

	repo      *Repository
	ends      []Object
	timelines map[string]*timeline
	faults    map[Object]error // of the objects that are known to be unusable
}

// A timeline is what the repository holds of the replication stream under one replication ID.
type timeline struct {
	id      string
	objects []Object // bases, segments and the forks from its parents, ordered by To
	forks   []Object // from its parents and to its children
	tip     int64    // the highest offset that had arrived
	state   timelineState
	sources map[string]bool
	family  *family
}

// A family is a set of timelines that forks connect.
type family struct {
	shards  map[string]bool // writers may disagree about the name
	sources map[string]bool
}

// Catalog lists the repository. It reads no object, and ignores files that are not part of the format.
func (r *Repository) Catalog(ctx context.Context) (*Catalog, error) {
	entries, err := r.store.List(ctx)
	if err != nil {
		return nil, fmt.Errorf("list the repository: %w", err)
	}
	objects := make([]Object, 0, len(entries))
	for _, e := range entries {
		if o, ok := ParseName(e.Name); ok {
			o.Size = e.Size
			objects = append(objects, o)
		} else if version, _, _ := strings.Cut(e.Name, "/"); version != formatDir && namePattern.MatchString(e.Name) {
			return nil, fmt.Errorf("the repository has format %s, and this program knows only %s", version, formatDir)
		}
	}
	return r.newCatalog(objects), nil
}

func (r *Repository) newCatalog(objects []Object) *Catalog {
	slices.SortFunc(objects, func(a, b Object) int {
		return cmp.Or(a.To.Compare(b.To), cmp.Compare(a.End, b.End), a.From.Compare(b.From),
			cmp.Compare(a.Kind, b.Kind))
	})
	c := &Catalog{Objects: objects[:0], repo: r, timelines: map[string]*timeline{}, faults: map[Object]error{}}
	for _, o := range objects {
		if o.Kind == KindEnd {
			c.ends = append(c.ends, o)
			continue
		}
		c.Objects = append(c.Objects, o)
		if fault, ok := r.faults.Load(o.Name()); ok {
			c.faults[o] = fault.(error)
		}
		if o.Kind == KindSlots {
			continue
		}
		t := c.add(o.ID)
		t.objects = append(t.objects, o)
		t.tip = max(t.tip, o.arrived())
		t.sources[o.Source] = true
		if o.Kind == KindFork {
			parent := c.add(o.Parent)
			parent.forks = append(parent.forks, o)
			t.forks = append(t.forks, o)
		}
	}
	c.markEnded()
	for _, t := range c.timelines {
		if t.family != nil {
			continue
		}
		f := &family{shards: map[string]bool{}, sources: map[string]bool{}}
		for id := range c.shared(Position{ID: t.id}) {
			c.timelines[id].family = f
			for _, o := range c.timelines[id].objects {
				f.shards[o.Shard] = true
				f.sources[o.Source] = true
			}
		}
	}
	return c
}

func (c *Catalog) add(id string) *timeline {
	if c.timelines[id] == nil {
		c.timelines[id] = &timeline{id: id, sources: map[string]bool{}}
	}
	return c.timelines[id]
}

// shared returns, for each related timeline, the offset up to which its stream equals the one that leads to p.
func (c *Catalog) shared(p Position) map[string]int64 {
	if c.timelines[p.ID] == nil {
		return nil
	}
	limits := map[string]int64{p.ID: p.Offset}
	for queue := []string{p.ID}; len(queue) > 0; queue = queue[1:] {
		id := queue[0]
		for _, fork := range c.timelines[id].forks {
			other := fork.Parent
			if other == id {
				other = fork.ID
			}
			limit := min(limits[id], fork.End)
			if old, ok := limits[other]; !ok || limit > old {
				limits[other] = limit
				queue = append(queue, other)
			}
		}
	}
	return limits
}

// A piece is an object, of which the part up to the offset end is of use.
type piece struct {
	*Object
	end int64
}

// pieces returns the usable bases and segments on the way to p, ordered by their start.
func (c *Catalog) pieces(p Position) []piece {
	var pieces []piece
	for id, limit := range c.shared(p) {
		objects := c.timelines[id].objects
		for i, o := range objects {
			if o.Kind != KindFork && o.Start <= limit && c.faults[o] == nil {
				pieces = append(pieces, piece{&objects[i], min(o.End, limit)})
			}
		}
	}
	slices.SortFunc(pieces, func(a, b piece) int {
		return cmp.Or(cmp.Compare(a.Start, b.Start), a.To.Compare(b.To), cmp.Compare(a.Writer, b.Writer))
	})
	return pieces
}

// cover returns segments that hold the stream from the offset start on, and the offset that they reach.
func cover(pieces []piece, start int64) (chain []piece, end int64) {
	for end = start; ; {
		best := piece{end: end}
		for ; len(pieces) > 0 && pieces[0].Start <= end; pieces = pieces[1:] {
			if pieces[0].end > best.end {
				best = pieces[0]
			}
		}
		if best.end == end {
			return chain, end
		}
		chain = append(chain, best)
		end = best.end
	}
}

// route returns the newest base on the way to p, if there is one, and how far the log leads from there. An older base
// cannot lead further.
func (c *Catalog) route(p Position) (base Object, chain []piece, end int64) {
	pieces := c.pieces(p)
	for _, candidate := range slices.Backward(pieces) {
		if candidate.Kind == KindBase {
			chain, end = cover(pieces, candidate.Start)
			return *candidate.Object, chain, end
		}
	}
	return Object{}, nil, -1
}

// Restorable reports whether the objects that a restore to p needs are listed. A writer whose own position is not
// restorable, although it has stored everything, needs a new base.
func (c *Catalog) Restorable(p Position) bool {
	_, _, end := c.route(p)
	return end >= 0 && end == p.Offset
}

// A Tip is the newest restorable state of a timeline.
type Tip struct {
	Position Position
	Shard    string
	DB       int    // the selected database, or -1 if it is unknown
	Base     Object // the newest base that leads there
}

// Tip returns the newest restorable state of the timeline id. It reports false if there is none.
func (c *Catalog) Tip(ctx context.Context, id string) (Tip, bool) {
	t := c.timelines[id]
	if t == nil || len(t.objects) == 0 {
		return Tip{}, false
	}
	base, _, end := c.route(Position{id, t.tip})
	tip := Tip{Position: Position{id, end}, Shard: t.last().Shard, DB: -1, Base: base}
	if end < 0 {
		return Tip{}, false
	}
	for _, o := range slices.Backward(t.objects) {
		if o.End == end && tip.DB < 0 {
			tip.DB = c.repo.endDB(ctx, o)
		}
	}
	return tip, true
}

// endDB returns the database that is selected at the end of o, or -1 if o does not tell or cannot be read. An initial
// base tells, so that a writer that is killed before its first segment can continue without a gap.
func (r *Repository) endDB(ctx context.Context, o Object) int {
	if o.Kind != KindSegment && o.Kind != KindBase {
		return -1
	}
	db := -1
	err := r.scan(ctx, o, func(f *frameReader) error {
		if o.Kind == KindSegment || f.header.Initial {
			db = f.header.EndDB
		}
		if o.Kind == KindBase {
			return io.EOF
		}
		return nil
	})
	if err != nil {
		return -1
	}
	return db
}

func (t *timeline) last() Object { return t.objects[len(t.objects)-1] }

// Shards returns the sorted names of all shards that ever were in the repository.
func (c *Catalog) Shards() []string {
	names := map[string]bool{}
	for _, t := range c.timelines {
		maps.Copy(names, t.family.shards)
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
		r.Shard = o.Shard
		r.Start = min(r.Start, max(o.Start, start))
		r.To = o.To
		r.Size += o.Size
	}
	lastFork := int64(-1)
	for _, fork := range t.forks {
		if fork.ID != t.id {
			lastFork = max(lastFork, fork.End)
		} else if fork.End >= r.Parent.Offset {
			r.Parent = Position{fork.Parent, fork.End}
		}
	}
	r.Abandoned = 0 <= lastFork && lastFork < end
	return r, r.Shard != ""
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
	for _, shard := range c.Shards() {
		var newest Range
		for _, r := range ranges {
			if !c.timelines[r.ID].family.shards[shard] {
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
			if o.Shard == shard && o.Kind != KindSlots && o.To.After(end) {
				end = o.To
			}
		}
		if newest.ID != "" && end.After(newest.To) {
			gaps = append(gaps, Gap{shard, Period{newest.To, end}})
		}
	}
	return gaps
}
