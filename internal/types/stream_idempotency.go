package types

import (
	"bytes"
	"unsafe"

	"vermilion/internal/base/radix"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/tree"
)

// A producer that does not know whether its entry has arrived sends it again with the same idempotent ID, and the
// stream answers with the entry that it has. For that it remembers, for each producer, the last IDs and their entries,
// for some time. A stream that no producer has used so has no more than the settings.

// IdempotencySettings say what a stream remembers.
type IdempotencySettings struct {
	Seconds int // for how long
	Entries int // of each producer
}

// Idempotency is the settings, what is remembered, and what has been.
type Idempotency struct {
	IdempotencySettings
	Added      uint64 // entries ever added with an idempotent ID
	Duplicates uint64 // that were answered with an entry
	Producers  []Producer
}

// Producer is what a stream remembers of a producer, the oldest record first.
type Producer struct {
	Name    []byte
	Records []ProducerRecord
}

// ProducerRecord is an entry that a producer has added.
type ProducerRecord struct {
	IID  []byte // the idempotent ID
	ID   StreamID
	Lost bool // the stream has the entry no more
}

// producersBlock is what a stream has of all producers.
type producersBlock struct {
	producers  tree.Tree // producerBlocks by name
	added      uint64
	duplicates uint64
}

// producerBlock is a producer. Its records are in two trees.
type producerBlock struct {
	byIID tree.Tree
	byAge tree.Tree // as they came
}

// recordBlock is a record, with the idempotent ID behind it.
type recordBlock struct{ id StreamID }

const (
	producerNameAt = int(unsafe.Sizeof(producerBlock{}))
	recordIIDAt    = int(unsafe.Sizeof(recordBlock{}))
)

func producersAt(a *arena.Arena, r arena.Ref) *producersBlock { return (*producersBlock)(a.Ptr(r)) }
func producerAt(a *arena.Arena, r arena.Ref) *producerBlock   { return (*producerBlock)(a.Ptr(r)) }
func recordAt(a *arena.Arena, r arena.Ref) *recordBlock       { return (*recordBlock)(a.Ptr(r)) }

func producerHint(a *arena.Arena, r arena.Ref) uint64 {
	return radix.Head(nameAt(a, r, producerNameAt))
}
func recordHint(a *arena.Arena, r arena.Ref) uint64 { return radix.Head(nameAt(a, r, recordIIDAt)) }

// insertNamed puts block r, whose name is at off, into a tree by name.
func insertNamed(a *arena.Arena, t *tree.Tree, off int, r arena.Ref, hint tree.Hint) {
	t.Insert(a, tree.Item{Ref: r}, compareName(off, nameAt(a, r, off)), hint)
}

// IdempotencySettings is what the stream was told to remember.
func (s Stream) IdempotencySettings() IdempotencySettings {
	root := s.root()
	return IdempotencySettings{int(root.seconds), int(root.records)}
}

// SetIdempotency changes the settings, after which nothing is remembered.
func (s Stream) SetIdempotency(i IdempotencySettings) {
	s.keepProducers()
	root := s.root()
	root.seconds, root.records = uint32(i.Seconds), uint32(i.Entries)
	if root.producers != 0 {
		for !freeProducers(s.a, root.producers, 1<<30) {
		}
	}
}

// forgotten says whether an entry is too old to be remembered at a Unix time in milliseconds.
func (s Stream) forgotten(id StreamID, now int64) bool {
	return id.Ms <= uint64(max(now-int64(s.root().seconds)*1000, 0))
}

// Recorded is the entry that a producer has added with an idempotent ID, if the stream remembers it at the time now.
func (s Stream) Recorded(producer, iid []byte, now int64) (id StreamID, ok bool) {
	_, r := s.record(producer, iid)
	if r == 0 || s.forgotten(recordAt(s.a, r).id, now) {
		return id, false
	}
	return recordAt(s.a, r).id, true
}

// record looks for a producer and its record; each is 0 if it is not there.
func (s Stream) record(producer, iid []byte) (p, r arena.Ref) {
	root := s.root()
	if root.producers == 0 {
		return 0, 0
	}
	producers := &producersAt(s.a, root.producers).producers
	c, ok := findName(s.a, producers, producerNameAt, producer)
	if !ok {
		return 0, 0
	}
	p = producers.Ref(s.a, &c)
	records := &producerAt(s.a, p).byIID
	if c, ok = findName(s.a, records, recordIIDAt, iid); ok {
		r = records.Ref(s.a, &c)
	}
	return p, r
}

// Repeated counts an entry that was not added because it was Recorded.
func (s Stream) Repeated() {
	s.keepProducers()
	s.producers().duplicates++
}

// producers is what the stream has of producers, which begins when it is asked for.
func (s Stream) producers() *producersBlock {
	root := s.root()
	if root.producers == 0 {
		r := s.a.Alloc(int(unsafe.Sizeof(producersBlock{})))
		*producersAt(s.a, r) = producersBlock{}
		root.producers = r
	}
	return producersAt(s.a, root.producers)
}

// Record remembers that a producer has added an entry with an idempotent ID, and forgets what is too old at the time
// now, or too much.
func (s Stream) Record(producer, iid []byte, id StreamID, now int64) {
	s.keepProducers()
	all := s.producers()
	all.added++
	s.remember(all, producer, iid, id)
	s.forget(all, producer, now)
}

