package json

import (
	"errors"
	"fmt"
	"unicode/utf8"

	"vermilion/internal/base/offheap"
	"vermilion/internal/storage/object"
)

// maxExpansion is a bound on how many times larger the encoding of a typical document is than its text. If a document
// exceeds it, append moves the encoding to the Go heap, which only costs memory.
const maxExpansion = 3

// loadParts parses a document whose text arrives in parts. The text can be several times as large as the encoding, so
// it is never in memory as a whole.
func loadParts(src object.PartReader, buf *offheap.Buffer) (Value, error) {
	part, more, err := src.TextPart()
	if err != nil {
		return nil, err
	}
	if !more {
		return Parse(buf.Reserve(maxExpansion*len(part)), part, MaxStoredDepth)
	}
	r := &pieceReader{src: src, more: true, output: buf}
	defer r.buf.Free()
	r.lastComma(part)
	r.rest = part
	p := parser{depthLeft: MaxStoredDepth, pieces: r}
	p.nextPiece()
	err = p.document()
	if r.err != nil {
		return nil, r.err
	}
	if syntax, ok := errors.AsType[*SyntaxError](err); ok { // its position is relative to the last piece
		return nil, fmt.Errorf("corrupt JSON document: %s", syntax.Text)
	}
	return p.b, err
}

// nextPiece continues with the next piece of the text, and makes room for its encoding.
func (p *parser) nextPiece() {
	p.text, p.pos = p.pieces.next(), 0
	const chunkOverhead = 4 // closing a large container adds chunk headers and free space, far less than a quarter
	p.b = offheap.Grow(p.pieces.output, p.b, maxExpansion*len(p.text)+len(p.b)/chunkOverhead)
}

// pieceReader regroups the parts of a text into pieces. Each piece except the last ends with a comma that is not in a
// string, so no token spans two pieces.
type pieceReader struct {
	src  object.PartReader
	more bool   // src has more parts
	rest []byte // the end of the last part, which belongs to the next piece
	err  error

	inString, escaped bool // the state at the end of the last part

	buf    offheap.Buffer  // holds the current piece
	output *offheap.Buffer // holds the parser's output
}

// next returns the next piece, which the caller may modify. It returns nil at the end of the text or after an error.
func (r *pieceReader) next() []byte {
	var piece []byte
	for complete := false; !complete && r.more; {
		piece = r.buf.Append(piece, r.rest)
		var part []byte
		if part, r.more, r.err = r.src.TextPart(); r.err != nil {
			r.more = false
			return nil
		}
		end := len(part)
		if r.more {
			end = r.lastComma(part) + 1
		}
		piece, r.rest = r.buf.Append(piece, part[:end]), part[end:]
		complete = end > 0
	}
	if !utf8.Valid(piece) {
		r.more, r.err = false, ErrNotUTF8
		return nil
	}
	return piece
}

// lastComma scans the next part, and returns the index of its last comma outside strings, or -1.
func (r *pieceReader) lastComma(part []byte) int {
	last := -1
	for i, c := range part {
		switch {
		case r.escaped:
			r.escaped = false
		case c == '"':
			r.inString = !r.inString
		case c == '\\':
			r.escaped = true
		case c == ',' && !r.inString:
			last = i
		}
	}
	return last
}
