package types

import (
	"bytes"
	"unsafe"

	"vermilion/internal/base/radix"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/tree"
)

// groupBlock is the header of a consumer group's block, and is followed by the group's name. Similarly, a consumerBlock
// is followed by the consumer's name. Each pending entry is a separate block that is referenced by two pending entries
// lists (PELs): the group's and the consumer's. XNACK can release an entry from its consumer; the entry then remains
// only in the group's PEL.

type groupBlock struct {
	pending   tree.Tree // the group's PEL, ordered by ID
	consumers tree.Tree // ordered by name
	// pending entries in the order in which XREADGROUP CLAIM claims them; valid only if hasQueue is true
	queue       tree.Tree
	lastID      StreamID
	entriesRead int64
	releaseSeq  int64 // sequence number of the entry that XNACK released most recently
	hasQueue    bool
}

type consumerBlock struct {
	pending  tree.Tree // the consumer's PEL, ordered by ID
	seenMs   int64
	activeMs int64 // -1 if never active
}

// pendingBlock is an entry that was delivered but not acknowledged.
type pendingBlock struct {
	id          StreamID
	deliveredMs int64 // time of the last delivery; for a released entry, the release sequence number
	count       uint64
	consumer    arena.Ref // 0 if the entry was released, that is, detached from its consumer by XNACK
}

const (
	groupNameAt    = int(unsafe.Sizeof(groupBlock{}))
	consumerNameAt = int(unsafe.Sizeof(consumerBlock{}))
)

// nameAt returns the length-prefixed name at offset off of block r.
func nameAt(a *arena.Arena, r arena.Ref, off int) []byte {
	p := a.Ptr(r)
	n, at := pair{p}.length(off)
	return unsafe.Slice((*byte)(unsafe.Add(p, at)), n)
}

// groupHint returns the key prefix that a tree caches for a group (see tree.Hint): the first bytes of its name.
func groupHint(a *arena.Arena, r arena.Ref) uint64 { return radix.Prefix(nameAt(a, r, groupNameAt)) }

// consumerHint is like groupHint, for a consumer.
func consumerHint(a *arena.Arena, r arena.Ref) uint64 {
	return radix.Prefix(nameAt(a, r, consumerNameAt))
}

// findName searches t for the block whose name, stored at offset off, equals name.
func findName(a *arena.Arena, t *tree.Tree, off int, name []byte) (c tree.Cursor, ok bool) {
	return t.Find(a, radix.Prefix(name), compareName(off, name))
}

// compareName returns a function that compares name with the name at offset off of a block.
func compareName(off int, name []byte) tree.Compare {
	return func(a *arena.Arena, r arena.Ref) int { return bytes.Compare(name, nameAt(a, r, off)) }
}

// newNamed allocates a block that holds a header of headerSize bytes, followed by the given name.
func newNamed(a *arena.Arena, headerSize int, name []byte) arena.Ref {
	size := headerSize + lengthSize(len(name)) + len(name)
	r := a.Alloc(size)
	b := a.View(r, size)[headerSize:]
	copy(b[putLength(b, len(name)):], name)
	return r
}

func pendingAt(a *arena.Arena, r arena.Ref) *pendingBlock { return (*pendingBlock)(a.Ptr(r)) }

// pendingHint returns the key prefix that a PEL caches for an entry (see tree.Hint): the millisecond part of its ID.
func pendingHint(a *arena.Arena, r arena.Ref) uint64 { return pendingAt(a, r).id.Ms }

// comparePending returns a function that compares id with the ID of a pendingBlock.
func comparePending(id StreamID) tree.Compare {
	return func(a *arena.Arena, r arena.Ref) int { return id.Compare(pendingAt(a, r).id) }
}

// insertPending inserts the pendingBlock r into the PEL t. The new entry usually has the greatest ID in t.
func insertPending(a *arena.Arena, t *tree.Tree, r arena.Ref) {
	t.Insert(a, tree.Item{Ref: r}, comparePending(pendingAt(a, r).id), pendingHint)
}

