package types

import (
	"bytes"

	"vermilion/internal/base/num"
	"vermilion/internal/storage/listpack"
)

// A sorted set with encoding listpack is member, score, member, score ... in order. A score is an integer if it is a
// whole number that fits, else text.

// A listpack lies in its block in the same way whichever type it belongs to.

func (z ZSet) pack() []byte                   { return HashOf(z.a, z.e).pack() }
func (z ZSet) packRoom() []byte               { return HashOf(z.a, z.e).packRoom() }
func (z ZSet) grow(b []byte, size int) []byte { return HashOf(z.a, z.e).grow(b, size) }
func (z ZSet) shrink(b []byte)                { HashOf(z.a, z.e).shrink(b) }

// packedScore is the score at a position of a listpack.
func packedScore(lp []byte, pos int) float64 {
	text, n, isInt := listpack.Get(lp, pos)
	if isInt {
		return float64(n)
	}
	score, _ := num.ParseFloat(text) // we wrote it, or it was checked when it came in
	return score
}

// scoreElement is a score on its way into a listpack.
type scoreElement struct {
	n     int64
	isInt bool
	size  uint8 // of the text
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

// putAfter inserts the score behind the member at pos.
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

// insertPacked puts a member that is not there into the listpack b, in a larger block if that is necessary.
func (z ZSet) insertPacked(b, member []byte, score float64) {
	pos := packedPlace(b, member, score)
	s := newScoreElement(score)
	b = z.grow(b, len(b)+listpack.EncodedSize(member)+s.encodedSize())
	if pos == listpack.End {
		b = s.appendTo(listpack.Append(b, member))
	} else {
		b = s.putAfter(listpack.Insert(b, pos, member), pos)
	}
	z.shrink(b) // it may have lost a longer score just before
}

// packedPlace is the position before which a member with this score belongs, End if it comes last.
func packedPlace(lp, member []byte, score float64) int {
	for pos := listpack.First(lp); pos != listpack.End; {
		at := listpack.Next(lp, pos)
		if s := packedScore(lp, at); s > score || s == score && comparePacked(lp, pos, member) > 0 {
			return pos
		}
		pos = listpack.Next(lp, at)
	}
	return listpack.End
}

// comparePacked compares the member at pos with another one.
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
