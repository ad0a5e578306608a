package types

import (
	"bytes"
	"math"
	"slices"
	"time"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/compress"
	"vermilion/internal/storage/entry"
)

// compressedState is what an arena knows of its compressed values (compressed_value.go) and nodes (compressed_node.go).
// It holds each dictionary for as long as a value uses it. So an entry and its arena are enough to read a value, even
// after the arena has left the keyspace.
type compressedState struct {
	dictionaries []dictionaryUse // indexed by Payload.Dictionary
	totals       CompressedTotals
	nodes        int // the part of totals.Values that are nodes
	addedNodes   int // see TakeAddedNodes
	longestNode  int // an upper bound on the plain length of the compressed nodes

	views [maxViews]view // newest first
	work  CompressionWork
}

func compressedIn(a *arena.Arena) *compressedState { return &stateOf(a).compressed }

type dictionaryUse struct {
	dictionary *compress.Dictionary
	values     int // 0 if the element is free
}

// A frame is the compressed form of a value or a node.
type frame struct {
	dictionary *compress.Dictionary // nil if data was made by AppendInverted
	data       []byte
}

// AppendInverted appends the bitwise complement of b to dst. It stands in for compression in tests that need every
// value in the compressed form, even those that are too short or too random.
func AppendInverted(dst, b []byte) []byte {
	for _, c := range b {
		dst = append(dst, ^c)
	}
	return dst
}

func (f frame) plainLen() int {
	if f.dictionary == nil {
		return len(f.data)
	}
	return compress.Len(f.data)
}

// appendPlain appends the decompressed bytes to dst. It may overwrite the rest of dst's capacity.
func (f frame) appendPlain(dst []byte) []byte {
	if f.dictionary == nil {
		return AppendInverted(dst, f.data)
	}
	return f.dictionary.Decompress(dst, f.data)
}

// A view is a frame that was read recently, with its plain bytes. Both are on the Go heap and never change, so a reader
// may keep the bytes for as long as it likes. Views are found by their content, so a write need not invalidate them.
type view struct {
	frame
	plain []byte
}

// An arena keeps four views of the largest values, or enough views of nodes for a page of a list.
const (
	maxViews     = 32
	maxViewBytes = 4 * compress.MaxLen
)

// read returns the plain bytes of f, which must not be modified.
func (c *compressedState) read(f frame) []byte {
	for i := range c.views {
		if v := &c.views[i]; v.dictionary == f.dictionary && bytes.Equal(v.data, f.data) {
			return v.plain
		}
	}
	if f.plainLen() > maxViewBytes {
		return slices.Clip(c.decompress(make([]byte, 0, f.plainLen()+compress.DecoderSlack), f))
	}
	n := len(f.data)
	buf := make([]byte, n, n+f.plainLen()+compress.DecoderSlack)
	copy(buf, f.data)
	copy(c.views[1:], c.views[:])
	c.views[0] = view{frame{f.dictionary, buf}, slices.Clip(c.decompress(buf[n:], f))}
	c.limitViews()
	return c.views[0].plain
}

func (c *compressedState) limitViews() {
	total := 0
	for i := range c.views {
		total += len(c.views[i].plain)
		if total > maxViewBytes {
			clear(c.views[i:])
			return
		}
	}
}

// decompress is like frame.appendPlain, and counts the work.
func (c *compressedState) decompress(dst []byte, f frame) []byte {
	began := time.Now()
	dst = f.appendPlain(dst)
	c.work.Decompressions++
	c.work.DecompressionTime += time.Since(began)
	return dst
}

// DropViews releases the plain bytes that a keeps of the values that were read last.
func DropViews(a *arena.Arena) { clear(compressedIn(a).views[:]) }

// CompressionWork counts the values and nodes that were converted.
type CompressionWork struct {
	Compressions, Decompressions int64
	DecompressionTime            time.Duration
}

// Add adds o to w.
func (w *CompressionWork) Add(o CompressionWork) {
	w.Compressions += o.Compressions
	w.Decompressions += o.Decompressions
	w.DecompressionTime += o.DecompressionTime
}

// TakeCompressionWork returns the work in a since the previous call.
func TakeCompressionWork(a *arena.Arena) CompressionWork {
	c := compressedIn(a)
	work := c.work
	c.work = CompressionWork{}
	return work
}

// CompressedTotals describes a number of compressed values and nodes.
type CompressedTotals struct {
	Values     int64
	PlainBytes int64 // the sum of their lengths
	Bytes      int64 // the sum of the lengths of their frames
	ViewBytes  int64 // see DropViews
}

func (t *CompressedTotals) count(f frame, sign int) {
	t.Values += int64(sign)
	t.PlainBytes += int64(sign * f.plainLen())
	t.Bytes += int64(sign * len(f.data))
}

// AddArena adds the compressed values of a to t. It appends their dictionaries to known, unless they are in it.
func (t *CompressedTotals) AddArena(a *arena.Arena, known []*compress.Dictionary) []*compress.Dictionary {
	c := compressedIn(a)
	t.Values += c.totals.Values
	t.PlainBytes += c.totals.PlainBytes
	t.Bytes += c.totals.Bytes
	for _, v := range c.views {
		t.ViewBytes += int64(cap(v.data))
	}
	for _, use := range c.dictionaries {
		if use.dictionary != nil && !slices.Contains(known, use.dictionary) {
			known = append(known, use.dictionary)
		}
	}
	if c.nodes != 0 && !slices.Contains(known, nodeDictionary) {
		known = append(known, nodeDictionary)
	}
	return known
}

func (c *compressedState) frameIn(p entry.Payload) frame {
	return frame{c.dictionaries[p.Dictionary()].dictionary, p.Frame()}
}

// retain records that a new payload uses d.
func (c *compressedState) retain(p entry.Payload, d *compress.Dictionary) {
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
	p.SetDictionary(uint8(i))
	c.totals.count(c.frameIn(p), 1)
}

// release undoes retain.
func (c *compressedState) release(p entry.Payload) {
	c.totals.count(c.frameIn(p), -1)
	use := &c.dictionaries[p.Dictionary()]
	use.values--
	if use.values == 0 {
		use.dictionary = nil
	}
}
