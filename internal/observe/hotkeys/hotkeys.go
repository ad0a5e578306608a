package hotkeys

import (
	"cmp"
	"math/rand/v2"
	"slices"

	"vermilion/internal/base/crc"
)

// Options are the arguments of HOTKEYS START.
type Options struct {
	CPU, Net bool
	Count    int   // number of keys in the result
	Sample   int   // sample 1 of every Sample commands, at random
	Slots    []int // cluster slots to track, ascending; nil for all
}

// Session is a hot key tracking session, begun by HOTKEYS START.
type Session struct {
	Options
	Began   int64 // Unix ms
	Ends    int64 // end time in Unix ms; 0 to run until HOTKEYS STOP
	Tallies []*Tally
}

// Active reports whether the session is running at the given Unix time in ms.
func (s *Session) Active(now int64) bool { return s.Ends == 0 || now < s.Ends }

// Cost is the CPU time and network traffic of commands.
type Cost struct {
	Ns    int64
	Bytes int64 // request and reply bytes
}

func (c *Cost) add(o Cost) {
	c.Ns += o.Ns
	c.Bytes += o.Bytes
}

// Tally holds the counts of one event loop. Only that loop writes to it.
type Tally struct {
	session *Session

	All      Cost // cost of all commands with keys
	Selected Cost // cost of the commands in the selected slots
	Sampled  Cost // cost of the sampled commands

	OverheadNs int64 // time spent on tracking, in ns

	ns, bytes counts
}

// NewTally adds a tally to the session and returns it.
func (s *Session) NewTally() *Tally {
	t := &Tally{session: s, ns: counts{}, bytes: counts{}}
	s.Tallies = append(s.Tallies, t)
	return t
}

// Add records a command and divides its cost evenly among its keys. keys must not be empty.
func (t *Tally) Add(keys [][]byte, cost Cost) {
	t.All.add(cost)
	if t.session.Slots != nil {
		if _, ok := slices.BinarySearch(t.session.Slots, crc.Slot(keys[0])); !ok {
			return
		}
	}
	t.Selected.add(cost)
	if t.session.Sample > 1 && rand.IntN(t.session.Sample) != 0 {
		return
	}
	t.Sampled.add(cost)
	n := int64(len(keys))
	for _, key := range keys {
		if t.session.CPU {
			t.ns.add(key, cost.Ns/n)
		}
		if t.session.Net {
			t.bytes.add(key, cost.Bytes/n)
		}
	}
}

// retainedKeys is the number of counters that dropCheapest keeps. To bound memory use, dropCheapest runs whenever a
// counts map reaches twice this size.
const retainedKeys = 2048

// counts maps keys to their accumulated cost.
type counts map[string]*int64

func (c counts) add(key []byte, n int64) {
	if sum := c[string(key)]; sum != nil {
		*sum += n
		return
	}
	if len(c) == 2*retainedKeys {
		c.dropCheapest()
	}
	c[string(key)] = &n
}

// dropCheapest removes the half of the keys with the lowest cost.
func (c counts) dropCheapest() {
	all := make([]int64, 0, len(c))
	for _, n := range c {
		all = append(all, *n)
	}
	slices.Sort(all)
	limit := all[len(all)/2]
	for key, n := range c {
		if *n <= limit && len(c) > retainedKeys {
			delete(c, key)
		}
	}
}

// Key is a hot key and its total cost.
type Key struct {
	Name string
	Cost int64
}

// Total returns the sum of all tallies. The event loops must be paused.
func (s *Session) Total() (all, selected, sampled Cost) {
	for _, t := range s.Tallies {
		all.add(t.All)
		selected.add(t.Selected)
		sampled.add(t.Sampled)
	}
	return all, selected, sampled
}

// ByTime returns the top keys by CPU time in microseconds, in descending order. The event loops must be paused.
func (s *Session) ByTime() []Key { return s.top(func(t *Tally) counts { return t.ns }, 1000) }

// ByBytes is like ByTime, but ranks by the bytes of requests and replies.
func (s *Session) ByBytes() []Key { return s.top(func(t *Tally) counts { return t.bytes }, 1) }

// top returns the keys with the highest total cost over all tallies. countsOf selects the kind of cost. Costs are
// divided by divisor, and keys whose cost rounds down to zero are omitted.
func (s *Session) top(countsOf func(t *Tally) counts, divisor int64) []Key {
	sums := map[string]int64{}
	for _, t := range s.Tallies {
		for key, n := range countsOf(t) {
			sums[key] += *n
		}
	}
	keys := make([]Key, 0, len(sums))
	for key, n := range sums {
		if n >= divisor {
			keys = append(keys, Key{key, n / divisor})
		}
	}
	slices.SortFunc(keys, func(a, b Key) int {
		if a.Cost != b.Cost {
			return cmp.Compare(b.Cost, a.Cost)
		}
		// Break ties by hash. If many keys have the same cost, sorting by name would fill the result with keys that
		// share one prefix.
		return cmp.Or(cmp.Compare(crc.CRC16([]byte(a.Name)), crc.CRC16([]byte(b.Name))), cmp.Compare(a.Name, b.Name))
	})
	return keys[:min(len(keys), s.Count)]
}
