package hotkeys

import (
	"cmp"
	"math/rand/v2"
	"slices"

	"vermilion/internal/base/crc"
)

// Options are what HOTKEYS START asks for.
type Options struct {
	CPU, Net bool
	Count    int   // keys in the result
	Sample   int   // keys are counted for one in so many commands, chosen by chance
	Slots    []int // of a cluster, ascending; nil: all
}

// Search is one search for hot keys.
type Search struct {
	Options
	Began   int64 // Unix ms
	Ends    int64 // Unix ms at which it ends, or has ended; 0: with HOTKEYS STOP
	Tallies []*Tally
}

// Active says whether the search goes on at a Unix time in ms.
func (s *Search) Active(now int64) bool { return s.Ends == 0 || now < s.Ends }

// Cost is what commands have taken.
type Cost struct {
	Ns    int64
	Bytes int64 // of requests and replies
}

func (c *Cost) add(o Cost) {
	c.Ns += o.Ns
	c.Bytes += o.Bytes
}

// Tally is what one event loop has counted. It belongs to the loop.
type Tally struct {
	search *Search

	All      Cost // of all commands with keys
	Selected Cost // of commands whose keys are in the slots asked for
	Sampled  Cost // of commands whose keys were counted

	Counting int64 // ns that it took to count

	ns, bytes counts
}

// NewTally adds a tally to the search.
func (s *Search) NewTally() *Tally {
	t := &Tally{search: s, ns: counts{}, bytes: counts{}}
	s.Tallies = append(s.Tallies, t)
	return t
}

// Add counts a command with keys, at least one, whose cost they share.
func (t *Tally) Add(keys [][]byte, cost Cost) {
	t.All.add(cost)
	if t.search.Slots != nil {
		if _, ok := slices.BinarySearch(t.search.Slots, crc.Slot(keys[0])); !ok {
			return
		}
	}
	t.Selected.add(cost)
	if t.search.Sample > 1 && rand.IntN(t.search.Sample) != 0 {
		return
	}
	t.Sampled.add(cost)
	n := int64(len(keys))
	for _, key := range keys {
		if t.search.CPU {
			t.ns.add(key, cost.Ns/n)
		}
		if t.search.Net {
			t.bytes.add(key, cost.Bytes/n)
		}
	}
}

// kept is how many keys a tally keeps when it has counted twice as many.
const kept = 2048

// counts adds up a cost by key.
type counts map[string]*int64

func (c counts) add(key []byte, n int64) {
	if sum := c[string(key)]; sum != nil {
		*sum += n
		return
	}
	if len(c) == 2*kept {
		c.dropCheapest()
	}
	c[string(key)] = &n
}

// dropCheapest leaves the most expensive half.
func (c counts) dropCheapest() {
	all := make([]int64, 0, len(c))
	for _, n := range c {
		all = append(all, *n)
	}
	slices.Sort(all)
	limit := all[len(all)/2]
	for key, n := range c {
		if *n <= limit && len(c) > kept {
			delete(c, key)
		}
	}
}

// Key is a hot key with what it has cost.
type Key struct {
	Name string
	Cost int64
}

// Counting is the time in ns that counting has taken. The tallies must stand still.
func (s *Search) Counting() (ns int64) {
	for _, t := range s.Tallies {
		ns += t.Counting
	}
	return ns
}

// Total adds up all tallies. They must stand still.
func (s *Search) Total() (all, selected, sampled Cost) {
	for _, t := range s.Tallies {
		all.add(t.All)
		selected.add(t.Selected)
		sampled.add(t.Sampled)
	}
	return all, selected, sampled
}

// ByTime are the keys that have taken most time, in microseconds, the hottest first. The tallies must stand still.
func (s *Search) ByTime() []Key { return s.top(func(t *Tally) counts { return t.ns }, 1000) }

// ByBytes are the keys with the most bytes of requests and replies.
func (s *Search) ByBytes() []Key { return s.top(func(t *Tally) counts { return t.bytes }, 1) }

// top adds up one cost of all tallies, and returns the highest in units of so many. Keys of less than a unit are none.
func (s *Search) top(of func(t *Tally) counts, unit int64) []Key {
	sums := map[string]int64{}
	for _, t := range s.Tallies {
		for key, n := range of(t) {
			sums[key] += *n
		}
	}
	keys := make([]Key, 0, len(sums))
	for key, n := range sums {
		if n >= unit {
			keys = append(keys, Key{key, n / unit})
		}
	}
	slices.SortFunc(keys, func(a, b Key) int {
		if a.Cost != b.Cost {
			return cmp.Compare(b.Cost, a.Cost)
		}
		// Many keys may cost the same. By their names, only those of one kind would be seen.
		return cmp.Or(cmp.Compare(crc.CRC16([]byte(a.Name)), crc.CRC16([]byte(b.Name))), cmp.Compare(a.Name, b.Name))
	})
	return keys[:min(len(keys), s.Count)]
}
