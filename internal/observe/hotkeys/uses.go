package hotkeys

import (
	"cmp"
	"encoding/binary"
	"math/rand/v2"
	"slices"
)

// Uses counts how often keys are used, all the time, in windows of equal length. The result is that of the last window
// that is over.
type Uses struct {
	top     int   // keys in the result
	percent int   // of the uses that are counted, chosen by chance
	length  int64 // of a window, in ms
	began   int64 // Unix ms of the first one
	flushes int64 // see Tally, as of began
	before  []Used
	tallies []*UseTally
}

// Used is a key with how often it was used in a second.
type Used struct {
	Name  string
	DB    int
	Times int64
}

// NewUses begins to count percent of all uses, in windows of some seconds. before is the result until the first of them
// is over; flushes is that of [UseTally.Add].
func NewUses(top, percent, seconds int, now, flushes int64, before []Used) *Uses {
	return &Uses{
		top: top, percent: percent, length: int64(seconds) * 1000, began: now, flushes: flushes,
		before: before[:min(len(before), top)],
	}
}

// UseTally is what one event loop has counted. It belongs to the loop.
type UseTally struct {
	uses       *Uses
	window     int64 // number of the present one
	flushes    int64
	live, last counts // of the present window and of the one before
	name       []byte // scratch: a database and a key
}

// NewTally adds a tally.
func (u *Uses) NewTally() *UseTally {
	t := &UseTally{uses: u, flushes: u.flushes, live: counts{}, last: counts{}}
	u.tallies = append(u.tallies, t)
	return t
}

// Chosen says whether the uses of a command are to be counted.
func (t *UseTally) Chosen() bool { return t.uses.percent == 100 || rand.IntN(100) < t.uses.percent }

// Add counts a use at a Unix time in ms. flushes is how often databases were emptied: what was counted before is
// forgotten then.
func (t *UseTally) Add(now, flushes int64, db int, key []byte) {
	t.turn(now, flushes)
	t.name = append(binary.BigEndian.AppendUint32(t.name[:0], uint32(db)), key...)
	t.live.add(t.name, 1)
}

// turn begins a new window if it is time for that.
func (t *UseTally) turn(now, flushes int64) {
	if flushes != t.flushes {
		t.flushes = flushes
		clear(t.live)
		clear(t.last)
	}
	window := (now - t.uses.began) / t.uses.length
	if window == t.window {
		return
	}
	t.live, t.last = t.last, t.live
	clear(t.live)
	if window != t.window+1 { // the loop had nothing to do in the last one, or the clock was set
		clear(t.last)
	}
	t.window = window
}

// Result is the keys used most in the last window that was over at a Unix time in ms, the hottest first. The tallies
// must stand still.
func (u *Uses) Result(now, flushes int64) []Used {
	if now < u.began+u.length && flushes == u.flushes {
		return u.before
	}
	sums := map[string]int64{}
	for _, t := range u.tallies {
		t.turn(now, flushes)
		for name, n := range t.last {
			sums[name] += *n
		}
	}
	used := make([]Used, 0, len(sums))
	for name, n := range sums {
		used = append(used, Used{
			Name: name[4:], DB: int(binary.BigEndian.Uint32([]byte(name))),
			Times: n * 100 * 1000 / (int64(u.percent) * u.length),
		})
	}
	slices.SortFunc(used, func(a, b Used) int {
		return cmp.Or(cmp.Compare(b.Times, a.Times), cmp.Compare(a.Name, b.Name), cmp.Compare(a.DB, b.DB))
	})
	return used[:min(len(used), u.top)]
}
