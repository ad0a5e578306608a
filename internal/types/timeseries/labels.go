package timeseries

import (
	"encoding/binary"
	"iter"
)

// Labels is an encoded list of name-value pairs. Each string is preceded by its length as a varint, so two lists are
// equal if their bytes are. The zero value is an empty list.
type Labels []byte

// Append returns the list with one more label. Like append, it may reuse the memory of l.
func (l Labels) Append(name, value []byte) Labels { return l.appendString(name).appendString(value) }

func (l Labels) appendString(s []byte) Labels {
	return append(binary.AppendUvarint(l, uint64(len(s))), s...)
}

func (l Labels) cutString() (s []byte, rest Labels) {
	n, start := binary.Uvarint(l)
	end := start + int(n)
	return l[start:end:end], l[end:]
}

// All iterates over the names and values in order. A name may occur more than once.
func (l Labels) All() iter.Seq2[[]byte, []byte] {
	return func(yield func(name, value []byte) bool) {
		for rest := l; len(rest) > 0; {
			var name, value []byte
			name, rest = rest.cutString()
			value, rest = rest.cutString()
			if !yield(name, value) {
				return
			}
		}
	}
}

// Len returns the number of labels.
func (l Labels) Len() (n int) {
	for range l.All() {
		n++
	}
	return n
}
