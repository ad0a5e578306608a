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

// StreamVisitor receives the contents of a stream. Its methods are called in the order of the RDB format, shown below,
// where "..." means that the preceding item repeats:
//
//	StreamPack ... StreamInfo
//	{StreamGroup StreamPending ... StreamConsumers {StreamConsumer StreamOwned ...} ... StreamReleased} ...
//	StreamIdempotency
//
// Arguments are valid only during the call.
type StreamVisitor interface {
	StreamPack(master StreamID, pack []byte)
	StreamInfo(info StreamInfo, groups int)
	StreamGroup(g GroupInfo)
	StreamPending(p Delivery) // an entry of the group's pending entries list (PEL), in unspecified order
	StreamConsumers(n int)
	StreamConsumer(c ConsumerInfo)
	StreamOwned(p Delivery) // an entry of the consumer's PEL, in unspecified order
	// StreamReleased receives the group's pending entries that XNACK has released from their consumers, in the order of
	// their release.
	StreamReleased(all []Delivery)
	StreamIdempotency(i Idempotency)
}

// GroupInfo is the state of a consumer group at the time when the stream was frozen for a snapshot.
type GroupInfo struct {
	Name        []byte
	Last        StreamID
	EntriesRead int64
	Pending     int // number of pending entries
}

// ConsumerInfo is the state of a consumer at the time of the freeze.
type ConsumerInfo struct {
	Name     []byte
	SeenMs   int64
	ActiveMs int64 // -1 if never active
	Pending  int   // number of pending entries
}

// Delivery describes a pending entry: an entry that was delivered but not acknowledged.
type Delivery struct {
	ID          StreamID
	DeliveredMs int64
	Count       uint64
}

// frozenStream reads a frozen stream: first the packs (the listpacks that hold the entries), then the consumer groups.
type frozenStream struct {
	frozenBlocks
	info     StreamInfo
	sentInfo bool           // StreamInfo has been called
	groups   []*frozenGroup // unread groups, in order

	idempotency     *Idempotency // copy of the XADD IDMP state, made before its first modification, or nil
	sentIdempotency bool         // StreamIdempotency has been called
}

// frozenGroup reads a consumer group of a frozen stream. It scans the PEL in ID order, so an entry's ID shows whether
// the scan has passed the entry. Before an unread entry is first modified or removed, it is copied to preserved and its
// ID is added to excluded, so that the scan skips it. A new entry that the scan has yet to reach is also excluded, but
// is not copied.
type frozenGroup struct {
	ref             arena.Ref
	ownedBySnapshot bool // the group was deleted from the stream, so the snapshot must free it
	info            GroupInfo
	consumers       []frozenConsumer
	consumerIndex   map[arena.Ref]int // index in consumers, by ref

	sentInfo     bool     // StreamGroup has been called
	next         StreamID // the scan has passed all lower IDs
	scanDone     bool     // the scan of the PEL is complete
	excluded     map[StreamID]struct{}
	preserved    []pendingBlock
	sentCount    bool           // StreamConsumers has been called
	nextConsumer int            // index of the next consumer to report
	released     []pendingBlock // scanned pending entries that have no consumer
	sentReleased bool           // StreamReleased has been called
}

type frozenConsumer struct {
	info  ConsumerInfo
	sent  bool
	owned []Delivery // the consumer's pending entries that were scanned but not yet reported
}

func newFrozenStream(a *arena.Arena, root arena.Ref) *frozenStream {
	b := streamRootAt(a, root)
	s := &frozenStream{frozenBlocks: newFrozenBlocks(a, &b.packs, packBlock), info: b.StreamInfo}
	b.groups.Walk(a, func(it tree.Item) bool {
		g := newFrozenGroup(a, it.Ref)
		// Redis rejects files in which a group's entries-read exceeds the stream's entries-added. That can happen after
		// XSETID has lowered entries-added.
		g.info.EntriesRead = min(g.info.EntriesRead, int64(b.Added))
		s.groups = append(s.groups, g)
		return true
	})
	return s
}

func newFrozenGroup(a *arena.Arena, r arena.Ref) *frozenGroup {
	b := groupAt(a, r)
	g := &frozenGroup{ref: r, consumerIndex: map[arena.Ref]int{}, excluded: map[StreamID]struct{}{}}
	g.info = GroupInfo{append([]byte(nil), nameAt(a, r, groupNameAt)...), b.lastID, b.entriesRead, b.pending.Len()}
	b.consumers.Walk(a, func(it tree.Item) bool {
		c := consumerAt(a, it.Ref)
		g.consumerIndex[it.Ref] = len(g.consumers)
		info := ConsumerInfo{bytes.Clone(nameAt(a, it.Ref, consumerNameAt)), c.seenMs, c.activeMs, c.pending.Len()}
		g.consumers = append(g.consumers, frozenConsumer{info: info})
		return true
	})
	return g
}

