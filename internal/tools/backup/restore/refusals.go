package restore

import (
	"context"
	"errors"
	"slices"
	"time"

	"vermilion/internal/tools/backup/repository"
)

// A Refusal is a period to which the dataset cannot be restored as a whole without further options.
type Refusal struct {
	repository.Period
	IsAmbiguous bool // several timelines cover it; otherwise, slots are missing
}

// Refusals returns the refused periods within the ranges of a repository. Within each period in which the same ranges
// apply, it asks the planner itself, so the two cannot disagree about the rules. It needs no key.
func Refusals(ctx context.Context, c *repository.Catalog) (list []Refusal, _ error) {
	ranges := c.Ranges()
	var bounds []time.Time
	for _, r := range ranges {
		bounds = append(bounds, r.From, r.To)
	}
	slices.SortFunc(bounds, time.Time.Compare)
	bounds = slices.CompactFunc(bounds, time.Time.Equal)
	for i := 1; i < len(bounds); i++ {
		period := repository.Period{From: bounds[i-1], To: bounds[i]}
		covering := slices.DeleteFunc(slices.Clone(ranges), func(r repository.Range) bool {
			return r.From.After(period.From) || r.To.Before(period.To)
		})
		if len(covering) == 0 || (len(covering) == 1 && covering[0].Shard == repository.Single) {
			continue
		}
		r, err := repository.Retry(ctx, c, func(latest *repository.Catalog) (*Refusal, error) {
			c = latest
			return refusalIn(ctx, c, period)
		})
		switch n := len(list); {
		case err != nil:
			return nil, err
		case r == nil:
		case n > 0 && list[n-1].To.Equal(r.From) && list[n-1].IsAmbiguous == r.IsAmbiguous:
			list[n-1].To = r.To
		default:
			list = append(list, *r)
		}
	}
	return list, nil
}

// refusalIn returns the refused part of a period, or nil. Slots that were moving can be missing at one of its ends.
func refusalIn(ctx context.Context, c *repository.Catalog, period repository.Period) (*Refusal, error) {
	r := &Refusal{Period: period}
	var failure error
	isRefused := func(t time.Time) bool {
		err := (&selection{ctx: ctx, catalog: c, Options: &Options{}, time: t, skipsPayloads: true}).choose()
		if _, ok := errors.AsType[*repository.AmbiguousError](err); ok {
			r.IsAmbiguous = true
		} else if _, ok := errors.AsType[*repository.UnavailableError](err); !ok && err != nil {
			failure = err
		}
		return err != nil
	}
	low, high := period.From.Add(1), period.To.Add(-1)
	atStart, atEnd := isRefused(low), isRefused(high)
	for atStart != atEnd && failure == nil && high.Sub(low) > time.Millisecond {
		if middle := low.Add(high.Sub(low) / 2); isRefused(middle) == atStart {
			low = middle
		} else {
			high = middle
		}
	}
	switch {
	case !atStart && !atEnd:
		return nil, nil
	case !atStart:
		r.From = low
	case !atEnd:
		r.To = high
	}
	return r, failure
}

// Undecided returns the timelines that make the latest state ambiguous. It needs no key.
func Undecided(ctx context.Context, c *repository.Catalog) (ids []string) {
	_, err := tryLatest(ctx, c)
	if ambiguity, ok := errors.AsType[*repository.AmbiguousError](err); ok {
		for _, h := range ambiguity.Choices {
			ids = append(ids, h.Position.ID)
		}
	}
	return ids
}

// Outdated describes the slots whose latest state is older than the logs, or returns "". It needs no key.
func Outdated(ctx context.Context, c *repository.Catalog) string {
	s, err := tryLatest(ctx, c)
	if err != nil { // Refusals and Undecided report why
		return ""
	}
	return s.outdated.describe()
}

// tryLatest plans a restore of the latest state as far as that is possible without a key.
func tryLatest(ctx context.Context, c *repository.Catalog) (*selection, error) {
	return repository.Retry(ctx, c, func(c *repository.Catalog) (*selection, error) {
		s := &selection{ctx: ctx, catalog: c, Options: &Options{}, skipsPayloads: true}
		return s, s.choose()
	})
}
