package types

import (
	"unsafe"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/streampack"
	"vermilion/internal/storage/tree"
)

// freeStream frees about n blocks of a stream and reports whether all are freed. It does not free the root block.
func freeStream(a *arena.Arena, root arena.Ref, n int) (done bool) {
	b := streamRootAt(a, root)
	if !b.packs.FreeStep(a, n, func(it tree.Item) { a.Free(it.Ref) }) {
		return false
	}
	for b.groups.Len() > 0 {
		c := b.groups.Last(a)
		r := b.groups.Ref(a, &c)
		if !freeGroup(a, r, n) {
			return false
		}
		b.groups.Delete(a, &c, groupHint)
		a.Free(r)
	}
	if b.producers != 0 {
		if !freeProducers(a, b.producers, n) {
			return false
		}
		a.Free(b.producers)
		b.producers = 0
	}
	return true
}

// freeGroup frees about n blocks of the group in block r and reports whether all are freed. It does not free r.
func freeGroup(a *arena.Arena, r arena.Ref, n int) (done bool) {
	g := groupAt(a, r)
	return g.queue.FreeStep(a, n, nil) && g.consumers.FreeStep(a, n, func(it tree.Item) {
		consumerAt(a, it.Ref).pending.Clear(a, nil)
		a.Free(it.Ref)
	}) && g.pending.FreeStep(a, n, func(it tree.Item) { a.Free(it.Ref) })
}

// streamFreeEffort returns the approximate number of blocks in a stream.
func streamFreeEffort(a *arena.Arena, root arena.Ref) int {
	b := streamRootAt(a, root)
	n := 1 + b.packs.Len()
	b.groups.Walk(a, func(it tree.Item) bool {
		g := groupAt(a, it.Ref)
		n += 1 + g.pending.Len() + g.consumers.Len()
		return true
	})
	return n
}

func newStreamCopy(into, from *arena.Arena, root arena.Ref) arena.Ref {
	src, r := streamRootAt(from, root), NewStream(into)
	dst := streamRootAt(into, r)
	dst.StreamInfo, dst.seconds, dst.records = src.StreamInfo, src.seconds, src.records
	dst.producers = copyProducers(into, from, src.producers)
	return r
}

// copyStream copies the entries and then the groups. Each group is copied in one step, including its PEL.
func copyStream(c *IncrementalCopy) (done bool) {
	src, dst := streamRootAt(c.from, c.src.Root), streamRootAt(c.into, c.dst.Root)
	return c.copyItems(&src.packs, &dst.packs, masterHint, func(r arena.Ref) arena.Ref {
		return NewPacked(c.into, packBlock(c.from, r))
	}) && c.copyItems(&src.groups, &dst.groups, groupHint, func(r arena.Ref) arena.Ref {
		return copyGroup(c.into, c.from, r)
	})
}

func copyProducers(into, from *arena.Arena, r arena.Ref) arena.Ref {
	if r == 0 {
		return 0
	}
	src, n := producersAt(from, r), into.Alloc(int(unsafe.Sizeof(producersBlock{})))
	dst := producersAt(into, n)
	*dst = producersBlock{added: src.added, duplicates: src.duplicates}
	c := src.producers.First(from)
	dst.producers = tree.Build(into, tree.Plain, src.producers.Len(), func() tree.Item {
		old := src.producers.Ref(from, &c)
		src.producers.Next(from, &c)
		r := newNamed(into, producerNameAt, nameAt(from, old, producerNameAt))
		p := producerBlock{}
		producerAt(from, old).byAge.Walk(from, func(it tree.Item) bool {
			r := newNamed(into, recordIIDAt, nameAt(from, it.Ref, recordIIDAt))
			*recordAt(into, r) = *recordAt(from, it.Ref)
			insertNamed(into, &p.byIID, recordIIDAt, r, recordHint)
			p.byAge.Append(into, tree.Item{Ref: r}, nil)
			return true
		})
		*producerAt(into, r) = p
		return tree.Item{Ref: r}
	}, producerHint)
	return n
}

func copyGroup(into, from *arena.Arena, r arena.Ref) arena.Ref {
	src, n := groupAt(from, r), newNamed(into, groupNameAt, nameAt(from, r, groupNameAt))
	dst := groupAt(into, n)
	*dst = groupBlock{last: src.last, read: src.read, releaseSeq: src.releaseSeq}
	copies := make(map[arena.Ref]arena.Ref, src.consumers.Len())
	c := src.consumers.First(from)
	dst.consumers = tree.Build(into, tree.Plain, src.consumers.Len(), func() tree.Item {
		old := src.consumers.Ref(from, &c)
		src.consumers.Next(from, &c)
		r := newNamed(into, consumerNameAt, nameAt(from, old, consumerNameAt))
		was := consumerAt(from, old)
		*consumerAt(into, r) = consumerBlock{seenMs: was.seenMs, activeMs: was.activeMs}
		copies[old] = r
		return tree.Item{Ref: r}
	}, consumerHint)
	c = src.pending.First(from)
	dst.pending = tree.Build(into, tree.Plain, src.pending.Len(), func() tree.Item {
		p := *pendingAt(from, src.pending.Ref(from, &c))
		src.pending.Next(from, &c)
		p.consumer = copies[p.consumer] // a released entry maps to 0
		r := into.Alloc(int(unsafe.Sizeof(p)))
		*pendingAt(into, r) = p
		if p.consumer != 0 {
			consumerAt(into, p.consumer).pending.Append(into, tree.Item{Ref: r}, pendingHint)
		}
		return tree.Item{Ref: r}
	}, pendingHint)
	return n
}

