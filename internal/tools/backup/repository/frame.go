package repository

import (
	"bufio"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"time"
)

const (
	frameMagic = "RBAK"
	blockSize  = 256 << 10
	maxBlock   = 4 << 20 // a header is one block, and may be larger than blockSize
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// ErrDamaged is the error for an object that is truncated, altered, or stored under another name than its own.
var ErrDamaged = errors.New("damaged")

func damaged(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrDamaged, fmt.Sprintf(format, args...))
}

// A header is the first block of a frame. It is never encrypted.
type header struct {
	Name        string         `json:"name"`
	Encrypted   bool           `json:"encrypted,omitempty"`
	DB          int            `json:"db,omitempty"`
	EndDB       int            `json:"end_db,omitempty"`
	Initial     bool           `json:"initial,omitempty"`
	TimeIndex   [][2]int64     `json:"marks,omitempty"` // bytes and nanoseconds since the previous entry
	SlotSamples []storedSample `json:"claims,omitempty"`
	Tail        Tail           `json:"tail,omitzero"`
}

// A blockWriter writes each non-empty slice as blocks of one frame.
type blockWriter struct {
	w   io.Writer
	crc uint32
}

func beginFrame(w io.Writer, h header) (*blockWriter, error) {
	text, err := json.Marshal(h)
	if err != nil {
		return nil, err
	}
	if len(text) > maxBlock {
		return nil, fmt.Errorf("the header of %s is too large", h.Name)
	}
	if _, err := io.WriteString(w, frameMagic); err != nil {
		return nil, err
	}
	b := &blockWriter{w: w}
	return b, b.block(text)
}

func (b *blockWriter) block(data []byte) error {
	length := binary.BigEndian.AppendUint32(nil, uint32(len(data)))
	b.crc = crc32.Update(crc32.Update(b.crc, castagnoli, length), castagnoli, data)
	for _, part := range [][]byte{length, data, binary.BigEndian.AppendUint32(nil, b.crc)} {
		if _, err := b.w.Write(part); err != nil {
			return err
		}
	}
	return nil
}

func (b *blockWriter) Write(p []byte) (int, error) {
	for done := 0; done < len(p); done += blockSize {
		if err := b.block(p[done:min(done+blockSize, len(p))]); err != nil {
			return done, err
		}
	}
	return len(p), nil
}

// A frameReader reads the frames of an object, and checks that they add up to what its name says. Read returns
// the payload of the current frame, and only bytes whose checksum is right.
type frameReader struct {
	object Object
	header header // of the current frame
	frame  Object // header.Name, parsed; zero before the first frame

	r      *bufio.Reader
	crc    uint32
	buffer []byte
	unread []byte
	err    error // io.EOF at the end of the payload
}

func newFrameReader(o Object, r io.Reader) *frameReader {
	return &frameReader{object: o, r: bufio.NewReaderSize(r, 32<<10), err: io.EOF}
}

// next moves to the next frame. It returns io.EOF after the last.
func (f *frameReader) next() error {
	if _, err := io.Copy(io.Discard, f); err != nil {
		return err
	}
	first := f.frame.Kind == ""
	if _, err := f.r.Peek(1); err == io.EOF && !first && f.frame.End == f.object.End && f.frame.To.Equal(f.object.To) {
		return io.EOF
	} else if err != nil && err != io.EOF {
		return err
	}
	text, err := f.begin()
	if err != nil {
		return err
	}
	f.header = header{}
	if err := json.Unmarshal(text, &f.header); err != nil {
		return damaged("bad header: %v", err)
	}
	frame, ok := ParseName(f.header.Name)
	if !ok || !f.fits(frame, first) {
		return damaged("it contains %q", f.header.Name)
	}
	f.frame = frame
	f.err = nil
	return nil
}

// begin reads the start of a frame, and returns the text of its header.
func (f *frameReader) begin() ([]byte, error) {
	magic, err := f.take(len(frameMagic))
	if err != nil {
		return nil, err
	}
	if string(magic) != frameMagic {
		return nil, damaged("no frame starts where one should")
	}
	f.crc = 0
	return f.block()
}

// fits reports whether frame can be the next one.
func (f *frameReader) fits(frame Object, first bool) bool {
	whole := frame
	if frame.Kind == KindSegment {
		if frame.End > f.object.End || (!first && frame.Start != f.frame.End) {
			return false
		}
		whole.End, whole.To = f.object.End, f.object.To
		whole.LastWrite, whole.Unknown = f.object.LastWrite, f.object.Unknown
		if !first {
			whole.Start, whole.From = f.object.Start, f.object.From
		}
	}
	return (first || frame.Kind == KindSegment) && whole.Name() == f.object.Name()
}

// take returns the next n bytes, which are valid until the next call.
func (f *frameReader) take(n int) ([]byte, error) {
	if cap(f.buffer) < n {
		f.buffer = make([]byte, n)
	}
	// Unlike io.ReadFull, this tells the end of the object from a connection that ends unexpectedly.
	for done := 0; done < n; {
		count, err := f.r.Read(f.buffer[done:n])
		done += count
		if err == io.EOF && done < n {
			return nil, damaged("it is truncated")
		}
		if err != nil && err != io.EOF {
			return nil, fmt.Errorf("read: %w", err)
		}
	}
	return f.buffer[:n], nil
}

func (f *frameReader) block() ([]byte, error) {
	prefix, err := f.take(4)
	if err != nil {
		return nil, err
	}
	f.crc = crc32.Update(f.crc, castagnoli, prefix)
	length := binary.BigEndian.Uint32(prefix)
	if length > maxBlock {
		return nil, damaged("a block samples %d bytes", length)
	}
	data, err := f.take(int(length) + 4)
	if err != nil {
		return nil, err
	}
	f.crc = crc32.Update(f.crc, castagnoli, data[:length])
	if f.crc != binary.BigEndian.Uint32(data[length:]) {
		return nil, damaged("wrong checksum")
	}
	return data[:length], nil
}

func (f *frameReader) Read(p []byte) (int, error) {
	if len(f.unread) == 0 && f.err == nil {
		f.unread, f.err = f.block()
		if len(f.unread) == 0 && f.err == nil {
			f.err = io.EOF
		}
	}
	if len(f.unread) == 0 {
		return 0, f.err
	}
	n := copy(p, f.unread)
	f.unread = f.unread[n:]
	return n, nil
}

// segment describes the current frame.
func (f *frameReader) segment() Segment {
	o := f.frame
	s := Segment{
		Shard: o.Shard, ID: o.ID, Start: o.Start, End: o.End, From: o.From, To: o.To, CatchUp: o.CatchUp,
		DB: f.header.DB, EndDB: f.header.EndDB, Unknown: o.Unknown,
	}
	entry := TimedOffset{o.Start, o.From}
	for _, step := range f.header.TimeIndex {
		entry = TimedOffset{entry.Offset + step[0], entry.Time.Add(time.Duration(step[1]))}
		s.TimeIndex = append(s.TimeIndex, entry)
	}
	for _, sample := range f.header.SlotSamples {
		s.SlotSamples = append(s.SlotSamples, sample.at(o.From))
	}
	return s
}
