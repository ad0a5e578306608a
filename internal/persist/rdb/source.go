package rdb

import (
	"encoding/binary"
	"errors"
	"io"
	"math"
	"strconv"

	"vermilion/internal/base/crc"
)

const (
	windowMin = 16 << 10 // initial window size; most payloads and many files are small
	// normal window size; the window grows beyond it mainly to hold a larger buffered value
	windowSize    = 256 << 10
	maxEmptyReads = 100 // consecutive empty reads after which reading fails
	// limit for a string length, in bytes; no machine has this much memory, so a larger length is corrupt
	lengthMax = 1 << 47
	// limit for an element count; a larger collection cannot fit in memory, so such a count is corrupt
	elementsMax = 1 << 44
)

// source is the input of the parser. It is either a sliding window over an io.Reader or a complete byte slice.
//
//	      base            base+pos
//	input  |----- parsed -----|------ read, not yet parsed ----|- not yet read ...
//	buf    [..................|................................]
//
// The Reader buffers a value by skipping over it while keeping its bytes in the window. During that time, keepFrom is
// the index of the value's first byte, and buf[keepFrom:] must not be discarded. At all other times keepFrom is -1.
type source struct {
	buf      []byte
	pos      int
	base     int64
	in       io.Reader // nil if buf holds the whole input
	keepFrom int
	limit    int // maximum number of bytes to keep after keepFrom; exceeding it causes errTooLarge
	sum      uint64
	summed   int // buf[summed:] is not yet included in the checksum
	noSum    bool

	parts     partReader
	templates templates // the file's hash templates, which are lists of field names shared by many hashes
}

// errTooLarge reports that buffering a value would exceed source.limit.
var errTooLarge = errors.New("value is too large to buffer")

// reset makes b the whole input. offset is the file offset of b[0].
func (s *source) reset(b []byte, offset int64) {
	*s = source{buf: b, base: offset, keepFrom: -1, noSum: true, parts: partReader{out: s.parts.out}}
}

func (s *source) offset() int64 { return s.base + int64(s.pos) }

// fail returns an *Error with reason r at the current offset.
func (s *source) fail(r Reason) *Error { return &Error{Offset: s.offset(), Reason: r} }

func (s *source) failText(r Reason, detail string) *Error {
	return &Error{Offset: s.offset(), Reason: r, Detail: detail}
}

// take returns the next n bytes. The slice is valid until the next read.
func (s *source) take(n uint64) ([]byte, error) {
	if n > uint64(len(s.buf)-s.pos) {
		if err := s.fill(n); err != nil {
			return nil, err
		}
	}
	from := s.pos
	s.pos += int(n)
	return s.buf[from:s.pos:s.pos], nil
}

// skip skips n bytes. They are kept in the window only if a value is being buffered.
func (s *source) skip(n uint64) error {
	for n > uint64(len(s.buf)-s.pos) {
		if s.keepFrom >= 0 || s.in == nil {
			if err := s.fill(n); err != nil {
				return err
			}
			continue
		}
		n -= uint64(len(s.buf) - s.pos)
		s.pos = len(s.buf)
		if err := s.fill(1); err != nil {
			return err
		}
	}
	s.pos += int(n)
	return nil
}

// fill reads until at least n unparsed bytes are buffered.
func (s *source) fill(n uint64) error {
	if s.in == nil {
		return s.fail(ReasonEOF)
	}
	if s.keepFrom >= 0 && uint64(s.pos-s.keepFrom)+n > uint64(s.limit) {
		return errTooLarge
	}
	for emptyReads := 0; uint64(len(s.buf)-s.pos) < n; {
		if len(s.buf) == cap(s.buf) {
			s.slide()
		}
		got, err := s.in.Read(s.buf[len(s.buf):cap(s.buf)])
		s.buf = s.buf[:len(s.buf)+got]
		emptyReads++
		if got > 0 {
			emptyReads = 0
		}
		if emptyReads > maxEmptyReads {
			err = io.ErrNoProgress
		}
		if err != nil && uint64(len(s.buf)-s.pos) < n {
			return s.readError(err)
		}
	}
	return nil
}

