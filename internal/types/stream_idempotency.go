package types

import (
	"bytes"
	"math"
	"unsafe"

	"vermilion/internal/base/radix"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/tree"
)

// With XADD IDMP, a producer tags each entry with an idempotent ID (IID), and retries with the same IID if it gets no
// reply. XADD then returns the ID of the existing entry instead of adding a duplicate. To detect duplicates, the stream
// keeps a record for each of a producer's most recent IIDs, for a limited time. A record maps the IID to the entry's
// ID. A stream without idempotent producers stores only the IdempotencySettings.

// IdempotencySettings limits the IID records that a stream retains.
type IdempotencySettings struct {
	Seconds int // retention time
	Entries int // maximum number of records per producer
}

// DefaultIdempotency holds Redis's default settings.
var DefaultIdempotency = IdempotencySettings{Seconds: 100, Entries: 100}

// Idempotency is a copy of a stream's idempotency settings, counters and records.
type Idempotency struct {
	IdempotencySettings
	Added      uint64 // number of entries ever added with an IID
	Duplicates uint64 // number of duplicates ever detected
	Producers  []Producer
}

// Producer holds the IID records of one producer, oldest first.
type Producer struct {
	Name    []byte
	Records []ProducerRecord
}

// ProducerRecord maps an IID to the entry that was added with it.
type ProducerRecord struct {
	IID     []byte // the idempotent ID
	ID      StreamID
	Deleted bool // the entry is no longer in the stream
}

// producersBlock is the top-level block of a stream's idempotency state.
type producersBlock struct {
	producers  tree.Tree // one producerBlock per producer, ordered by name
	added      uint64
	duplicates uint64
}

// producerBlock is the header of a producer's block. Its two trees index the same records.
type producerBlock struct {
	byIID tree.Tree
	byAge tree.Tree // in insertion order
}

// recordBlock is the header of a record's block. The IID follows the header.
type recordBlock struct{ id StreamID }

const (
	producerNameAt = int(unsafe.Sizeof(producerBlock{}))
	recordIIDAt    = int(unsafe.Sizeof(recordBlock{}))
)

func producersAt(a *arena.Arena, r arena.Ref) *producersBlock { return (*producersBlock)(a.Ptr(r)) }
func producerAt(a *arena.Arena, r arena.Ref) *producerBlock   { return (*producerBlock)(a.Ptr(r)) }
func recordAt(a *arena.Arena, r arena.Ref) *recordBlock       { return (*recordBlock)(a.Ptr(r)) }

// producerHint returns the key prefix that a tree caches for a producer (see tree.Hint): the first bytes of its name.
func producerHint(a *arena.Arena, r arena.Ref) uint64 {
	return radix.Prefix(nameAt(a, r, producerNameAt))
}

// recordHint is like producerHint, for the IID of a record.
func recordHint(a *arena.Arena, r arena.Ref) uint64 { return radix.Prefix(nameAt(a, r, recordIIDAt)) }

// insertNamed inserts block r, whose name is at offset off, into a tree that is ordered by name.
func insertNamed(a *arena.Arena, t *tree.Tree, off int, r arena.Ref, hint tree.Hint) {
	t.Insert(a, tree.Item{Ref: r}, compareName(off, nameAt(a, r, off)), hint)
}

// IdempotencySettings returns the stream's idempotency settings.
func (s Stream) IdempotencySettings() IdempotencySettings {
	root := s.root()
	return IdempotencySettings{int(root.iidSeconds), int(root.maxIIDs)}
}

// SetIdempotency changes the settings and discards all IID records.
func (s Stream) SetIdempotency(i IdempotencySettings) {
	s.preserveIdempotency()
	root := s.root()
	root.iidSeconds, root.maxIIDs = uint32(i.Seconds), uint32(i.Entries)
	if root.producers != 0 {
		for !freeProducers(s.a, root.producers, 1<<30) {
		}
	}
}

// recordExpired reports whether the record for the entry with the given ID is past the retention time at nowMs.
func (s Stream) recordExpired(id StreamID, nowMs int64) bool {
	return id.Ms <= uint64(max(nowMs-int64(s.root().iidSeconds)*1000, 0))
}

// LookupIID returns the ID of the entry that the producer added with iid. ok is false if there is no record or if the
// record has expired at nowMs, a Unix time in milliseconds.
func (s Stream) LookupIID(producer, iid []byte, nowMs int64) (id StreamID, ok bool) {
	_, r := s.findRecord(producer, iid)
	if r == 0 || s.recordExpired(recordAt(s.a, r).id, nowMs) {
		return id, false
	}
	return recordAt(s.a, r).id, true
}

