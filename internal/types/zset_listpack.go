package types

import (
	"bytes"

	"vermilion/internal/base/num"
	"vermilion/internal/storage/listpack"
)

// A listpack-encoded sorted set stores member, score, member, score ... in sorted order. A score is stored as an
// integer if it is a whole number in the integer range, and otherwise as text.

// Listpack blocks have the same layout for all types, so ZSet reuses the methods of Hash.

func (z ZSet) pack() []byte                   { return HashOf(z.a, z.e).pack() }
func (z ZSet) mutablePack() []byte            { return HashOf(z.a, z.e).mutablePack() }
func (z ZSet) grow(b []byte, size int) []byte { return HashOf(z.a, z.e).grow(b, size) }
func (z ZSet) shrink(b []byte)                { HashOf(z.a, z.e).shrink(b) }

// packedScore returns the score at position pos of the listpack lp.
func packedScore(lp []byte, pos int) float64 {
	text, n, isInt := listpack.Get(lp, pos)
	if isInt {
		return float64(n)
	}
	score, _ := num.ParseFloat(text) // the text was written by this package or validated on load
	return score
}

// scoreElement is a score that has been encoded for insertion into a listpack.
type scoreElement struct {
	n     int64
	isInt bool
	size  uint8 // length of text
	text  [32]byte
}

func newScoreElement(score float64) (s scoreElement) {
	s.n, s.isInt = num.FloatInt(score)
	if !s.isInt {
		s.size = uint8(len(num.AppendDouble(s.text[:0], score)))
	}
	return s
}

func (s *scoreElement) encodedSize() int {
	if s.isInt {
		return listpack.EncodedSizeInt(s.n)
	}
	return listpack.EncodedSize(s.text[:s.size])
}

// putAfter inserts the score after the member at pos.
func (s *scoreElement) putAfter(b []byte, pos int) []byte {
	if s.isInt {
		return listpack.InsertAfterInt(b, pos, s.n)
	}
	return listpack.InsertAfter(b, pos, s.text[:s.size])
}

func (s *scoreElement) appendTo(b []byte) []byte {
	if s.isInt {
		return listpack.AppendInt(b, s.n)
	}
	return listpack.Append(b, s.text[:s.size])
}

// insertPacked inserts a new member into the listpack b, growing the block if necessary.
func (z ZSet) insertPacked(b, member []byte, score float64) {
	pos := packedInsertPos(b, member, score)
	s := newScoreElement(score)
	b = z.grow(b, len(b)+listpack.EncodedSize(member)+s.encodedSize())
	if pos == listpack.End {
		b = s.appendTo(listpack.Append(b, member))
	} else {
		b = s.putAfter(listpack.Insert(b, pos, member), pos)
	}
	z.shrink(b) // an update may have replaced a longer score, leaving the block too large
}

// packedInsertPos returns the position before which to insert a member with the given score, or listpack.End to append.
func packedInsertPos(lp, member []byte, score float64) int {
	for pos := listpack.First(lp); pos != listpack.End; {
		at := listpack.Next(lp, pos)
		if s := packedScore(lp, at); s > score || s == score && comparePacked(lp, pos, member) > 0 {
			return pos
		}
		pos = listpack.Next(lp, at)
	}
	return listpack.End
}

// comparePacked compares the listpack element at pos with member.
func comparePacked(lp []byte, pos int, member []byte) int {
	var digits [20]byte
	return bytes.Compare(listpack.GetBytes(lp, pos, digits[:]), member)
}

func packedRank(lp, member []byte) (rank int, ok bool) {
	found := findField(lp, member)
	if found == listpack.End {
		return 0, false
	}
	for pos := listpack.First(lp); pos != found; rank++ {
		pos = listpack.Next(lp, listpack.Next(lp, pos))
	}
	return rank, true
}
