package search

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"iter"
	"math"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"unicode"

	"vermilion/internal/base/crash"
	"vermilion/internal/search/schema"
)

// To cut texts into words takes far longer than to read them. So files have the packed segments of an index, and a
// server that has loaded the keys only finds out which of their documents are still so (revive.go).
//
//	head       what the segments are good for (see savedFor); the salt of sums; how many segments follow
//	segments   the arrays of each, in the order of segment.arrays
//
// An array is its number of elements in 4 bytes, and these; all is little-endian. A narrow array is two arrays: its
// length, base and unused bits, and its words.

// savedVersion has to change with the format, and whenever a document would get other lists than before.
// TestSavedVersion notices much of that.
const savedVersion = 3

const (
	leastSaved = 1 << 20 // bytes of a segment; a smaller one is made anew in no time
	partBytes  = 1 << 20
)

// savedFor is all that the lists of a document depend on beside the document and the synonyms.
func savedFor(s *schema.Schema) []byte {
	of := *s
	of.Synonyms, of.Fields = nil, slices.Clone(s.Fields)
	for i := range of.Fields {
		of.Fields[i].Vector = nil // files have no vectors among the lists
	}
	return fmt.Appendf(nil, "%d %s %#v", savedVersion, unicode.Version, of)
}

// SaveSegments returns the packed segments for a file, in parts that are valid until the next one. The index may change
// meanwhile. An index of shapes has none: their numbers could not be trusted when they come back.
func (ix *Index) SaveSegments() iter.Seq[[]byte] {
	return ix.containParts(func(yield func([]byte) bool) {
		var segments []*segment
		ix.locked(func() {
			segments = slices.DeleteFunc(slices.Clone(ix.segments), func(s *segment) bool {
				return s.journal != nil || s.size < leastSaved
			})
		})
		if len(segments) == 0 || ix.hasShapes() {
			return
		}
		to := bufio.NewWriterSize(partWriter(yield), partBytes)
		c := codec{to: to}
		c.head(savedFor(ix.schema), ix.salt.Load(), len(segments))
		for _, s := range segments {
			s.arrays(&c)
		}
		_ = to.Flush() // the only error is that no more is wanted
	})
}

func (ix *Index) hasShapes() bool {
	return slices.ContainsFunc(ix.schema.Fields, func(f schema.Field) bool { return f.Kind == schema.GeoShape })
}

// partWriter gives what is written to a function, which says whether it wants more.
type partWriter func(part []byte) bool

// Write implements io.Writer.
func (yield partWriter) Write(part []byte) (int, error) {
	if !yield(part) {
		return 0, io.ErrClosedPipe
	}
	return len(part), nil
}

// readSaved returns the segments in the parts of a file, in which all documents live, and the salt of their sums.
// There are none if the parts are for another schema or version.
func (ix *Index) readSaved(parts [][]byte) (segments []*segment, salt uint64, err error) {
	c, readers := codec{}, make([]io.Reader, len(parts))
	for i, part := range parts {
		readers[i], c.left = bytes.NewReader(part), c.left+len(part)
	}
	c.from = io.MultiReader(readers...)
	good, salt, n := c.head(nil, 0, 0)
	if c.err != nil || !bytes.Equal(good, savedFor(ix.schema)) || ix.hasShapes() {
		return nil, 0, c.err
	}
	for range n {
		s, before := newSegment(len(ix.schema.Fields)), c.left
		s.arrays(&c)
		if c.err != nil {
			return nil, 0, fmt.Errorf("segment %d of %d: %w", len(segments)+1, n, c.err)
		}
		s.journal, s.size = nil, before-c.left+s.len()*len(s.prefix)
		segments = append(segments, s)
	}
	if err := ix.complete(segments); err != nil {
		return nil, 0, err
	}
	return segments, salt, nil
}

// complete checks segments that were read, and derives what files lack. That takes longer than to read them, so all
// cores do it.
func (ix *Index) complete(segments []*segment) error {
	var workers sync.WaitGroup
	errs, next := make([]error, len(segments)), atomic.Int64{}
	for range min(len(segments), runtime.GOMAXPROCS(0)) {
		workers.Go(func() {
			defer crash.Guard()
			for i := next.Add(1) - 1; i < int64(len(segments)); i = next.Add(1) - 1 {
				if err := segments[i].complete(ix.schema); err != nil {
					errs[i] = fmt.Errorf("segment %d of %d: %w", i+1, len(segments), err)
					return
				}
			}
		})
	}
	workers.Wait()
	return cmp.Or(errs...)
}

// complete checks a segment that was read and derives what files lack. It returns a panic as an error.
func (s *segment) complete(of *schema.Schema) (err error) {
	p := crash.Catch(func() {
		err = s.check(of)
		if err == nil {
			s.derive(of)
		}
	})
	if p != nil {
		return p
	}
	return err
}

// codec writes arrays, or reads them. After an error it does nothing.
type codec struct {
	to   io.Writer // nil: it reads
	from io.Reader
	left int // bytes
	err  error
}

var errDamaged = errors.New("damaged")

