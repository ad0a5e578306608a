package probabilistic

import (
	"bytes"
	"encoding/binary"
	"io"
	"math"
	"slices"
	"strconv"
	"testing"

	"pgregory.net/rapid"

	"vermilion/internal/base/budget"
	"vermilion/internal/base/offheap"
	"vermilion/internal/storage/object"
)

// fieldBuffer is an object.LongWriter and object.Reader with a simple encoding that is easy to fuzz.
type fieldBuffer struct{ bytes.Buffer }

func (b *fieldBuffer) Uint(n uint64)   { b.Write(binary.AppendUvarint(nil, n)) }
func (b *fieldBuffer) Float(f float64) { b.Uint(math.Float64bits(f)) }

func (b *fieldBuffer) Text(text []byte) {
	b.Uint(uint64(len(text)))
	b.Write(text)
}

func (b *fieldBuffer) LongText(text object.LongText) error {
	b.Uint(uint64(text.Size))
	return text.Produce(b)
}

// fieldSource reads what a fieldBuffer has written.
type fieldSource struct{ *bytes.Buffer }

func (s fieldSource) Uint() (uint64, error) { return binary.ReadUvarint(s) }
func (s fieldSource) Int() (int64, error)   { return binary.ReadVarint(s) }

func (s fieldSource) Float() (float64, error) {
	n, err := s.Uint()
	return math.Float64frombits(n), err
}

func (s fieldSource) Text() ([]byte, error) {
	n, err := s.Uint()
	if err != nil || n > uint64(s.Len()) {
		return nil, io.ErrUnexpectedEOF
	}
	return s.Next(int(n)), nil
}

func serialize(typ object.Type, value []byte) []byte {
	var b fieldBuffer
	typ.Save(value, &b)
	return b.Bytes()
}

func deserialize(typ object.Type, fields []byte, version int) ([]byte, error) {
	return typ.Load(fieldSource{bytes.NewBuffer(fields)}, version, new(offheap.Buffer))
}

// checkRoundTrip checks that both ways of saving a filter agree, and that loading restores the filter.
func checkRoundTrip(t rapid.TB, typ object.Type, filter []byte) {
	t.Helper()
	block := append(slices.Clone(filter), "unused"...)
	saved := serialize(typ, block)
	var inParts fieldBuffer
	err := typ.SaveLarge(io.NewSectionReader(bytes.NewReader(block), 0, int64(len(block))), &inParts)
	if err != nil || !bytes.Equal(inParts.Bytes(), saved) {
		t.Fatalf("SaveLarge: error %v, got %x, want %x", err, inParts.Bytes(), saved)
	}
	loaded, err := deserialize(typ, saved, typ.Version)
	if err != nil || !bytes.Equal(loaded, filter) {
		t.Fatalf("Load: error %v, got %x, want %x", err, loaded, filter)
	}
}

// announced calls write and checks that it has announced every byte of filter that it has modified.
func announced(t rapid.TB, filter []byte, write func(beforeWrite func(from, to int))) {
	t.Helper()
	want, mayChange := slices.Clone(filter), make([]bool, len(filter))
	write(func(from, to int) {
		for i := from; i < to; i++ {
			if !mayChange[i] && filter[i] != want[i] {
				t.Fatalf("byte %d was modified before its beforeWrite call", i)
			}
			mayChange[i] = true
		}
	})
	for i := range filter {
		if filter[i] != want[i] && !mayChange[i] {
			t.Fatalf("byte %d was modified without a beforeWrite call", i)
		}
	}
}

// growable is implemented by Bloom and Cuckoo.
type growable interface {
	~[]byte
	Add(item []byte, steps *budget.Budget, beforeWrite func(from, to int)) Outcome
	Size() int
}

