package channels

import (
	"hash/maphash"
	"math/bits"
	"sync"
	"sync/atomic"
	"unsafe"

	"vermilion/internal/base/glob"
)

// Kind is a type of subscription.
type Kind uint8

// Subscription kinds.
const (
	Channel Kind = iota
	ShardChannel
	Query   // a live query on a search index (FT.WATCH)
	Pattern // a glob pattern, which matches only the kind Channel
	Kinds   // number of kinds
)

// Registry counts the subscribers of each channel and pattern per event loop.
type Registry struct {
	stripes  [Pattern][stripes]stripe // by kind, except Pattern, and hash of the name
	patterns patternSet
	counts   [Kinds]atomic.Int64 // of different names
	loops    int
	seed     maphash.Seed
}

const stripes = 64

type stripe struct {
	mu     sync.Mutex
	topics map[string]loopCounts
	_      [48]byte // padding to a cache line
}

type patternSet struct {
	mu    sync.RWMutex
	list  []*pattern
	index map[string]int // in list
}

type pattern struct {
	name []byte
	loopCounts
}

// loopCounts counts a topic's subscribers per event loop. The common case of a single loop needs no slice.
type loopCounts struct {
	total int32
	loop  int32    // the only loop with subscribers, if loops is nil
	loops *[]int32 // subscribers by loop index
}

// add changes the subscriber count of a loop by delta. loops is the total number of loops.
func (in *loopCounts) add(loop int, delta int32, loops int) {
	had := in.total
	in.total += delta
	switch {
	case in.loops != nil:
		(*in.loops)[loop] += delta
	case had == 0:
		in.loop = int32(loop)
	case int(in.loop) != loop:
		counts := make([]int32, loops)
		counts[in.loop], counts[loop] = had, delta
		in.loops = &counts
	}
}

// countOn returns the number of subscribers on a loop, or 0 if loop is -1.
func (in *loopCounts) countOn(loop int) int32 {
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
func (in *loopCounts) others(own int, set *LoopSet) (n int) {
	if in.loops == nil && int(in.loop) != own {
		set[in.loop/64] |= 1 << (in.loop % 64)
	} else if in.loops != nil {
		for i, count := range *in.loops {
			if count != 0 && i != own {
				set[i/64] |= 1 << (i % 64)
			}
		}
	}
	return int(in.total - in.countOn(own))
}

func (r *Registry) stripe(kind Kind, name []byte) *stripe {
	return &r.stripes[kind][maphash.Bytes(r.seed, name)%stripes]
}

// Add changes the subscriber count of name on a loop by delta, which is 1 or -1. The registry retains name, so the
// caller must not modify it.
func (r *Registry) Add(kind Kind, name []byte, loop int, delta int32) {
	if kind == Pattern {
		r.addPattern(name, loop, delta)
		return
	}
	st := r.stripe(kind, name)
	st.mu.Lock()
	defer st.mu.Unlock()
	in, known := st.topics[string(name)]
	if !known {
		if st.topics == nil {
			st.topics = map[string]loopCounts{}
		}
		r.counts[kind].Add(1)
	}
	in.add(loop, delta, r.loops)
	if in.total == 0 {
		delete(st.topics, string(name))
		r.counts[kind].Add(-1)
		return
	}
	st.topics[unsafe.String(unsafe.SliceData(name), len(name))] = in
}

func (r *Registry) addPattern(name []byte, loop int, delta int32) {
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
	in.add(loop, delta, r.loops)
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

// Others returns the event loops, other than own, that must receive a message on channel, and their number of
// receivers. own is -1 if the publisher is not an event loop. A session counts once for a subscription to the channel
// and once for each matching pattern.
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
			if in.total == in.countOn(own) || !glob.Match(in.name, channel, false) {
				continue
			}
			receivers += in.others(own, &set)
		}
		r.patterns.mu.RUnlock()
	}
	return set, receivers
}

// Count returns the number of distinct names with subscribers.
func (r *Registry) Count(kind Kind) int { return int(r.counts[kind].Load()) }

// Subscribers returns the number of subscribers of a channel, excluding pattern subscriptions.
func (r *Registry) Subscribers(kind Kind, channel []byte) int {
	st := r.stripe(kind, channel)
	st.mu.Lock()
	defer st.mu.Unlock()
	return int(st.topics[string(channel)].total)
}

// Each calls visit for every subscribed channel that matches pattern; a nil pattern matches all. kind must not be
// Pattern. visit is called with a registry lock held.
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
