package repository

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"vermilion/internal/base/formats"
	"vermilion/internal/tools/backup/store"
)

// A Catalog is an immutable listing of a repository.
type Catalog struct {
	Objects []Object // ordered by To; without those of KindEnd, which no restore reads

	repo       *Repository
	configName string
	ends       []Object
	timelines  map[string]*timeline
	faults     map[Object]error // of the objects that are known to be unusable
}

// A timeline is what the repository holds of the replication stream under one replication ID.
type timeline struct {
	id            string
	objects       []Object  // bases, segments and the forks from its parents, ordered by To
	forks         []Object  // from its parents and to its children
	tip           int64     // the highest offset that had arrived
	tipTime       time.Time // the last time at which that was so
	lastWrite     int64     // no data changes between this offset and tip
	supersessions []supersession
}

// Catalog lists the repository. It reads no object, and ignores files that are not part of the format.
func (r *Repository) Catalog(ctx context.Context) (*Catalog, error) {
	entries, err := r.store.List(ctx)
	if err != nil {
		return nil, fmt.Errorf("list the repository: %w", err)
	}
	if err := CheckFormat(entries); err != nil {
		return nil, err
	}
	objects := make([]Object, 0, len(entries))
	var configName string
	for _, e := range entries {
		if o, ok := ParseName(e.Name); ok {
			o.Size = e.Size
			objects = append(objects, o)
		} else if configPattern.MatchString(e.Name) {
			configName = max(configName, e.Name)
		}
	}
	c := r.newCatalog(objects)
	c.configName = configName
	return c, nil
}

// A FormatError says that a repository or a spool has objects of another version of the format.
type FormatError struct{ error }

// CheckFormat returns a *FormatError if the listing of a repository or a spool has objects of another version.
func CheckFormat(entries []store.Entry) error {
	for _, e := range entries {
		if version, _, _ := strings.Cut(e.Name, "/"); version != formatDir && namePattern.MatchString(e.Name) {
			if err := formats.Backup.Check(version[len("v"):]); err != nil {
				return &FormatError{fmt.Errorf("the objects in %s were %w", version, err)}
			}
		}
	}
	if needsConversion(entries) {
		return errNeedsConversion
	}
	return nil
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
			t := c.add(o.ID)
			t.supersessions = append(t.supersessions, supersession{o.Next, o.End, o.To})
			continue
		}
		c.Objects = append(c.Objects, o)
		if fault, ok := r.faults.Load(o.Name()); ok {
			c.faults[o] = fault.(error)
		}
		t := c.add(o.ID)
		t.append(o)
		if o.Kind == KindFork {
			parent := c.add(o.Parent)
			parent.forks = append(parent.forks, o)
			parent.supersessions = append(parent.supersessions, supersession{o.ID, o.End, o.To})
			t.forks = append(t.forks, o)
		}
	}
	return c
}

// append adds an object that is not older than the others.
func (t *timeline) append(o Object) {
	if len(t.objects) == 0 || o.arrived() > t.tip {
		t.tip, t.lastWrite = o.arrived(), o.LastWrite
	}
	if o.arrived() == t.tip {
		t.tipTime = o.To
		t.lastWrite = min(t.lastWrite, o.LastWrite)
	}
	t.objects = append(t.objects, o)
}

func (c *Catalog) add(id string) *timeline {
	if c.timelines[id] == nil {
		c.timelines[id] = &timeline{id: id}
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
	return c.routeFrom(p, p.Offset)
}

// routeFrom is like route, but considers only the bases up to the offset limit.
func (c *Catalog) routeFrom(p Position, limit int64) (base Object, chain []piece, end int64) {
	pieces := c.pieces(p)
	for _, candidate := range slices.Backward(pieces) {
		if candidate.Kind == KindBase && candidate.Start <= limit {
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

// HasLog reports whether the segments from the offset start up to p are listed.
func (c *Catalog) HasLog(start int64, p Position) bool {
	_, end := cover(c.pieces(p), start)
	return end == p.Offset
}

// LeadsTo reports whether the stream that ends at p passes through the position earlier.
func (c *Catalog) LeadsTo(earlier, p Position) bool {
	limit, ok := c.shared(p)[earlier.ID]
	return ok && earlier.Offset <= limit
}

// PrecedesBackup reports whether the repository has nothing of p's shard up to p, and so p is not in a gap either.
func (c *Catalog) PrecedesBackup(p Position) bool {
	shard, _ := c.shardAndTime(p)
	i := slices.IndexFunc(c.Objects, func(o Object) bool { return c.timelines[o.ID].last().Shard == shard })
	return i >= 0 && c.LeadsTo(Position{ID: c.Objects[i].ID}, p) && len(c.pieces(p)) == 0
}

// Needs returns the base and the segments that a restore to p reads.
func (c *Catalog) Needs(p Position) (objects []Object) {
	base, chain, end := c.route(p)
	if end >= 0 {
		objects = append(objects, base)
	}
	for _, piece := range chain {
		objects = append(objects, *piece.Object)
	}
	return objects
}

// A Tip is the newest restorable state of a timeline.
type Tip struct {
	Position  Position
	Shard     string
	LastWrite int64 // as in Object
	DB        int   // the selected database, or -1 if it is unknown
	Tail      Tail
}

// Tip returns the newest restorable state of the timeline id. It reports false if there is none.
func (c *Catalog) Tip(ctx context.Context, id string) (Tip, bool) {
	t := c.timelines[id]
	if t == nil || len(t.objects) == 0 {
		return Tip{}, false
	}
	_, _, end := c.route(Position{id, t.tip})
	tip := Tip{Position: Position{id, end}, Shard: t.last().Shard, LastWrite: min(t.lastWrite, end), DB: -1}
	if end < 0 {
		return Tip{}, false
	}
	for _, o := range slices.Backward(t.objects) {
		if o.End == end && tip.DB < 0 {
			tip.DB, tip.Tail = c.repo.endOf(ctx, o)
		}
	}
	return tip, true
}

// NewestBase returns the base of the newest restorable state of p's timeline. It reports false if that precedes p.
func (c *Catalog) NewestBase(p Position) (Object, bool) {
	if !c.Has(p.ID) {
		return Object{}, false
	}
	base, _, end := c.route(Position{p.ID, c.timelines[p.ID].tip})
	return base, end >= p.Offset
}

// endOf returns the selected database and the tail at the end of o. db is -1 if o does not tell or cannot be read. An
// initial base tells, so that a writer that is killed before its first segment can continue without a gap.
func (r *Repository) endOf(ctx context.Context, o Object) (db int, tail Tail) {
	if o.Kind != KindSegment && o.Kind != KindBase {
		return -1, Tail{}
	}
	db = -1
	err := r.scan(ctx, o, func(f *frameReader) error {
		if o.Kind == KindSegment || f.header.Initial {
			db, tail = f.header.EndDB, f.header.Tail
		}
		if o.Kind == KindBase {
			return io.EOF
		}
		return nil
	})
	if err != nil {
		return -1, Tail{}
	}
	return db, tail
}

func (t *timeline) last() Object { return t.objects[len(t.objects)-1] }
