package types

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/streampack"
	"vermilion/internal/storage/tree"
)

// StreamVisitor receives a stream, in the order of an RDB file:
//
//	StreamPack ... StreamInfo
//	{StreamGroup StreamPending ... StreamConsumers {StreamConsumer StreamOwned ...} ... StreamReleased} ...
//	StreamIdempotency
//
// What it is called with is valid during the call.
type StreamVisitor interface {
	StreamPack(master StreamID, pack []byte)
	StreamInfo(info StreamInfo, groups int)
	StreamGroup(g GroupInfo)
	StreamPending(p Delivery) // of the group, in no order
	StreamConsumers(n int)
	StreamConsumer(c ConsumerInfo)
	StreamOwned(p Delivery) // of the consumer, in no order
	// StreamReleased gets the pending entries of the group that belong to no consumer, in the order of the queue.
	StreamReleased(all []Delivery)
	StreamIdempotency(i Idempotency)
}

// GroupInfo is what a group was when a stream was frozen.
type GroupInfo struct {
	Name    []byte
	Last    StreamID
	Read    int64
	Pending int // entries
}

// ConsumerInfo is what a consumer was when a stream was frozen.
type ConsumerInfo struct {
	Name     []byte
	SeenMs   int64
	ActiveMs int64 // -1: never
	Pending  int   // entries
}

// Delivery is an entry that was delivered and not acknowledged.
type Delivery struct {
	ID          StreamID
	DeliveredMs int64
	Count       uint64
}

// frozenStream is the walk over a frozen stream: first its packs, then its groups.
type frozenStream struct {
	frozenBlocks
	info   StreamInfo
	told   bool           // of info
	groups []*frozenGroup // groups that were not read yet, in order

	idempotency *Idempotency // as it was, if that has changed since
	ended       bool         // StreamIdempotency was called
}

// frozenGroup is the walk over a group. What it has pending is read by ID; so an ID says whether the walk has passed
// it. An entry that was not met is kept, as it is, before it is changed for the first time or removed, and one that is
// added before the walk is settled at once, as those of a frozenTable are.
type frozenGroup struct {
	ref       arena.Ref
	taken     bool // the stream has dropped it, and it is the reader's
	info      GroupInfo
	consumers []frozenConsumer
	numbers   map[arena.Ref]int // of consumers

	begun    bool     // StreamGroup was called
	next     StreamID // entries with lower IDs were passed
	passed   bool     // all were
	settled  map[StreamID]struct{}
	kept     []pendingBlock
	listed   bool           // StreamConsumers was called
	consumer int            // the next one
	released []pendingBlock // pending entries without a consumer that the walk has met
	ended    bool           // StreamReleased was called
}

type frozenConsumer struct {
	info  ConsumerInfo
	told  bool
	owned []Delivery // what the walk has met of it and not handed over
}

func newFrozenStream(a *arena.Arena, root arena.Ref) *frozenStream {
	b := streamRootAt(a, root)
	s := &frozenStream{frozenBlocks: newFrozenBlocks(a, &b.packs, packBlock), info: b.StreamInfo}
	b.groups.Walk(a, func(it tree.Item) bool {
		g := newFrozenGroup(a, it.Ref)
		g.info.Read = min(g.info.Read, int64(b.Added)) // XSETID may have lowered that, and Redis refuses such files
		s.groups = append(s.groups, g)
		return true
	})
	return s
}

func newFrozenGroup(a *arena.Arena, r arena.Ref) *frozenGroup {
	b := groupAt(a, r)
	g := &frozenGroup{ref: r, numbers: map[arena.Ref]int{}, settled: map[StreamID]struct{}{}}
	g.info = GroupInfo{append([]byte(nil), nameAt(a, r, groupNameAt)...), b.last, b.read, b.pending.Len()}
	b.consumers.Walk(a, func(it tree.Item) bool {
		c := consumerAt(a, it.Ref)
		g.numbers[it.Ref] = len(g.consumers)
		info := ConsumerInfo{bytes.Clone(nameAt(a, it.Ref, consumerNameAt)), c.seenMs, c.activeMs, c.pending.Len()}
		g.consumers = append(g.consumers, frozenConsumer{info: info})
		return true
	})
	return g
}

