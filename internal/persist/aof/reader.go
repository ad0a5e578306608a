package aof

import (
	"bytes"
	"errors"
	"io"
	"slices"

	"vermilion/internal/base/offheap"
)

// Errors returned by Reader.Next, in addition to io.EOF and errors of the underlying reader.
var (
	// ErrTruncated means that the file ends in the middle of a command or an annotation.
	ErrTruncated = errors.New("unexpected end of file")
	// ErrFormat means that the data is not a valid command.
	ErrFormat = errors.New("bad file format")
)

const (
	// maxLine is the maximum number of bytes read for one line. Valid length lines and annotations (lines that start
	// with '#') are shorter.
	maxLine       = 1023
	readerBuffer  = 256 << 10
	longCommand   = 4 << 20 // a larger buffer is freed when it is no longer needed
	maxArguments  = 1<<31 - 1
	maxBulkLength = 1<<40 - 1 // far more than a server can hold
)

// Reader reads the commands of an AOF file. It is as lenient as Redis's loader: a length line may have any text after
// its digits, and the two bytes after an argument are not checked.
//
//	*2\r\n $3\r\nDEL\r\n $1\r\na\r\n      #TS:1700000000\r\n
//	^ Offset before Next                  ^ Offset after Next; the following call skips the annotation
//
// Memory use is proportional to the longest command actually present, regardless of the lengths that the input states.
type Reader struct {
	src        io.Reader
	buf        []byte // buf[start:end] has been read but not yet consumed
	start, end int
	offset     int64    // file offset of buf[start]
	args       [][]byte // arguments of the last command
	srcDone    error    // the last error from src, such as io.EOF

	// memory, if not nil, holds buf while it is larger than readerBuffer. The Reader's owner must free it.
	memory     *offheap.Buffer
	annotation func(line []byte) // see Handler.Annotation
}

// NewReader returns a Reader for src. offset is the file offset at which src starts.
func NewReader(src io.Reader, offset int64) *Reader {
	return &Reader{src: src, buf: make([]byte, readerBuffer), offset: offset}
}

// Offset returns the file offset after the last complete command. An error from Next does not change it.
func (r *Reader) Offset() int64 { return r.offset }

// Next returns the arguments of the next command. There is at least one, and they are valid until the next call. Errors
// are permanent. io.EOF means that the file ended cleanly between two commands.
func (r *Reader) Next() ([][]byte, error) {
	for {
		size, err := r.parse(r.buf[r.start:r.end])
		if !errors.Is(err, errIncomplete) {
			if err == nil {
				r.start += size
				r.offset += int64(size)
			}
			return r.args, err
		}
		if r.srcDone != nil {
			return nil, r.endError()
		}
		r.fill()
	}
}

// errIncomplete means that the parser needs more input.
var errIncomplete = errors.New("incomplete")

// endError returns the error to report when the input has ended and no complete command remains.
func (r *Reader) endError() error {
	if r.srcDone != io.EOF {
		return r.srcDone
	}
	rest := r.buf[r.start:r.end]
	for len(rest) > 0 && rest[0] == '#' {
		newline := bytes.IndexByte(rest, '\n')
		if newline < 0 {
			return ErrTruncated
		}
		rest = rest[newline+1:]
	}
	if len(rest) == 0 {
		return io.EOF
	}
	return ErrTruncated
}

// fill discards the consumed bytes, adapts the size of the buffer, and reads once. It does not wait for a full buffer,
// because the source may be a network connection.
func (r *Reader) fill() {
	kept := r.buf[r.start:r.end]
	if r.start > 0 {
		kept = r.buf[:copy(r.buf, kept)]
	}
	// Reading far beyond a long command would waste memory, and reading little would parse its start too often.
	room := max(readerBuffer/2, len(kept)/16)
	switch {
	case r.memory == nil:
		kept = slices.Grow(kept, room)
	case len(r.buf) > longCommand && len(kept) < readerBuffer/2:
		kept = append(make([]byte, 0, readerBuffer), kept...)
		r.memory.Free()
	default:
		kept = offheap.Grow(r.memory, kept, room)
	}
	r.buf = kept[:cap(kept)]
	r.start, r.end = 0, len(kept)
	n, err := r.src.Read(r.buf[r.end : r.end+room])
	r.end += n
	r.srcDone = err
}

// parse parses any annotations and one command at the start of b, and returns their total length.
func (r *Reader) parse(b []byte) (size int, err error) {
	r.args = r.args[:0]
	for size < len(b) && b[size] == '#' {
		line, err := cutLine(b[size:])
		if err != nil {
			return 0, err
		}
		if r.annotation != nil {
			r.annotation(line)
		}
		size += len(line)
	}
	count, n, err := parseNumberLine(b[size:], '*')
	if err != nil {
		return 0, err
	}
	if count < 1 || count > maxArguments {
		return 0, ErrFormat
	}
	size += n
	for range count {
		length, n, err := parseNumberLine(b[size:], '$')
		if err != nil {
			return 0, err
		}
		if length < 0 || length > maxBulkLength {
			return 0, ErrFormat
		}
		size += n
		if int64(len(b)-size) < length+2 {
			return 0, errIncomplete
		}
		end := size + int(length)
		r.args = append(r.args, b[size:end:end])
		size = end + 2
	}
	return size, nil
}

// cutLine returns the first line of b, including its newline, or the first maxLine bytes if the line is longer.
func cutLine(b []byte) ([]byte, error) {
	head := b[:min(len(b), maxLine)]
	if newline := bytes.IndexByte(head, '\n'); newline >= 0 {
		return b[:newline+1], nil
	}
	if len(head) < maxLine {
		return nil, errIncomplete
	}
	return head, nil
}

// parseNumberLine parses a line that consists of prefix and a number. It returns the number, which is 0 if there are no
// digits, and the length of the line.
func parseNumberLine(b []byte, prefix byte) (n int64, size int, err error) {
	if len(b) > 0 && b[0] != prefix {
		return 0, 0, ErrFormat
	}
	line, err := cutLine(b)
	if err != nil {
		return 0, 0, err
	}
	return leadingDigits(line[1:]), len(line), nil
}

// leadingDigits parses an optional sign and digits like C's strtol. Very large values are clamped instead of
// overflowing.
func leadingDigits(b []byte) (n int64) {
	i, negative := 0, false
	for i < len(b) && (b[i] == ' ' || (b[i] >= '\t' && b[i] <= '\r')) {
		i++
	}
	if i < len(b) && (b[i] == '-' || b[i] == '+') {
		negative = b[i] == '-'
		i++
	}
	for ; i < len(b) && b[i] >= '0' && b[i] <= '9'; i++ {
		if n > (1<<62)/10 {
			n = 1 << 62
			break
		}
		n = n*10 + int64(b[i]-'0')
	}
	if negative {
		return -n
	}
	return n
}
