package repository

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"reflect"
	"slices"
	"time"
)

// SlotMapAt returns the slot map at the time of a target, or nil if the source was not a cluster. If slots changed
// their owner at about that time, the error is an *UnavailableError.
func (c *Catalog) SlotMapAt(ctx context.Context, target Target) (*SlotMap, error) {
	return retry(ctx, c, func(c *Catalog) (*SlotMap, error) { return c.slotMapAt(ctx, target) })
}

func (c *Catalog) slotMapAt(ctx context.Context, target Target) (*SlotMap, error) {
	t, err := c.current(target)
	if err != nil || t.family.shards[Single] {
		return nil, err
	}
	when := target.Time
	if when.IsZero() {
		when = endOfTime
	}
	var before, after Object
	for _, o := range c.Objects {
		if o.Kind != KindSlots || !t.family.sources[o.Source] {
			continue
		}
		if !o.To.After(when) {
			before = o
		} else if after.Kind == "" {
			after = o
		}
	}
	if before.Kind == "" {
		return nil, &UnavailableError{Reason: "the repository has no slot map for that time", After: after.To}
	}
	if err := c.checkSlotMap(ctx, t, when, before); err != nil {
		return nil, err
	}
	m, err := c.readSlotMap(ctx, before)
	if err != nil || after.Kind == "" || (after.From.Before(after.To) && !after.From.Before(when)) {
		return m, err
	}
	next, err := c.readSlotMap(ctx, after)
	if err != nil {
		return nil, err
	}
	// If the next writer does not know when the map changed, it held for as long as its own writer ran.
	held := after.From
	if after.From.Equal(after.To) {
		held = before.To
		for _, o := range c.Objects {
			if o.Writer == before.Writer && o.To.Before(after.To) {
				held = o.To
			}
		}
	}
	if when.After(held) && !reflect.DeepEqual(m.Shards, next.Shards) {
		reason := "slots changed their owner at about " + formatTime(when)
		return nil, &UnavailableError{Reason: reason, Before: held, After: after.To}
	}
	if when.After(held) { // a migration may have begun before it was seen
		m.Moving = append(m.Moving, next.Moving...)
	}
	return m, nil
}

func (c *Catalog) readSlotMap(ctx context.Context, o Object) (m *SlotMap, err error) {
	if fault := c.faults[o]; fault != nil {
		return nil, &UnavailableError{Reason: "cannot read the slot map", Cause: fault}
	}
	err = c.repo.scan(ctx, o, func(f *frameReader) error {
		m = f.header.Slots
		if m == nil {
			return damaged("it has no slot map")
		}
		m.Since, m.Time = o.From, o.To
		return nil
	})
	return m, err
}

// checkSlotMap returns an error if the segment of t at the time when was written under a slot map that is missing and
// newer than found.
func (c *Catalog) checkSlotMap(ctx context.Context, t *timeline, when time.Time, found Object) error {
	for _, o := range slices.Backward(t.objects) {
		if o.Kind != KindSegment || o.From.After(when) || c.faults[o] != nil {
			continue
		}
		var missing time.Time
		err := c.repo.scan(ctx, o, func(f *frameReader) error {
			stamp := time.Unix(0, f.header.SlotsTime)
			isThatMap := func(m Object) bool { return m.Kind == KindSlots && m.To.Equal(stamp) }
			if stamp.After(found.To) && missing.IsZero() && !slices.ContainsFunc(c.Objects, isThatMap) {
				missing = stamp
			}
			if !f.frame.To.Before(when) {
				return io.EOF
			}
			return nil
		})
		if err == nil && !missing.IsZero() {
			cause := fmt.Errorf("it was stored at %s: %w", formatTime(missing), fs.ErrNotExist)
			return &UnavailableError{Reason: "a slot map is missing", Cause: cause, Before: found.To}
		}
		return err
	}
	return nil
}
