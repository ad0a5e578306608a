package types

import (
	"bytes"
	"io"
	"math"
	"slices"
	"sync"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/compress"
	"vermilion/internal/storage/entry"
)

// compressedStrings holds the dictionaries of an arena's compressed strings, each for as long as a string uses it. So
// an entry and its arena are enough to read a value, even after the arena has left the keyspace.
type compressedStrings struct {
	dictionaries []dictionaryUse // indexed by Entry.Dictionary
	totals       CompressedTotals
}

type dictionaryUse struct {
	dictionary *compress.Dictionary
	values     int // 0 if the element is free
}

// CompressedTotals describes a number of compressed strings.
type CompressedTotals struct {
	Values     int64
	PlainBytes int64 // the sum of their lengths
	Bytes      int64 // the sum of the lengths of their frames
}

func (t *CompressedTotals) count(e entry.Entry, sign int64) {
	t.Values += sign
	t.PlainBytes += sign * int64(e.StringLen())
	t.Bytes += sign * int64(len(e.Frame()))
}

// AddArena adds the compressed strings of a to t. It appends their dictionaries to known, unless they are in it.
func (t *CompressedTotals) AddArena(a *arena.Arena, known []*compress.Dictionary) []*compress.Dictionary {
	state, ok := a.Attached.(*arenaState)
	if !ok {
		return known
	}
	t.Values += state.compressed.totals.Values
	t.PlainBytes += state.compressed.totals.PlainBytes
	t.Bytes += state.compressed.totals.Bytes
	for _, use := range state.compressed.dictionaries {
		if use.dictionary != nil && !slices.Contains(known, use.dictionary) {
			known = append(known, use.dictionary)
		}
	}
	return known
}

// SetFrame stores the value of e, a new compressed entry in a. The frame must have been made by d or, if d is nil, by
// AppendInverted. An arena's strings may use up to 256 dictionaries.
func SetFrame(a *arena.Arena, e entry.Entry, d *compress.Dictionary, frame []byte) {
	copy(e.Frame(), frame)
	retainDictionary(a, e, d)
}

// AppendInverted appends the bitwise complement of b to dst. It stands in for compression in tests that need every
// string in the compressed form, even those that are too short or too random.
func AppendInverted(dst, b []byte) []byte {
	for _, c := range b {
		dst = append(dst, ^c)
	}
	return dst
}

// Decompress appends the value of e, a compressed string in a, to dst. It may overwrite the rest of dst's capacity.
func Decompress(dst []byte, a *arena.Arena, e entry.Entry) []byte {
	return decompressFrame(dst, dictionaryOf(a, e), e.Frame())
}

func decompressFrame(dst []byte, d *compress.Dictionary, frame []byte) []byte {
	if d != nil {
		return d.Decompress(dst, frame)
	}
	return AppendInverted(dst, frame)
}

// copyFrame makes f a view of the compressed string e. It copies the frame, so writers need not know of it.
func (f *Frozen) copyFrame(e entry.Entry) {
	d, frame := dictionaryOf(f.a, e), bytes.Clone(e.Frame())
	f.len = e.StringLen()
	longFilter{f: f}.postpone(func(v LongVisitor) {
		value := decompressFrame(nil, d, frame)
		v.Flat(entry.String, io.NewSectionReader(bytes.NewReader(value), 0, int64(len(value))))
	})
}

var plainBuffers = sync.Pool{New: func() any { return new([]byte) }}

func visitCompressed(a *arena.Arena, e entry.Entry, v Visitor) {
	buf := plainBuffers.Get().(*[]byte)
	*buf = Decompress((*buf)[:0], a, e)
	v.Text(*buf)
	plainBuffers.Put(buf)
}

func dictionaryOf(a *arena.Arena, e entry.Entry) *compress.Dictionary {
	return stateOf(a).compressed.dictionaries[e.Dictionary()].dictionary
}

// retainDictionary records that e, a compressed string in a, uses d.
func retainDictionary(a *arena.Arena, e entry.Entry, d *compress.Dictionary) {
	c := &stateOf(a).compressed
	i := slices.IndexFunc(c.dictionaries, func(use dictionaryUse) bool { return use.dictionary == d })
	if i < 0 {
		i = slices.IndexFunc(c.dictionaries, func(use dictionaryUse) bool { return use.values == 0 })
	}
	if i < 0 {
		i = len(c.dictionaries)
		c.dictionaries = append(c.dictionaries, dictionaryUse{})
	}
	if i > math.MaxUint8 {
		panic("BUG: types: too many dictionaries in an arena")
	}
	c.dictionaries[i].dictionary = d
	c.dictionaries[i].values++
	c.totals.count(e, 1)
	e.SetDictionary(uint8(i))
}

// releaseDictionary undoes retainDictionary.
func releaseDictionary(a *arena.Arena, e entry.Entry) {
	c := &stateOf(a).compressed
	use := &c.dictionaries[e.Dictionary()]
	use.values--
	if use.values == 0 {
		use.dictionary = nil
	}
	c.totals.count(e, -1)
}