// head writes the beginning of a file's lists, or reads it.
func (c *codec) head(good []byte, salt uint64, segments int) ([]byte, uint64, uint64) {
	numbers := []uint64{salt, uint64(segments)}
	array(c, &good)
	array(c, &numbers)
	if len(numbers) != 2 {
		c.err = errDamaged
		return nil, 0, 0
	}
	return good, numbers[0], numbers[1]
}

// array writes an array, or reads it.
func array[T byte | uint16 | uint32 | uint64 | float64](c *codec, s *[]T) {
	const chunk = 1 << 14 // elements that are converted at a time
	n := []uint32{uint32(len(*s))}
	c.move(n)
	if c.to == nil && c.err == nil {
		size := int64(n[0]) * int64(binary.Size(T(0)))
		c.left -= 4
		if size > int64(c.left) {
			c.err = io.ErrUnexpectedEOF
			return
		}
		*s, c.left = make([]T, n[0]), c.left-int(size)
	}
	for some := range slices.Chunk(*s, chunk) {
		c.move(some)
	}
}

// move writes a slice of numbers, or fills it.
func (c *codec) move(numbers any) {
	switch {
	case c.err != nil:
	case c.to != nil:
		c.err = binary.Write(c.to, binary.LittleEndian, numbers)
	default:
		c.err = binary.Read(c.from, binary.LittleEndian, numbers)
	}
}

// narrow writes a narrow array, or reads it.
func (c *codec) narrow(a *narrow) {
	head := []uint32{uint32(a.n), a.base, uint32(a.unused)}
	array(c, &head)
	array(c, &a.words)
	if c.to != nil || c.err != nil {
		return
	}
	if len(head) != 3 || head[0] > math.MaxInt32 || head[2] >= 32 {
		c.err = errDamaged
		return
	}
	a.n, a.base, a.unused = int(head[0]), head[1], uint8(head[2])
	if len(a.words) != a.wordsNeeded() {
		c.err = errDamaged
	}
}

// marks writes marks, each as three numbers, or reads them.
func (c *codec) marks(known *[]mark) {
	var numbers []uint64
	for _, m := range *known {
		numbers = append(numbers, uint64(m.freq)<<32|uint64(m.places), m.fields[0], m.fields[1])
	}
	for array(c, &numbers); c.to == nil && len(numbers) >= 3; numbers = numbers[3:] {
		*known = append(*known, mark{uint32(numbers[0] >> 32), uint32(numbers[0]), fieldSet{numbers[1], numbers[2]}})
	}
}

// arrays writes all of a packed segment that can't be derived, or reads it. It writes nothing that ever changes.
func (s *segment) arrays(c *codec) {
	records := []uint32{uint32(s.records)}
	array(c, &records)
	if c.to == nil && len(records) == 1 {
		s.records = int(records[0])
	}
	array(c, &s.prefix)
	array(c, &s.keys)
	array(c, &s.sums)
	array(c, &s.names.text)
	array(c, &s.lists.docs)
	array(c, &s.lists.places)
	for _, a := range append(s.figures(), &s.names.ends, &s.lists.marks, &s.lists.docEnds, &s.lists.placeEnds) {
		c.narrow(a)
	}
	c.marks(&s.marks.known)
	for i := range s.columns {
		array(c, &s.columns[i].docs)
		array(c, &s.columns[i].numbers)
	}
	for i := range s.texts {
		array(c, &s.texts[i].docs)
		array(c, &s.texts[i].all)
		array(c, &s.texts[i].ends)
	}
	for i := range s.stored {
		array(c, &s.stored[i].docs)
		c.narrow(&s.stored[i].ordinals)
		array(c, &s.stored[i].entries)
		c.narrow(&s.stored[i].ends)
	}
}

// derive completes a segment that was read and checked.
func (s *segment) derive(of *schema.Schema) {
	s.living = s.len()
	for doc := range s.len() {
		s.length, s.topScore = s.length+int(s.lengths.at(doc)), max(s.topScore, s.score(uint16(doc)))
	}
	s.deriveWeights()
	for i := range s.names.len() {
		if isWord(s.names.at(i)) {
			s.words++
		}
	}
	for i, f := range of.Fields {
		if f.Kind == schema.Vectors {
			s.columns[i].nodes = make([]uint32, len(s.columns[i].docs))
		}
	}
	s.finish(of)
}

// deriveWeights estimates the sizes of the documents of a segment that was read, on the scale of draft.size.
func (s *segment) deriveWeights() {
	sizes := make([]int, s.len())
	for i := range s.names.len() {
		yieldAt(i)
		size := len(s.names.at(i)) - kindBytes + placeBytes
		from, to := s.lists.docEnds.span(i)
		for _, doc := range s.lists.docs[from:to] {
			sizes[doc] += size
		}
	}
	for i := range s.columns {
		for _, doc := range s.columns[i].docs {
			sizes[doc] += 10
		}
		for k, doc := range s.stored[i].docs {
			sizes[doc] += len(s.stored[i].at(k))
		}
	}
	for i := range s.texts {
		for k, doc := range s.texts[i].docs {
			sizes[doc] += len(s.texts[i].at(k))
		}
	}
	for doc, size := range sizes {
		s.addWeight(size + len(s.prefix) + len(s.rest(uint16(doc))) + documentBytes)
	}
	s.weights = s.weights.narrowed()
}