func (s *source) readError(err error) error {
	e := s.fail(ReasonRead)
	if e.Err = err; err == io.EOF {
		e.Reason = ReasonEOF
	}
	return e
}

// slide makes space in a full window. It discards the parsed bytes, and enlarges the window if that frees too little
// space. The window grows only when it is full, and at most fourfold, so a corrupt length cannot cause an allocation
// much larger than the data received.
func (s *source) slide() {
	drop := s.pos
	if s.keepFrom >= 0 {
		drop = s.keepFrom
	}
	s.addSum(drop)
	left := s.buf[drop:]
	newBuf := s.buf[:0]
	switch {
	case cap(s.buf) > 2*windowSize && len(left) < windowSize/2:
		newBuf = make([]byte, 0, windowSize) // shrink after a large value
	case cap(s.buf) < windowSize:
		newBuf = make([]byte, 0, max(windowMin, 4*cap(s.buf)))
	case 2*len(left) >= cap(s.buf):
		newBuf = make([]byte, 0, 2*cap(s.buf))
	}
	s.buf = append(newBuf, left...)
	s.base += int64(drop)
	s.pos -= drop
	s.summed = 0
	if s.keepFrom >= 0 {
		s.keepFrom = 0
	}
}

// addSum extends the checksum to cover buf[:to].
func (s *source) addSum(to int) {
	if !s.noSum && to > s.summed {
		s.sum = crc.CRC64(s.sum, s.buf[s.summed:to])
	}
	s.summed = max(s.summed, to)
}

// byte returns the next byte.
func (s *source) byte() (byte, error) {
	if s.pos == len(s.buf) {
		if err := s.fill(1); err != nil {
			return 0, err
		}
	}
	c := s.buf[s.pos]
	s.pos++
	return c, nil
}

// uint64 reads an eight-byte little-endian integer.
func (s *source) uint64() (uint64, error) {
	b, err := s.take(8)
	if err != nil {
		return 0, err
	}
	return binary.LittleEndian.Uint64(b), nil
}

// length reads a length. If encoded is true, n is not a length; it identifies a special string encoding (an integer or
// LZF).
func (s *source) length() (n uint64, encoded bool, err error) {
	c, err := s.byte()
	if err != nil {
		return 0, false, err
	}
	switch {
	case c < len14Bit:
		return uint64(c), false, nil
	case c < len32Bit:
		low, err := s.byte()
		return uint64(c&^lenMask)<<8 | uint64(low), false, err
	case c >= lenEnc:
		return uint64(c &^ lenMask), true, nil
	case c == len32Bit:
		b, err := s.take(4)
		if err != nil {
			return 0, false, err
		}
		return uint64(binary.BigEndian.Uint32(b)), false, nil
	case c == len64Bit:
		b, err := s.take(8)
		if err != nil {
			return 0, false, err
		}
		return binary.BigEndian.Uint64(b), false, nil
	}
	return 0, false, s.failText(ReasonLength, strconv.Itoa(int(c>>6)))
}

// number reads a length-encoded integer. As in Redis, it does not reject the prefix of a special string encoding, but
// returns that encoding's number.
func (s *source) number() (uint64, error) {
	n, _, err := s.length()
	return n, err
}

// count reads a length-encoded count. It rejects 2^64-1, because Redis uses that value to signal a read error.
func (s *source) count() (uint64, error) {
	n, _, err := s.length()
	if err == nil && n == math.MaxUint64 {
		err = s.fail(ReasonEOF)
	}
	return n, err
}

// stringLength reads the length of a string in bytes, or its special encoding.
func (s *source) stringLength() (n uint64, encoded bool, err error) {
	n, encoded, err = s.length()
	if err == nil && n >= lengthMax {
		err = s.failText(ReasonHugeLength, strconv.FormatUint(n, 10))
	}
	return n, encoded, err
}
