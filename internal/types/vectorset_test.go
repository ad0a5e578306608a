package types

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/object"
	"vermilion/internal/vector/hnsw"
)

const vectorDim = 4

// parts is an object.Writer that records fields as strings. Texts are prefixed with a quote.
type parts struct{ list []string }

func (p *parts) Uint(n uint64)   { p.list = append(p.list, fmt.Sprint(n)) }
func (p *parts) Float(f float64) { p.list = append(p.list, fmt.Sprint(f)) }
func (p *parts) Text(b []byte)   { p.list = append(p.list, `"`+string(b)) }

// partsReader is an object.Reader for the fields that parts has recorded.
type partsReader struct{ list []string }

var errParts = errors.New("another part was expected")

func (r *partsReader) next() (part string) {
	if len(r.list) == 0 {
		return ""
	}
	part, r.list = r.list[0], r.list[1:]
	return part
}

func (r *partsReader) Uint() (n uint64, err error) {
	if _, err = fmt.Sscan(r.next(), &n); err != nil {
		return 0, errParts
	}
	return n, nil
}

func (r *partsReader) Uints(into []uint64) error  { return readEach(r, into) }
func (r *packedReader) Uints(into []uint64) error { return readEach(r, into) }

func readEach(r object.Reader, into []uint64) (err error) {
	for i := 0; i < len(into) && err == nil; i++ {
		into[i], err = r.Uint()
	}
	return err
}

func (r *partsReader) Text() ([]byte, error) {
	text, ok := strings.CutPrefix(r.next(), `"`)
	if !ok {
		return nil, errParts
	}
	return []byte(text), nil
}

func (r *partsReader) Int() (int64, error)     { return 0, errParts }
func (r *partsReader) Float() (float64, error) { return 0, errParts }

// partsVisitor records a serialized vector set.
type partsVisitor struct {
	reader
	parts parts
}

func (v *partsVisitor) ObjectPart(save func(to object.Writer))                  { save(&v.parts) }
func (v *partsVisitor) Object(_ entry.Type, _ int, save func(to object.Writer)) { save(&v.parts) }

func reserveAlways(int) error { return nil }

// newTestVectors creates a vector set in arena a. The caller must free the returned entry.
func newTestVectors(a *arena.Arena, projection *Projection) (tempEntry, VectorSet) {
	root := NewVectorSet(a, hnsw.Options{Dim: vectorDim, Type: hnsw.Q8}, projection)
	t := newTempEntry(a, entry.VectorSet, entry.Native, root)
	return t, VectorSetOf(a, t.holder)
}

// textOf returns a description of all elements, sorted by name.
func textOf(s VectorSet) string {
	var all []string
	s.Names(0, func(name []byte) bool {
		n, _ := s.Node(name)
		_, attributes, _ := s.Element(n)
		raw, scale := s.Graph().Raw(nil, n)
		all = append(all, fmt.Sprintf("%s %x %g %s", name, raw, scale, attributes))
		return true
	})
	return strings.Join(all, "\n")
}

// changeVectors applies n random additions, updates and removals.
func changeVectors(s VectorSet, rng *rand.Rand, n int) {
	for range n {
		name := fmt.Appendf(nil, "e%d", rng.IntN(2000))
		switch rng.IntN(5) {
		case 0:
			s.Remove(name)
		case 1:
			s.SetAttributes(name, fmt.Appendf(nil, `{"n":%d}`, rng.IntN(100)))
		default:
			v := []float32{rng.Float32(), rng.Float32() - 0.5, rng.Float32(), -rng.Float32()}
			s.Add(name, v, []byte([]string{"", `{"a":1}`}[rng.IntN(2)]), rng.IntN(50))
		}
	}
}

// TestFrozenVectorSet checks that a snapshot sees a large vector set's original state despite writes, that the output
// can be loaded, and that nothing leaks.
func TestFrozenVectorSet(t *testing.T) {
	a, rng := pairsArena(t), rand.New(rand.NewPCG(1, 2))
	before := a.Used()
	temp, s := newTestVectors(a, &Projection{From: 7, To: vectorDim})
	changeVectors(s, rng, 3000)
	if _, large := ReadCost(a, temp.holder); !large {
		t.Fatal("the vector set is not large")
	}
	want, f := textOf(s), Freeze(a, temp.holder)
	got := &partsVisitor{}
	for i := 0; !f.Step(64, got); i++ {
		if i == 10 {
			temp.Free() // the key is deleted while the snapshot reads its value
		} else if i < 10 {
			changeVectors(s, rng, 200)
		}
	}
	loaded, err := loadVectorSet(a, &partsReader{got.parts.list}, reserveAlways, nil)
	if err != nil {
		t.Fatal(err)
	}
	if text := textOf(VectorSetOf(a, loaded.holder)); text != want {
		t.Errorf("snapshot state:\n%.300s\nwant:\n%.300s", text, want)
	}
	loaded.Free()
	if a.Used() != before {
		t.Errorf("leaked %d bytes", a.Used()-before)
	}
}