// remember adds a record, or changes the entry of one that is there.
func (s Stream) remember(all *producersBlock, producer, iid []byte, id StreamID) {
	p, r := s.record(producer, iid)
	if r != 0 {
		recordAt(s.a, r).id = id
		return
	}
	if p == 0 {
		p = newNamed(s.a, producerNameAt, producer)
		*producerAt(s.a, p) = producerBlock{}
		insertNamed(s.a, &all.producers, producerNameAt, p, producerHint)
	}
	r = newNamed(s.a, recordIIDAt, iid)
	recordAt(s.a, r).id = id
	insertNamed(s.a, &producerAt(s.a, p).byIID, recordIIDAt, r, recordHint)
	producerAt(s.a, p).byAge.Append(s.a, tree.Item{Ref: r}, nil)
}

// forget forgets what is too old, or too much, of a producer and of some that follow it: so none stays for ever while
// others go on.
func (s Stream) forget(all *producersBlock, producer []byte, now int64) {
	const some = 3
	c, _ := findName(s.a, &all.producers, producerNameAt, producer)
	for range some {
		if all.producers.AtEnd(s.a, &c) {
			c = all.producers.First(s.a)
		}
		if all.producers.Len() == 0 {
			return
		}
		r := all.producers.Ref(s.a, &c)
		p := producerAt(s.a, r)
		for p.byAge.Len() > 0 {
			oldest := recordAt(s.a, oldestRecord(s.a, p)).id
			if p.byAge.Len() <= int(s.root().records) && !s.forgotten(oldest, now) {
				break
			}
			dropOldest(s.a, p)
		}
		if p.byAge.Len() > 0 {
			all.producers.Next(s.a, &c)
			continue
		}
		all.producers.Delete(s.a, &c, producerHint)
		s.a.Free(r)
	}
}

func oldestRecord(a *arena.Arena, p *producerBlock) arena.Ref {
	c := p.byAge.First(a)
	return p.byAge.Ref(a, &c)
}

func dropOldest(a *arena.Arena, p *producerBlock) {
	c := p.byAge.First(a)
	r := p.byAge.Ref(a, &c)
	p.byAge.Delete(a, &c, nil)
	c, _ = findName(a, &p.byIID, recordIIDAt, nameAt(a, r, recordIIDAt))
	p.byIID.Delete(a, &c, recordHint)
	a.Free(r)
}

// IdempotencyCounts is how much a stream remembers at the time now, and what has been.
func (s Stream) IdempotencyCounts(now int64) (producers, records int, added, duplicates uint64) {
	if s.root().producers == 0 {
		return 0, 0, 0, 0
	}
	all := producersAt(s.a, s.root().producers)
	all.producers.Walk(s.a, func(it tree.Item) bool {
		p, n := producerAt(s.a, it.Ref), 0
		p.byAge.Walk(s.a, func(it tree.Item) bool { // most often the first one is young enough
			if !s.forgotten(recordAt(s.a, it.Ref).id, now) {
				return false
			}
			n++
			return true
		})
		if n < p.byAge.Len() {
			producers++
			records += p.byAge.Len() - n
		}
		return true
	})
	return producers, records, all.added, all.duplicates
}

// idempotencyOf returns all that a stream remembers of its producers.
func idempotencyOf(a *arena.Arena, root *streamRoot) Idempotency {
	i := Idempotency{IdempotencySettings: IdempotencySettings{int(root.seconds), int(root.records)}}
	if root.producers == 0 {
		return i
	}
	all := producersAt(a, root.producers)
	i.Added, i.Duplicates = all.added, all.duplicates
	all.producers.Walk(a, func(it tree.Item) bool {
		p := Producer{Name: bytes.Clone(nameAt(a, it.Ref, producerNameAt))}
		producerAt(a, it.Ref).byAge.Walk(a, func(it tree.Item) bool {
			id, iid := recordAt(a, it.Ref).id, bytes.Clone(nameAt(a, it.Ref, recordIIDAt))
			p.Records = append(p.Records, ProducerRecord{iid, id, !hasEntry(a, root, id)})
			return true
		})
		i.Producers = append(i.Producers, p)
		return true
	})
	return i
}

// freeProducers frees about n blocks of what a stream has of producers, but not the block r, and says whether that was
// all.
func freeProducers(a *arena.Arena, r arena.Ref, n int) (done bool) {
	all := producersAt(a, r)
	for all.producers.Len() > 0 {
		c := all.producers.Last(a)
		p := all.producers.Ref(a, &c)
		b := producerAt(a, p)
		if !b.byIID.FreeStep(a, n, nil) || !b.byAge.FreeStep(a, n, func(it tree.Item) { a.Free(it.Ref) }) {
			return false
		}
		all.producers.Delete(a, &c, producerHint)
		a.Free(p)
	}
	return true
}

// producersUsage is the size of what a stream has of producers.
func producersUsage(a *arena.Arena, r arena.Ref, samples int) int {
	if r == 0 {
		return 0
	}
	all := producersAt(a, r)
	n := a.Size(r) + all.producers.Bytes()
	all.producers.Walk(a, func(it tree.Item) bool {
		p := producerAt(a, it.Ref)
		n += a.Size(it.Ref) + p.byIID.Bytes() + treeUsage(a, &p.byAge, samples)
		return true
	})
	return n
}
