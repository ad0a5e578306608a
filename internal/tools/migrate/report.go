package migrate

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"vermilion/internal/tools/cmdline"
	"vermilion/internal/tools/progress"
)

const (
	problemsShown    = 20              // further problems are only counted
	progressInterval = 5 * time.Second // interval between progress lines if there is no progress bar
)

// report collects statistics and prints progress and problems. It is safe for concurrent use.
type report struct {
	keys, bytes atomic.Int64 // copied so far
	changes     atomic.Int64 // replayed so far
	existing    atomic.Int64 // those of keys that were left alone, because the target has them

	expectsExisting bool      // such keys are not problems
	conflicts       io.Writer // receives a line for each; may be nil

	mu       sync.Mutex // guards the fields below
	out      io.Writer
	bar      progress.Bar
	barShown bool
	problems int
	notices  int
	printed  map[string]bool // the messages that once has passed on
	lastLine time.Time       // time of the last progress line
	done     int64           // amount of work completed at the time of the last progress line
}

// printf prints a result.
func (r *report) printf(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	fmt.Fprintln(r.bar.Wrap(r.out), fmt.Sprintf(format, args...))
}

// logf logs an event.
func (r *report) logf(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.line(slog.LevelInfo, format, args...)
}

// warn logs a risk that the user must act on.
func (r *report) warn(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.line(slog.LevelWarn, format, args...)
}

func (r *report) line(level slog.Level, format string, args ...any) {
	cmdline.NewLogger(r.bar.Wrap(r.out)).Log(context.Background(), level, fmt.Sprintf(format, args...))
}

// problem counts and prints a difference between the target and the source.
func (r *report) problem(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.problems++
	if r.problems <= problemsShown {
		r.line(slog.LevelError, format, args...)
	}
	if r.problems == problemsShown {
		r.line(slog.LevelInfo, "further problems are only counted")
	}
}

// notice prints a warning about something that the tool corrects automatically. At most problemsShown notices are
// printed.
func (r *report) notice(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.notices++
	if r.notices <= problemsShown {
		r.line(slog.LevelWarn, format, args...)
	}
}

// once passes a message to output, which is a method of r, unless the message has been printed before.
func (r *report) once(output func(string, ...any), format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	r.mu.Lock()
	repeated := r.printed[text]
	if r.printed == nil {
		r.printed = map[string]bool{}
	}
	r.printed[text] = true
	r.mu.Unlock()
	if !repeated {
		output("%s", text)
	}
}

// resetProblems sets the number of problems: to 0 when a new copy replaces the data that had them, and to the number of
// an earlier run when a migration resumes.
func (r *report) resetProblems(n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.problems, r.printed = n, nil
}

func (r *report) problemCount() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.problems
}

// showProgress shows the progress of a phase, as a bar on a terminal and otherwise as periodic lines.
func (r *report) showProgress(work, unit string, done, total int64) {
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
		r.line(slog.LevelInfo, "%s: %d of %d %s (%d%%), %.0f/s", work, done, total, unit,
			min(99, 100*done/max(1, total)), rate)
	}
}

// showLag periodically prints the replay rate and the replication lag.
func (r *report) showLag(lag int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if rate, ok := r.due(r.changes.Load()); ok {
		r.line(slog.LevelInfo, "replicating: %.0f changes/s, %d bytes behind", rate, lag)
	}
}

// due reports whether a progress line is due, and returns the rate per second since the previous line.
func (r *report) due(done int64) (rate float64, ok bool) {
	since := time.Since(r.lastLine)
	if since < progressInterval {
		return 0, false
	}
	if !r.lastLine.IsZero() {
		rate = float64(done-r.done) / since.Seconds()
		ok = true
	}
	r.lastLine, r.done = time.Now(), done
	return rate, ok
}

// endPhase removes the progress bar and resets the rate measurement.
func (r *report) endPhase() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.bar.End()
	r.barShown = false
	r.lastLine = time.Time{}
}
