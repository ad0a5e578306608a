package migrate

import (
	"encoding/binary"
	"hash/maphash"
	"math"

	"vermilion/internal/base/num"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/storage/intset"
	"vermilion/internal/storage/listpack"
	"vermilion/internal/storage/streampack"
)

// digest is an rdb.Visitor that hashes the logical content of a value, independent of its encoding. It ignores metadata
// that older versions lack, such as field expiration times and a stream's entries-added counter.
type digest struct {
	kind  rdb.Kind
	sum   uint64
	group uint64 // hash of the current consumer group
	owner uint64 // hash of the current consumer, which owns the pending entries that follow
}

var digestSeed = maphash.MakeSeed()

// digestOf hashes a value and its kind. readValue passes the value to a visitor.
func digestOf(kind rdb.Kind, readValue func(rdb.Visitor) error) (uint64, error) {
	d := digest{kind: kind, sum: uint64(kind)}
	err := readValue(&d)
	return d.sum, err
}

// hashParts hashes a sequence of byte strings.
func hashParts(parts ...[]byte) uint64 {
	var h maphash.Hash
	h.SetSeed(digestSeed)
	for _, p := range parts {
		h.Write(binary.LittleEndian.AppendUint64(nil, uint64(len(p))))
		h.Write(p)
	}
	return h.Sum64()
}

func uint64Bytes(n uint64) []byte { return binary.LittleEndian.AppendUint64(nil, n) }

// addOrdered adds an element whose position matters, such as a list element.
func (d *digest) addOrdered(parts ...[]byte) {
	d.sum = hashParts(uint64Bytes(d.sum), uint64Bytes(hashParts(parts...)))
}

// addUnordered adds an element whose position does not matter, such as a set member.
func (d *digest) addUnordered(parts ...[]byte) { d.sum += hashParts(parts...) }

// Text implements rdb.Visitor.
func (d *digest) Text(b []byte) error { d.addOrdered(b); return nil }

// Listpack implements rdb.Visitor.
func (d *digest) Listpack(pack []byte) error {
	var digits [2][20]byte
	for pos := listpack.First(pack); pos != listpack.End; pos = listpack.Next(pack, pos) {
		first := listpack.GetBytes(pack, pos, digits[0][:])
		switch d.kind {
		case rdb.KindList:
			d.addOrdered(first)
			continue
		case rdb.KindSet:
			d.addUnordered(first)
			continue
		}
		pos = listpack.Next(pack, pos)
		second := listpack.GetBytes(pack, pos, digits[1][:])
		if d.kind == rdb.KindHash {
			d.addUnordered(first, second)
			continue
		}
		score, _ := num.ParseFloat(second) // a sorted set's listpack always has a valid score here
		d.Member(first, score)
	}
	return nil
}

// ExpiringPack implements rdb.Visitor.
func (d *digest) ExpiringPack(pack []byte) error { return rdb.EachExpiring(pack, d.Field) }

// Intset implements rdb.Visitor.
func (d *digest) Intset(set []byte) error {
	for i := range intset.Len(set) {
		d.addUnordered(num.AppendInt(nil, intset.Get(set, i)))
	}
	return nil
}

// Elements implements rdb.Visitor.
func (d *digest) Elements(int) error { return nil }

// Element implements rdb.Visitor.
func (d *digest) Element(b []byte) error {
	if d.kind == rdb.KindList {
		d.addOrdered(b)
	} else {
		d.addUnordered(b)
	}
	return nil
}

// Member implements rdb.Visitor.
func (d *digest) Member(member []byte, score float64) error {
	d.addUnordered(member, uint64Bytes(math.Float64bits(score+0))) // adding 0 turns -0 into 0
	return nil
}

// Field implements rdb.Visitor.
func (d *digest) Field(name, value []byte, _ int64) error {
	if d.kind == rdb.KindSet {
		return d.Element(name)
	}
	d.addUnordered(name, value)
	return nil
}

// Module implements rdb.Visitor.
func (d *digest) Module(m *rdb.Module) error {
	name, _ := m.Type()
	d.addOrdered([]byte(name))
	for i := 0; ; i++ {
		part, ok, err := m.Next()
		if !ok {
			return err
		}
		if name == "TopK-TYPE" && i == topKHeapField {
			d.addTopKHeap(part)
		} else {
			d.addOrdered(part)
		}
	}
}

// topKHeapField is the index of the heap among the fields of a Top-K sketch.
const topKHeapField = 5

// addTopKHeap adds the fingerprint and the count of each slot. The rest of a slot includes a memory address, which
// differs between servers.
func (d *digest) addTopKHeap(heap []byte) {
	const slotSize, countOffset = 24, 16
	for ; len(heap) >= slotSize; heap = heap[slotSize:] {
		d.addOrdered(heap[:4], heap[countOffset:countOffset+4])
	}
}

// ArrayLast implements rdb.Visitor.
func (d *digest) ArrayLast(i uint64) error { d.addUnordered(uint64Bytes(i)); return nil }

// ArrayValue implements rdb.Visitor.
func (d *digest) ArrayValue(i uint64, value []byte) error {
	d.addUnordered(uint64Bytes(i), value)
	return nil
}

// StreamPack implements rdb.Visitor.
func (d *digest) StreamPack(master rdb.StreamID, pack []byte) error {
	it := streampack.Entries(pack, master)
	for it.Next() {
		if it.Deleted {
			continue
		}
		d.addOrdered(it.ID.AppendText(nil))
		p := it.Pairs()
		for p.Next() {
			d.addOrdered(p.Name(), p.Value())
		}
	}
	return nil
}

// StreamInfo implements rdb.Visitor.
func (d *digest) StreamInfo(i rdb.StreamInfo) error { d.addOrdered(i.Last.AppendText(nil)); return nil }

// StreamGroup implements rdb.Visitor.
func (d *digest) StreamGroup(g rdb.StreamGroup) error {
	d.group = hashParts(g.Name)
	d.addUnordered(g.Name, g.Last.AppendText(nil))
	return nil
}

// StreamPending implements rdb.Visitor.
func (d *digest) StreamPending(id rdb.StreamID, _ int64, count uint64) error {
	d.addUnordered(uint64Bytes(d.group), id.AppendText(nil), uint64Bytes(count))
	return nil
}

// StreamConsumer implements rdb.Visitor.
func (d *digest) StreamConsumer(c rdb.StreamConsumer) error {
	d.owner = hashParts(uint64Bytes(d.group), c.Name)
	return nil
}

// StreamOwned implements rdb.Visitor.
func (d *digest) StreamOwned(id rdb.StreamID) error {
	d.addUnordered(uint64Bytes(d.owner), id.AppendText(nil))
	return nil
}

// StreamReleased implements rdb.Visitor.
func (d *digest) StreamReleased(id rdb.StreamID) error {
	d.addUnordered(uint64Bytes(d.group), id.AppendText(nil))
	return nil
}

// StreamIdempotency implements rdb.Visitor. The idempotency state is ignored, because it expires on its own.
func (d *digest) StreamIdempotency(rdb.StreamIdempotency) error { return nil }
