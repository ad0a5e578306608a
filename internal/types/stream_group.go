package types

import (
	"bytes"
	"unsafe"

	"vermilion/internal/base/radix"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/tree"
)

// A group of consumers and each of its consumers are a block with their names behind it. What was delivered and not
// acknowledged is a block for each entry, to which two trees refer: that of the group and that of the consumer.

type groupBlock struct {
	pending   tree.Tree // pendingBlocks by ID
	consumers tree.Tree // by name
	queue     tree.Tree // pendingBlocks, if queued is set; see Queue
	last      StreamID
	read      int64
	turn      int64 // of the last entry that was released
	queued    bool
}

type consumerBlock struct {
	pending  tree.Tree // the group's pending entries that belong to the consumer, by ID
	seenMs   int64
	activeMs int64 // -1: never
}

// pendingBlock is an entry that was delivered.
type pendingBlock struct {
	id          StreamID
	deliveredMs int64 // without a consumer: its turn among those
	count       uint64
	consumer    arena.Ref // 0: it was released
}

const (
	groupNameAt    = int(unsafe.Sizeof(groupBlock{}))
	consumerNameAt = int(unsafe.Sizeof(consumerBlock{}))
)

// nameAt is the name that is at off of block r.
func nameAt(a *arena.Arena, r arena.Ref, off int) []byte {
	p := a.Ptr(r)
	n, at := pair{p}.length(off)
	return unsafe.Slice((*byte)(unsafe.Add(p, at)), n)
}

func groupHint(a *arena.Arena, r arena.Ref) uint64 { return radix.Head(nameAt(a, r, groupNameAt)) }

func consumerHint(a *arena.Arena, r arena.Ref) uint64 {
	return radix.Head(nameAt(a, r, consumerNameAt))
}

// findName looks for the block with a name at off.
func findName(a *arena.Arena, t *tree.Tree, off int, name []byte) (c tree.Cursor, ok bool) {
	return t.Find(a, radix.Head(name), compareName(off, name))
}

// compareName compares a name with that at off of a block.
func compareName(off int, name []byte) tree.Compare {
	return func(a *arena.Arena, r arena.Ref) int { return bytes.Compare(name, nameAt(a, r, off)) }
}

// newNamed is a block of off bytes and a name behind them.
func newNamed(a *arena.Arena, off int, name []byte) arena.Ref {
	size := off + lengthSize(len(name)) + len(name)
	r := a.Alloc(size)
	b := a.View(r, size)[off:]
	copy(b[putLength(b, len(name)):], name)
	return r
}

func pendingAt(a *arena.Arena, r arena.Ref) *pendingBlock { return (*pendingBlock)(a.Ptr(r)) }

func pendingHint(a *arena.Arena, r arena.Ref) uint64 { return pendingAt(a, r).id.Ms }

// comparePending compares id with that of a pendingBlock.
func comparePending(id StreamID) tree.Compare {
	return func(a *arena.Arena, r arena.Ref) int { return id.Compare(pendingAt(a, r).id) }
}

// insertPending puts a pendingBlock into a tree. Most often it is the last one.
func insertPending(a *arena.Arena, t *tree.Tree, r arena.Ref) {
	t.Insert(a, tree.Item{Ref: r}, comparePending(pendingAt(a, r).id), pendingHint)
}

func deletePending(a *arena.Arena, t *tree.Tree, id StreamID) {
	c, ok := t.Find(a, id.Ms, comparePending(id))
	if !ok {
		panic("BUG: types: what a group and its consumers have pending differs")
	}
	t.Delete(a, &c, pendingHint)
}

// Group is a group of consumers of a stream. Its zero value stands for one that is not there. Changes of a group change
// neither entries nor what the stream knows of them.
type Group struct {
	s Stream
	r arena.Ref
}

// Groups is the number of groups.
func (s Stream) Groups() int { return s.root().groups.Len() }

// EachGroup calls visit for each group, ordered by name.
func (s Stream) EachGroup(visit func(g Group)) {
	s.root().groups.Walk(s.a, func(it tree.Item) bool {
		visit(Group{s, it.Ref})
		return true
	})
}

// Group is the group of that name, nil if there is none.
func (s Stream) Group(name []byte) Group {
	groups := &s.root().groups
	c, ok := findName(s.a, groups, groupNameAt, name)
	if !ok {
		return Group{}
	}
	return Group{s, groups.Ref(s.a, &c)}
}