// findRecord returns the blocks of a producer and of its record for iid. A missing block is returned as 0.
func (s Stream) findRecord(producer, iid []byte) (p, r arena.Ref) {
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

// CountDuplicate increments the counter of entries that were rejected because LookupIID found them.
func (s Stream) CountDuplicate() {
	s.preserveIdempotency()
	s.producers().duplicates++
}

// producers returns the stream's idempotency state, allocating it on first use.
func (s Stream) producers() *producersBlock {
	root := s.root()
	if root.producers == 0 {
		r := s.a.Alloc(int(unsafe.Sizeof(producersBlock{})))
		*producersAt(s.a, r) = producersBlock{}
		root.producers = r
	}
	return producersAt(s.a, root.producers)
}

// RecordIID records that the producer used iid to add the entry with the given ID. It also evicts records that exceed
// the per-producer limit or that have expired. The time in id serves as the clock, so that replicas evict the same
// records.
func (s Stream) RecordIID(producer, iid []byte, id StreamID) {
	s.preserveIdempotency()
	state := s.producers()
	state.added++
	s.putRecord(state, producer, iid, id)
	s.evictRecords(state, producer, int64(min(id.Ms, math.MaxInt64)))
}

// putRecord adds a record, or updates the entry ID of an existing record.
func (s Stream) putRecord(state *producersBlock, producer, iid []byte, id StreamID) {
	p, r := s.findRecord(producer, iid)
	if r != 0 {
		recordAt(s.a, r).id = id
		return
	}
	if p == 0 {
		p = newNamed(s.a, producerNameAt, producer)
		*producerAt(s.a, p) = producerBlock{}
		insertNamed(s.a, &state.producers, producerNameAt, p, producerHint)
	}
	r = newNamed(s.a, recordIIDAt, iid)
	recordAt(s.a, r).id = id
	insertNamed(s.a, &producerAt(s.a, p).byIID, recordIIDAt, r, recordHint)
	producerAt(s.a, p).byAge.Append(s.a, tree.Item{Ref: r}, nil)
}

// evictRecords removes the expired and excess records of the given producer and of the next few producers. Visiting
// other producers ensures that records of inactive producers are eventually removed too.
func (s Stream) evictRecords(state *producersBlock, producer []byte, nowMs int64) {
	const producersPerCall = 3
	c, _ := findName(s.a, &state.producers, producerNameAt, producer)
	for range producersPerCall {
		if state.producers.AtEnd(s.a, &c) {
			c = state.producers.First(s.a)
		}
		if state.producers.Len() == 0 {
			return
		}
		r := state.producers.Ref(s.a, &c)
		p := producerAt(s.a, r)
		for p.byAge.Len() > 0 {
			oldest := recordAt(s.a, oldestRecord(s.a, p)).id
			if p.byAge.Len() <= int(s.root().maxIIDs) && !s.recordExpired(oldest, nowMs) {
				break
			}
			dropOldest(s.a, p)
		}
		if p.byAge.Len() > 0 {
			state.producers.Next(s.a, &c)
			continue
		}
		state.producers.Delete(s.a, &c, producerHint)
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

// IdempotencyCounts returns the number of records that have not expired at nowMs, and the number of producers that have
// such records. It also returns the lifetime counts of added entries and of duplicates.
func (s Stream) IdempotencyCounts(nowMs int64) (producers, records int, added, duplicates uint64) {
	if s.root().producers == 0 {
		return 0, 0, 0, 0
	}
	state := producersAt(s.a, s.root().producers)
	state.producers.Walk(s.a, func(it tree.Item) bool {
		p, n := producerAt(s.a, it.Ref), 0
		// count the expired records; they come first, and usually there are none
		p.byAge.Walk(s.a, func(it tree.Item) bool {
			if !s.recordExpired(recordAt(s.a, it.Ref).id, nowMs) {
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
	return producers, records, state.added, state.duplicates
}

// idempotencyOf returns a copy of a stream's idempotency state.
func idempotencyOf(a *arena.Arena, root *streamRoot) Idempotency {
	i := Idempotency{IdempotencySettings: IdempotencySettings{int(root.iidSeconds), int(root.maxIIDs)}}
	if root.producers == 0 {
		return i
	}
	state := producersAt(a, root.producers)
	i.Added, i.Duplicates = state.added, state.duplicates
	state.producers.Walk(a, func(it tree.Item) bool {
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

// freeProducers frees about n blocks of the idempotency state in block r and reports whether all are freed. It does not
// free r.
func freeProducers(a *arena.Arena, r arena.Ref, n int) (done bool) {
	state := producersAt(a, r)
	for state.producers.Len() > 0 {
		c := state.producers.Last(a)
		p := state.producers.Ref(a, &c)
		b := producerAt(a, p)
		if !b.byIID.FreeStep(a, n, nil) || !b.byAge.FreeStep(a, n, func(it tree.Item) { a.Free(it.Ref) }) {
			return false
		}
		state.producers.Delete(a, &c, producerHint)
		a.Free(p)
	}
	return true
}

// producersUsage returns the size of a stream's idempotency state in bytes.
func producersUsage(a *arena.Arena, r arena.Ref, numSamples int) int {
	if r == 0 {
		return 0
	}
	state := producersAt(a, r)
	n := a.Size(r) + state.producers.Bytes()
	state.producers.Walk(a, func(it tree.Item) bool {
		p := producerAt(a, it.Ref)
		n += a.Size(it.Ref) + p.byIID.Bytes() + treeUsage(a, &p.byAge, numSamples)
		return true
	})
	return n
}
