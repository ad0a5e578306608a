package channels

import (
	"hash/maphash"
	"math/bits"
	"sync"
	"sync/atomic"
	"unsafe"

	"vermilion/internal/base/glob"
)

// Kind is what one can subscribe to.
type Kind uint8

// The kinds.
const (
	Channel Kind = iota
	ShardChannel
	Query   // of a search index; its subscribers hear which documents match it
	Pattern // of channels; the others have none
	Kinds   // how many there are
)

// Registry is in how many sessions of which loop each channel and pattern has subscribers.
type Registry struct {
	stripes  [Pattern][stripes]stripe // of the others, by hash
	patterns patternSet
	counts   [Kinds]atomic.Int64 // of different names
	loops    int
	seed     maphash.Seed
}

const stripes = 64

type stripe struct {
	mu     sync.Mutex
	topics map[string]interest
	_      [48]byte // of a cache line
}

type patternSet struct {
	mu    sync.RWMutex
	list  []*pattern
	index map[string]int // in list
}

type pattern struct {
	name []byte
	interest
}

// interest is in how many sessions of which loop a topic has subscribers. Most topics have them on one loop.
type interest struct {
	total int32
	loop  int32    // that loop, if loops is nil
	loops *[]int32 // by index
}

// add notes by sessions more on a loop, of so many.
func (in *interest) add(loop int, by int32, loops int) {
	had := in.total
	in.total += by
	switch {
	case in.loops != nil:
		(*in.loops)[loop] += by
	case had == 0:
		in.loop = int32(loop)
	case int(in.loop) != loop:
		counts := make([]int32, loops)
		counts[in.loop], counts[loop] = had, by
		in.loops = &counts
	}
}

// on is the number of subscribers on a loop; -1 is none.
func (in *interest) on(loop int) int32 {
	switch {
	case loop < 0 || in.loops == nil && int(in.loop) != loop:
		return 0
	case in.loops == nil:
		return in.total
	}
	return (*in.loops)[loop]
}

// LoopSet is a set of loops by index.
type LoopSet [2]uint64 // io-threads is at most 128

// Each visits the loops, ascending.
func (set *LoopSet) Each(visit func(index int)) {
	for word, b := range set {
		for ; b != 0; b &= b - 1 {
			visit(word*64 + bits.TrailingZeros64(b))
		}
	}
}

// New makes a registry for a number of loops, at most 128.
func New(loops int) *Registry {
	return &Registry{loops: loops, seed: maphash.MakeSeed(), patterns: patternSet{index: map[string]int{}}}
}

// others adds the loops other than own to set and returns how many subscribers they have.
func (in *interest) others(own int, set *LoopSet) (n int) {
	if in.loops == nil && int(in.loop) != own {
		set[in.loop/64] |= 1 << (in.loop % 64)
	} else if in.loops != nil {
		for i, count := range *in.loops {
			if count != 0 && i != own {
				set[i/64] |= 1 << (i % 64)
			}
		}
	}
	return int(in.total - in.on(own))
}

func (r *Registry) stripe(kind Kind, name []byte) *stripe {
	return &r.stripes[kind][maphash.Bytes(r.seed, name)%stripes]
}

// Add notes that a loop has one subscriber more, by being 1, or less, by being -1. The registry keeps name, which must
// not change any more.
func (r *Registry) Add(kind Kind, name []byte, loop int, by int32) {
	if kind == Pattern {
		r.addPattern(name, loop, by)
		return
	}
	st := r.stripe(kind, name)
	st.mu.Lock()
	defer st.mu.Unlock()
	in, known := st.topics[string(name)]
	if !known {
		if st.topics == nil {
			st.topics = map[string]interest{}
		}
		r.counts[kind].Add(1)
	}
	in.add(loop, by, r.loops)
	if in.total == 0 {
		delete(st.topics, string(name))
		r.counts[kind].Add(-1)
		return
	}
	st.topics[unsafe.String(unsafe.SliceData(name), len(name))] = in
}

func (r *Registry) addPattern(name []byte, loop int, by int32) {
	ps := &r.patterns
	ps.mu.Lock()
	defer ps.mu.Unlock()
	i, ok := ps.index[string(name)]
	if !ok {
		i = len(ps.list)
		ps.index[string(name)] = i
		ps.list = append(ps.list, &pattern{name: name})
		r.counts[Pattern].Add(1)
	}
	in := ps.list[i]
	in.add(loop, by, r.loops)
	if in.total == 0 {
		last := len(ps.list) - 1
		ps.list[i] = ps.list[last]
		ps.index[string(ps.list[i].name)] = i
		ps.list[last] = nil
		ps.list = ps.list[:last]
		delete(ps.index, string(name))
		r.counts[Pattern].Add(-1)
	}
}

// Others are the loops to which a message on a channel must go, and how many receivers they have for it. The
// publisher's own loop is left out; -1 is none. A session counts once for its subscription to the channel and once for
// each of its patterns that matches.
func (r *Registry) Others(own int, kind Kind, channel []byte) (set LoopSet, receivers int) {
	if r.counts[kind].Load() != 0 {
		st := r.stripe(kind, channel)
		st.mu.Lock()
		if in, known := st.topics[string(channel)]; known {
			receivers = in.others(own, &set)
		}
		st.mu.Unlock()
	}
	if kind == Channel && r.counts[Pattern].Load() != 0 {
		r.patterns.mu.RLock()
		for _, in := range r.patterns.list {
			if in.total == in.on(own) || !glob.Match(in.name, channel, false) {
				continue
			}
			receivers += in.others(own, &set)
		}
		r.patterns.mu.RUnlock()
	}
	return set, receivers
}

// Count is the number of different names with subscribers.
func (r *Registry) Count(kind Kind) int { return int(r.counts[kind].Load()) }

// Subscribers is the number of sessions that subscribe to a channel by its name.
func (r *Registry) Subscribers(kind Kind, channel []byte) int {
	st := r.stripe(kind, channel)
	st.mu.Lock()
	defer st.mu.Unlock()
	return int(st.topics[string(channel)].total)
}

// Each visits the channels of a kind, not Pattern, that have subscribers and match the pattern; nil matches all. visit
// is called under a lock of the registry.
func (r *Registry) Each(kind Kind, pattern []byte, visit func(name string)) {
	for i := range r.stripes[kind] {
		st := &r.stripes[kind][i]
		st.mu.Lock()
		for name := range st.topics {
			if pattern == nil || glob.Match(pattern, []byte(name), false) {
				visit(name)
			}
		}
		st.mu.Unlock()
	}
}