// NewGroup creates a group. The stream must not have one of that name yet. It goes on behind the entry last, up to
// which read entries were read, -1 if that is not known.
func (s Stream) NewGroup(name []byte, last StreamID, read int64) Group {
	r := newNamed(s.a, groupNameAt, name)
	g := Group{s, r}
	*g.block() = groupBlock{last: last, read: read}
	groups := &s.root().groups
	groups.Insert(s.a, tree.Item{Ref: r}, func(a *arena.Arena, r arena.Ref) int {
		return bytes.Compare(name, nameAt(a, r, groupNameAt))
	}, groupHint)
	return g
}

// DropGroup removes a group with all that it has pending.
func (s Stream) DropGroup(g Group) {
	groups := &s.root().groups
	c, _ := findName(s.a, groups, groupNameAt, g.Name())
	groups.Delete(s.a, &c, groupHint)
	if s.e.Frozen() && s.handOverGroup(g.r) {
		return
	}
	for !freeGroup(s.a, g.r, 1<<30) {
	}
	s.a.Free(g.r)
}

// IsNil says that there is no group.
func (g Group) IsNil() bool { return g.r == 0 }

func groupAt(a *arena.Arena, r arena.Ref) *groupBlock { return (*groupBlock)(a.Ptr(r)) }

func (g Group) block() *groupBlock { return groupAt(g.s.a, g.r) }

// Name is the name of the group.
func (g Group) Name() []byte { return nameAt(g.s.a, g.r, groupNameAt) }

// Last is the ID of the last entry that was delivered as a new one.
func (g Group) Last() StreamID { return g.block().last }

// Read is the number of entries up to Last that the stream has ever had, -1 if that is not known.
func (g Group) Read() int64 { return g.block().read }

// SetLast sets what Last and Read return.
func (g Group) SetLast(last StreamID, read int64) {
	b := g.block()
	b.last, b.read = last, read
}

// Len is the number of pending entries.
func (g Group) Len() int { return g.block().pending.Len() }

// Consumers is the number of consumers.
func (g Group) Consumers() int { return g.block().consumers.Len() }

// EachConsumer calls visit for each consumer, ordered by name.
func (g Group) EachConsumer(visit func(c Consumer)) {
	g.block().consumers.Walk(g.s.a, func(it tree.Item) bool {
		visit(Consumer{g.s.a, it.Ref})
		return true
	})
}

// Consumer is a consumer of a group. Its zero value stands for one that is not there.
type Consumer struct {
	a *arena.Arena
	r arena.Ref
}

// Consumer is the consumer of that name, nil if there is none.
func (g Group) Consumer(name []byte) Consumer {
	consumers := &g.block().consumers
	c, ok := findName(g.s.a, consumers, consumerNameAt, name)
	if !ok {
		return Consumer{}
	}
	return Consumer{g.s.a, consumers.Ref(g.s.a, &c)}
}

// NewConsumer creates a consumer without pending entries. The group must not have one of that name yet.
func (g Group) NewConsumer(name []byte, seenMs int64) Consumer {
	c := Consumer{g.s.a, newNamed(g.s.a, consumerNameAt, name)}
	*c.block() = consumerBlock{seenMs: seenMs, activeMs: -1}
	g.block().consumers.Insert(g.s.a, tree.Item{Ref: c.r}, func(a *arena.Arena, r arena.Ref) int {
		return bytes.Compare(name, nameAt(a, r, consumerNameAt))
	}, consumerHint)
	return c
}

// DropConsumer removes a consumer with all that it has pending.
func (g Group) DropConsumer(c Consumer) {
	for it := c.PendingFrom(StreamID{}); it.Next(); {
		if g.s.e.Frozen() {
			g.keepPending(it.r)
		}
		g.dequeue(it.r)
		deletePending(g.s.a, &g.block().pending, it.ID())
		g.s.a.Free(it.r)
	}
	c.block().pending.Clear(g.s.a, nil)
	consumers := &g.block().consumers
	at, _ := findName(g.s.a, consumers, consumerNameAt, c.Name())
	consumers.Delete(g.s.a, &at, consumerHint)
	g.s.a.Free(c.r)
}

// IsNil says that there is no consumer.
func (c Consumer) IsNil() bool { return c.r == 0 }

func consumerAt(a *arena.Arena, r arena.Ref) *consumerBlock { return (*consumerBlock)(a.Ptr(r)) }

func (c Consumer) block() *consumerBlock { return consumerAt(c.a, c.r) }

// Name is the name of the consumer.
func (c Consumer) Name() []byte { return nameAt(c.a, c.r, consumerNameAt) }

// Seen is the Unix time in milliseconds at which the consumer last tried to get something.
func (c Consumer) Seen() int64 { return c.block().seenMs }

