package streampack

import (
	"bytes"
	"cmp"
	"math"

	"vermilion/internal/base/num"
)

// ID is the ID of an entry: usually a Unix time in milliseconds, and a number that tells apart those of one
// millisecond.
type ID struct{ Ms, Seq uint64 }

// MaxID is the last ID that there can be.
var MaxID = ID{math.MaxUint64, math.MaxUint64}

// Compare is below 0 if id comes before other, and above 0 if it comes after it.
func (id ID) Compare(other ID) int {
	if id.Ms != other.Ms {
		return cmp.Compare(id.Ms, other.Ms)
	}
	return cmp.Compare(id.Seq, other.Seq)
}

// Less says whether id comes before other.
func (id ID) Less(other ID) bool { return id.Compare(other) < 0 }

// Next is the ID that follows; ok is false behind MaxID, which the first one follows.
func (id ID) Next() (next ID, ok bool) {
	id.Seq++
	if id.Seq == 0 {
		id.Ms++
	}
	return id, id != ID{}
}

// Prev is the ID before id; ok is false if id is the first one, before which there is MaxID.
func (id ID) Prev() (prev ID, ok bool) {
	ok = id != ID{}
	if id.Seq == 0 {
		id.Ms--
	}
	id.Seq--
	return id, ok
}

// AppendText appends the ID as clients write it, as in 1526919030474-55.
func (id ID) AppendText(dst []byte) []byte {
	return num.AppendUint(append(num.AppendUint(dst, id.Ms), '-'), id.Seq)
}

// ParseID reads an ID. One without a second number has seq as its second. "ms-*" asks for a second number to be chosen:
// then it is 0 and auto is true.
func ParseID(text []byte, seq uint64) (id ID, auto, ok bool) {
	const longest = 127 // bytes that Redis looks at
	if len(text) > longest {
		return id, false, false
	}
	if i := bytes.IndexByte(text, 0); i >= 0 {
		text = text[:i]
	}
	ms, rest, two := bytes.Cut(text, []byte("-"))
	if id.Ms, ok = num.ParseUint(ms); !ok {
		return id, false, false
	}
	switch {
	case !two:
		id.Seq = seq
	case string(rest) == "*":
		auto = true
	default:
		id.Seq, ok = num.ParseUint(rest)
	}
	return id, auto, ok
}