// TestMovedVectorSet checks that moving a set to another arena preserves it and leaves nothing in the old arena.
func TestMovedVectorSet(t *testing.T) {
	from, into := pairsArena(t), pairsArena(t)
	temp, s := newTestVectors(from, nil)
	changeVectors(s, rand.New(rand.NewPCG(3, 4)), 500)
	want := textOf(s)
	moved := newTempEntry(into, entry.VectorSet, entry.Native, 0)
	Copy(into, moved.holder, from, temp.holder)
	temp.Free()
	if from.Used() != 0 {
		t.Errorf("leaked %d bytes", from.Used())
	}
	s = VectorSetOf(into, moved.holder)
	if textOf(s) != want {
		t.Error("the set changed unexpectedly")
	}
	moved.Free()
	if into.Used() != 0 {
		t.Errorf("leaked %d bytes", into.Used())
	}
}

// TestVectorSearch checks that blocks that a search may read are freed only after the search ends.
func TestVectorSearch(t *testing.T) {
	a := pairsArena(t)
	temp, s := newTestVectors(a, nil)
	add := func(attributes string) { s.Add([]byte("x"), []float32{1, 2, 3, 4}, []byte(attributes), 0) }
	for range 100 { // let the graph reach its final size
		add("old")
	}
	n, _ := s.Node([]byte("x"))
	first := s.Search()
	view := first.Attributes(n)
	used := a.Used()
	for range 100 {
		add("new")
	}
	if string(view) != "old" {
		t.Errorf("a running search read %q, want the old attributes", view)
	}
	if same, unchanged := s.ValidateSearch(&first); !same || unchanged {
		t.Error("ValidateSearch did not report the same set as modified")
	}
	second := s.Search() // keep at least one search running
	first.End()
	for range 100 {
		third := s.Search()
		add("new")
		second.End()
		second = third
	}
	second.End()
	add("new")
	if grown := a.Used() - used; grown > 1000 {
		t.Errorf("%d bytes were not freed after the searches", grown)
	}
	temp.Free()
}

// TestLoadBadVectorSet corrupts each field of a valid vector set. Any set that still loads must be savable.
func TestLoadBadVectorSet(t *testing.T) {
	a := pairsArena(t)
	temp, s := newTestVectors(a, &Projection{From: 5, To: vectorDim})
	for i := range 5 {
		s.Add([]byte{'a' + byte(i)}, []float32{1, 2, float32(i), -1}, []byte(`{}`), 0)
	}
	good := &partsVisitor{}
	Visit(a, temp.holder, good)
	temp.Free()
	for i := range good.parts.list {
		for _, wrong := range []string{"0", "1", "3", "65537", "4294967295", "18446744073709551615", `"`, `"a`} {
			list := slices.Clone(good.parts.list)
			list[i] = wrong
			loaded, err := loadVectorSet(a, &partsReader{list}, reserveAlways, nil)
			if err == nil {
				again := &partsVisitor{}
				Visit(a, loaded.holder, again)
				VectorSetOf(a, loaded.holder).Graph().Search(nil, hnsw.Float32Bytes([]float32{1, 2, 3, 4}), 3, 10, nil)
				loaded.Free()
			}
		}
		if _, err := loadVectorSet(a, &partsReader{good.parts.list[:i]}, reserveAlways, nil); err == nil {
			t.Errorf("loading the first %d of %d parts succeeded, want an error", i, len(good.parts.list))
		}
	}
	if a.Used() != 0 {
		t.Errorf("leaked %d bytes", a.Used())
	}
}

// packed encodes the fields as bytes for fuzzing: numbers as varints, and texts with a length prefix.
func (p *parts) packed() (b []byte) {
	for _, part := range p.list {
		if text, ok := strings.CutPrefix(part, `"`); ok {
			b = append(binary.AppendUvarint(b, uint64(len(text))), text...)
			continue
		}
		n, _ := strconv.ParseUint(part, 10, 64)
		b = binary.AppendUvarint(b, n)
	}
	return b
}

