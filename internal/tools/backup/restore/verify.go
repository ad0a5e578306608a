package restore

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync"

	"vermilion/internal/tools/backup/repository"
	"vermilion/internal/tools/progress"
)

// A Report is the outcome of Verify.
type Report struct {
	Objects  int       `json:"objects"`
	Bytes    int64     `json:"bytes"`
	Problems []string  `json:"problems"`
	Restores []*Result `json:"restores"`
}

// checkers is the number of objects that are read at once, to hide the latency of a remote store.
const checkers = 8

// Verify reads every object, looks for missing ones, and restores the end of each range with the scratch server that o
// describes. A writer may be running. The error is nil if the report is complete, even if it has problems.
func Verify(ctx context.Context, repo *repository.Repository, o Options) (*Report, error) {
	r := &Report{Problems: []string{}, Restores: []*Result{}}
	checked := map[repository.Object]bool{}
	var c *repository.Catalog
	for vanished := true; vanished; { // a merge replaces objects with others
		var err error
		if c, err = repo.Catalog(ctx); err != nil {
			return nil, err
		}
		if vanished, err = r.check(ctx, repo, c.Objects, checked); err != nil {
			return nil, err
		}
	}
	c, err := repo.Catalog(ctx) // without the damaged objects
	if err != nil {
		return nil, err
	}
	if err := (&job{Options: &Options{}, ctx: ctx, catalog: c}).plan(); err != nil {
		r.problem("the latest state: %v", err)
	}
	ranges := c.Ranges()
	for _, s := range c.Stretches() {
		// Pruning may leave some of the log before the oldest base.
		hasPast := slices.ContainsFunc(ranges, func(r repository.Range) bool { return r.ID == s.ID && r.End < s.Start })
		if start := (repository.Position{ID: s.ID, Offset: s.Start}); hasPast && !c.Restorable(start) {
			r.problem("the log is missing before position %s (%s)", start, formatTime(s.From))
		}
	}
	o.Digest = true
	for _, each := range ranges {
		if err := r.restore(ctx, repo, repository.Position{ID: each.ID, Offset: each.End}, o); err != nil {
			return nil, err
		}
	}
	return r, ctx.Err()
}

func (r *Report) problem(format string, args ...any) {
	r.Problems = append(r.Problems, fmt.Sprintf(format, args...))
}

// check reads the objects that are not checked yet, and reports whether one of them no longer exists.
func (r *Report) check(
	ctx context.Context, repo *repository.Repository, objects []repository.Object, checked map[repository.Object]bool,
) (vanished bool, err error) {
	queue := make(chan repository.Object, len(objects))
	var total, done int64
	for _, o := range objects {
		if !checked[o] {
			checked[o] = true
			total += o.Size
			queue <- o
		}
	}
	close(queue)
	var bar progress.Bar
	bar.Start(progress.Bytes, total)
	defer bar.End()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var mu sync.Mutex
	var workers sync.WaitGroup
	for range checkers {
		workers.Go(func() {
			for o, ok := <-queue; ok && ctx.Err() == nil; o, ok = <-queue {
				err := repo.Check(ctx, o)
				mu.Lock()
				switch {
				case errors.Is(err, fs.ErrNotExist):
					vanished = true
				case errors.Is(err, repository.ErrDamaged):
					r.problem("%v", err)
				case err != nil:
					cancel(err)
				default:
					r.Objects++
					r.Bytes += o.Size
				}
				done += o.Size
				bar.Set(done)
				mu.Unlock()
			}
		})
	}
	workers.Wait()
	return vanished, context.Cause(ctx)
}

// restore restores one shard to a position, unless that has been pruned since.
func (r *Report) restore(ctx context.Context, repo *repository.Repository, at repository.Position, o Options) error {
	c, err := repo.Catalog(ctx)
	if err != nil || !c.Restorable(at) {
		return err
	}
	plan, err := c.Plan(ctx, repository.Target{Position: at})
	if err == nil {
		j := &job{Options: &o, ctx: ctx, parts: []*part{{plan: plan}}}
		j.result.Time = plan.Time.UTC()
		if _, err = j.run(); err == nil {
			r.Restores = append(r.Restores, &j.result)
			return nil
		}
	}
	r.problem("%v", err)
	return ctx.Err()
}
