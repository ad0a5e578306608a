package search

import "sort"

// tokenLog are those of a journal. They only grow, so whoever has a copy sees what was there when it was made. Number 0
// is an empty one.
type tokenLog struct {
	blocks     []PackedInts // of blockTokens each
	blockBytes int64
	tail       []uint32
	runs       []tokenRun
}

// tokenRun is tokens of a document whose places follow each other.
type tokenRun struct {
	first    uint32 // token
	position uint32 // of that
	doc      uint16
}

const blockTokens = 1 << 12

func (t *tokenLog) len() int { return len(t.blocks)*blockTokens + len(t.tail) }

// prev returns the number of the token in front of one that has the same spelling, or 0.
func (t *tokenLog) prev(token uint32) uint32 {
	if block := int(token / blockTokens); block < len(t.blocks) {
		return t.blocks[block].At(int(token % blockTokens))
	}
	return t.tail[token%blockTokens]
}

// add adds a token in a place of a document, and returns its number. Tags have place 0.
func (t *tokenLog) add(prev uint32, doc uint16, position uint32) uint32 {
	switch len(t.tail) {
	case 0:
		t.tail = make([]uint32, 1, minHashSlots)
	case blockTokens:
		block := NewPackedInts(blockTokens, 0, uint32(t.len()))
		block.Extend(t.tail)
		t.blocks, t.blockBytes, t.tail = append(t.blocks, block), t.blockBytes+block.Bytes(), make([]uint32, 0, blockTokens)
	}
	n := uint32(t.len())
	if i := len(t.runs) - 1; i < 0 || t.runs[i].doc != doc || position != 0 && position != t.runs[i].positionOf(n) {
		t.runs = append(t.runs, tokenRun{n, position, doc})
	}
	t.tail = append(t.tail, prev)
	return n
}

func (r *tokenRun) positionOf(token uint32) uint32 { return r.position + (token - r.first) }

// runOf returns the number of a token's run, which is run number from or one behind it.
func (t *tokenLog) runOf(token uint32, from int) int {
	step := 1
	for ; from+step < len(t.runs) && t.runs[from+step].first <= token; step *= 2 {
		from += step
	}
	rest := t.runs[from+1 : min(from+step, len(t.runs))]
	return from + sort.Search(len(rest), func(i int) bool { return rest[i].first > token })
}

// formIDs returns the number of each token's spelling. Spellings are numbered in the order of their first tokens.
func (t *tokenLog) formIDs() []uint32 {
	all := make([]uint32, 0, t.len())
	for i := range t.blocks {
		all = t.blocks[i].AppendTo(all)
		YieldAt(len(all) - 1)
	}
	all = append(all, t.tail...)
	next := uint32(0)
	for token := 1; token < len(all); token++ {
		YieldAt(token)
		prev := all[token]
		all[0] = next // where the first token of a spelling looks
		all[token] = all[prev]
		if prev == 0 {
			next++
		}
	}
	return all
}

func (t *tokenLog) bytes() int64 {
	return t.blockBytes + BytesOf(t.blocks) + BytesOf(t.tail) + BytesOf(t.runs)
}