func deletePending(a *arena.Arena, t *tree.Tree, id StreamID) {
	c, ok := t.Find(a, id.Ms, comparePending(id))
	if !ok {
		panic("BUG: types: the PELs of a group and its consumers are inconsistent")
	}
	t.Delete(a, &c, pendingHint)
}

// Group is a handle to a consumer group. The zero Group represents a missing group. Modifying a group does not affect
// the stream's entries or metadata.
type Group struct {
	s Stream
	r arena.Ref
}

// Groups returns the number of consumer groups.
func (s Stream) Groups() int { return s.root().groups.Len() }

// EachGroup calls visit for each group, ordered by name.
func (s Stream) EachGroup(visit func(g Group)) {
	s.root().groups.Walk(s.a, func(it tree.Item) bool {
		visit(Group{s, it.Ref})
		return true
	})
}

// Group returns the named group. The result is nil (see IsNil) if the group does not exist.
func (s Stream) Group(name []byte) Group {
	groups := &s.root().groups
	c, ok := findName(s.a, groups, groupNameAt, name)
	if !ok {
		return Group{}
	}
	return Group{s, groups.Ref(s.a, &c)}
}

// NewGroup creates a group. The name must not be in use. lastID is the group's last delivered ID, and entriesRead is
// its entries-read counter, or -1 if unknown.
func (s Stream) NewGroup(name []byte, lastID StreamID, entriesRead int64) Group {
	r := newNamed(s.a, groupNameAt, name)
	g := Group{s, r}
	*g.block() = groupBlock{lastID: lastID, entriesRead: entriesRead}
	groups := &s.root().groups
	groups.Insert(s.a, tree.Item{Ref: r}, func(a *arena.Arena, r arena.Ref) int {
		return bytes.Compare(name, nameAt(a, r, groupNameAt))
	}, groupHint)
	return g
}

// DropGroup deletes a group with its consumers and pending entries.
func (s Stream) DropGroup(g Group) {
	groups := &s.root().groups
	c, _ := findName(s.a, groups, groupNameAt, g.Name())
	groups.Delete(s.a, &c, groupHint)
	if s.e.Frozen() && s.transferGroup(g.r) {
		return
	}
	for !freeGroup(s.a, g.r, 1<<30) {
	}
	s.a.Free(g.r)
}

// IsNil reports whether the group does not exist.
func (g Group) IsNil() bool { return g.r == 0 }

func groupAt(a *arena.Arena, r arena.Ref) *groupBlock { return (*groupBlock)(a.Ptr(r)) }

func (g Group) block() *groupBlock { return groupAt(g.s.a, g.r) }

// Name returns the name of the group.
func (g Group) Name() []byte { return nameAt(g.s.a, g.r, groupNameAt) }

// Last returns the group's last delivered ID.
func (g Group) Last() StreamID { return g.block().lastID }

// EntriesRead returns the group's entries-read counter, or -1 if it is unknown. The counter is the number of entries
// ever added to the stream whose IDs are at most the group's last delivered ID.
func (g Group) EntriesRead() int64 { return g.block().entriesRead }

// SetLast sets the last delivered ID and the entries-read counter.
func (g Group) SetLast(lastID StreamID, entriesRead int64) {
	b := g.block()
	b.lastID, b.entriesRead = lastID, entriesRead
}

// Len returns the number of pending entries.
func (g Group) Len() int { return g.block().pending.Len() }

// Consumers returns the number of consumers.
func (g Group) Consumers() int { return g.block().consumers.Len() }

// EachConsumer calls visit for each consumer, ordered by name.
func (g Group) EachConsumer(visit func(c Consumer)) {
	g.block().consumers.Walk(g.s.a, func(it tree.Item) bool {
		visit(Consumer{g.s.a, it.Ref})
		return true
	})
}

// Consumer is a handle to a consumer in a group. The zero Consumer represents a missing consumer.
type Consumer struct {
	a *arena.Arena
	r arena.Ref
}