// growth returns the size of a filter after growing, and the function that makes it grow.
func growth[F growable](f F) (size int, ok bool, grow func(f F, beforeWrite func(from, to int))) {
	if b, isBloom := any(f).(Bloom); isBloom {
		size, ok = b.GrownSize(true)
		return size, ok, func(f F, beforeWrite func(int, int)) { Bloom(f).Grow(true, beforeWrite) }
	}
	size, ok = Cuckoo(f).GrownSize()
	return size, ok, func(f F, beforeWrite func(int, int)) { Cuckoo(f).Grow(beforeWrite) }
}

// addItem adds an item to a filter, growing it up to 64 KiB. It checks that only the outcome Added changes the filter.
func addItem[F growable](t rapid.TB, f F, item string) (F, Outcome) {
	t.Helper()
	var outcome Outcome
	before := string(f)
	announced(t, f, func(beforeWrite func(int, int)) { outcome = f.Add([]byte(item), nil, beforeWrite) })
	if outcome != Added && string(f) != before {
		t.Fatalf("outcome %d has changed the filter", outcome)
	}
	size, ok, grow := growth(f)
	if outcome != NeedsGrowth || !ok || size > 64<<10 {
		return f, outcome
	}
	f = append(f[:f.Size()], make([]byte, size-f.Size())...)
	announced(t, f, func(beforeWrite func(int, int)) { grow(f, beforeWrite) })
	return addItem(t, f, item)
}

func emptyBloom(s BloomSettings) Bloom {
	size, _ := BloomSize(s.Header())
	b := make(Bloom, size)
	MakeBloom(b, s.Header())
	return b
}

func emptyCuckoo(s CuckooSettings) Cuckoo {
	size, _ := CuckooSize(s.Header())
	c := make(Cuckoo, size)
	MakeCuckoo(c, s.Header())
	return c
}

// A Bloom filter has no false negatives, with any of the options that a loaded filter can have.
func TestBloom(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b := emptyBloom(BloomSettings{
			Capacity:  rapid.Int64Range(1, 20).Draw(t, "capacity"),
			ErrorRate: rapid.Float64Range(1e-9, 0.25).Draw(t, "error rate"),
			Expansion: rapid.Int64Range(1, 4).Draw(t, "expansion"),
			Pad:       rapid.Bool().Draw(t, "pad"),
		})
		b[bloomOptionsAt] = rapid.ByteRange(0, allBloomOptions).Draw(t, "options")
		var items []string
		for _, item := range rapid.SliceOfN(rapid.String(), 0, 60).Draw(t, "items") {
			var outcome Outcome
			b, outcome = addItem(t, b, item)
			if outcome == Added {
				items = append(items, item)
			}
		}
		for _, item := range items {
			if !b.Contains([]byte(item), nil) {
				t.Fatalf("%q is missing", item)
			}
		}
		if size, ok := BloomSize(b.Header()); !ok || size != len(b) || b.Items() != uint64(len(items)) {
			t.Fatalf("got size %d (%t) and %d items, want %d and %d", size, ok, b.Items(), len(b), len(items))
		}
		checkRoundTrip(t, BloomType, b)
	})
}

// A cuckoo filter has no false negatives, whatever the order of insertions, deletions and compactions.
func TestCuckoo(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := emptyCuckoo(CuckooSettings{
			Capacity:      rapid.Int64Range(8, 30).Draw(t, "capacity"),
			BucketSize:    rapid.Int64Range(1, 4).Draw(t, "bucket size"),
			MaxIterations: rapid.Int64Range(1, 20).Draw(t, "iterations"),
			Expansion:     rapid.Int64Range(0, 3).Draw(t, "expansion"),
		})
		var items []string
		for _, n := range rapid.SliceOfN(rapid.IntRange(-30, 60), 40, 200).Draw(t, "operations") {
			switch {
			case n > 0:
				var outcome Outcome
				c, outcome = addItem(t, c, strconv.Itoa(n))
				if outcome == Added {
					items = append(items, strconv.Itoa(n))
				}
			case n < 0 && len(items) > 0:
				announced(t, c, func(beforeWrite func(int, int)) { c.Delete([]byte(items[0]), beforeWrite) })
				items = items[1:]
			default:
				announced(t, c, c.Compact)
			}
		}
		for _, item := range items {
			if !c.Contains([]byte(item), nil) || c.Count([]byte(item)) == 0 {
				t.Fatalf("%q is missing", item)
			}
		}
		if c.Items() != uint64(len(items)) {
			t.Fatalf("Items() = %d, want %d", c.Items(), len(items))
		}
		checkRoundTrip(t, CuckooType, c[:c.Size()])
	})
}

