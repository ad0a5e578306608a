package resp

import (
	"slices"
	"strings"

	"vermilion/internal/base/num"
)

// Writer appends replies to Buf in protocol version Proto. Its methods never fail, and allocate only when Buf must
// grow. It is not safe for concurrent use.
type Writer struct {
	Buf   []byte // output so far; the caller may replace or truncate it between replies
	Proto int    // 2 or 3; must be set before the first reply and may change between replies (HELLO)
	Holes []int  // ascending offsets in Buf at which zero-copy strings belong; see BulkHole
}

// Status writes a simple string. Line endings in s become spaces, because they would end the reply.
func (w *Writer) Status(s string) { w.line('+', s) }

// OK writes the status OK.
func (w *Writer) OK() { w.Buf = append(w.Buf, "+OK\r\n"...) }

// Error writes an error. s starts with its error code, as in "ERR syntax error". As in Redis, leading and trailing line
// endings are dropped, and inner ones become spaces.
func (w *Writer) Error(s string) { w.line('-', strings.Trim(s, "\r\n")) }

// line writes a type byte and a text that must stay on one line.
func (w *Writer) line(kind byte, s string) {
	w.Buf = append(w.Buf, kind)
	start := len(w.Buf)
	w.Buf = append(w.Buf, s...)
	for i, c := range w.Buf[start:] {
		if c == '\r' || c == '\n' {
			w.Buf[start+i] = ' '
		}
	}
	w.Buf = append(w.Buf, '\r', '\n')
}

// Int writes an integer.
func (w *Writer) Int(n int64) { w.Buf = appendLine(w.Buf, ':', n) }

// Bulk writes b as a bulk string. A nil b is the empty string; see Null.
func (w *Writer) Bulk(b []byte) { w.Buf = AppendBulk(w.Buf, b) }

// BulkHole writes the framing of an n-byte bulk string without its contents, for a zero-copy reply. It appends the
// offset of the missing contents to Holes. The caller must insert the contents at that offset when it sends Buf.
func (w *Writer) BulkHole(n int) {
	w.Buf = appendLine(w.Buf, '$', int64(n))
	w.Holes = append(w.Holes, len(w.Buf))
	w.Buf = append(w.Buf, '\r', '\n')
}

// BulkString writes s as a bulk string.
func (w *Writer) BulkString(s string) { w.Buf = AppendBulkString(w.Buf, s) }

// BulkInt writes the decimal text of n as a bulk string.
func (w *Writer) BulkInt(n int64) { w.Buf = AppendBulkInt(w.Buf, n) }

// Null writes a null.
func (w *Writer) Null() {
	if w.Proto == 3 {
		w.Buf = append(w.Buf, "_\r\n"...)
	} else {
		w.Buf = append(w.Buf, "$-1\r\n"...)
	}
}

// NullArray writes a null array, which differs from Null only in RESP2.
func (w *Writer) NullArray() {
	if w.Proto == 3 {
		w.Buf = append(w.Buf, "_\r\n"...)
	} else {
		w.Buf = append(w.Buf, "*-1\r\n"...)
	}
}

// Array starts an array; n elements must follow.
func (w *Writer) Array(n int) { w.Buf = appendLine(w.Buf, '*', int64(n)) }

// Map starts a map; n pairs of key and value must follow.
func (w *Writer) Map(n int) { w.Buf = w.appendMap(w.Buf, n) }

// Set starts a set; n elements must follow.
func (w *Writer) Set(n int) { w.Buf = w.appendSet(w.Buf, n) }

// Push starts an out-of-band message; n elements must follow. In RESP2 it is an array.
func (w *Writer) Push(n int) {
	kind := byte('*')
	if w.Proto == 3 {
		kind = '>'
	}
	w.Buf = appendLine(w.Buf, kind, int64(n))
}

// Attr starts the attributes of the next reply; n key-value pairs must follow. It panics in RESP2, which has no
// attributes: there the caller must omit both the header and the pairs.
func (w *Writer) Attr(n int) {
	if w.Proto != 3 {
		panic("BUG: attributes in a RESP2 reply")
	}
	w.Buf = appendLine(w.Buf, '|', int64(n))
}

// Double writes f with the fewest digits that round-trip.
func (w *Writer) Double(f float64) {
	var text [32]byte
	w.HumanDouble(num.AppendDouble(text[:0], f))
}