// Consumer returns the named consumer. The result is nil (see IsNil) if the consumer does not exist.
func (g Group) Consumer(name []byte) Consumer {
	consumers := &g.block().consumers
	c, ok := findName(g.s.a, consumers, consumerNameAt, name)
	if !ok {
		return Consumer{}
	}
	return Consumer{g.s.a, consumers.Ref(g.s.a, &c)}
}

// NewConsumer creates a consumer with no pending entries. The name must not be in use in the group.
func (g Group) NewConsumer(name []byte, seenMs int64) Consumer {
	c := Consumer{g.s.a, newNamed(g.s.a, consumerNameAt, name)}
	*c.block() = consumerBlock{seenMs: seenMs, activeMs: -1}
	g.block().consumers.Insert(g.s.a, tree.Item{Ref: c.r}, func(a *arena.Arena, r arena.Ref) int {
		return bytes.Compare(name, nameAt(a, r, consumerNameAt))
	}, consumerHint)
	return c
}

// DropConsumer deletes a consumer and its pending entries.
func (g Group) DropConsumer(c Consumer) {
	it := c.PendingFrom(StreamID{})
	for it.Next() {
		if g.s.e.Frozen() {
			g.preservePending(it.r)
		}
		g.dequeue(it.r)
		deletePending(g.s.a, &g.block().pending, it.ID())
		g.s.a.Free(it.r)
	}
	if g.s.e.Frozen() {
		g.forgetConsumer(c.r)
	}
	c.block().pending.Clear(g.s.a, nil)
	consumers := &g.block().consumers
	at, _ := findName(g.s.a, consumers, consumerNameAt, c.Name())
	consumers.Delete(g.s.a, &at, consumerHint)
	g.s.a.Free(c.r)
}

// IsNil reports whether the consumer does not exist.
func (c Consumer) IsNil() bool { return c.r == 0 }

func consumerAt(a *arena.Arena, r arena.Ref) *consumerBlock { return (*consumerBlock)(a.Ptr(r)) }

func (c Consumer) block() *consumerBlock { return consumerAt(c.a, c.r) }

// Name returns the name of the consumer.
func (c Consumer) Name() []byte { return nameAt(c.a, c.r, consumerNameAt) }

// Seen returns the Unix time in ms of the consumer's last attempt to read or claim.
func (c Consumer) Seen() int64 { return c.block().seenMs }

// SetSeen sets the time that Seen returns.
func (c Consumer) SetSeen(ms int64) { c.block().seenMs = ms }

// Active returns the Unix time in ms of the consumer's last successful read or claim, or -1 if there was none.
func (c Consumer) Active() int64 { return c.block().activeMs }

// SetActive sets the time that Active returns.
func (c Consumer) SetActive(ms int64) { c.block().activeMs = ms }

// Len returns the number of pending entries that the consumer owns.
func (c Consumer) Len() int { return c.block().pending.Len() }

// Pending is a handle to a PEL entry: an entry that was delivered but not acknowledged. The stream entry itself may
// have been deleted.
type Pending struct {
	a *arena.Arena
	r arena.Ref
}

// IsNil reports whether the pending entry does not exist.
func (p Pending) IsNil() bool { return p.r == 0 }

// ID returns the ID of the entry.
func (p Pending) ID() StreamID { return pendingAt(p.a, p.r).id }

// Delivered returns the Unix time in ms of the last delivery, or 0 if the entry has been released.
func (p Pending) Delivered() int64 {
	if b := pendingAt(p.a, p.r); b.consumer != 0 {
		return b.deliveredMs
	}
	return 0
}

// Count returns the delivery count.
func (p Pending) Count() uint64 { return pendingAt(p.a, p.r).count }

// Consumer returns the consumer that owns the entry. The result is nil if the entry has been released.
func (p Pending) Consumer() Consumer { return Consumer{p.a, pendingAt(p.a, p.r).consumer} }