// SetSeen sets what Seen returns.
func (c Consumer) SetSeen(ms int64) { c.block().seenMs = ms }

// Active is the Unix time in milliseconds at which the consumer last got something, -1 if it never has.
func (c Consumer) Active() int64 { return c.block().activeMs }

// SetActive sets what Active returns.
func (c Consumer) SetActive(ms int64) { c.block().activeMs = ms }

// Len is the number of pending entries that are the consumer's.
func (c Consumer) Len() int { return c.block().pending.Len() }

// Pending is an entry that was delivered to a consumer and not acknowledged. The stream may have lost the entry itself.
type Pending struct {
	a *arena.Arena
	r arena.Ref
}

// IsNil says that there is no such entry.
func (p Pending) IsNil() bool { return p.r == 0 }

// ID is the ID of the entry.
func (p Pending) ID() StreamID { return pendingAt(p.a, p.r).id }

// Delivered is the Unix time in milliseconds of the last delivery, 0 if the entry was released since.
func (p Pending) Delivered() int64 {
	if b := pendingAt(p.a, p.r); b.consumer != 0 {
		return b.deliveredMs
	}
	return 0
}

// Count is the number of deliveries.
func (p Pending) Count() uint64 { return pendingAt(p.a, p.r).count }

// Consumer is the one that the entry was delivered to, nil if it was released since.
func (p Pending) Consumer() Consumer { return Consumer{p.a, pendingAt(p.a, p.r).consumer} }

// Owner is the name of the consumer, empty if there is none.
func (p Pending) Owner() []byte {
	if c := p.Consumer(); !c.IsNil() {
		return c.Name()
	}
	return nil
}

// Pending is the pending entry with an ID, nil if there is none.
func (g Group) Pending(id StreamID) Pending {
	pending := &g.block().pending
	c, ok := pending.Find(g.s.a, id.Ms, comparePending(id))
	if !ok {
		return Pending{}
	}
	return Pending{g.s.a, pending.Ref(g.s.a, &c)}
}

// Deliver notes a delivery of the entry id to a consumer, whether it was pending before or not.
func (g Group) Deliver(id StreamID, to Consumer, ms int64, count uint64) Pending {
	p := g.Pending(id)
	if p.IsNil() {
		return g.addPending(pendingBlock{id, ms, count, to.r})
	}
	if g.s.e.Frozen() {
		g.keepPending(p.r)
	}
	g.dequeue(p.r)
	b := pendingAt(p.a, p.r)
	b.deliveredMs, b.count = ms, count
	if b.consumer != to.r {
		if b.consumer != 0 {
			deletePending(p.a, &consumerAt(p.a, b.consumer).pending, id)
		}
		b.consumer = to.r
		insertPending(p.a, &to.block().pending, p.r)
	}
	g.enqueue(p.r)
	return p
}

// addPending adds a pending entry that is not there yet.
func (g Group) addPending(b pendingBlock) Pending {
	if g.s.e.Frozen() {
		g.settlePending(b.id)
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
		g.keepPending(p.r)
	}
	g.dequeue(p.r)
	id := p.ID()
	if to := p.Consumer(); !to.IsNil() {
		deletePending(p.a, &to.block().pending, id)
	}
	deletePending(p.a, &g.block().pending, id)
	p.a.Free(p.r)
}

// PendingIterator visits pending entries of a group or a consumer, none of which is added or removed meanwhile:
//
//	for it := g.PendingFrom(id); it.Next(); {
//		... it.ID() ...
//	}
type PendingIterator struct {
	Pending
	t     *tree.Tree
	c     tree.Cursor
	begun bool
}

// PendingFrom visits the entries with IDs from id on.
func (g Group) PendingFrom(id StreamID) PendingIterator {
	return pendingFrom(g.s.a, &g.block().pending, id)
}

// PendingFrom visits the entries with IDs from id on.
func (c Consumer) PendingFrom(id StreamID) PendingIterator {
	return pendingFrom(c.a, &c.block().pending, id)
}

func pendingFrom(a *arena.Arena, t *tree.Tree, id StreamID) PendingIterator {
	return PendingIterator{Pending: Pending{a: a}, t: t, c: t.SeekGE(a, id.Ms, comparePending(id))}
}

// Next moves to the next entry and says whether there is one.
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

// LastPending is the last pending entry of a group that has one.
func (g Group) LastPending() Pending {
	pending := &g.block().pending
	c := pending.Last(g.s.a)
	return Pending{g.s.a, pending.Ref(g.s.a, &c)}
}
