package types

import (
	"unsafe"

	"vermilion/internal/base/offheap"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/streampack"
	"vermilion/internal/storage/tree"
)

// freeStream frees about n blocks of a stream and reports whether all are freed. It does not free root, the stream's
// top-level block.
func freeStream(a *arena.Arena, root arena.Ref, n int) (done bool) {
	b := streamRootAt(a, root)
	if !b.packs.FreeStep(a, n, func(it tree.Item) { freeNode(a, it.Ref, masterSize) }) {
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

func newStreamCopy(dstArena, srcArena *arena.Arena, root arena.Ref) arena.Ref {
	src, r := streamRootAt(srcArena, root), NewStream(dstArena)
	dst := streamRootAt(dstArena, r)
	dst.StreamInfo = src.StreamInfo
	dst.iidSeconds = src.iidSeconds
	dst.maxIIDs = src.maxIIDs
	dst.producers = copyProducers(dstArena, srcArena, src.producers)
	return r
}

// copyStream copies the entries and then the groups.
func copyStream(c *IncrementalCopy) (done bool) {
	src, dst := streamRootAt(c.srcArena, c.src.Root), streamRootAt(c.dstArena, c.dst.Root)
	return c.copyItems(&src.packs, &dst.packs, masterHint, func(r arena.Ref) arena.Ref {
		return copyNode(c.dstArena, c.srcArena, r, masterSize)
	}) && c.copyGroups(&src.groups, &dst.groups)
}

// copyGroups continues copying the consumer groups in src to dst, and reports whether the copy is complete. Only the
// last group in dst can be incomplete.
func (c *IncrementalCopy) copyGroups(src, dst *tree.Tree) (done bool) {
	for i := max(dst.Len()-1, 0); i < src.Len(); i++ {
		srcAt := src.AtIndex(c.srcArena, i)
		original := src.Ref(c.srcArena, &srcAt)
		from := groupAt(c.srcArena, original)
		if i == dst.Len() {
			if !c.takeBudget() {
				return false
			}
			r := newNamed(c.dstArena, groupNameAt, nameAt(c.srcArena, original, groupNameAt))
			*groupAt(c.dstArena, r) = groupBlock{
				lastID: from.lastID, entriesRead: from.entriesRead, releaseSeq: from.releaseSeq,
			}
			dst.Append(c.dstArena, tree.Item{Ref: r}, groupHint)
		}
		dstAt := dst.Last(c.dstArena)
		to := groupAt(c.dstArena, dst.Ref(c.dstArena, &dstAt))
		if !c.copyConsumers(from, to) || !c.copyPending(from, to) {
			return false
		}
	}
	return true
}

// copyConsumers continues copying the consumers of a group, without their pending entries.
func (c *IncrementalCopy) copyConsumers(src, dst *groupBlock) (done bool) {
	return c.copyItems(&src.consumers, &dst.consumers, consumerHint, func(original arena.Ref) arena.Ref {
		r := newNamed(c.dstArena, consumerNameAt, nameAt(c.srcArena, original, consumerNameAt))
		from := consumerAt(c.srcArena, original)
		*consumerAt(c.dstArena, r) = consumerBlock{seenMs: from.seenMs, activeMs: from.activeMs}
		return r
	})
}

// copyPending continues copying the pending entries of a group whose consumers have been copied.
func (c *IncrementalCopy) copyPending(src, dst *groupBlock) (done bool) {
	// Consecutive entries usually have the same consumer, so the last lookup is cached.
	var srcConsumer, dstConsumer arena.Ref
	return c.copyItems(&src.pending, &dst.pending, pendingHint, func(original arena.Ref) arena.Ref {
		r := c.dstArena.Alloc(int(unsafe.Sizeof(pendingBlock{})))
		p := pendingAt(c.dstArena, r)
		*p = *pendingAt(c.srcArena, original)
		if p.consumer == 0 { // released by XNACK
			return r
		}
		if p.consumer != srcConsumer {
			name := nameAt(c.srcArena, p.consumer, consumerNameAt)
			at, _ := findName(c.dstArena, &dst.consumers, consumerNameAt, name)
			srcConsumer, dstConsumer = p.consumer, dst.consumers.Ref(c.dstArena, &at)
		}
		p.consumer = dstConsumer
		consumerAt(c.dstArena, dstConsumer).pending.Append(c.dstArena, tree.Item{Ref: r}, pendingHint)
		return r
	})
}

func copyProducers(dstArena, srcArena *arena.Arena, r arena.Ref) arena.Ref {
	if r == 0 {
		return 0
	}
	src, n := producersAt(srcArena, r), dstArena.Alloc(int(unsafe.Sizeof(producersBlock{})))
	dst := producersAt(dstArena, n)
	*dst = producersBlock{added: src.added, duplicates: src.duplicates}
	c := src.producers.First(srcArena)
	dst.producers = tree.Build(dstArena, tree.Plain, src.producers.Len(), func() tree.Item {
		old := src.producers.Ref(srcArena, &c)
		src.producers.Next(srcArena, &c)
		r := newNamed(dstArena, producerNameAt, nameAt(srcArena, old, producerNameAt))
		p := producerBlock{}
		producerAt(srcArena, old).byAge.Walk(srcArena, func(it tree.Item) bool {
			r := newNamed(dstArena, recordIIDAt, nameAt(srcArena, it.Ref, recordIIDAt))
			*recordAt(dstArena, r) = *recordAt(srcArena, it.Ref)
			insertNamed(dstArena, &p.byIID, recordIIDAt, r, recordHint)
			p.byAge.Append(dstArena, tree.Item{Ref: r}, nil)
			return true
		})
		*producerAt(dstArena, r) = p
		return tree.Item{Ref: r}
	}, producerHint)
	return n
}

// streamUsage estimates the size of a stream's non-root blocks in bytes. It measures about numSamples packs (the
// listpacks that hold the entries) and extrapolates.
func streamUsage(a *arena.Arena, root arena.Ref, numSamples int) int {
	b := streamRootAt(a, root)
	n := nodesUsage(a, &b.packs, numSamples) + b.groups.Bytes() + producersUsage(a, b.producers, numSamples)
	b.groups.Walk(a, func(it tree.Item) bool {
		g := groupAt(a, it.Ref)
		n += a.Size(it.Ref) + treeUsage(a, &g.pending, numSamples) + treeUsage(a, &g.consumers, numSamples) +
			g.queue.Bytes()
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
	Compression NodePolicy // as in ListBuilder

	last     StreamID // ID of the last entry loaded so far
	group    Group
	consumer Consumer
}

// NewTempStream returns an empty stream in arena a.
func NewTempStream(a *arena.Arena) TempStream {
	t := newTempEntry(a, entry.Stream, entry.Native, NewStream(a))
	return TempStream{Stream: StreamOf(a, t.holder), tempEntry: t}
}

// AppendPack appends a copy of a pack, which must have passed streampack.Valid. master is the pack's master ID; the
// pack stores the IDs of its entries as offsets from that ID. A pack with only deleted entries is skipped. AppendPack
// returns false if the IDs are not ascending across all packs, or if the pack's entry counts are wrong.
func (t *TempStream) AppendPack(master StreamID, pack []byte) bool {
	if !t.last.Less(master) {
		return false
	}
	root := t.root()
	live, deleted := streampack.Counts(pack)
	before := root.Length
	it := streampack.Entries(pack, master)
	for it.Next() {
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
	if root.Length == before { // skip a pack with only deleted entries; Redis can write one but cannot load it
		return true
	}
	r := t.a.Alloc(masterSize + len(pack))
	*masterAt(t.a, r) = master
	offheap.Move(t.a.View(r, masterSize+len(pack))[masterSize:], pack)
	root.packs.Append(t.a, tree.Item{Ref: r}, masterHint)
	t.nodes().noteAdded(Tail)
	CompressNodes(t.a, t.e, t.Compression, 1)
	return true
}

// Finish sets the stream's metadata after the last pack has been appended. It returns false if lastID is lower than the
// ID of an entry.
func (t *TempStream) Finish(lastID, maxDeleted StreamID, added uint64) bool {
	if lastID.Less(t.last) {
		return false
	}
	t.SetLast(lastID, maxDeleted, added)
	t.updateFirst()
	return true
}

// AddRecord records that a producer added the entry id under the idempotent ID (IID) iid. XADD uses such records to
// detect duplicates.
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
func (t *TempStream) AddGroup(name []byte, last StreamID, entriesRead int64) {
	t.group = t.NewGroup(name, last, entriesRead)
}

// AddPending adds an entry to the current group's PEL. The entry has no consumer until AssignPending is called for it.
func (t *TempStream) AddPending(d Delivery) {
	t.group.addPending(pendingBlock{id: d.ID, deliveredMs: d.DeliveredMs, count: d.Count})
}

// AddConsumer adds a consumer to the current group and makes it the current consumer for AssignPending.
func (t *TempStream) AddConsumer(name []byte, seenMs, activeMs int64) {
	t.consumer = t.group.NewConsumer(name, seenMs)
	t.consumer.SetActive(activeMs)
}

// AssignPending assigns a pending entry to the current consumer. The entry must exist and must have no consumer.
func (t *TempStream) AssignPending(id StreamID) {
	p := t.group.Pending(id)
	pendingAt(t.a, p.r).consumer = t.consumer.r
	insertPending(t.a, &t.consumer.block().pending, p.r)
}

// Release marks a pending entry as released by XNACK. Consumers later claim the released entries in the order in which
// Release was called for them. The entry must exist and must have no consumer.
func (t *TempStream) Release(id StreamID) {
	p := t.group.Pending(id)
	pendingAt(t.a, p.r).deliveredMs = t.group.nextReleaseSeq()
}

// Optional features of streams.
const (
	StreamProducers Features = 1 << iota // an idempotent producer (XADD IDMP) has added an entry at some time
	StreamReleased                       // XNACK has released some pending entries from their consumers
	StreamConsumers                      // some group has a consumer
	StreamSettings                       // the idempotency settings differ from the defaults
)

func streamFeatures(a *arena.Arena, e entry.Entry) (x Features) {
	s := StreamOf(a, e)
	if s.root().producers != 0 {
		x |= StreamProducers
	}
	if s.IdempotencySettings() != DefaultIdempotency {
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
