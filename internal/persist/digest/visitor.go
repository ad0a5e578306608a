package digest

import (
	"io"
	"math"

	"github.com/zeebo/xxh3"

	"vermilion/internal/keyspace"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/listpack"
	"vermilion/internal/storage/object"
	"vermilion/internal/storage/streampack"
	"vermilion/internal/types"
)

// visitor computes the digest of one key. It implements types.LongVisitor, and for objects also object.LongWriter and
// types.VectorWriter.
type visitor struct {
	ordered Sum // the digest of the parts that come in a defined order
	// unordered is the sum over the other parts. Each of their digests starts from ordered, which ties a pending entry
	// to its group or consumer.
	unordered Sum
	err       error // why a large value could not be read
}

func newVisitor(db *keyspace.DB, k keyspace.Key, e entry.Entry) *visitor {
	v := new(visitor)
	v.Uint(xxh3.HashString(e.Type().String()))
	if ms, ok := e.Expiry(); ok {
		v.Text([]byte("expires"))
		v.Uint(uint64(ms))
	}
	if db.Blessed(k) {
		v.Text([]byte("blessed"))
	}
	return v
}

func (v *visitor) sum() Sum { return v.ordered.number(uint64(v.unordered)) }

// floatBits distinguishes 0 from -0, but not the kinds of NaN, which depend on the processor.
func floatBits(f float64) uint64 {
	if math.IsNaN(f) {
		f = math.NaN()
	}
	return math.Float64bits(f)
}

func (v *visitor) Text(text []byte) { v.ordered = v.ordered.text(text) }
func (v *visitor) Uint(n uint64)    { v.ordered = v.ordered.number(n) }
func (v *visitor) Float(f float64)  { v.Uint(floatBits(f)) }

func (v *visitor) LongText(text object.LongText) error {
	h := xxh3.New()
	err := text.Produce(h)
	v.Uint(h.Sum64())
	return err
}

func (v *visitor) Flat(t entry.Type, content *io.SectionReader) {
	if t == entry.String {
		v.err = v.LongText(object.Section(content, 0, content.Size()))
	} else {
		v.err = types.SaveLargeObject(t, content, v)
	}
}

func (v *visitor) Object(_ entry.Type, _ int, save func(to object.Writer)) { save(v) }
func (v *visitor) ObjectPart(save func(to object.Writer))                  { save(v) }

func (v *visitor) VectorElement(name, attributes, vector []byte, norm, scale float32) {
	element := v.ordered.text(name).text(attributes).text(vector)
	v.unordered += element.number(floatBits(float64(norm))).number(floatBits(float64(scale)))
}

func (v *visitor) Element(member []byte, expiry int64) {
	v.unordered += v.ordered.text(member).number(uint64(expiry))
}

func (v *visitor) Field(name, value []byte, expiry int64) {
	v.unordered += v.ordered.text(name).text(value).number(uint64(expiry))
}

func (v *visitor) Member(member []byte, score float64) {
	v.unordered += v.ordered.text(member).number(floatBits(score))
}

func (v *visitor) Block(pack []byte) {
	var digits [20]byte
	for pos := listpack.First(pack); pos != listpack.End; pos = listpack.Next(pack, pos) {
		v.Text(listpack.GetBytes(pack, pos, digits[:]))
	}
}

func (v *visitor) ListElement(text []byte) { v.Text(text) }

func (v *visitor) ArrayLast(i uint64) { v.Uint(i) }

func (v *visitor) ArrayValue(i uint64, value types.ArrayValue) {
	var buf [32]byte
	v.ArrayText(i, value.Text(&buf))
}

func (v *visitor) ArrayText(i uint64, text []byte) { v.unordered += v.ordered.number(i).text(text) }

func (v *visitor) StreamPack(master types.StreamID, pack []byte) {
	it := streampack.Entries(pack, master)
	for it.Next() {
		if it.Deleted {
			continue
		}
		v.ordered = v.ordered.id(it.ID)
		p := it.Pairs()
		for p.Next() {
			v.Text(p.Name())
			v.Text(p.Value())
		}
	}
}

func (v *visitor) StreamInfo(i types.StreamInfo, _ int) {
	v.ordered = v.ordered.number(i.Length).id(i.Last).id(i.MaxDeleted).number(i.Added)
}

func (v *visitor) StreamGroup(g types.GroupInfo) {
	v.ordered = v.ordered.text(g.Name).id(g.Last).number(uint64(g.EntriesRead))
}

func (v *visitor) StreamPending(p types.Delivery)      { v.unordered += v.ordered.id(p.ID).number(p.Count) }
func (v *visitor) StreamConsumers(n int)               { v.Uint(uint64(n)) }
func (v *visitor) StreamConsumer(c types.ConsumerInfo) { v.Text(c.Name) }
func (v *visitor) StreamOwned(p types.Delivery)        { v.unordered += v.ordered.id(p.ID) }
func (v *visitor) StreamReleasedCount(n int)           { v.Uint(uint64(n)) }
func (v *visitor) StreamReleased(p types.Delivery)     { v.ordered = v.ordered.id(p.ID) }

func (v *visitor) StreamIdempotency(i types.Idempotency) {
	v.ordered = v.ordered.number(uint64(i.Seconds)).number(uint64(i.Entries)).number(i.Added)
	for _, p := range i.Producers {
		v.Text(p.Name)
		for _, r := range p.Records {
			v.ordered = v.ordered.text(r.IID).id(r.ID)
		}
	}
}
