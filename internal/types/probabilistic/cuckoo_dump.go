package probabilistic

import (
	"encoding/binary"
	"errors"
	"io"
	"math"
	"math/bits"
	"sort"

	"vermilion/internal/base/offheap"
	"vermilion/internal/storage/object"
)

// CuckooType is the data type of cuckoo filters. Its RDB encoding is compatible with RedisBloom.
var CuckooType = object.Type{
	Version: cuckooWithSettings, Save: saveCuckoo, SaveLarge: saveLargeCuckoo, Load: loadCuckoo,
}

// cuckooWithSettings is the encoding version that added the deletion count and the fields after it.
const cuckooWithSettings = 4

// CuckooSettings holds the parameters of a new cuckoo filter. See the methods of Cuckoo with the same names.
type CuckooSettings struct {
	Capacity      int64 // number of slots in the first sub-filter; at least BucketSize
	BucketSize    int64
	MaxIterations int64
	Expansion     int64
}

// Header returns the header of an empty filter. The number of buckets and the expansion are rounded up to powers of
// two.
func (s CuckooSettings) Header() []byte {
	header := make([]byte, CuckooHeaderSize)
	binary.LittleEndian.PutUint64(header[cuckooBucketsAt:], nextPowerOfTwo(uint64(s.Capacity/s.BucketSize)))
	binary.LittleEndian.PutUint64(header[cuckooFiltersAt:], 1)
	binary.LittleEndian.PutUint16(header[cuckooBucketSizeAt:], uint16(s.BucketSize))
	binary.LittleEndian.PutUint16(header[cuckooIterationsAt:], uint16(s.MaxIterations))
	binary.LittleEndian.PutUint16(header[cuckooExpansionAt:], uint16(nextPowerOfTwo(uint64(s.Expansion))))
	return header
}

// nextPowerOfTwo rounds n up to a power of two. It leaves 0 unchanged.
func nextPowerOfTwo(n uint64) uint64 {
	if n == 0 {
		return 0
	}
	return 1 << bits.Len64(n-1)
}

// Header returns the filter's header.
func (c Cuckoo) Header() []byte { return c[:CuckooHeaderSize] }

// CuckooSize validates a header and returns the size in bytes of the filter that it describes.
func CuckooSize(header []byte) (size int, ok bool) {
	if len(header) != CuckooHeaderSize {
		return 0, false
	}
	c := Cuckoo(header)
	n := binary.LittleEndian.Uint64(c[cuckooFiltersAt:])
	validCount := n == 1 || (n > 1 && n <= maxCuckooFilters && c.Expansion() != 0)
	validTables := bits.OnesCount64(c.Buckets()) == 1 && bits.OnesCount(uint(c.Expansion())) <= 1
	validBuckets := c.BucketSize() >= 1 && c.BucketSize() <= math.MaxUint8 && c.MaxIterations() >= 1
	if !validCount || !validTables || !validBuckets || !c.fits(int(n)) {
		return 0, false
	}
	return c.Size(), true
}

// MakeCuckoo initializes a filter from a valid header. block must hold CuckooSize zero bytes.
func MakeCuckoo(block, header []byte) { copy(block, header) }

// tableAt returns the sub-filter that contains a position in the concatenation of all sub-filters.
func (c Cuckoo) tableAt(position int64) (t cuckooTable, ok bool) {
	if position < 0 || position >= int64(c.Size()-CuckooHeaderSize) {
		return t, false
	}
	after := sort.Search(c.NumFilters(), func(i int) bool { return c.sizeWith(i) > CuckooHeaderSize+uint64(position) })
	return c.table(after - 1), true
}

// Locate finds a position in the concatenation of all sub-filters. It returns the bounds in c of the part of a
// sub-filter that starts at the position. ok is false if the position is out of range.
func (c Cuckoo) Locate(position int64) (from, to int, ok bool) {
	t, ok := c.tableAt(position)
	return CuckooHeaderSize + int(position), t.offset + t.size(), ok
}

// Chunk returns the chunk to export at a position (see Locate), or nil if the position is out of range. As in
// RedisBloom, a sub-filter that fits in one chunk is always returned whole.
func (c Cuckoo) Chunk(position int64) []byte {
	t, ok := c.tableAt(position)
	if !ok {
		return nil
	}
	chunk := c[t.offset : t.offset+t.size()]
	if len(chunk) > maxChunkSize {
		chunk = chunk[CuckooHeaderSize+int(position)-t.offset:]
	}
	return chunk[:min(len(chunk), maxChunkSize)]
}

func saveCuckoo(value []byte, to object.Writer) {
	c := Cuckoo(value)
	c.saveHeader(to)
	for i := range c.NumFilters() {
		t := c.table(i)
		to.Uint(t.buckets)
		to.Text(c[t.offset : t.offset+t.size()])
	}
}

func saveLargeCuckoo(value *io.SectionReader, to object.LongWriter) error {
	header := make(Cuckoo, CuckooHeaderSize)
	if _, err := value.ReadAt(header, 0); err != nil {
		return err
	}
	header.saveHeader(to)
	for i := range header.NumFilters() {
		t := header.table(i)
		to.Uint(t.buckets)
		if err := to.LongText(object.Section(value, int64(t.offset), int64(t.size()))); err != nil {
			return err
		}
	}
	return nil
}

func (c Cuckoo) saveHeader(to object.Writer) {
	to.Uint(uint64(c.NumFilters()))
	to.Uint(c.Buckets())
	to.Uint(c.Items())
	to.Uint(c.Deletions())
	to.Uint(uint64(c.BucketSize()))
	to.Uint(uint64(c.MaxIterations()))
	to.Uint(uint64(c.Expansion()))
}

var errCuckoo = errors.New("corrupt cuckoo filter")

func loadCuckoo(from object.Reader, version int, buf *offheap.Buffer) ([]byte, error) {
	r := &filterReader{from: from}
	c := readCuckooHeader(r, version)
	if r.err != nil {
		return nil, r.err
	}
	if _, ok := CuckooSize(c); !ok {
		return nil, errCuckoo
	}
	for i := range c.NumFilters() {
		t := c.table(i)
		buckets := t.buckets
		if version >= cuckooWithSettings {
			buckets = r.uint(math.MaxUint64)
		}
		slots := r.text()
		if r.err != nil {
			return nil, r.err
		}
		if buckets != t.buckets || len(slots) != t.size() {
			return nil, errCuckoo
		}
		c = buf.Append(c, slots)
	}
	return c, nil
}

// readCuckooHeader is the inverse of saveHeader. The result has not been validated.
func readCuckooHeader(r *filterReader, version int) Cuckoo {
	// Old versions of RedisBloom had fixed settings.
	header := CuckooSettings{BucketSize: 2, MaxIterations: 20, Expansion: 1}.Header()
	for _, offset := range []int{cuckooFiltersAt, cuckooBucketsAt, cuckooItemsAt} {
		binary.LittleEndian.PutUint64(header[offset:], r.uint(math.MaxUint64))
	}
	if version < cuckooWithSettings {
		return header
	}
	binary.LittleEndian.PutUint64(header[cuckooDeletionsAt:], r.uint(math.MaxUint64))
	for _, offset := range []int{cuckooBucketSizeAt, cuckooIterationsAt, cuckooExpansionAt} {
		binary.LittleEndian.PutUint16(header[offset:], uint16(r.uint(math.MaxUint16)))
	}
	return header
}
