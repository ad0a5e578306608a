package hotkeys

import (
	"cmp"
	"encoding/binary"
	"math/rand/v2"
	"slices"
)

// RateTracker samples key accesses continuously, in windows of equal length. It reports the last completed window.
type RateTracker struct {
	top     int   // keys in the result
	percent int   // percentage of accesses that are sampled
	length  int64 // of a window, in ms
	began   int64 // start of the first window, in Unix ms
	flushes int64 // flush count at the start; see RateTally.Add
	before  []KeyRate
	tallies []*RateTally
}

// KeyRate is a key and its estimated accesses per second.
type KeyRate struct {
	Name      string
	DB        int
	PerSecond int64
}

// NewRateTracker returns a tracker that samples percent of all accesses in windows of the given length. before is the
// result to report until the first window completes. For flushes, see [RateTally.Add].
func NewRateTracker(top, percent, seconds int, now, flushes int64, before []KeyRate) *RateTracker {
	return &RateTracker{
		top: top, percent: percent, length: int64(seconds) * 1000, began: now, flushes: flushes,
		before: before[:min(len(before), top)],
	}
}

// RateTally holds the access counts of one event loop. Only that loop records into it.
type RateTally struct {
	tracker    *RateTracker
	window     int64 // index of the current window
	flushes    int64
	live, last counts // counts of the current and the previous window
	name       []byte // scratch: a database and a key
}

// NewTally adds a tally.
func (u *RateTracker) NewTally() *RateTally {
	t := &RateTally{tracker: u, flushes: u.flushes, live: counts{}, last: counts{}}
	u.tallies = append(u.tallies, t)
	return t
}

// ShouldSample decides at random whether to record the accesses of a command.
func (t *RateTally) ShouldSample() bool {
	return t.tracker.percent == 100 || rand.IntN(100) < t.tracker.percent
}

// Add records an access at a Unix time in ms. flushes is the number of database flushes so far; when it changes,
// earlier counts are discarded.
func (t *RateTally) Add(now, flushes int64, db int, key []byte) {
	t.advance(now, flushes)
	t.name = append(binary.BigEndian.AppendUint32(t.name[:0], uint32(db)), key...)
	t.live.add(t.name, 1)
}

// advance starts a new window if the current one has ended.
func (t *RateTally) advance(now, flushes int64) {
	if flushes != t.flushes {
		t.flushes = flushes
		clear(t.live)
		clear(t.last)
	}
	window := (now - t.tracker.began) / t.tracker.length
	if window == t.window {
		return
	}
	t.live, t.last = t.last, t.live
	clear(t.live)
	if window != t.window+1 { // the loop was idle for a whole window, or the clock changed
		clear(t.last)
	}
	t.window = window
}

// Result returns the most accessed keys of the last window completed at now (Unix ms), in descending order. The event
// loops must be paused.
func (u *RateTracker) Result(now, flushes int64) []KeyRate {
	if now < u.began+u.length && flushes == u.flushes {
		return u.before
	}
	sums := map[string]int64{}
	for _, t := range u.tallies {
		t.advance(now, flushes)
		for name, n := range t.last {
			sums[name] += *n
		}
	}
	used := make([]KeyRate, 0, len(sums))
	for name, n := range sums {
		used = append(used, KeyRate{
			Name: name[4:], DB: int(binary.BigEndian.Uint32([]byte(name))),
			PerSecond: n * 100 * 1000 / (int64(u.percent) * u.length),
		})
	}
	slices.SortFunc(used, func(a, b KeyRate) int {
		return cmp.Or(cmp.Compare(b.PerSecond, a.PerSecond), cmp.Compare(a.Name, b.Name), cmp.Compare(a.DB, b.DB))
	})
	return used[:min(len(used), u.top)]
}
