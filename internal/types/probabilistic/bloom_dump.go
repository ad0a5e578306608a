package probabilistic

import (
	"encoding/binary"
	"errors"
	"io"
	"math"
	"math/bits"
	"slices"

	"vermilion/internal/base/offheap"
	"vermilion/internal/storage/object"
)

// BloomType is the data type of Bloom filters. Its RDB encoding is compatible with RedisBloom.
var BloomType = object.Type{Version: bloomWithExpansion, Save: saveBloom, SaveLarge: saveLargeBloom, Load: loadBloom}

// The encoding versions that added fields.
const (
	bloomWithBits      = 1
	bloomWithOptions   = 2
	bloomWithExpansion = 4
)

// A Bloom filter's header is the filter without its bit arrays. It is the first chunk of BF.SCANDUMP.

// BloomSettings holds the parameters of a new Bloom filter.
type BloomSettings struct {
	Capacity   int64   // number of items in the first sub-filter
	ErrorRate  float64 // probability of a false positive, at most 0.5
	Expansion  int64   // see Bloom.Expansion
	NonScaling bool
	Pad        bool // make a small filter larger than RedisBloom does, if it would otherwise miss ErrorRate
}

// Header returns the header of an empty filter. It returns nil if the filter would be too large.
func (s BloomSettings) Header() []byte {
	options, errorRate := uint32(bloomExactSize|bloomHash64), s.ErrorRate
	if s.NonScaling {
		options |= bloomNonScaling
	} else {
		errorRate *= errorTightening // the rates of all sub-filters then add up to less than s.ErrorRate
	}
	shape, ok := newShape(float64(s.Capacity), errorRate, true)
	if !ok {
		return nil
	}
	if s.Pad {
		shape = shape.padded(0, s.ErrorRate)
	}
	header := appendBloomPrefix(nil, 0, 1, options, uint32(s.Expansion))
	header = append(header, make([]byte, shapeSize)...)
	shape.encode(header[bloomPrefixSize:])
	return header
}

func appendBloomPrefix(dst []byte, items uint64, numFilters, options, expansion uint32) []byte {
	dst = binary.LittleEndian.AppendUint64(dst, items)
	dst = binary.LittleEndian.AppendUint32(dst, numFilters)
	dst = binary.LittleEndian.AppendUint32(dst, options)
	return binary.LittleEndian.AppendUint32(dst, expansion)
}

// Header returns a copy of the filter's header.
func (b Bloom) Header() []byte {
	header := slices.Clone(b[:bloomPrefixSize])
	for _, s := range b.subFilters() {
		header = append(header, s[:shapeSize]...)
	}
	return header
}

// BloomSize validates a header and returns the size in bytes of the filter that it describes.
func BloomSize(header []byte) (size int, ok bool) {
	if len(header) < bloomPrefixSize {
		return 0, false
	}
	prefix := Bloom(header)
	n := prefix.NumFilters()
	if n < 1 || n > maxBloomFilters || len(header) != bloomPrefixSize+n*shapeSize ||
		prefix.options()&^allBloomOptions != 0 {
		return 0, false
	}
	total, items := uint64(len(header)), uint64(0)
	for descriptor := range slices.Chunk(header[bloomPrefixSize:], shapeSize) {
		shape := decodeShape(descriptor)
		sum, carry := bits.Add64(items, shape.Items, 0)
		if carry != 0 || !shape.isValid(binary.LittleEndian.Uint64(descriptor[shapeBitsAt:])) {
			return 0, false
		}
		total, items = total+shape.Bytes, sum
	}
	return int(total), total <= maxFilterSize && items == prefix.Items()
}

// MakeBloom initializes a filter from a valid header. block must hold BloomSize zero bytes.
func MakeBloom(block, header []byte) {
	offset := copy(block, header[:bloomPrefixSize])
	for descriptor := range slices.Chunk(header[bloomPrefixSize:], shapeSize) {
		copy(block[offset:], descriptor)
		offset += shapeSize + subFilter(descriptor).numBytes()
	}
}

// Locate finds a position in the concatenation of the filter's bit arrays. It returns the bounds in b of the part of a
// bit array that starts at the position. ok is false if the position is out of range.
func (b Bloom) Locate(position int64) (from, to int, ok bool) {
	if position < 0 {
		return 0, 0, false
	}
	for offset, s := range b.subFilters() {
		if position < int64(s.numBytes()) {
			start := offset + shapeSize
			return start + int(position), start + s.numBytes(), true
		}
		position -= int64(s.numBytes())
	}
	return 0, 0, false
}