// Owner returns the name of the owning consumer, or nil if the entry has been released.
func (p Pending) Owner() []byte {
	if c := p.Consumer(); !c.IsNil() {
		return c.Name()
	}
	return nil
}

// Pending returns the pending entry with the given ID. The result is nil (see IsNil) if the entry is not pending.
func (g Group) Pending(id StreamID) Pending {
	pending := &g.block().pending
	c, ok := pending.Find(g.s.a, id.Ms, comparePending(id))
	if !ok {
		return Pending{}
	}
	return Pending{g.s.a, pending.Ref(g.s.a, &c)}
}

// Deliver records a delivery of entry id to a consumer. It creates the pending entry or updates the existing one.
func (g Group) Deliver(id StreamID, consumer Consumer, ms int64, count uint64) Pending {
	p := g.Pending(id)
	if p.IsNil() {
		return g.addPending(pendingBlock{id, ms, count, consumer.r})
	}
	if g.s.e.Frozen() {
		g.preservePending(p.r)
	}
	g.dequeue(p.r)
	b := pendingAt(p.a, p.r)
	b.deliveredMs, b.count = ms, count
	if b.consumer != consumer.r {
		if b.consumer != 0 {
			deletePending(p.a, &consumerAt(p.a, b.consumer).pending, id)
		}
		b.consumer = consumer.r
		insertPending(p.a, &consumer.block().pending, p.r)
	}
	g.enqueue(p.r)
	return p
}

// addPending adds a new pending entry.
func (g Group) addPending(b pendingBlock) Pending {
	if g.s.e.Frozen() {
		g.excludePending(b.id)
	}
	r := g.s.a.Alloc(int(unsafe.Sizeof(b)))
	*pendingAt(g.s.a, r) = b
	insertPending(g.s.a, &g.block().pending, r)
	if b.consumer != 0 {
		insertPending(g.s.a, &consumerAt(g.s.a, b.consumer).pending, r)
	}
	g.enqueue(r)
	return Pending{g.s.a, r}
}

// Acknowledge removes a pending entry.
func (g Group) Acknowledge(p Pending) {
	if g.s.e.Frozen() {
		g.preservePending(p.r)
	}
	g.dequeue(p.r)
	id := p.ID()
	if consumer := p.Consumer(); !consumer.IsNil() {
		deletePending(p.a, &consumer.block().pending, id)
	}
	deletePending(p.a, &g.block().pending, id)
	p.a.Free(p.r)
}

// PendingIterator iterates over the PEL of a group or consumer. Entries must not be added or removed during the
// iteration.
//
//	it := g.PendingFrom(id)
//	for it.Next() {
//		... it.ID() ...
//	}
type PendingIterator struct {
	Pending
	t     *tree.Tree
	c     tree.Cursor
	begun bool
}

// PendingFrom returns an iterator over the group's pending entries with IDs of at least id.
func (g Group) PendingFrom(id StreamID) PendingIterator {
	return pendingFrom(g.s.a, &g.block().pending, id)
}

// PendingFrom returns an iterator over the consumer's pending entries with IDs of at least id.
func (c Consumer) PendingFrom(id StreamID) PendingIterator {
	return pendingFrom(c.a, &c.block().pending, id)
}

func pendingFrom(a *arena.Arena, t *tree.Tree, id StreamID) PendingIterator {
	return PendingIterator{Pending: Pending{a: a}, t: t, c: t.SeekGE(a, id.Ms, comparePending(id))}
}

// Next advances to the next entry and reports whether there is one.
func (it *PendingIterator) Next() bool {
	if it.begun {
		it.t.Next(it.a, &it.c)
	}
	it.begun = true
	if it.t.AtEnd(it.a, &it.c) {
		return false
	}
	it.r = it.t.Ref(it.a, &it.c)
	return true
}

// LastPending returns the pending entry with the greatest ID. The PEL must not be empty.
func (g Group) LastPending() Pending {
	pending := &g.block().pending
	c := pending.Last(g.s.a)
	return Pending{g.s.a, pending.Ref(g.s.a, &c)}
}
