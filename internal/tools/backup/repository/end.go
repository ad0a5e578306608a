package repository

import (
	"context"
	"slices"
	"time"
)

// PutEnds records that a shard of the source is now on the timeline id, so that the unrelated timelines in c have
// ended. No fork orders them, and their times can come from a clock that was ahead. previous is how far the caller has
// recorded its last timeline, which may be further than c shows, or zero.
func (w *Writer) PutEnds(ctx context.Context, c *Catalog, shard, id string, previous Position, now time.Time) error {
	tips := map[string]int64{}
	for _, t := range c.timelines {
		if t.sources[w.source] && t.family.shards[shard] && !t.ended {
			tips[t.id] = t.tip
		}
	}
	if previous.ID != "" {
		tips[previous.ID] = max(tips[previous.ID], previous.Offset)
	}
	related := c.shared(Position{ID: id})
	for other, offset := range tips {
		if _, ok := related[other]; ok || other == id {
			continue
		}
		o := Object{Kind: KindEnd, Shard: shard, ID: other, Start: offset, End: offset, From: now, To: now}
		if _, err := w.put(ctx, o, header{}, nil); err != nil {
			return err
		}
	}
	return nil
}

// withoutEnded removes the timelines that have ended, if their source has an unrelated one that has not. Forks order
// the related ones: a parent whose last segments were stored late must not displace its child.
func withoutEnded(all []activity) []activity {
	going := slices.DeleteFunc(slices.Clone(all), func(s activity) bool { return s.ended })
	return slices.DeleteFunc(all, func(s activity) bool {
		return s.ended && slices.ContainsFunc(going, func(other activity) bool {
			return other.family != s.family && overlap(s.sources, other.sources)
		})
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
