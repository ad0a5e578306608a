package cli

import (
	"fmt"
	"os"
	"strconv"
	"strings"

	"vermilion/internal/base/words"
	"vermilion/internal/net/resp"
	"vermilion/internal/tools/shell"
)

// format formats a reply for output. If verbatim is set, it returns only the reply's text, as for INFO.
func (c *CLI) format(v resp.Value, verbatim bool) []byte {
	raw := rawFormat{delimiter: c.opt.ElementDelimiter}
	if c.ldb.active {
		raw.status = c.appendDebuggerLine
	}
	// Read c.output before formatting. Formatting the Lua debugger's last reply switches c.output back to Standard, and
	// that switch must apply only to later replies.
	output := c.output
	switch {
	case output.isJSON():
		return append(appendJSON(nil, &v, output == QuotedJSON), '\n')
	case verbatim:
		return raw.append(nil, &v)
	case output == Raw:
		return append(raw.append(nil, &v), c.opt.ReplyDelimiter...)
	case output == CSV:
		return append(appendCSV(nil, &v), '\n')
	}
	if c.document {
		if text, ok := shell.AppendDocument(nil, &v); ok {
			return text
		}
	}
	if c.raftStatus {
		if text, ok := shell.AppendRaftStatus(nil, &v); ok {
			return text
		}
	}
	if c.search != nil {
		if text, ok := shell.AppendTable(nil, &v, c.search, terminalWidth(os.Stdout)); ok {
			return text
		}
	}
	return shell.AppendReply(nil, &v)
}

// rawFormat formats replies without quoting or type annotations.
type rawFormat struct {
	delimiter string                               // between elements
	status    func(dst []byte, text string) []byte // formats a status reply; if nil, the text is appended unchanged
}

func (f *rawFormat) append(dst []byte, v *resp.Value) []byte {
	switch {
	case v.Null:
		return dst
	case v.IsError():
		return append(append(dst, v.Str...), '\n')
	}
	switch v.Type {
	case resp.TypeInt:
		return strconv.AppendInt(dst, v.Int, 10)
	case resp.TypeBool:
		return append(strconv.AppendBool(append(dst, '('), v.Int != 0), ')')
	case resp.TypeArray, resp.TypeSet, resp.TypePush, resp.TypeMap:
		for i := range v.Elems {
			dst = f.appendElem(dst, v.Type, i, &v.Elems[i])
		}
		return dst
	case resp.TypeStatus:
		if f.status != nil {
			return f.status(dst, v.Str)
		}
	}
	return append(dst, v.Str...)
}

// appendElem appends element i of an aggregate of type t, after its separator.
func (f *rawFormat) appendElem(dst []byte, t resp.Type, i int, elem *resp.Value) []byte {
	switch {
	case i%2 == 1 && t == resp.TypeMap:
		dst = append(dst, ' ')
	case i > 0:
		dst = append(dst, f.delimiter...)
	}
	return f.append(dst, elem)
}

// rawText collects the raw text of the elements of a long reply, which takes far less memory than their values. It is
// printed only when the reply is complete, because half a reply could be taken for a whole one.
type rawText struct {
	format rawFormat
	full   [][]byte // blocks that precede last
	last   []byte
}

func (r *rawText) add(t resp.Type, i int, elem resp.Value) {
	const blockSize = 64 << 10
	r.last = r.format.appendElem(r.last, t, i, &elem)
	if len(r.last) >= blockSize {
		r.full, r.last = append(r.full, r.last), make([]byte, 0, blockSize+blockSize/8)
	}
}

// appendCSV appends a reply as comma-separated values, without a newline. Nested replies are flattened.
func appendCSV(dst []byte, v *resp.Value) []byte {
	switch {
	case v.Null:
		return append(dst, "NULL"...)
	case v.IsError():
		return words.AppendQuoted(append(dst, "ERROR,"...), v.Str)
	}
	switch v.Type {
	case resp.TypeInt:
		return strconv.AppendInt(dst, v.Int, 10)
	case resp.TypeBool:
		return strconv.AppendBool(dst, v.Int != 0)
	case resp.TypeDouble, resp.TypeBigNumber:
		return append(dst, v.Str...)
	case resp.TypeArray, resp.TypeSet, resp.TypePush, resp.TypeMap:
		for i := range v.Elems {
			if i > 0 {
				dst = append(dst, ',')
			}
			dst = appendCSV(dst, &v.Elems[i])
		}
		return dst
	}
	return words.AppendQuoted(dst, v.Str)
}

// isInvalidation reports whether v is a client-side caching invalidation message.
func isInvalidation(v resp.Value) bool {
	return v.Type == resp.TypePush && len(v.Elems) == 2 &&
		v.Elems[0].Type == resp.TypeBulk && strings.HasPrefix(v.Elems[0].Str, "invalidate") &&
		v.Elems[1].Type == resp.TypeArray && !v.Elems[1].Null
}

func appendInvalidation(dst []byte, v resp.Value) []byte {
	dst = append(dst, "-> invalidate: "...)
	for i, key := range v.Elems[1].Elems {
		if i > 0 {
			dst = append(dst, ", "...)
		}
		dst = fmt.Appendf(dst, "'%s'", key.Str)
	}
	return append(dst, '\n')
}