// packedReader is an object.Reader for the encoding of parts.packed.
type packedReader struct {
	partsReader
	b []byte
}

func (r *packedReader) Uint() (uint64, error) {
	n, size := binary.Uvarint(r.b)
	if size <= 0 {
		return 0, errParts
	}
	r.b = r.b[size:]
	return n, nil
}

func (r *packedReader) Text() (text []byte, err error) {
	n, err := r.Uint()
	if err != nil || n > uint64(len(r.b)) {
		return nil, errParts
	}
	text, r.b = r.b[:n], r.b[n:]
	return text, nil
}

// FuzzLoadVectorSet checks that any set that loads can be searched, modified, saved and loaded again.
func FuzzLoadVectorSet(f *testing.F) {
	a, err := arena.New(arena.MaxSize)
	if err != nil {
		f.Fatal(err)
	}
	for i, r := range []*Projection{nil, {From: 5, To: vectorDim}} {
		temp, s := newTestVectors(a, r)
		changeVectors(s, rand.New(rand.NewPCG(1, 2)), 5+20*i)
		good := &partsVisitor{}
		Visit(a, temp.holder, good)
		temp.Free()
		f.Add(good.parts.packed())
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		loaded, err := loadVectorSet(a, &packedReader{b: b}, reserveAlways, nil)
		if err == nil {
			s := VectorSetOf(a, loaded.holder)
			dim := s.Graph().Options().Dim
			s.Graph().Search(nil, hnsw.Float32Bytes(make([]float32, dim)), 3, 10, nil)
			s.Add([]byte("new"), make([]float32, dim), nil, 0)
			s.Link()
			saved := &partsVisitor{}
			Visit(a, loaded.holder, saved)
			again, err := loadVectorSet(a, &partsReader{saved.parts.list}, reserveAlways, nil)
			if err != nil {
				t.Errorf("loading the saved data failed: %v", err)
			} else {
				again.Free()
			}
			for s.Len() > 1 {
				var first []byte
				s.Names(0, func(name []byte) bool { first = bytes.Clone(name); return false })
				s.Remove(first)
			}
			loaded.Free()
		}
		if a.Used() != 0 {
			t.Errorf("leaked %d bytes", a.Used())
		}
	})
}

// TestProjection checks that Apply gives the same result as multiplying by the saved matrix.
func TestProjection(t *testing.T) {
	for _, to := range []int{1, 3, 4, 9, 16} {
		r := &Projection{From: 20, To: to}
		v := make([]float32, r.From)
		for i := range v {
			v[i] = float32(math.Sin(float64(i)))
		}
		file := r.marshalMatrix()
		other := &Projection{From: r.From, To: to}
		other.unmarshalMatrix(file)
		if other.matrix != nil {
			t.Error("the default matrix was stored in memory")
		}
		want := r.Apply(v)
		changed := bytes.Clone(file)
		changed[len(changed)-1] ^= 0x80 // the sign of the last number
		other.unmarshalMatrix(changed)
		if other.matrix == nil || !bytes.Equal(other.marshalMatrix(), changed) {
			t.Fatal("a non-default matrix did not round-trip")
		}
		got := other.Apply(v)
		if got[to-1] == want[to-1] || !slices.Equal(got[:to-1], want[:to-1]) {
			t.Errorf("projection to %d dimensions = %v, want %v except for the last value", to, got, want)
		}
	}
}

// TestVectorSetShrinks checks that the memory of removed elements is released immediately, or after a snapshot has read
// them.
func TestVectorSetShrinks(t *testing.T) {
	const elements = 3000
	for _, snapshot := range []bool{false, true} {
		a, rng := pairsArena(t), rand.New(rand.NewPCG(1, 2))
		temp, s := newTestVectors(a, nil)
		for i := range elements {
			s.Add(fmt.Append(nil, i), []float32{rng.Float32(), rng.Float32(), rng.Float32(), 1}, nil, 10)
			s.Link()
		}
		full := a.Used()
		var frozen *Frozen
		if snapshot {
			frozen = Freeze(a, temp.holder)
		}
		for _, i := range rng.Perm(elements)[elements/20:] {
			s.Remove(fmt.Append(nil, i))
		}
		want := textOf(s)
		if snapshot {
			for !frozen.Step(64, &partsVisitor{}) {
			}
			for TrimVectorSets(a) {
			}
		}
		if a.Used() > full/5 || textOf(s) != want {
			t.Errorf("snapshot %v: a twentieth of the elements still uses %d of %d bytes", snapshot, a.Used(), full)
		}
		temp.Free()
	}
}
