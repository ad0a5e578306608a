package replication

import (
	"bytes"
	"io"
	"strconv"
	"strings"
)

// Payload is the snapshot that a master sends, as its first line announces it:
//
//	$<length>         a file of that many bytes
//	$EOF:<mark>       one whose length is not known yet, with 40 bytes behind it that tell its end
type Payload struct {
	Size int64  // in bytes; of no meaning with a mark
	Mark string // "": the size is known
}

// ParsePayload reads the first line, without its end.
func ParsePayload(line string) (p Payload, ok bool) {
	rest, ok := strings.CutPrefix(line, "$")
	if !ok {
		return p, false
	}
	if mark, found := strings.CutPrefix(rest, "EOF:"); found && len(mark) >= IDLen {
		return Payload{Mark: mark[:IDLen]}, true
	}
	size, err := strconv.ParseInt(rest, 10, 64)
	return Payload{Size: size}, err == nil && size >= 0
}

// Reader returns a reader of the snapshot, which in carries. It reads nothing from in that comes behind the snapshot:
// the master sends nothing behind a mark until it hears that the replica is ready.
func (p Payload) Reader(in io.Reader) io.Reader {
	if p.Mark == "" {
		return &sizedReader{in: in, left: p.Size}
	}
	return &markedReader{in: in, mark: []byte(p.Mark)}
}

// sizedReader reads so many bytes; an earlier end is an error.
type sizedReader struct {
	in   io.Reader
	left int64
}

func (r *sizedReader) Read(p []byte) (n int, err error) {
	if r.left == 0 {
		return 0, io.EOF
	}
	n, err = r.in.Read(p[:min(int64(len(p)), r.left)])
	r.left -= int64(n)
	if err == io.EOF && r.left > 0 {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}

// markedReader reads up to a mark. What may be the beginning of the mark it keeps until more has arrived.
type markedReader struct {
	in    io.Reader
	mark  []byte
	buf   [64 << 10]byte
	start int // buf[start:end] was read from in and not passed on
	end   int
	done  bool
	err   error
}

func (r *markedReader) Read(p []byte) (n int, err error) {
	for r.end-r.start <= len(r.mark) && !r.done && r.err == nil {
		r.fill()
	}
	ready := r.end - r.start
	if !r.done {
		ready -= len(r.mark)
	}
	if ready > 0 {
		n = copy(p, r.buf[r.start:r.start+ready])
		r.start += n
		return n, nil
	}
	if r.done {
		return 0, io.EOF
	}
	if r.err == io.EOF {
		return 0, io.ErrUnexpectedEOF
	}
	return 0, r.err
}

func (r *markedReader) fill() {
	r.end = copy(r.buf[:], r.buf[r.start:r.end])
	r.start = 0
	n, err := r.in.Read(r.buf[r.end:])
	r.end += n
	r.err = err
	if bytes.HasSuffix(r.buf[:r.end], r.mark) {
		r.end -= len(r.mark)
		r.done = true
	}
}
