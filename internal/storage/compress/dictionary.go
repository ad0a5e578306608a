// Package compress compresses small values with zstd and dictionaries that it trains on samples of them.
//
// A [Dictionary] turns a value into a frame and back. A frame does not name its dictionary: the caller records which
// one it used, and keeps it for as long as the frame exists. A [Trainer] watches the values that are compressed and
// decides when another dictionary is worth its memory.
//
// A frame is the length of the value as a uvarint, followed by the content of one zstd block. The ten or so bytes of
// zstd's own headers follow from those two, and are rebuilt for the decoder. Frames never leave the process.
package compress

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/klauspost/compress/zstd"
)

// The lengths of the values that can be compressed, in bytes. Shorter ones gain too little, and longer ones do not fit
// in one block.
const (
	MinLen = 64
	MaxLen = 64 << 10
)

// DecoderSlack is the capacity in bytes beyond a value with which it is decompressed fastest.
const DecoderSlack = 16

const (
	level        = zstd.SpeedFastest
	windowSize   = 128 << 10 // holds a dictionary and the longest value
	dictionaryID = 1         // the same for all, because an encoder or decoder knows only one

	blockHeaderLen  = 3
	lastBlock       = 1
	rleBlock        = 1 << 1
	compressedBlock = 2 << 1
)

// The memory of the library's encoders and decoders, in bytes, without their copy of the dictionary and the buffers
// that grow with the values. TestMemory compares these figures with the heap.
const (
	untrainedEncoderMemory = 290 << 10
	untrainedDecoderMemory = 18 << 10
	trainedEncoderMemory   = 850 << 10
	trainedDecoderMemory   = 48 << 10
)

// A Dictionary compresses and decompresses values. It is safe for concurrent use: each goroutine gets an encoder or
// decoder of its own, which is made on first use and kept until [Dictionary.Trim] finds it idle.
type Dictionary struct {
	data     []byte // in zstd's dictionary format; nil if untrained
	encoders pool[encoder]
	decoders pool[decoder]
}

// Untrained returns an empty dictionary, with which every value is compressed by itself.
func Untrained() *Dictionary {
	return newDictionary(nil)
}

func newDictionary(data []byte) *Dictionary {
	d := &Dictionary{data: data}
	d.encoders.init()
	d.decoders.init()
	return d
}

// Trained reports whether d was made from samples, and so may hold fragments of them.
func (d *Dictionary) Trained() bool {
	return d.data != nil
}

// Memory returns the bytes that d occupies, including its encoders and decoders.
func (d *Dictionary) Memory() int64 {
	return int64(cap(d.data)) + d.encoders.memory.Load() + d.decoders.memory.Load()
}

// Trim releases the encoders and decoders that have not been used since the previous call.
func (d *Dictionary) Trim() {
	d.encoders.trim()
	d.decoders.trim()
}

// Len returns the length of the value that frame holds.
func Len(frame []byte) int {
	n, _ := binary.Uvarint(frame)
	return int(n)
}

// Compress appends the frame of value to dst. It returns dst unchanged and false if the length of value is outside
// [MinLen, MaxLen], or if the frame would not be at least an eighth shorter.
func (d *Dictionary) Compress(dst, value []byte) ([]byte, bool) {
	if len(value) < MinLen || len(value) > MaxLen {
		return dst, false
	}
	s := d.encoders.acquire()
	defer s.Unlock()
	frame, ok := d.compress(&s.state, value)
	d.encoders.account(s, s.state.memory(d))
	if !ok {
		return dst, false
	}
	return append(dst, frame...), true
}

// Decompress appends the value that frame holds to dst, and may overwrite the rest of dst's capacity. It does not
// allocate if dst has room for [Len] bytes; see also [DecoderSlack]. It panics if frame was not made by d.
func (d *Dictionary) Decompress(dst, frame []byte) []byte {
	if Len(frame) > MaxLen {
		return d.decompressLong(dst, frame)
	}
	dst, err := d.decompress(dst, frame)
	if err != nil {
		panic(fmt.Errorf("decompressing a value of %d bytes: %w", Len(frame), err))
	}
	return dst
}

type encoder struct {
	zstd    *zstd.Encoder
	frame   []byte
	check   []byte
	longest int // value so far
}