// Visit hands the whole stream to v.
func (s Stream) Visit(v StreamVisitor) {
	f := Frozen{a: s.a, value: Detach(s.e)}
	for walk := newFrozenStream(s.a, s.e.Root()); !walk.readStream(&f, 1<<30, v); {
	}
}

// streamWeight is Weight for a stream.
func streamWeight(a *arena.Arena, root arena.Ref) (sum int) {
	b := streamRootAt(a, root)
	if b.packs.Len() > wholeElements {
		return heavy
	}
	b.packs.Walk(a, func(it tree.Item) bool {
		sum += a.Size(it.Ref)
		return true
	})
	b.groups.Walk(a, func(it tree.Item) bool {
		g := groupAt(a, it.Ref)
		sum += elementWeight * (1 + g.pending.Len() + g.consumers.Len())
		return true
	})
	return sum
}

// frozenOf returns the walk over the frozen stream; nil if no snapshot reads it any more.
func (s Stream) frozenOf() *frozenStream {
	if f := frozenOf(s.a, s.e); f != nil {
		return f.parts.(*frozenStream)
	}
	return nil
}

// keepPack must come before the pack in block r is changed or moved.
func (s Stream) keepPack(r arena.Ref) {
	if s.e.Frozen() {
		if f := s.frozenOf(); f != nil {
			f.keep(s.a, r)
		}
	}
}

// dropPack frees block r, which the tree has no more, or leaves it to a snapshot that has still to read it.
func (s Stream) dropPack(r arena.Ref) {
	if s.e.Frozen() {
		if f := s.frozenOf(); f != nil && f.take(r) {
			return
		}
	}
	s.a.Free(r)
}

// frozenGroup is the walk over a group, if it is not over.
func (s Stream) frozenGroup(r arena.Ref) *frozenGroup {
	if f := s.frozenOf(); f != nil {
		for _, g := range f.groups {
			if g.ref == r && !g.taken {
				return g
			}
		}
	}
	return nil
}

// handOverGroup gives a group that the stream has no more to a snapshot that has still to read it, if there is one.
func (s Stream) handOverGroup(r arena.Ref) bool {
	g := s.frozenGroup(r)
	if g == nil {
		return false
	}
	g.taken = true
	return true
}

// keepPending must come before what is in block r is changed or removed, if the stream's flag is set.
func (g Group) keepPending(r arena.Ref) {
	f, p := g.s.frozenGroup(g.r), pendingAt(g.s.a, r)
	if f != nil && f.settle(p.id) {
		f.kept = append(f.kept, *p)
	}
}

// settlePending must be called for an entry that is added, if the stream's flag is set.
func (g Group) settlePending(id StreamID) {
	if f := g.s.frozenGroup(g.r); f != nil {
		f.settle(id)
	}
}

// settle has the walk pass over an ID, and says whether it would have met it otherwise.
func (g *frozenGroup) settle(id StreamID) bool {
	if _, ok := g.settled[id]; ok || g.passed || id.Less(g.next) {
		return false
	}
	g.settled[id] = struct{}{}
	return true
}

func (s *frozenStream) read(f *Frozen, max int, v Visitor) (done bool) {
	return s.readStream(f, max, v)
}

func (s *frozenStream) readStream(f *Frozen, max int, v StreamVisitor) (done bool) {
	if !s.told {
		if !s.readBlocks(f, max, func(b []byte) int { return visitPack(b, v) }) {
			return false
		}
		v.StreamInfo(s.info, len(s.groups))
		s.told = true
	}
	for len(s.groups) > 0 {
		g := s.groups[0]
		if !g.read(f.a, max, v) {
			return false
		}
		if g.taken {
			f.a.Free(g.ref)
		}
		s.groups = s.groups[1:]
	}
	if !s.ended {
		s.keepProducers(f.a, streamRootAt(f.a, f.value.Root))
		s.ended = true
		v.StreamIdempotency(*s.idempotency)
	}
	return true
}