// Chunk returns the chunk to export at a position (see Locate), or nil if the position is out of range.
func (b Bloom) Chunk(position int64) []byte {
	from, to, ok := b.Locate(position)
	if !ok {
		return nil
	}
	return b[from : from+min(to-from, maxChunkSize)]
}

func saveBloom(value []byte, to object.Writer) {
	b := Bloom(value)
	b.savePrefix(to)
	for _, s := range b.subFilters() {
		shape := decodeShape(s)
		shape.save(to)
		to.Text(s.bits())
		to.Uint(shape.Items)
	}
}

func saveLargeBloom(value *io.SectionReader, to object.LongWriter) error {
	prefix, descriptor := make(Bloom, bloomPrefixSize), make([]byte, shapeSize)
	if _, err := value.ReadAt(prefix, 0); err != nil {
		return err
	}
	prefix.savePrefix(to)
	offset := int64(bloomPrefixSize)
	for range prefix.NumFilters() {
		if _, err := value.ReadAt(descriptor, offset); err != nil {
			return err
		}
		shape := decodeShape(descriptor)
		shape.save(to)
		if err := to.LongText(object.Section(value, offset+shapeSize, int64(shape.Bytes))); err != nil {
			return err
		}
		to.Uint(shape.Items)
		offset += shapeSize + int64(shape.Bytes)
	}
	return nil
}

func (b Bloom) savePrefix(to object.Writer) {
	to.Uint(b.Items())
	to.Uint(uint64(b.NumFilters()))
	to.Uint(uint64(b.options()))
	to.Uint(uint64(b.Expansion()))
}

// save writes the fields that precede a sub-filter's bit array.
func (s BloomShape) save(to object.Writer) {
	to.Uint(s.Capacity)
	to.Float(s.ErrorRate)
	to.Uint(uint64(s.Hashes))
	to.Float(s.bitsPerItem)
	to.Uint(8 * s.Bytes)
	to.Uint(uint64(s.log2Bits))
}

var errBloom = errors.New("corrupt Bloom filter")

func loadBloom(from object.Reader, version int, buf *offheap.Buffer) ([]byte, error) {
	r := &filterReader{from: from}
	items := r.uint(math.MaxUint64)
	numFilters := r.uint(maxBloomFilters)
	options, expansion := uint64(0), uint64(2)
	if version >= bloomWithOptions {
		options = r.uint(allBloomOptions)
	}
	if version >= bloomWithExpansion {
		expansion = r.uint(math.MaxUint32)
	}
	if r.err != nil {
		return nil, r.err
	}
	if numFilters == 0 {
		return nil, errBloom
	}
	b := appendBloomPrefix(nil, items, uint32(numFilters), uint32(options), uint32(expansion))
	for range numFilters {
		var err error
		if b, err = appendSubFilter(buf, b, r, version); err != nil {
			return nil, err
		}
	}
	return b, nil
}

// appendSubFilter reads a serialized sub-filter and appends it to b, which grows in buf.
func appendSubFilter(buf *offheap.Buffer, b []byte, r *filterReader, version int) ([]byte, error) {
	var shape BloomShape
	shape.Capacity = r.uint(math.MaxUint64)
	shape.ErrorRate = r.float()
	shape.Hashes = uint32(r.uint(maxBloomHashes))
	shape.bitsPerItem = r.float()
	var numBits uint64
	if version >= bloomWithBits {
		numBits = r.uint(math.MaxUint64)
		shape.log2Bits = uint8(r.uint(math.MaxUint8))
	} else if needed := float64(shape.Capacity) * shape.bitsPerItem; needed > 0 && needed <= 8*maxFilterSize {
		numBits = uint64(needed)
	}
	bitArray := r.text()
	if r.err != nil {
		return nil, r.err
	}
	shape.Bytes = uint64(len(bitArray))
	if !shape.isValid(numBits) || uint64(len(b))+shapeSize+shape.Bytes > maxFilterSize {
		return nil, errBloom
	}
	offset := len(b)
	b = buf.Append(b, make([]byte, shapeSize))
	b = buf.Append(b, bitArray)
	shape.Items = r.uint(math.MaxUint64)
	shape.encode(b[offset:])
	return b, r.err
}
