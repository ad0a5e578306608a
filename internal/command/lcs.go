package command

import (
	"math"
	"math/bits"

	"vermilion/internal/storage/entry"
)

type lcsOptions struct {
	length       bool
	ranges       bool  // IDX
	withMatchLen bool  // WITHMATCHLEN
	minMatchLen  int64 // MINMATCHLEN: omit shorter ranges
}

func parseLCSOptions(c *Ctx) (o lcsOptions, ok bool) {
	for i := 3; i < len(c.Args); i++ {
		switch {
		case c.Is(i, "idx"):
			o.ranges = true
		case c.Is(i, "len"):
			o.length = true
		case c.Is(i, "withmatchlen"):
			o.withMatchLen = true
		case c.Is(i, "minmatchlen") && i+1 < len(c.Args):
			i++
			if o.minMatchLen, ok = c.IntArg(i); !ok {
				return o, false
			}
		default:
			c.Error(ErrSyntax)
			return o, false
		}
	}
	if o.length && o.ranges {
		c.Error("ERR If you want both the length and indexes, please just use IDX.")
		return o, false
	}
	return o, true
}

func lcs(c *Ctx) {
	ea, eb := c.DB.Read(c.W, c.Keys[0]), c.DB.Read(c.W, c.Keys[1])
	if (!ea.IsNil() && ea.Type() != entry.String) || (!eb.IsNil() && eb.Type() != entry.String) {
		c.Error("ERR The specified keys must contain string values")
		return
	}
	o, ok := parseLCSOptions(c)
	if !ok {
		return
	}
	var a, b []byte
	var digits [20]byte
	if !ea.IsNil() {
		a = c.stringValue(0, ea)
	}
	if !eb.IsNil() {
		b = c.DB.String(c.W, c.Keys[1], eb, digits[:])
	}
	if max(len(a), len(b)) >= math.MaxUint32-1 {
		c.Error("ERR String too long for LCS")
		return
	}
	// Redis's dynamic programming table takes four bytes for each pair of a prefix of a and a prefix of b. Redis
	// rejects the command if that table would exceed proto-max-bulk-len, so reject the same inputs.
	if uint64(len(a)+1)*uint64(len(b)+1) > uint64(c.Cfg.ProtoMaxBulkLen)/4 {
		c.Error("ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len")
		return
	}
	switch {
	case o.length:
		c.Int(int64(lcsLength(a, b, nil)))
	case o.ranges:
		replyLCSRanges(c, a, b, o)
	default:
		replyLCSText(c, a, b)
	}
}

// lcsPath is the traceback matrix for the longest common subsequence of two strings a and b. It has one bit for each
// pair of a prefix of a and a prefix of b. If the two prefixes end in different bytes, the bit says which byte the
// traceback drops: the last byte of a's prefix if the bit is set, and the last byte of b's prefix otherwise. Redis
// stores the subsequence lengths instead, which takes 32 times as much memory.
type lcsPath struct {
	bits  []uint64
	width int // len(b)
}

func newLCSPath(a, b []byte) lcsPath {
	return lcsPath{make([]uint64, len(a)*len(b)/64+2), len(b)} // set always writes two words
}

// set records the bits for position i of a and for up to 64 positions of b, starting at j.
func (p *lcsPath) set(i, j int, word uint64) {
	n := uint(i*p.width + j)
	p.bits[n/64] |= word << (n % 64)
	p.bits[n/64+1] |= word >> (64 - n%64)
}

func (p *lcsPath) dropA(i, j int) bool {
	n := i*p.width + j
	return p.bits[n/64]>>(n%64)&1 != 0
}

// lcsLength returns the length of the longest common subsequence of a and b. If path is not nil, it also records the
// traceback.
//
// It computes 64 columns of the dynamic programming table at a time, as in Crochemore et al., "A fast and practical
// bit-vector algorithm for the longest common subsequence problem" (2001). In a row of the table, each length either
// equals the one to its left or exceeds it by one, so a row needs one bit per column. Where the bytes differ, a length
// can exceed the one to its left only if it comes from the row above, so these bits are also the traceback.
func lcsLength(a, b []byte, path *lcsPath) (length int) {
	carries := make([]uint8, len(a)) // for each row, the carry from the preceding columns
	for j := 0; j < len(b); j += 64 {
		var columnsOf [256]uint64 // the columns that have a given byte
		for column, y := range b[j:min(j+64, len(b))] {
			columnsOf[y] |= 1 << column
		}
		flat := ^uint64(0) // the columns whose length equals the one to their left
		for i, x := range a {
			sum, carry := bits.Add64(flat, flat&columnsOf[x], uint64(carries[i]))
			flat = sum | flat&^columnsOf[x]
			carries[i] = uint8(carry)
			if path != nil {
				path.set(i, j, ^flat)
			}
		}
		length += bits.OnesCount64(^flat)
	}
	return length
}

func replyLCSText(c *Ctx, a, b []byte) {
	path := newLCSPath(a, b)
	text := make([]byte, lcsLength(a, b, &path))
	n := len(text)
	for i, j := len(a), len(b); i > 0 && j > 0; {
		switch {
		case a[i-1] == b[j-1]:
			i, j = i-1, j-1
			n--
			text[n] = a[i]
		case path.dropA(i-1, j-1):
			i--
		default:
			j--
		}
	}
	c.Bulk(text)
}

// replyLCSRanges replies with the matching ranges, from the end of the strings to their start, and with the length of
// the subsequence. As in Redis, it stops when a range reaches the start of either string.
func replyLCSRanges(c *Ctx, a, b []byte, o lcsOptions) {
	path := newLCSPath(a, b)
	length := lcsLength(a, b, &path)
	c.Map(2)
	c.BulkString("matches")
	mark, ranges := c.Mark(), 0
	for i, j := len(a), len(b); i > 0 && j > 0; {
		n := 0 // length of the match that ends at i and j
		for n < min(i, j) && a[i-1-n] == b[j-1-n] {
			n++
		}
		if n > 0 {
			i, j = i-n, j-n
			if int64(n) >= o.minMatchLen {
				replyLCSRange(c, i, j, n, o.withMatchLen)
				ranges++
			}
			continue
		}
		if path.dropA(i-1, j-1) {
			i--
		} else {
			j--
		}
	}
	c.SetArray(mark, ranges)
	c.BulkString("len")
	c.Int(int64(length))
}

func replyLCSRange(c *Ctx, i, j, n int, withLen bool) {
	if withLen {
		c.Array(3)
	} else {
		c.Array(2)
	}
	for _, start := range [2]int{i, j} {
		c.Array(2)
		c.Int(int64(start))
		c.Int(int64(start + n - 1))
	}
	if withLen {
		c.Int(int64(n))
	}
}