// keepProducers must come before anything about idempotency is changed in the stream with that root.
func (s *frozenStream) keepProducers(a *arena.Arena, root *streamRoot) {
	if s.idempotency == nil && !s.ended {
		i := idempotencyOf(a, root)
		s.idempotency = &i
	}
}

// keepProducers must come before anything about idempotency is changed.
func (s Stream) keepProducers() {
	if s.e.Frozen() {
		if f := s.frozenOf(); f != nil {
			f.keepProducers(s.a, s.root())
		}
	}
}

// visitPack hands over the used part of a pack's block.
func visitPack(b []byte, v StreamVisitor) int {
	pack := listAt(b, masterSize)
	v.StreamPack(StreamID{Ms: binary.NativeEndian.Uint64(b), Seq: binary.NativeEndian.Uint64(b[8:])}, pack)
	live, _ := streampack.Counts(pack)
	return int(live)
}

// read hands over about max things, and when all were, frees a group that is the reader's but for its block.
func (g *frozenGroup) read(a *arena.Arena, max int, v StreamVisitor) (done bool) {
	if !g.begun {
		v.StreamGroup(g.info)
		g.begun = true
	}
	max -= g.readPending(a, max, v)
	if !g.passed || len(g.kept) > 0 {
		return false
	}
	if !g.listed {
		v.StreamConsumers(len(g.consumers))
		g.listed = true
	}
	for ; g.consumer < len(g.consumers); g.consumer++ {
		c := &g.consumers[g.consumer]
		if !c.told {
			v.StreamConsumer(c.info)
			c.told = true
		}
		for ; len(c.owned) > 0; c.owned = c.owned[1:] {
			if max <= 0 {
				return false
			}
			max--
			v.StreamOwned(c.owned[0])
		}
		max--
	}
	if !g.ended {
		g.ended = true
		v.StreamReleased(g.inTurn())
	}
	return !g.taken || freeGroup(a, g.ref, max+1)
}

// readPending hands over up to max pending entries, and returns how many these were.
func (g *frozenGroup) readPending(a *arena.Arena, max int, v StreamVisitor) (n int) {
	for ; n < max && len(g.kept) > 0; n++ {
		last := len(g.kept) - 1
		g.meet(&g.kept[last], v)
		g.kept = g.kept[:last]
	}
	if g.passed || n >= max {
		return n
	}
	it := pendingFrom(a, &groupAt(a, g.ref).pending, g.next)
	for n < max {
		g.passed = !it.Next()
		if g.passed {
			return n
		}
		n++
		p := pendingAt(a, it.r)
		if _, ok := g.settled[p.id]; ok {
			delete(g.settled, p.id)
		} else {
			g.meet(p, v)
		}
		if next, ok := p.id.Next(); ok {
			g.next = next
		} else {
			g.passed = true
			return n
		}
	}
	return n
}

// meet hands over a pending entry and notes whose it is.
func (g *frozenGroup) meet(p *pendingBlock, v StreamVisitor) {
	if p.consumer == 0 {
		g.released = append(g.released, *p)
		v.StreamPending(Delivery{ID: p.id, Count: p.count})
		return
	}
	d := Delivery{p.id, p.deliveredMs, p.count}
	v.StreamPending(d)
	c := &g.consumers[g.numbers[p.consumer]]
	c.owned = append(c.owned, d)
}

// inTurn is what was released, in the order of the queue.
func (g *frozenGroup) inTurn() []Delivery {
	slices.SortFunc(g.released, func(x, y pendingBlock) int { return cmp.Compare(x.deliveredMs, y.deliveredMs) })
	all := make([]Delivery, len(g.released))
	for i, p := range g.released {
		all[i] = Delivery{ID: p.id, Count: p.count}
	}
	return all
}

func (s *frozenStream) drop(f *Frozen, max int) (done bool) {
	if !s.frozenBlocks.drop(f, max) {
		return false
	}
	for len(s.groups) > 0 {
		if g := s.groups[0]; g.taken {
			if !freeGroup(f.a, g.ref, max) {
				return false
			}
			f.a.Free(g.ref)
		}
		s.groups = s.groups[1:]
	}
	return true
}
