package repository

import (
	"context"
	"slices"
	"time"
)

// This file keeps a restore of the latest state from returning the data that a server had before it restarted.
//
// The source, which is the server or deployment that is backed up, begins a new timeline whenever its replication ID
// changes. After a failover, the new timeline continues the old one. A fork records that, and so gives their order.
// Timelines that forks connect are related, and form a family. But after a restart, the new timeline may be unrelated:
//
//	a ─────┬─ end                a and b are one family
//	  fork └─ b ───── end
//	                  c ─────>   c is another; it began with a restart
//
// Timestamps cannot show that c is the latest, because the clock may have been ahead while b was recorded. So the
// writer that finds the source on c stores an end for a and for b: an empty object that says "the source left this
// timeline at this offset". A restore of the latest state skips them. A restore to a time or a position ignores ends.

// A timelineState is what the ends say about a timeline. It is not stored, but derived from each listing:
//
//	open ──── an end is stored at or beyond its highest offset ───> ended
//	open <─── writes beyond all of its ends are stored ──────────── ended
//
// An end therefore never has to be withdrawn if the source returns to the timeline.
type timelineState int

const (
	timelineOpen  timelineState = iota // the source may still be on it
	timelineEnded                      // the source has left it for an unrelated timeline
)

// markEnded derives the states of the timelines.
func (c *Catalog) markEnded() {
	for _, end := range c.ends {
		if t := c.timelines[end.ID]; t != nil && t.tip <= end.End {
			t.state = timelineEnded
		}
	}
}

// PutEnds records that a shard of the source is now on the timeline id, by ending the shard's open timelines that are
// unrelated to it. previous is how far the caller has recorded its last timeline, or zero. That may be further than c
// shows, and the segments that are still in the spool must not reopen the timeline when they are stored.
func (w *Writer) PutEnds(ctx context.Context, c *Catalog, shard, id string, previous Position, now time.Time) error {
	lastOffsets := map[string]int64{} // by timeline
	for _, t := range c.timelines {
		if t.state == timelineOpen && t.sources[w.source] && t.family.shards[shard] {
			lastOffsets[t.id] = t.tip
		}
	}
	if previous.ID != "" {
		lastOffsets[previous.ID] = max(lastOffsets[previous.ID], previous.Offset)
	}
	for other, offset := range lastOffsets {
		if c.related(id, other) {
			continue
		}
		end := Object{Kind: KindEnd, Shard: shard, ID: other, Start: offset, End: offset, From: now, To: now}
		if _, err := w.put(ctx, end, header{}, nil); err != nil {
			return err
		}
	}
	return nil
}

// related reports whether two IDs name the same timeline, or two of one family. They need not be in the catalog yet.
func (c *Catalog) related(id, otherID string) bool {
	t, other := c.timelines[id], c.timelines[otherID]
	return id == otherID || (t != nil && other != nil && t.family == other.family)
}

// supersedes reports whether the source has moved on from old to t. Within a family only forks decide that: a parent
// that is open because its last segments were stored late must not displace its child.
func (t *timeline) supersedes(old *timeline) bool {
	return t.state == timelineOpen && old.state == timelineEnded &&
		t.family != old.family && overlap(t.sources, old.sources)
}

// withoutSuperseded returns the candidates for the latest state that no other candidate supersedes. An ended timeline
// thus remains if there is nothing to restore in its place.
func withoutSuperseded(candidates []activity) []activity {
	return slices.DeleteFunc(slices.Clone(candidates), func(old activity) bool {
		return slices.ContainsFunc(candidates, func(other activity) bool { return other.supersedes(old.timeline) })
	})
}

// obsoleteEnds returns the ends that source has recorded for timelines of which nothing is left.
func (c *Catalog) obsoleteEnds(source string) (ends []Object) {
	for _, end := range c.ends {
		if end.Source == source && c.timelines[end.ID] == nil {
			ends = append(ends, end)
		}
	}
	return ends
}