// Visit passes the whole stream to v.
func (s Stream) Visit(v StreamVisitor) {
	f := Frozen{a: s.a, value: Detach(s.e)}
	for walk := newFrozenStream(s.a, s.e.Root()); !walk.readStream(&f, 1<<30, v); {
	}
}

// streamReadCost implements ReadCost for a stream.
func streamReadCost(a *arena.Arena, root arena.Ref) (sum int) {
	b := streamRootAt(a, root)
	if b.packs.Len() > maxMeasuredElements {
		return hugeCost
	}
	b.packs.Walk(a, func(it tree.Item) bool {
		sum += a.Size(it.Ref)
		return true
	})
	b.groups.Walk(a, func(it tree.Item) bool {
		g := groupAt(a, it.Ref)
		sum += elementCost * (1 + g.pending.Len() + g.consumers.Len())
		return true
	})
	return sum
}

// frozenOf returns the reader of the frozen stream, or nil if no snapshot is reading the stream.
func (s Stream) frozenOf() *frozenStream {
	if f := frozenOf(s.a, s.e); f != nil {
		return f.reader.(*frozenStream)
	}
	return nil
}

// preservePack must be called before the pack in block r is modified or moved.
func (s Stream) preservePack(r arena.Ref) {
	if s.e.Frozen() {
		if f := s.frozenOf(); f != nil {
			f.preserve(s.a, r)
		}
	}
}

// dropPack disposes of block r, which has been removed from the stream's tree of packs. If a snapshot has not read the
// block yet, the snapshot takes ownership of it. Otherwise the block is freed.
func (s Stream) dropPack(r arena.Ref) {
	if s.e.Frozen() {
		if f := s.frozenOf(); f != nil && f.takeOwnership(r) {
			return
		}
	}
	s.a.Free(r)
}

// frozenGroup returns the reader of the group in block r, or nil if no snapshot needs the group.
func (s Stream) frozenGroup(r arena.Ref) *frozenGroup {
	if f := s.frozenOf(); f != nil {
		for _, g := range f.groups {
			if g.ref == r && !g.ownedBySnapshot {
				return g
			}
		}
	}
	return nil
}

// transferGroup passes ownership of the deleted group in block r to a snapshot that has not finished reading the group.
// It reports whether there is such a snapshot.
func (s Stream) transferGroup(r arena.Ref) bool {
	g := s.frozenGroup(r)
	if g == nil {
		return false
	}
	g.ownedBySnapshot = true
	return true
}

// preservePending must be called before the pending entry in block r is modified or removed, if the stream's frozen
// flag is set.
func (g Group) preservePending(r arena.Ref) {
	f, p := g.s.frozenGroup(g.r), pendingAt(g.s.a, r)
	if f != nil && f.exclude(p.id) {
		f.preserved = append(f.preserved, *p)
	}
}

// excludePending must be called when a pending entry is added, if the stream's frozen flag is set.
func (g Group) excludePending(id StreamID) {
	if f := g.s.frozenGroup(g.r); f != nil {
		f.exclude(id)
	}
}

// exclude makes the scan skip id. It reports whether the scan would otherwise have visited id.
func (g *frozenGroup) exclude(id StreamID) bool {
	if _, ok := g.excluded[id]; ok || g.scanDone || id.Less(g.next) {
		return false
	}
	g.excluded[id] = struct{}{}
	return true
}

func (s *frozenStream) read(f *Frozen, limit int, v Visitor) (done bool) {
	return s.readStream(f, limit, v)
}

func (s *frozenStream) readStream(f *Frozen, limit int, v StreamVisitor) (done bool) {
	if !s.sentInfo {
		if !s.readBlocks(f, limit, func(b []byte) int { return visitPack(b, v) }) {
			return false
		}
		v.StreamInfo(s.info, len(s.groups))
		s.sentInfo = true
	}
	for len(s.groups) > 0 {
		g := s.groups[0]
		if !g.read(f.a, limit, v) {
			return false
		}
		if g.ownedBySnapshot {
			f.a.Free(g.ref)
		}
		s.groups = s.groups[1:]
	}
	if !s.sentIdempotency {
		s.preserveIdempotency(f.a, streamRootAt(f.a, f.value.Root))
		s.sentIdempotency = true
		v.StreamIdempotency(*s.idempotency)
	}
	return true
}

// preserveIdempotency copies the stream's idempotency state (the settings and records of XADD IDMP) from root, the
// stream's top-level block. It does nothing if the state was already copied or read.
func (s *frozenStream) preserveIdempotency(a *arena.Arena, root *streamRoot) {
	if s.idempotency == nil && !s.sentIdempotency {
		i := idempotencyOf(a, root)
		s.idempotency = &i
	}
}

