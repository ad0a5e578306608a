package oracle

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"strconv"
	"strings"
)

// Reply is a RESP reply, both as raw bytes and as a parse tree. Its slices are never reused, so it stays valid
// indefinitely.
type Reply struct {
	Type  byte    // RESP type byte: + - : $ * _ # , ( ! = % ~ >
	Raw   []byte  // the complete reply, including its elements and any preceding attribute
	Text  []byte  // the line of a simple type, or the body of a bulk type
	Null  bool    // $-1, *-1 or _
	Elems []Reply // elements of an aggregate; in a map, keys and values alternate
	Attr  *Reply  // the preceding attribute, or nil
}

// maxReplyBytes limits the size of a single reply.
const maxReplyBytes = 1 << 30

// IsError reports whether the reply is a simple error or a RESP3 bulk error.
func (r Reply) IsError() bool { return r.Type == '-' || r.Type == '!' }

// Int returns the value of an integer reply or of a numeric string, and reports whether the reply was either.
func (r Reply) Int() (int64, bool) {
	n, err := strconv.ParseInt(string(r.Text), 10, 64)
	return n, err == nil && !r.Null && r.Elems == nil
}

// maxShownBytes is the length at which String truncates a reply.
const maxShownBytes = 2000

// String formats the reply on one line, truncated for use in reports.
func (r Reply) String() string {
	var b strings.Builder
	r.write(&b)
	if s := b.String(); len(s) > maxShownBytes {
		return fmt.Sprintf("%s... (%d bytes)", s[:maxShownBytes], len(r.Raw))
	}
	return b.String()
}

func (r Reply) write(b *strings.Builder) {
	if r.Attr != nil {
		r.Attr.write(b)
		b.WriteByte(' ')
	}
	switch {
	case r.Null:
		fmt.Fprintf(b, "%c(null)", r.Type)
	case isAggregate(r.Type):
		fmt.Fprintf(b, "%c[", r.Type)
		for i, e := range r.Elems {
			if i > 0 {
				b.WriteByte(' ')
			}
			e.write(b)
		}
		b.WriteByte(']')
	case isBulk(r.Type):
		fmt.Fprintf(b, "%c%q", r.Type, r.Text[:min(len(r.Text), maxShownBytes)]) // a bulk string can be 512 MB long
	default:
		// Escape control characters, but omit the surrounding quotes.
		text := strconv.Quote(string(r.Text))
		fmt.Fprintf(b, "%c%s", r.Type, strings.ReplaceAll(text[1:len(text)-1], `\"`, `"`))
	}
}

func isAggregate(t byte) bool { return bytes.IndexByte([]byte("*%~>|"), t) >= 0 }
func isBulk(t byte) bool      { return bytes.IndexByte([]byte("$!="), t) >= 0 }
func isSimple(t byte) bool    { return bytes.IndexByte([]byte("+-:_#,("), t) >= 0 }

// ReadReply reads one whole reply from r.
func ReadReply(r *bufio.Reader) (Reply, error) {
	raw, err := appendReply(nil, r)
	if err != nil {
		return Reply{}, err
	}
	reply, _ := parse(raw)
	return reply, nil
}

// appendReply reads one reply, appends its bytes to dst and validates its syntax, so that parse needs no checks.
func appendReply(dst []byte, r *bufio.Reader) ([]byte, error) {
	start := len(dst)
	line, err := r.ReadBytes('\n')
	dst = append(dst, line...)
	if err != nil {
		if err == io.EOF && len(line) > 0 {
			err = io.ErrUnexpectedEOF
		}
		return dst, err
	}
	if len(line) < 3 || line[len(line)-2] != '\r' {
		return dst, fmt.Errorf("reply line does not end with CRLF: %q", line)
	}
	t := line[0]
	if isSimple(t) {
		return dst, nil
	}
	if !isBulk(t) && !isAggregate(t) {
		return dst, fmt.Errorf("invalid reply type in %q", line)
	}
	n, err := strconv.Atoi(string(line[1 : len(line)-2]))
	if err != nil || n < -1 || n > maxReplyBytes {
		return dst, fmt.Errorf("bad length in %q", line)
	}
	if isBulk(t) {
		return appendBody(dst, r, n)
	}
	if t == '%' || t == '|' {
		n *= 2
	}
	if t == '|' {
		n++ // the reply that the attribute belongs to
	}
	for range n {
		if dst, err = appendReply(dst, r); err != nil {
			if err == io.EOF {
				err = io.ErrUnexpectedEOF
			}
			return dst, err
		}
		if len(dst)-start > maxReplyBytes {
			return dst, fmt.Errorf("reply of more than %d bytes", maxReplyBytes)
		}
	}
	return dst, nil
}

func appendBody(dst []byte, r *bufio.Reader, n int) ([]byte, error) {
	if n < 0 {
		return dst, nil
	}
	at := len(dst)
	dst = append(dst, make([]byte, n+2)...)
	if _, err := io.ReadFull(r, dst[at:]); err != nil {
		return dst, io.ErrUnexpectedEOF
	}
	if !bytes.HasSuffix(dst, []byte("\r\n")) {
		return dst, fmt.Errorf("bulk of %d bytes does not end with CRLF", n)
	}
	return dst, nil
}

// parse builds the tree of the reply at the start of b, which appendReply has validated. It also returns the reply's
// length in bytes.
func parse(b []byte) (Reply, int) {
	end := bytes.IndexByte(b, '\n') + 1
	r := Reply{Type: b[0], Text: b[1 : end-2]}
	switch {
	case isSimple(r.Type):
		r.Null = r.Type == '_'
	case isBulk(r.Type):
		n, _ := strconv.Atoi(string(r.Text))
		r.Null = n < 0
		r.Text = nil
		if n >= 0 {
			r.Text = b[end : end+n]
			end += n + 2
		}
	default:
		n, _ := strconv.Atoi(string(r.Text))
		r.Null = n < 0
		r.Text = nil
		if r.Type == '%' || r.Type == '|' {
			n *= 2
		}
		r.Elems = make([]Reply, 0, max(n, 0))
		for range n {
			e, used := parse(b[end:])
			r.Elems = append(r.Elems, e)
			end += used
		}
	}
	r.Raw = b[:end:end]
	if r.Type != '|' {
		return r, end
	}
	attr := r
	r, used := parse(b[end:])
	r.Attr = &attr
	r.Raw = b[: end+used : end+used]
	return r, end + used
}