func (e *encoder) memory(d *Dictionary) int {
	if e.zstd == nil {
		return 0
	}
	buffers := cap(e.frame) + cap(e.check) + 3*e.longest
	if !d.Trained() {
		return untrainedEncoderMemory + buffers
	}
	return trainedEncoderMemory + len(d.data) + buffers
}

// compress returns the frame of value in memory that belongs to e.
func (d *Dictionary) compress(e *encoder, value []byte) (frame []byte, ok bool) {
	defer func() {
		if recover() != nil { // the library panics on errors of its own; the value stays as it is
			*e = encoder{}
			ok = false
		}
	}()
	if e.zstd == nil {
		var err error
		if e.zstd, err = d.newEncoder(); err != nil {
			return nil, false
		}
	}
	e.longest = max(e.longest, len(value))
	e.frame = e.zstd.EncodeAll(value, e.frame[:0])
	var header zstd.Header
	block, err := header.DecodeAndStrip(e.frame)
	if err != nil {
		return nil, false
	}
	frame = binary.AppendUvarint(e.frame[:0], uint64(len(value)))
	frame = append(frame, block[blockHeaderLen:]...)
	if len(frame) > len(value)-len(value)/8 {
		return nil, false
	}
	// The frame will be the only copy of the value, so make sure that it can be read.
	e.check, err = d.decompress(e.check[:0], frame)
	return frame, err == nil && bytes.Equal(e.check, value)
}

func (d *Dictionary) newEncoder() (*zstd.Encoder, error) {
	options := []zstd.EOption{
		zstd.WithEncoderLevel(level),
		zstd.WithEncoderConcurrency(1),
		zstd.WithWindowSize(windowSize),
		zstd.WithLowerEncoderMem(true),
		zstd.WithEncoderCRC(false),
		zstd.WithSingleSegment(true),
		zstd.WithAllLitEntropyCompression(true),
	}
	if d.Trained() {
		options = append(options, zstd.WithEncoderDict(d.data))
	}
	return zstd.NewWriter(nil, options...)
}

type decoder struct {
	zstd    *zstd.Decoder
	input   []byte
	longest int // value so far
}

func (dec *decoder) memory(d *Dictionary) int {
	buffers := cap(dec.input) + 2*dec.longest
	if !d.Trained() {
		return untrainedDecoderMemory + buffers
	}
	return trainedDecoderMemory + len(d.data) + buffers
}

func (d *Dictionary) decompress(dst, frame []byte) ([]byte, error) {
	s := d.decoders.acquire()
	defer s.Unlock()
	dec := &s.state
	if dec.zstd == nil {
		var err error
		if dec.zstd, err = d.newDecoder(); err != nil {
			return dst, err
		}
	}
	n, width := binary.Uvarint(frame)
	dec.input = d.appendZstdFrame(dec.input[:0], int(n), frame[width:])
	dec.longest = max(dec.longest, int(n))
	d.decoders.account(s, dec.memory(d))
	return dec.zstd.DecodeAll(dec.input, slices.Grow(dst, int(n)))
}

func (d *Dictionary) newDecoder() (*zstd.Decoder, error) {
	options := []zstd.DOption{zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(windowSize)}
	if d.Trained() {
		options = append(options, zstd.WithDecoderDicts(d.data))
	}
	return zstd.NewReader(nil, options...)
}

// appendZstdFrame appends a frame as in RFC 8878 whose only block has the given content and yields n bytes.
func (d *Dictionary) appendZstdFrame(dst []byte, n int, content []byte) []byte {
	const magic = "\x28\xb5\x2f\xfd"
	const descriptor = 0b10_1_000_01 // four bytes of size, a single segment, one byte of dictionary ID
	id := byte(0)
	if d.Trained() {
		id = dictionaryID
	}
	block := len(content)<<3 | compressedBlock | lastBlock
	if len(content) == 1 { // a compressed block has at least two bytes
		block = n<<3 | rleBlock | lastBlock
	}
	dst = append(dst, magic...)
	dst = append(dst, descriptor, id)
	dst = binary.LittleEndian.AppendUint32(dst, uint32(n))
	dst = append(dst, byte(block), byte(block>>8), byte(block>>16))
	return append(dst, content...)
}
