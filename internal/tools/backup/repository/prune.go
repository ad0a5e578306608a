package repository

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"time"
)

// maxPause is the most that a period without objects counts towards their age. Thus neither a long outage nor a clock
// that jumps ahead makes everything expire.
const maxPause = 2 * time.Hour

// Prune deletes the objects of source that no restore to a time within the last retention needs, and returns them.
// It needs no key. docs/backup-format.md has the rules. If a base that would replace older ones is damaged, Prune
// keeps those, and returns an error once.
func (r *Repository) Prune(
	ctx context.Context, source string, now time.Time, retention time.Duration,
) ([]Object, error) {
	if retention <= 0 {
		return nil, fmt.Errorf("the retention %v is not positive", retention)
	}
	r.forgetMissing()
	c, err := r.Catalog(ctx)
	if err != nil {
		return nil, err
	}
	source = hashSource(source)
	cutoff := c.cutoff(source, now, retention)
	obsolete := c.obsoleteEnds(source)
	var damage error
	expired, anchors := c.expired(ctx, source, cutoff)
	for len(expired) > 0 {
		err := r.checkAnchors(ctx, anchors)
		if err == nil {
			break
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil, damage // another process is pruning
		}
		if !unusable(err) {
			return nil, err
		}
		damage = errors.Join(damage, err)
		c = r.newCatalog(c.Objects)
		expired, anchors = c.expired(ctx, source, cutoff)
	}
	// Forks go last, so that the next call still knows the relatives of what an interruption leaves.
	for _, forks := range []bool{false, true} {
		for _, o := range c.Objects {
			if expired[o] && (o.Kind == KindFork) == forks {
				obsolete = append(obsolete, o)
			}
		}
	}
	for i, o := range obsolete {
		if err := r.store.Delete(ctx, o.Name()); err != nil {
			return obsolete[:i], errors.Join(damage, err)
		}
	}
	return obsolete, damage
}

// checkAnchors verifies the bases that it has not verified before.
func (r *Repository) checkAnchors(ctx context.Context, bases []Object) error {
	for _, o := range bases {
		if _, ok := r.intact.Load(o.Name()); ok {
			continue
		}
		if err := r.checkFrames(ctx, o); err != nil {
			return err
		}
		r.intact.Store(o.Name(), true)
	}
	return nil
}

// cutoff returns the start of the period that must stay restorable.
func (c *Catalog) cutoff(source string, now time.Time, retention time.Duration) time.Time {
	for _, o := range slices.Backward(c.Objects) {
		if o.Source != source || !o.To.Before(now) {
			continue
		}
		pause := min(now.Sub(o.To), maxPause)
		if pause >= retention {
			break
		}
		retention -= pause
		now = o.To
	}
	return now.Add(-retention)
}

// expired returns the objects that source may delete, and the bases at which the rest of its history then starts.
func (c *Catalog) expired(
	ctx context.Context, source string, cutoff time.Time,
) (expired map[Object]bool, anchors []Object) {
	expired = map[Object]bool{}
	var oldBases []Object
	for _, o := range c.Objects {
		if o.Kind == KindSlots || !o.To.Before(cutoff) || !c.timelines[o.ID].sources[source] {
			continue
		}
		expired[o] = true
		if o.Kind == KindBase && c.faults[o] == nil {
			oldBases = append(oldBases, o)
		}
	}
	// The sparing comes afterwards: what one timeline keeps must not make another look recent.
	oldest := map[*timeline]int64{}
	for _, t := range c.timelines {
		if len(t.objects) > 0 && !c.superseded(ctx, t, oldBases) {
			oldest[t] = t.tip
		}
		for _, o := range t.objects {
			if offset, ok := oldest[t]; !expired[o] && (!ok || o.Start < offset) {
				oldest[t] = o.Start
			}
		}
	}
	for t, offset := range oldest {
		base := c.spare(t, offset, expired)
		if base.Kind != "" && t.family.sources[source] {
			anchors = append(anchors, base)
		}
	}
	c.expireSlotMaps(source, cutoff, expired)
	return expired, anchors
}

