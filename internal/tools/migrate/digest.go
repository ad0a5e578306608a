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

// digest is a number that two values have in common only if they are equal to a client, whatever their encodings. It is
// a rdb.Visitor. What older versions do not know, such as when a field expires or how many entries a stream has had,
// does not count.
type digest struct {
	kind  rdb.Kind
	sum   uint64
	group uint64 // the digest of a stream's group
	owner uint64 // the digest of the group's consumer that the next entries belong to
}

var digestSeed = maphash.MakeSeed()

// digestOf returns the digest of what read decodes, and its kind.
func digestOf(kind rdb.Kind, read func(rdb.Visitor) error) (uint64, error) {
	d := digest{kind: kind, sum: uint64(kind)}
	err := read(&d)
	return d.sum, err
}

// together is the digest of parts in their order.
func together(parts ...[]byte) uint64 {
	var h maphash.Hash
	h.SetSeed(digestSeed)
	for _, p := range parts {
		h.Write(binary.LittleEndian.AppendUint64(nil, uint64(len(p))))
		h.Write(p)
	}
	return h.Sum64()
}

func number(n uint64) []byte { return binary.LittleEndian.AppendUint64(nil, n) }

// next adds what has a place in an order, as elements of lists.
func (d *digest) next(parts ...[]byte) { d.sum = together(number(d.sum), number(together(parts...))) }

// any adds what has none.
func (d *digest) any(parts ...[]byte) { d.sum += together(parts...) }

// Text implements rdb.Visitor.
func (d *digest) Text(b []byte) error { d.next(b); return nil }

// Listpack implements rdb.Visitor.
func (d *digest) Listpack(pack []byte) error {
	var digits [2][20]byte
	for pos := listpack.First(pack); pos != listpack.End; pos = listpack.Next(pack, pos) {
		first := listpack.GetBytes(pack, pos, digits[0][:])
		switch d.kind {
		case rdb.KindList:
			d.next(first)
			continue
		case rdb.KindSet:
			d.any(first)
			continue
		}
		pos = listpack.Next(pack, pos)
		second := listpack.GetBytes(pack, pos, digits[1][:])
		if d.kind == rdb.KindHash {
			d.any(first, second)
			continue
		}
		score, _ := num.ParseFloat(second) // a listpack of a sorted set has numbers there
		d.Member(first, score)
	}
	return nil
}

// ExpiringPack implements rdb.Visitor.
func (d *digest) ExpiringPack(pack []byte) error { return rdb.EachExpiring(pack, d.Field) }

// Intset implements rdb.Visitor.
func (d *digest) Intset(set []byte) error {
	for i := range intset.Len(set) {
		d.any(num.AppendInt(nil, intset.Get(set, i)))
	}
	return nil
}

// Elements implements rdb.Visitor.
func (d *digest) Elements(int) error { return nil }

// Element implements rdb.Visitor.
func (d *digest) Element(b []byte) error {
	if d.kind == rdb.KindList {
		d.next(b)
	} else {
		d.any(b)
	}
	return nil
}

// Member implements rdb.Visitor.
func (d *digest) Member(member []byte, score float64) error {
	d.any(member, number(math.Float64bits(score+0))) // -0 is 0
	return nil
}

// Field implements rdb.Visitor.
func (d *digest) Field(name, value []byte, _ int64) error {
	if d.kind == rdb.KindSet {
		return d.Element(name)
	}
	d.any(name, value)
	return nil
}

// Module implements rdb.Visitor.
func (d *digest) Module(m *rdb.Module) error {
	name, _ := m.Type()
	d.next([]byte(name))
	for {
		part, ok, err := m.Next()
		if !ok {
			return err
		}
		d.next(part)
	}
}

// ArrayLast implements rdb.Visitor.
func (d *digest) ArrayLast(i uint64) error { d.any(number(i)); return nil }

// ArrayValue implements rdb.Visitor.
func (d *digest) ArrayValue(i uint64, value []byte) error { d.any(number(i), value); return nil }

// StreamPack implements rdb.Visitor.
func (d *digest) StreamPack(master rdb.StreamID, pack []byte) error {
	for it := streampack.Entries(pack, master); it.Next(); {
		if it.Deleted {
			continue
		}
		d.next(it.ID.AppendText(nil))
		for p := it.Pairs(); p.Next(); {
			d.next(p.Name(), p.Value())
		}
	}
	return nil
}

// StreamInfo implements rdb.Visitor.
func (d *digest) StreamInfo(i rdb.StreamInfo) error { d.next(i.Last.AppendText(nil)); return nil }

// StreamGroup implements rdb.Visitor.
func (d *digest) StreamGroup(g rdb.StreamGroup) error {
	d.group = together(g.Name)
	d.any(g.Name, g.Last.AppendText(nil))
	return nil
}

// StreamPending implements rdb.Visitor.
func (d *digest) StreamPending(id rdb.StreamID, _ int64, count uint64) error {
	d.any(number(d.group), id.AppendText(nil), number(count))
	return nil
}

// StreamConsumer implements rdb.Visitor.
func (d *digest) StreamConsumer(c rdb.StreamConsumer) error {
	d.owner = together(number(d.group), c.Name)
	return nil
}

// StreamOwned implements rdb.Visitor.
func (d *digest) StreamOwned(id rdb.StreamID) error {
	d.any(number(d.owner), id.AppendText(nil))
	return nil
}

// StreamReleased implements rdb.Visitor.
func (d *digest) StreamReleased(id rdb.StreamID) error {
	d.any(number(d.group), id.AppendText(nil))
	return nil
}

// StreamIdempotency implements rdb.Visitor: what a stream remembers of its producers changes by itself.
func (d *digest) StreamIdempotency(rdb.StreamIdempotency) error { return nil }
