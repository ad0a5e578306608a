package types

import (
	"encoding/binary"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/streampack"
	"vermilion/internal/storage/tree"
)

// StreamVisitor receives the contents of a stream. Its methods are called in the order of the RDB format, shown below,
// where "..." means that the preceding item repeats:
//
//	StreamPack ... StreamInfo
//	{StreamGroup StreamPending ... StreamConsumers {StreamConsumer StreamOwned ...} ...
//	 StreamReleasedCount StreamReleased ...} ...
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
	StreamReleasedCount(n int)
	// StreamReleased receives a pending entry that XNACK has released from its consumer, in the order of release.
	StreamReleased(p Delivery)
	StreamIdempotency(i Idempotency)
}

// GroupInfo is the state of a consumer group at the time when the stream was frozen for a snapshot.
type GroupInfo struct {
	Name        []byte
	Last        StreamID
	EntriesRead int64 // at most StreamInfo.Added
	ExcessRead  int64 // by how much the counter exceeds that
	Pending     int   // number of pending entries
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

func newFrozenStream(a *arena.Arena, root arena.Ref) *frozenStream {
	b := streamRootAt(a, root)
	s := &frozenStream{frozenBlocks: newFrozenBlocks(a, &b.packs, masterSize), info: b.StreamInfo}
	b.groups.Walk(a, func(it tree.Item) bool {
		g := newFrozenGroup(a, it.Ref)
		// Redis rejects files in which a group's entries-read exceeds the stream's entries-added. That can happen after
		// XSETID has lowered entries-added.
		if added := int64(b.Added); g.info.EntriesRead > added {
			g.info.EntriesRead, g.info.ExcessRead = added, g.info.EntriesRead-added
		}
		s.groups = append(s.groups, g)
		return true
	})
	return s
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
		sum += plainSize(a, it.Ref, masterSize)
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

// preservePack must be called before the pack at c is modified or moved. It moves a pack that a snapshot is writing to
// another block.
func (s Stream) preservePack(c *tree.Cursor) {
	packs := &s.root().packs
	r := packs.Ref(s.a, c)
	if s.e.Frozen() {
		if f := s.frozenOf(); f != nil {
			f.preserve(s.a, r)
		}
	}
	if s.a.IsPinned(r) {
		packs.Replace(s.a, c, s.a.Unshare(r), masterHint)
	}
}

// dropPack disposes of block r, which has been removed from the stream's tree of packs. If a snapshot has not read the
// block yet, the snapshot takes ownership of it. Otherwise the block is freed.
func (s Stream) dropPack(r arena.Ref) {
	if s.e.Frozen() {
		if f := s.frozenOf(); f != nil && f.takeOwnership(s.a, r) {
			return
		}
	}
	freeNode(s.a, r, masterSize)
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

func (s *frozenStream) read(f *Frozen, limit int, v Visitor) (done bool) {
	return s.readStream(f, limit, v)
}

func (s *frozenStream) readStream(f *Frozen, limit int, v StreamVisitor) (done bool) {
	if !s.sentInfo {
		visit := func(master, pack []byte) int { return visitPack(master, pack, v) }
		if !s.readBlocks(f, limit, visit) || f.HasLong() {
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

// visitPack passes one pack to v and returns its number of live entries. master holds the 16-byte ID to which the
// entries' IDs are relative.
func visitPack(master, pack []byte, v StreamVisitor) int {
	v.StreamPack(StreamID{Ms: binary.NativeEndian.Uint64(master), Seq: binary.NativeEndian.Uint64(master[8:])}, pack)
	live, _ := streampack.Counts(pack)
	return int(live)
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