// streamUsage estimates the size of a stream's non-root blocks in bytes, measuring about samples packs.
func streamUsage(a *arena.Arena, root arena.Ref, samples int) int {
	b := streamRootAt(a, root)
	n := treeUsage(a, &b.packs, samples) + b.groups.Bytes() + producersUsage(a, b.producers, samples)
	b.groups.Walk(a, func(it tree.Item) bool {
		g := groupAt(a, it.Ref)
		n += a.Size(it.Ref) + treeUsage(a, &g.pending, samples) + treeUsage(a, &g.consumers, samples) + g.queue.Bytes()
		g.consumers.Walk(a, func(it tree.Item) bool {
			n += consumerAt(a, it.Ref).pending.Bytes()
			return true
		})
		return true
	})
	return n
}

// TempStream is a stream that is being loaded from an RDB file and that no key owns yet. The caller must call Take or
// Free.
type TempStream struct {
	Stream
	tempEntry
	last     StreamID // ID of the last entry loaded so far
	group    Group
	consumer Consumer
}

// NewTempStream returns an empty stream in arena a.
func NewTempStream(a *arena.Arena) TempStream {
	t := newTempEntry(a, entry.Stream, entry.Native, NewStream(a))
	return TempStream{Stream: StreamOf(a, t.at), tempEntry: t}
}

// AppendPack appends a copy of a pack that has passed streampack.Valid. A pack with only deleted entries is skipped.
// AppendPack returns false if the IDs are not ascending across all packs, or if the pack's entry counts are wrong.
func (t *TempStream) AppendPack(master StreamID, pack []byte) bool {
	if !t.last.Less(master) {
		return false
	}
	root := t.root()
	live, deleted := streampack.Counts(pack)
	before := root.Length
	for it := streampack.Entries(pack, master); it.Next(); {
		if it.ID.Less(master) || !t.last.Less(it.ID) {
			return false
		}
		t.last = it.ID
		if it.Deleted {
			deleted--
		} else {
			live--
			root.Length++
		}
	}
	if live != 0 || deleted != 0 {
		return false
	}
	if root.Length == before { // Redis can write such packs but refuses to load them
		return true
	}
	r := t.a.Alloc(masterSize + len(pack))
	*masterAt(t.a, r) = master
	copy(t.a.View(r, masterSize+len(pack))[masterSize:], pack)
	root.packs.Append(t.a, tree.Item{Ref: r}, masterHint)
	return true
}

// Finish sets the stream's metadata after the last pack has been appended. It returns false if last is lower than the
// ID of an entry.
func (t *TempStream) Finish(last, maxDeleted StreamID, added uint64) bool {
	if last.Less(t.last) {
		return false
	}
	t.SetLast(last, maxDeleted, added)
	t.updateFirst()
	return true
}

// AddRecord adds the IID record of an idempotent producer.
func (t *TempStream) AddRecord(producer, iid []byte, id StreamID) {
	t.putRecord(t.Stream.producers(), producer, iid, id)
}

// SetIdempotencyCounts sets the lifetime counters of entries added with an IID and of detected duplicates.
func (t *TempStream) SetIdempotencyCounts(added, duplicates uint64) {
	if added != 0 || duplicates != 0 {
		all := t.Stream.producers()
		all.added, all.duplicates = added, duplicates
	}
}

// AddGroup adds a consumer group and makes it the current group for the following calls.
func (t *TempStream) AddGroup(name []byte, last StreamID, read int64) {
	t.group = t.NewGroup(name, last, read)
}

// AddPending adds an entry to the current group's PEL. The entry counts as released until Own assigns it to a consumer.
func (t *TempStream) AddPending(d Delivery) {
	t.group.addPending(pendingBlock{id: d.ID, deliveredMs: d.DeliveredMs, count: d.Count})
}

// AddConsumer adds a consumer to the current group and makes it the current consumer for Own.
func (t *TempStream) AddConsumer(name []byte, seenMs, activeMs int64) {
	t.consumer = t.group.NewConsumer(name, seenMs)
	t.consumer.SetActive(activeMs)
}

// Own assigns a pending entry to the current consumer. The entry must exist and must have no consumer.
func (t *TempStream) Own(id StreamID) {
	p := t.group.Pending(id)
	pendingAt(t.a, p.r).consumer = t.consumer.r
	insertPending(t.a, &t.consumer.block().pending, p.r)
}

// Release marks a pending entry as released. The order of the calls is the claim order. The entry must exist and must
// have no consumer.
func (t *TempStream) Release(id StreamID) {
	p := t.group.Pending(id)
	pendingAt(t.a, p.r).deliveredMs = t.group.nextReleaseSeq()
}

// Optional features of streams.
const (
	StreamProducers Features = 1 << iota // an idempotent producer has been recorded at some time
	StreamReleased                       // some pending entries have no consumer
	StreamConsumers                      // some group has a consumer
	StreamSettings                       // the idempotency settings differ from the defaults
)

func streamFeatures(a *arena.Arena, e entry.Entry) (x Features) {
	s := StreamOf(a, e)
	if s.root().producers != 0 {
		x |= StreamProducers
	}
	if s.IdempotencySettings() != (IdempotencySettings{Seconds: 100, Entries: 100}) { // Redis's defaults
		x |= StreamSettings
	}
	s.EachGroup(func(g Group) {
		if g.Released() > 0 {
			x |= StreamReleased
		}
		if g.Consumers() > 0 {
			x |= StreamConsumers
		}
	})
	return x
}
