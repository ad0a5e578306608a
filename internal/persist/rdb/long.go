package rdb

import (
	"bufio"
	"cmp"
	"io"
	"math"
	"slices"

	"vermilion/internal/storage/object"
)

// A string's length precedes the string, and so does its compressed length. To write a long string in bounded memory,
// the Writer therefore makes two passes: the first measures, and the second writes. It compresses the string in
// independent blocks, whose concatenation is valid LZF data.
const (
	longBlockSize = 64 << 10
	// maxKeptBlocks is the number of compressed bytes up to which the first pass keeps its result, so that no second
	// pass is needed.
	maxKeptBlocks = 4 << 20
)

// longBuffers holds the buffers for long strings. They are allocated on first use.
type longBuffers struct {
	blocks *bufio.Writer // collects the writes of a producer into blocks
	packed []byte
}

// LongString writes a string without holding it in memory. It returns the first error from text or from the output, and
// that error is sticky.
//
// While LongString measures the string, it makes an empty write to the output after each block. That lets the output
// slow the work down or cancel it.
func (w *Writer) LongString(text object.LongText) error {
	size := text.Size
	compress := w.opt.Compress && size <= math.MaxInt32 && w.credit.take(text.Size)
	if compress || size == object.UnknownSize {
		var packedSize int64
		size, packedSize = w.measure(text, compress)
		if compress && size <= math.MaxInt32 && packedSize < size-compressMinSaving {
			w.credit.earn(text.Size, 1-float32(packedSize)/float32(size))
			w.writePacked(text, size, packedSize)
			return w.err
		}
	}
	w.buf = appendLen(w.buf, uint64(size))
	w.eachBlock(text, w.writeRaw)
	return w.err
}

// measure returns the size of text in bytes and, if compress is true, its compressed size. If the compressed size is at
// most maxKeptBlocks, the compressed text is left in w.long.packed.
func (w *Writer) measure(text object.LongText, compress bool) (size, packedSize int64) {
	if compress && w.long.packed == nil {
		w.long.packed = make([]byte, 0, maxKeptBlocks+packedBound(longBlockSize))
	}
	w.long.packed = w.long.packed[:0]
	w.eachBlock(text, func(block []byte) {
		size += int64(len(block))
		if compress {
			if packedSize > maxKeptBlocks {
				w.long.packed = w.long.packed[:0]
			}
			before := len(w.long.packed)
			w.long.packed, _ = w.lzf.compress(w.long.packed, block, math.MaxInt)
			packedSize += int64(len(w.long.packed) - before)
		}
		if w.out != nil {
			_, w.err = w.out.Write(nil)
		}
	})
	return size, packedSize
}

// writePacked writes text as a compressed string, after measure has returned its sizes.
func (w *Writer) writePacked(text object.LongText, size, packedSize int64) {
	w.buf = append(w.buf, lenEnc|encLZF)
	w.buf = appendLen(w.buf, uint64(packedSize))
	w.buf = appendLen(w.buf, uint64(size))
	if packedSize <= maxKeptBlocks {
		for part := range slices.Chunk(w.long.packed, longBlockSize) {
			w.writeRaw(part)
		}
		return
	}
	w.eachBlock(text, func(block []byte) {
		w.buf, _ = w.lzf.compress(w.buf, block, math.MaxInt)
		w.flushIfFull()
	})
}

// writeRaw writes bytes that are already encoded.
func (w *Writer) writeRaw(b []byte) {
	w.buf = append(w.buf, b...)
	w.flushIfFull()
}

// eachBlock passes text to visit in blocks of at most longBlockSize bytes. It stops at the first error.
func (w *Writer) eachBlock(text object.LongText, visit func(block []byte)) {
	if w.long.blocks == nil {
		w.long.blocks = bufio.NewWriterSize(nil, longBlockSize)
	}
	w.long.blocks.Reset(blockSplitter{w, visit})
	err := text.Produce(w.long.blocks)
	if err == nil {
		err = w.long.blocks.Flush()
	}
	w.err = cmp.Or(w.err, err)
}

// blockSplitter is an io.Writer that passes its input to visit in blocks, until w has an error.
type blockSplitter struct {
	w     *Writer
	visit func(block []byte)
}

func (s blockSplitter) Write(b []byte) (n int, err error) {
	for n < len(b) && s.w.err == nil {
		block := b[n:min(n+longBlockSize, len(b))]
		s.visit(block)
		n += len(block)
	}
	return n, s.w.err
}

// longBlob is Blob for a string of more than longBlockSize bytes.
func (w *Writer) longBlob(b []byte) {
	_ = w.LongString(object.LongText{Size: int64(len(b)), Produce: func(to io.Writer) error { // the error is sticky
		_, err := to.Write(b)
		return err
	}})
}
