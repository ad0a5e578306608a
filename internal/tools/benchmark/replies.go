package benchmark

import (
	"bytes"

	"vermilion/internal/base/num"
)

// maxReplyLine limits the length of a reply line (status, error or number), so that invalid input fails the run instead
// of exhausting memory.
const maxReplyLine = 1 << 20

var errProtocol = message("Protocol error: the server sent something that is not a reply")

// replyCounter is an incremental RESP parser that only counts replies. It accepts input in arbitrary chunks, parses the
// headers and skips the payloads without buffering them. The zero value is ready to use.
type replyCounter struct {
	skip      int64  // bytes of the current bulk string left to skip, including CRLF
	remaining int64  // values remaining in the current reply; 0 between replies
	push      bool   // the current reply is a push message, which is not counted
	line      []byte // an incomplete line from the previous chunk
	err       string // text of the first error reply; the caller clears it after handling it
}

// feed parses the next chunk and returns the number of replies that it completes, not counting push messages.
func (r *replyCounter) feed(b []byte) (n int, err error) {
	for len(b) > 0 {
		if r.skip > 0 {
			k := min(r.skip, int64(len(b)))
			b = b[k:]
			r.skip -= k
			if r.skip == 0 {
				n += r.endValue()
			}
			continue
		}
		end := bytes.IndexByte(b, '\n')
		if end < 0 {
			if len(r.line)+len(b) > maxReplyLine {
				return n, errProtocol
			}
			r.line = append(r.line, b...)
			return n, nil
		}
		line := b[:end]
		if len(r.line) > 0 {
			r.line = append(r.line, line...)
			line = r.line
		}
		b = b[end+1:]
		done, err := r.header(line)
		r.line = r.line[:0]
		if err != nil {
			return n, err
		}
		n += done
	}
	return n, nil
}

// endValue records the end of a value. It returns 1 if the value completes a counted reply, and 0 otherwise.
func (r *replyCounter) endValue() int {
	r.remaining--
	if r.remaining > 0 {
		return 0
	}
	if r.push {
		r.push = false
		return 0
	}
	return 1
}

// header parses a line without its '\n' and returns the number of replies that it completes.
func (r *replyCounter) header(line []byte) (done int, err error) {
	if len(line) < 2 || line[len(line)-1] != '\r' {
		return 0, errProtocol
	}
	kind, text := line[0], line[1:len(line)-1]
	top := r.remaining == 0
	if top {
		r.remaining = 1
	}
	switch kind {
	case '-':
		if top {
			r.fail(text)
		}
		return r.endValue(), nil
	case '+', ':', '_', '#', ',', '(':
		return r.endValue(), nil
	case '$', '=', '!', '*', '~', '%', '>', '|':
	default:
		return 0, errProtocol
	}
	size, ok := parseLength(text)
	if !ok {
		return 0, errProtocol
	}
	switch kind {
	case '$', '=', '!':
		if size < 0 {
			return r.endValue(), nil
		}
		if top && kind == '!' {
			r.fail([]byte("(bulk error)"))
		}
		r.skip = size + 2
		return 0, nil
	case '|': // an attribute map only annotates the value that follows, so it does not end a value itself
		r.remaining += 2 * size
		return 0, nil
	case '%':
		size *= 2
	case '>':
		r.push = r.push || top
	}
	if size > 0 {
		r.remaining += size
	}
	return r.endValue(), nil
}

func (r *replyCounter) fail(text []byte) {
	if r.err == "" {
		r.err = string(text)
	}
}

// parseLength parses the length in a header, which is -1 for null. It rejects implausibly large lengths.
func parseLength(text []byte) (n int64, ok bool) {
	if len(text) == 1 && text[0]-'0' <= 9 {
		return int64(text[0] - '0'), true
	}
	n, ok = num.ParseInt(text)
	return n, ok && n >= -1 && n <= 1<<40
}