// Compacting many full sub-filters would take billions of steps without a limit.
func TestCompactionIsBounded(t *testing.T) {
	c := emptyCuckoo(CuckooSettings{Capacity: 4, BucketSize: 2, MaxIterations: 1, Expansion: 1})
	binary.LittleEndian.PutUint64(c[cuckooFiltersAt:], maxCuckooFilters)
	c = append(c.Header(), bytes.Repeat([]byte{1}, c.Size()-CuckooHeaderSize)...)
	c.Compact(func(int, int) {})
	if c.NumFilters() != maxCuckooFilters {
		t.Errorf("%d sub-filters are left, want all", c.NumFilters())
	}
}

func TestOldFilterEncodings(t *testing.T) {
	for version := range BloomType.Version {
		var fields fieldBuffer
		fields.Uint(0) // items
		fields.Uint(1) // sub-filters
		if version >= bloomWithOptions {
			fields.Uint(0)
		}
		fields.Uint(8) // capacity
		fields.Float(0.02)
		fields.Uint(6) // hashes
		fields.Float(8)
		if version >= bloomWithBits {
			fields.Uint(64)
			fields.Uint(6)
		}
		fields.Text(make([]byte, 8))
		fields.Uint(0) // items
		loaded, err := deserialize(BloomType, fields.Bytes(), version)
		if b := Bloom(loaded); err != nil || b.Expansion() != 2 || b.HashWidth() != 32 || b.Shapes()[0].Bytes != 8 {
			t.Errorf("Bloom filter of version %d: error %v, got %x", version, err, loaded)
		}
	}
	var fields fieldBuffer
	fields.Uint(2) // sub-filters
	fields.Uint(2) // buckets
	fields.Uint(8) // items
	fields.Text([]byte("abcd"))
	fields.Text([]byte("efgh"))
	loaded, err := deserialize(CuckooType, fields.Bytes(), cuckooWithSettings-1)
	if c := Cuckoo(loaded); err != nil || c.Items() != 8 || string(c.Chunk(4)) != "efgh" {
		t.Errorf("old cuckoo filter: error %v, got %x", err, loaded)
	}
}

// fuzzFilterLoader checks that whatever the loader of typ accepts can be used, saved and loaded again.
func fuzzFilterLoader[F growable](f *testing.F, typ object.Type, seed F, use func(filter F)) {
	for i := range 20 {
		seed, _ = addItem(f, seed, strconv.Itoa(i))
	}
	f.Add(serialize(typ, seed), uint8(typ.Version))
	f.Fuzz(func(t *testing.T, fields []byte, version uint8) {
		loaded, err := deserialize(typ, fields, int(version)%(typ.Version+1))
		if err != nil {
			return
		}
		filter := F(loaded)
		for i := range 10 {
			filter, _ = addItem(t, filter, strconv.Itoa(i))
		}
		use(filter)
		checkRoundTrip(t, typ, filter[:filter.Size()])
	})
}

func FuzzLoadBloom(f *testing.F) {
	seed := emptyBloom(BloomSettings{Capacity: 4, ErrorRate: 0.1, Expansion: 2})
	fuzzFilterLoader(f, BloomType, seed, func(b Bloom) { b.Chunk(3) })
}

func FuzzLoadCuckoo(f *testing.F) {
	seed := emptyCuckoo(CuckooSettings{Capacity: 4, BucketSize: 2, MaxIterations: 5, Expansion: 2})
	fuzzFilterLoader(f, CuckooType, seed, func(c Cuckoo) {
		c.Chunk(3)
		c.Delete([]byte("1"), func(int, int) {})
		c.Compact(func(int, int) {})
	})
}
