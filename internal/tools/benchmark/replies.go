package benchmark

import (
	"bytes"

	"vermilion/internal/base/num"
)

// maxReplyLine bounds a line of a reply (a status, an error, a number), so that garbage ends the run and not the
// memory.
const maxReplyLine = 1 << 20

var errGarbage = message("Protocol error: the server sent something that is not a reply")

// replies counts the replies in a stream of bytes, in whatever pieces they arrive. It looks at headers and skips
// contents, so it costs no memory. The zero value stands between replies.
type replies struct {
	skip int64  // bytes of a bulk, its line end included, that are still to come
	left int64  // values still missing of the current reply; 0 between replies
	push bool   // the current reply is a push message, which answers no request
	line []byte // the beginning of a line that has not ended yet
	err  string // the first reply that was an error; the owner clears it
}

// feed takes the next bytes and returns how many replies they complete. Push messages do not count.
func (r *replies) feed(b []byte) (n int, err error) {
	for len(b) > 0 {
		if r.skip > 0 {
			k := min(r.skip, int64(len(b)))
			b = b[k:]
			r.skip -= k
			if r.skip == 0 {
				n += r.value()
			}
			continue
		}
		end := bytes.IndexByte(b, '\n')
		if end < 0 {
			if len(r.line)+len(b) > maxReplyLine {
				return n, errGarbage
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

// value notes the end of one value and returns 1 if it was the last one of a reply to a request.
func (r *replies) value() int {
	r.left--
	if r.left > 0 {
		return 0
	}
	if r.push {
		r.push = false
		return 0
	}
	return 1
}

// header takes a line without its '\n'.
func (r *replies) header(line []byte) (done int, err error) {
	if len(line) < 2 || line[len(line)-1] != '\r' {
		return 0, errGarbage
	}
	kind, text := line[0], line[1:len(line)-1]
	top := r.left == 0
	if top {
		r.left = 1
	}
	switch kind {
	case '-':
		if top {
			r.fail(text)
		}
		return r.value(), nil
	case '+', ':', '_', '#', ',', '(':
		return r.value(), nil
	case '$', '=', '!', '*', '~', '%', '>', '|':
	default:
		return 0, errGarbage
	}
	size, ok := length(text)
	if !ok {
		return 0, errGarbage
	}
	switch kind {
	case '$', '=', '!':
		if size < 0 {
			return r.value(), nil
		}
		if top && kind == '!' {
			r.fail([]byte("(a long error)"))
		}
		r.skip = size + 2
		return 0, nil
	case '|': // attributes come before a value and are none themselves
		r.left += 2 * size
		return 0, nil
	case '%':
		size *= 2
	case '>':
		r.push = r.push || top
	}
	if size > 0 {
		r.left += size
	}
	return r.value(), nil
}

func (r *replies) fail(text []byte) {
	if r.err == "" {
		r.err = string(text)
	}
}

// length reads the length in a header: -1 for nothing, and no more than what is sane.
func length(text []byte) (n int64, ok bool) {
	if len(text) == 1 && text[0]-'0' <= 9 {
		return int64(text[0] - '0'), true
	}
	n, ok = num.ParseInt(text)
	return n, ok && n >= -1 && n <= 1<<40
}