// preserveIdempotency must be called before the idempotency settings or records are modified.
func (s Stream) preserveIdempotency() {
	if s.e.Frozen() {
		if f := s.frozenOf(); f != nil {
			f.preserveIdempotency(s.a, s.root())
		}
	}
}

// visitPack passes one pack to v and returns its number of live entries. b holds the 16-byte master ID, to which the
// entries' IDs are relative, followed by the listpack.
func visitPack(b []byte, v StreamVisitor) int {
	pack := listAt(b, masterSize)
	v.StreamPack(StreamID{Ms: binary.NativeEndian.Uint64(b), Seq: binary.NativeEndian.Uint64(b[8:])}, pack)
	live, _ := streampack.Counts(pack)
	return int(live)
}

// read passes about limit items to v and reports whether the group is finished. If the group was deleted during the
// snapshot, this method also frees its consumers and PEL. The caller frees the group's own block.
func (g *frozenGroup) read(a *arena.Arena, limit int, v StreamVisitor) (done bool) {
	if !g.sentInfo {
		v.StreamGroup(g.info)
		g.sentInfo = true
	}
	limit -= g.readPending(a, limit, v)
	if !g.scanDone || len(g.preserved) > 0 {
		return false
	}
	if !g.sentCount {
		v.StreamConsumers(len(g.consumers))
		g.sentCount = true
	}
	for ; g.nextConsumer < len(g.consumers); g.nextConsumer++ {
		c := &g.consumers[g.nextConsumer]
		if !c.sent {
			v.StreamConsumer(c.info)
			c.sent = true
		}
		for ; len(c.owned) > 0; c.owned = c.owned[1:] {
			if limit <= 0 {
				return false
			}
			limit--
			v.StreamOwned(c.owned[0])
		}
		limit--
	}
	if !g.sentReleased {
		g.sentReleased = true
		v.StreamReleased(g.releasedInOrder())
	}
	return !g.ownedBySnapshot || freeGroup(a, g.ref, limit+1)
}

// readPending passes up to limit pending entries to v and returns the number processed.
func (g *frozenGroup) readPending(a *arena.Arena, limit int, v StreamVisitor) (n int) {
	for ; n < limit && len(g.preserved) > 0; n++ {
		last := len(g.preserved) - 1
		g.visitPending(&g.preserved[last], v)
		g.preserved = g.preserved[:last]
	}
	if g.scanDone || n >= limit {
		return n
	}
	it := pendingFrom(a, &groupAt(a, g.ref).pending, g.next)
	for n < limit {
		g.scanDone = !it.Next()
		if g.scanDone {
			return n
		}
		n++
		p := pendingAt(a, it.r)
		if _, ok := g.excluded[p.id]; ok {
			delete(g.excluded, p.id)
		} else {
			g.visitPending(p, v)
		}
		if next, ok := p.id.Next(); ok {
			g.next = next
		} else {
			g.scanDone = true
			return n
		}
	}
	return n
}

// visitPending passes a pending entry to v. It also saves the entry in its consumer's list or in g.released, because
// the entry is reported a second time, by StreamOwned or StreamReleased.
func (g *frozenGroup) visitPending(p *pendingBlock, v StreamVisitor) {
	if p.consumer == 0 {
		g.released = append(g.released, *p)
		v.StreamPending(Delivery{ID: p.id, Count: p.count})
		return
	}
	d := Delivery{p.id, p.deliveredMs, p.count}
	v.StreamPending(d)
	c := &g.consumers[g.consumerIndex[p.consumer]]
	c.owned = append(c.owned, d)
}

// releasedInOrder returns the entries that XNACK released from their consumers, in the order of their release. It sorts
// by deliveredMs, which in a released entry holds a release sequence number instead of a time.
func (g *frozenGroup) releasedInOrder() []Delivery {
	slices.SortFunc(g.released, func(x, y pendingBlock) int { return cmp.Compare(x.deliveredMs, y.deliveredMs) })
	all := make([]Delivery, len(g.released))
	for i, p := range g.released {
		all[i] = Delivery{ID: p.id, Count: p.count}
	}
	return all
}

func (s *frozenStream) drop(f *Frozen, limit int) (done bool) {
	if !s.frozenBlocks.drop(f, limit) {
		return false
	}
	for len(s.groups) > 0 {
		if g := s.groups[0]; g.ownedBySnapshot {
			if !freeGroup(f.a, g.ref, limit) {
				return false
			}
			f.a.Free(g.ref)
		}
		s.groups = s.groups[1:]
	}
	return true
}
