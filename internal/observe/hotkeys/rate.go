package hotkeys

import (
	"cmp"
	"encoding/binary"
	"math/rand/v2"
	"slices"
)

// RateTracker estimates the access rates of the hottest keys. It samples key accesses continuously, in time windows of
// equal length, and reports the rates of the last completed window.
type RateTracker struct {
	topK          int   // number of keys in the result
	percent       int   // percentage of accesses that are sampled
	windowMs      int64 // window length in ms
	began         int64 // start of the first window, in Unix ms
	flushCount    int64 // number of database flushes before the tracker was created; see RateTally.Add
	initialResult []KeyRate
	tallies       []*RateTally
}

// KeyRate is a key and its estimated accesses per second.
type KeyRate struct {
	Name      string
	DB        int
	PerSecond int64
}

// NewRateTracker returns a tracker that samples the given percentage of all accesses, in windows of the given number of
// seconds, and reports the topK most accessed keys. It reports initialResult until the first window completes. For
// flushCount, see [RateTally.Add].
func NewRateTracker(topK, percent, seconds int, nowMs, flushCount int64, initialResult []KeyRate) *RateTracker {
	return &RateTracker{
		topK: topK, percent: percent, windowMs: int64(seconds) * 1000, began: nowMs, flushCount: flushCount,
		initialResult: initialResult[:min(len(initialResult), topK)],
	}
}

// RateTally holds the access counts of one event loop. Only that loop records into it.
type RateTally struct {
	tracker           *RateTracker
	window            int64 // index of the current window
	flushCount        int64
	current, previous counts // counts of the current and the previous window
	name              []byte // scratch buffer for a database number followed by a key
}

// NewTally adds a tally for one event loop and returns it.
func (u *RateTracker) NewTally() *RateTally {
	t := &RateTally{tracker: u, flushCount: u.flushCount, current: counts{}, previous: counts{}}
	u.tallies = append(u.tallies, t)
	return t
}

// ShouldSample decides at random whether to record the accesses of a command.
func (t *RateTally) ShouldSample() bool {
	return t.tracker.percent == 100 || rand.IntN(100) < t.tracker.percent
}

// Add records an access to a key. nowMs is the Unix time in ms. flushCount is the number of database flushes so far;
// when it changes, earlier counts are discarded.
func (t *RateTally) Add(nowMs, flushCount int64, db int, key []byte) {
	t.advance(nowMs, flushCount)
	t.name = append(binary.BigEndian.AppendUint32(t.name[:0], uint32(db)), key...)
	t.current.add(t.name, 1)
}

// advance starts a new window if the current one has ended.
func (t *RateTally) advance(nowMs, flushCount int64) {
	if flushCount != t.flushCount {
		t.flushCount = flushCount
		clear(t.current)
		clear(t.previous)
	}
	window := (nowMs - t.tracker.began) / t.tracker.windowMs
	if window == t.window {
		return
	}
	t.current, t.previous = t.previous, t.current
	clear(t.current)
	if window != t.window+1 { // the loop was idle for a whole window, or the clock changed
		clear(t.previous)
	}
	t.window = window
}

// Result returns the most accessed keys of the last completed window, in descending order. nowMs is the Unix time in
// ms. The event loops must be paused.
func (u *RateTracker) Result(nowMs, flushCount int64) []KeyRate {
	if nowMs < u.began+u.windowMs && flushCount == u.flushCount {
		return u.initialResult
	}
	sums := map[string]int64{}
	for _, t := range u.tallies {
		t.advance(nowMs, flushCount)
		for name, n := range t.previous {
			sums[name] += *n
		}
	}
	rates := make([]KeyRate, 0, len(sums))
	for name, n := range sums {
		rates = append(rates, KeyRate{
			Name: name[4:], DB: int(binary.BigEndian.Uint32([]byte(name))),
			PerSecond: n * 100 * 1000 / (int64(u.percent) * u.windowMs),
		})
	}
	slices.SortFunc(rates, func(a, b KeyRate) int {
		return cmp.Or(cmp.Compare(b.PerSecond, a.PerSecond), cmp.Compare(a.Name, b.Name), cmp.Compare(a.DB, b.DB))
	})
	return rates[:min(len(rates), u.topK)]
}
