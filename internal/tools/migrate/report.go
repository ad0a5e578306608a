package migrate

import (
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"vermilion/internal/tools/progress"
)

const (
	problemsShown = 20              // one by one; more are only counted
	tellEvery     = 5 * time.Second // how far the work is, where no bar can be shown
)

// report counts what happens, and tells it. Any goroutine may use it.
type report struct {
	keys, bytes atomic.Int64 // copied
	changes     atomic.Int64 // followed

	mu       sync.Mutex // guards the rest
	out      io.Writer
	bar      progress.Bar
	barShown bool
	problems int
	remarks  int
	told     time.Time // when a line last told the progress
	done     int64     // what it said
}

// say writes a line with the time.
func (r *report) say(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.line(format, args...)
}

func (r *report) line(format string, args ...any) {
	fmt.Fprintf(r.bar.Wrap(r.out), "%s %s\n", time.Now().Format(time.DateTime), fmt.Sprintf(format, args...))
}

// problem tells what is not as in the source.
func (r *report) problem(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.problems++
	if r.problems <= problemsShown {
		r.line(format, args...)
	}
	if r.problems == problemsShown {
		r.line("further problems are only counted")
	}
}

// remark tells what is taken care of, as long as there is not too much of it.
func (r *report) remark(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.remarks++
	if r.remarks <= problemsShown {
		r.line(format, args...)
	}
}

func (r *report) troubles() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.problems
}

// advance shows how much of some work is done: a bar for people, else a line now and then.
func (r *report) advance(work, unit string, done, total int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if progress.Visible() {
		if !r.barShown {
			r.bar.Start(unit, total)
			r.barShown = true
		}
		r.bar.Set(done)
		return
	}
	if rate, ok := r.due(done); ok {
		r.line("%s: %d of %d %s (%d%%), %.0f/s", work, done, total, unit, min(99, 100*done/max(1, total)), rate)
	}
}

// follows shows how much is behind, now and then.
func (r *report) follows(lag int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if rate, ok := r.due(r.changes.Load()); ok {
		r.line("follows: %.0f changes/s, %d bytes behind", rate, lag)
	}
}

// due says whether it is time for a line about progress, and how much was done per second since the last.
func (r *report) due(done int64) (rate float64, ok bool) {
	since := time.Since(r.told)
	if since < tellEvery {
		return 0, false
	}
	if !r.told.IsZero() {
		rate = float64(done-r.done) / since.Seconds()
		ok = true
	}
	r.told, r.done = time.Now(), done
	return rate, ok
}

// next ends a kind of work: the bar goes, and rates begin anew.
func (r *report) next() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.bar.End()
	r.barShown = false
	r.told = time.Time{}
}
