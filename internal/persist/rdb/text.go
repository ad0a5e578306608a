package rdb

import (
	"encoding/binary"
	"slices"
	"strconv"

	"vermilion/internal/base/num"
	"vermilion/internal/base/offheap"
)

// A string that is longer than the window is read in parts, so neither the window nor any allocation depends on the
// length that the input states.
const (
	partSize       = 64 << 10 // bytes in a part of an uncompressed string
	packedPartSize = 4 << 10  // compressed bytes that are decompressed at a time

	maxIntegerLen = 20 // length of the longest int64 in decimal
)

// partReader is the state of a string that is being read in parts.
type partReader struct {
	started    bool   // the last string is long
	stored     uint64 // bytes of the string that remain in the input; 0 if there are no more parts
	compressed bool
	missing    uint64 // decompressed bytes that have not been produced yet
	out        []byte // the last decompressed part, preceded by the earlier bytes that it could refer to
}

// str reads a string. The result is valid until the next read. It points into either the window or scratch; if the
// input is an io.Reader and the string is longer than the window, always into scratch.
func (s *source) str(scratch *offheap.Buffer) ([]byte, error) {
	part, err := s.firstPart(scratch)
	if err != nil || !s.parts.started {
		return part, err
	}
	text := scratch.Append(nil, part)
	for s.parts.stored > 0 {
		if part, err = s.nextPart(); err != nil {
			return nil, err
		}
		text = scratch.Append(text, part)
	}
	return text, nil
}

// firstPart starts to read a string, and is like str if the string is short. Otherwise the caller must call nextPart
// until s.parts.stored is 0.
func (s *source) firstPart(scratch *offheap.Buffer) ([]byte, error) {
	s.parts.started, s.parts.stored = false, 0
	n, encoded, err := s.stringLength()
	switch {
	case err != nil:
		return nil, err
	case !encoded && (n <= windowSize || s.in == nil):
		return s.take(n)
	case !encoded:
		s.parts = partReader{started: true, stored: n, out: s.parts.out}
		return s.nextPart()
	case n == encLZF:
		return s.firstCompressedPart(scratch)
	case n > encLZF:
		return nil, s.failText(ReasonStringEncoding, strconv.FormatUint(n, 10))
	}
	b, err := s.take(1 << n)
	if err != nil {
		return nil, err
	}
	i := int64(int8(b[0]))
	switch n {
	case encInt16:
		i = int64(int16(binary.LittleEndian.Uint16(b)))
	case encInt32:
		i = int64(int32(binary.LittleEndian.Uint32(b)))
	}
	return num.AppendInt(scratch.Reserve(maxIntegerLen), i), nil
}

// firstCompressedPart implements firstPart for an LZF-compressed string.
func (s *source) firstCompressedPart(scratch *offheap.Buffer) ([]byte, error) {
	packed, size, err := s.compressedLengths()
	switch {
	case err != nil:
		return nil, err
	case size == 0:
		return scratch.Reserve(1), s.skip(packed) // as in Redis, the compressed bytes are ignored
	case size > packed*lzfRatioMax || packed > 2*size: // a literal takes at most two bytes
		if err := s.skip(packed); err != nil {
			return nil, err
		}
		return nil, s.fail(ReasonLZF)
	case size > windowSize:
		out := slices.Grow(s.parts.out[:0], lzfOffsetMax+packedPartSize*lzfRatioMax)
		s.parts = partReader{started: true, stored: packed, compressed: true, missing: size, out: out}
		return s.nextPart()
	}
	b, err := s.take(packed)
	if err != nil {
		return nil, err
	}
	out, ok := decompress(scratch.Reserve(int(size))[:size], b)
	if !ok {
		return nil, s.fail(ReasonLZF)
	}
	return out, nil
}

// nextPart returns the next part of a long string. The part is valid until the next read.
func (s *source) nextPart() ([]byte, error) {
	p := &s.parts
	if !p.compressed {
		n := min(p.stored, partSize)
		p.stored -= n
		return s.take(n)
	}
	in, err := s.take(min(p.stored, packedPartSize))
	if err != nil {
		return nil, err
	}
	stop := len(in)
	if p.stored > packedPartSize {
		stop -= lzfLiteralsMax // a run that starts later may be incomplete
	}
	start := copy(p.out, p.out[max(0, len(p.out)-lzfOffsetMax):])
	room := int(min(p.missing, uint64(cap(p.out)-start)))
	end, used, ok := decompressPart(p.out[:start+room], start, in, stop)
	s.pos -= len(in) - used
	p.stored -= uint64(used)
	p.missing -= uint64(end - start)
	p.out = p.out[:end]
	if !ok || (p.stored == 0 && p.missing != 0) {
		return nil, s.fail(ReasonLZF)
	}
	return p.out[start:], nil
}

func (s *source) compressedLengths() (packed, size uint64, err error) {
	if packed, err = s.count(); err != nil {
		return 0, 0, err
	}
	if size, err = s.count(); err != nil {
		return 0, 0, err
	}
	if n := max(packed, size); n >= lengthMax {
		return 0, 0, s.failText(ReasonHugeLength, strconv.FormatUint(n, 10))
	}
	return packed, size, nil
}

// skipString skips a string.
func (s *source) skipString() error {
	n, encoded, err := s.stringLength()
	switch {
	case err != nil:
		return err
	case !encoded:
		return s.skip(n)
	case n < encLZF:
		return s.skip(1 << n)
	case n > encLZF:
		return s.failText(ReasonStringEncoding, strconv.FormatUint(n, 10))
	}
	packed, _, err := s.compressedLengths()
	if err != nil {
		return err
	}
	return s.skip(packed)
}
