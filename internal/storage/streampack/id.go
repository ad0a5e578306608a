package streampack

import (
	"bytes"
	"cmp"
	"math"

	"vermilion/internal/base/num"
)

// ID is a stream entry ID: usually a Unix time in milliseconds, and a sequence number within that millisecond.
type ID struct{ Ms, Seq uint64 }

// MaxID is the largest possible ID.
var MaxID = ID{math.MaxUint64, math.MaxUint64}

// Compare returns -1, 0 or 1 if id is less than, equal to or greater than other.
func (id ID) Compare(other ID) int {
	if id.Ms != other.Ms {
		return cmp.Compare(id.Ms, other.Ms)
	}
	return cmp.Compare(id.Seq, other.Seq)
}

// Less reports whether id is less than other.
func (id ID) Less(other ID) bool { return id.Compare(other) < 0 }

// Next returns the successor of id. For MaxID it wraps around to 0-0 and returns false.
func (id ID) Next() (next ID, ok bool) {
	id.Seq++
	if id.Seq == 0 {
		id.Ms++
	}
	return id, id != ID{}
}

// Prev returns the predecessor of id. For 0-0 it wraps around to MaxID and returns false.
func (id ID) Prev() (prev ID, ok bool) {
	ok = id != ID{}
	if id.Seq == 0 {
		id.Ms--
	}
	id.Seq--
	return id, ok
}

// AppendText appends the ID in text form, such as 1526919030474-55.
func (id ID) AppendText(dst []byte) []byte {
	return num.AppendUint(append(num.AppendUint(dst, id.Ms), '-'), id.Seq)
}

// ParseID parses an ID. If the sequence number is missing, it uses defaultSeq. For "ms-*", the sequence number is 0 and
// autoSeq is true.
func ParseID(text []byte, defaultSeq uint64) (id ID, autoSeq, ok bool) {
	const maxLen = 127 // Redis's limit, in bytes
	if len(text) > maxLen {
		return id, false, false
	}
	if i := bytes.IndexByte(text, 0); i >= 0 {
		text = text[:i]
	}
	ms, rest, hasSeq := bytes.Cut(text, []byte("-"))
	if id.Ms, ok = num.ParseUint(ms); !ok {
		return id, false, false
	}
	switch {
	case !hasSeq:
		id.Seq = defaultSeq
	case string(rest) == "*":
		autoSeq = true
	default:
		id.Seq, ok = num.ParseUint(rest)
	}
	return id, autoSeq, ok
}
