// Package arglist keeps copies of the arguments of many commands. Unlike one growing slice, it never moves what it has,
// so a large list needs little more memory than its bytes.
package arglist

import "unsafe"

// maxChunk is the size up to which each chunk is twice as large as the previous one.
const maxChunk = 1 << 20

// A List is a sequence of arguments. The zero value is empty.
type List struct {
	Args [][]byte // must not be changed

	chunk     []byte // the one that is being filled
	size      int
	allocated int // the capacity of all chunks
}

// Add appends copies of args.
func (l *List) Add(args ...[]byte) {
	for _, a := range args {
		l.size += len(a)
		if len(a) > cap(l.chunk)-len(l.chunk) {
			if len(a) > maxChunk/16 { // it would leave much of a chunk unused
				l.Args, l.allocated = append(l.Args, append(make([]byte, 0, len(a)), a...)), l.allocated+len(a)
				continue
			}
			l.chunk = make([]byte, 0, min(max(2*cap(l.chunk), len(a), 64), maxChunk))
			l.allocated += cap(l.chunk)
		}
		from := len(l.chunk)
		l.chunk = append(l.chunk, a...)
		l.Args = append(l.Args, l.chunk[from:len(l.chunk):len(l.chunk)])
	}
}

// Size returns the total length of the arguments.
func (l *List) Size() int { return l.size }

// Memory returns the bytes that the list has allocated.
func (l *List) Memory() int { return l.allocated + cap(l.Args)*int(unsafe.Sizeof(l.chunk)) }

// Reset empties the list. It keeps the last chunk for reuse.
func (l *List) Reset() {
	clear(l.Args)
	*l = List{Args: l.Args[:0], chunk: l.chunk[:0], allocated: cap(l.chunk)}
}