// HumanDouble writes a reply of type double. text is the number, already formatted by the caller.
func (w *Writer) HumanDouble(text []byte) {
	if w.Proto != 3 {
		w.Buf = AppendBulk(w.Buf, text)
		return
	}
	w.Buf = append(w.Buf, ',')
	w.Buf = append(w.Buf, text...)
	w.Buf = append(w.Buf, '\r', '\n')
}

// Bool writes a boolean, which is 1 or 0 in RESP2.
func (w *Writer) Bool(b bool) {
	switch {
	case w.Proto == 3 && b:
		w.Buf = append(w.Buf, "#t\r\n"...)
	case w.Proto == 3:
		w.Buf = append(w.Buf, "#f\r\n"...)
	case b:
		w.Buf = append(w.Buf, ":1\r\n"...)
	default:
		w.Buf = append(w.Buf, ":0\r\n"...)
	}
}

// BigNumber writes an integer of any size; s is an optional '-' and digits.
func (w *Writer) BigNumber(s string) {
	if w.Proto != 3 {
		w.Buf = AppendBulkString(w.Buf, s)
		return
	}
	w.Buf = append(w.Buf, '(')
	w.Buf = append(w.Buf, s...)
	w.Buf = append(w.Buf, '\r', '\n')
}

// Verbatim writes b as a verbatim string. ext is the three-character format, such as "txt" or "mkd", and is padded with
// spaces or truncated to that length.
func (w *Writer) Verbatim(ext string, b []byte) {
	w.Buf = append(w.appendVerbatim(w.Buf, ext, len(b)), b...)
	w.Buf = append(w.Buf, '\r', '\n')
}

// appendVerbatim appends the header of a verbatim string of n bytes.
func (w *Writer) appendVerbatim(dst []byte, ext string, n int) []byte {
	if w.Proto != 3 {
		return appendLine(dst, '$', int64(n))
	}
	name := [4]byte{' ', ' ', ' ', ':'}
	copy(name[:3], ext)
	return append(appendLine(dst, '=', int64(len(name)+n)), name[:]...)
}

// Mark returns the current end of Buf. It is used for a reply whose length is not known yet: the caller writes the
// contents first, and then inserts the header at the mark with SetArray or a similar method. Buf must not be truncated
// below the mark until then. With nested marks, the innermost header must be inserted first.
func (w *Writer) Mark() int { return len(w.Buf) }

// SetArray inserts the header of an array of n elements at mark. Later marks become invalid.
func (w *Writer) SetArray(mark, n int) {
	var line [24]byte
	w.Insert(mark, appendLine(line[:0], '*', int64(n)))
}

// SetMap inserts the header of a map of n pairs at mark. Later marks become invalid.
func (w *Writer) SetMap(mark, n int) {
	var line [24]byte
	w.Insert(mark, w.appendMap(line[:0], n))
}

// SetSet inserts the header of a set of n elements at mark. Later marks become invalid.
func (w *Writer) SetSet(mark, n int) {
	var line [24]byte
	w.Insert(mark, w.appendSet(line[:0], n))
}

// SetBulk turns the bytes appended to Buf since mark into a bulk string. Later marks become invalid.
func (w *Writer) SetBulk(mark int) {
	var line [24]byte
	w.Insert(mark, appendLine(line[:0], '$', int64(len(w.Buf)-mark)))
	w.Buf = append(w.Buf, '\r', '\n')
}

// SetVerbatim turns the bytes appended to Buf since mark into a verbatim string. Later marks become invalid.
func (w *Writer) SetVerbatim(mark int, ext string) {
	var line [32]byte
	w.Insert(mark, w.appendVerbatim(line[:0], ext, len(w.Buf)-mark))
	w.Buf = append(w.Buf, '\r', '\n')
}

// Insert inserts the encoded bytes b at mark. Later marks become invalid.
func (w *Writer) Insert(mark int, b []byte) {
	w.Buf = slices.Insert(w.Buf, mark, b...)
	for i := len(w.Holes) - 1; i >= 0 && w.Holes[i] >= mark; i-- {
		w.Holes[i] += len(b)
	}
}

func (w *Writer) appendMap(dst []byte, n int) []byte {
	if w.Proto == 3 {
		return appendLine(dst, '%', int64(n))
	}
	return appendLine(dst, '*', 2*int64(n))
}

func (w *Writer) appendSet(dst []byte, n int) []byte {
	if w.Proto == 3 {
		return appendLine(dst, '~', int64(n))
	}
	return appendLine(dst, '*', int64(n))
}