// superseded reports whether one of the bases makes the last state of t dispensable.
func (c *Catalog) superseded(ctx context.Context, t *timeline, bases []Object) bool {
	var unrelated []Object
	for _, b := range bases {
		switch {
		case b.ID == t.id || !b.To.After(t.last().To):
		case c.timelines[b.ID].family == t.family:
			return true
		case t.family.shards[b.Shard] && b.Keys > 0:
			unrelated = append(unrelated, b)
		}
	}
	if len(unrelated) == 0 {
		return false
	}
	// An unrelated timeline can be the same dataset after a restart, but also another one, or a server that has lost
	// its data. Only the first starts with as many keys as t ended with. Any dataset may grow to that number later.
	keys, err := c.lastKeys(ctx, t)
	return err == nil && slices.ContainsFunc(unrelated, func(b Object) bool {
		if max(b.Keys-keys, keys-b.Keys) > keys/10 {
			return keys == 0
		}
		s, err := c.repo.summarize(ctx, b)
		return err == nil && s.initial
	})
}

// lastKeys returns the last known number of keys of t other than 0, or 0 if it had none since its newest base.
func (c *Catalog) lastKeys(ctx context.Context, t *timeline) (int64, error) {
	for _, o := range slices.Backward(t.objects) {
		if o.Kind == KindBase {
			return o.Keys, nil
		}
		if o.Kind != KindSegment || c.faults[o] != nil {
			continue
		}
		if s, err := c.repo.summarize(ctx, o); err != nil || s.keys > 0 {
			return s.keys, err
		}
	}
	base, _, _ := c.route(Position{t.id, t.tip})
	return base.Keys, nil
}

// A summary is what Prune needs to know from the headers of an object.
type summary struct {
	keys    int64 // the last number other than 0
	initial bool
}

// summarize reads an object only once, because Prune asks again for as long as it keeps a timeline.
func (r *Repository) summarize(ctx context.Context, o Object) (summary, error) {
	if s, ok := r.summaries.Load(o.Name()); ok {
		return s.(summary), nil
	}
	var s summary
	err := r.scan(ctx, o, func(f *frameReader) error {
		s = summary{cmp.Or(f.header.Keys, s.keys), f.header.Initial}
		if o.Kind == KindBase {
			return io.EOF
		}
		return nil
	})
	if err == nil {
		r.summaries.Store(o.Name(), s)
	}
	return s, err
}

// spare removes from expired all copies of what restores of t from offset on can need. It returns the base that they
// start from, or the zero Object.
func (c *Catalog) spare(t *timeline, offset int64, expired map[Object]bool) Object {
	base, _, end := c.route(Position{t.id, offset})
	if end != offset {
		base = Object{} // everything stays: a writer may yet deliver what is missing
	}
	for id, limit := range c.shared(Position{t.id, t.tip}) {
		if limit < base.End {
			continue
		}
		for _, o := range c.timelines[id].objects {
			// The offset of an idle source does not advance, so only time tells what precedes the base.
			precedes := o.End < base.End || (o.End == base.End && o.To.Before(base.To) && o.Kind != KindFork)
			if !precedes && (o.Start <= limit || o.Kind == KindFork) {
				delete(expired, o)
			}
		}
	}
	return base
}

// expireSlotMaps adds the slot maps that were replaced before the oldest remaining base.
func (c *Catalog) expireSlotMaps(source string, cutoff time.Time, expired map[Object]bool) {
	var previous Object
	for _, o := range c.Objects {
		if (o.Kind == KindBase && !expired[o]) || !o.To.Before(cutoff) {
			return
		}
		if o.Kind == KindSlots && o.Source == source {
			if previous.Kind != "" {
				expired[previous] = true
			}
			previous = o
		}
	}
}
