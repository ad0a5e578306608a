package index

import (
	"sort"

	"vermilion/internal/search/segment"
)

// tokenLog records the tokens of a write buffer in arrival order. The entry of each token is the number of the previous
// token with the same surface form (spelling), so equal tokens form a linked list, called a chain. Token 0 is a
// sentinel that ends all chains. The log is append-only, so a copy of it is a stable snapshot.
type tokenLog struct {
	blocks     []segment.PackedInts // full, bit-packed blocks of blockTokens entries
	blockBytes int64
	tail       []uint32
	runs       []tokenRun
}

// tokenRun is a sequence of tokens of one document with consecutive positions.
type tokenRun struct {
	first    uint32 // number of the first token
	position uint32 // position of the first token
	doc      uint16
}

const blockTokens = 1 << 12

func (t *tokenLog) len() int { return len(t.blocks)*blockTokens + len(t.tail) }

// prev returns the number of the previous token with the same surface form, or 0.
func (t *tokenLog) prev(token uint32) uint32 {
	if block := int(token / blockTokens); block < len(t.blocks) {
		return t.blocks[block].At(int(token % blockTokens))
	}
	return t.tail[token%blockTokens]
}

// add appends a token that follows prev in its chain, and returns the new token's number. Tags have position 0.
func (t *tokenLog) add(prev uint32, doc uint16, position uint32) uint32 {
	switch len(t.tail) {
	case 0:
		t.tail = make([]uint32, 1, minHashSlots)
	case blockTokens:
		block := segment.NewPackedInts(blockTokens, 0, uint32(t.len()))
		block.Extend(t.tail)
		t.blocks = append(t.blocks, block)
		t.blockBytes += block.Bytes()
		t.tail = make([]uint32, 0, blockTokens)
	}
	n := uint32(t.len())
	if i := len(t.runs) - 1; i < 0 || t.runs[i].doc != doc || (position != 0 && position != t.runs[i].positionOf(n)) {
		t.runs = append(t.runs, tokenRun{n, position, doc})
	}
	t.tail = append(t.tail, prev)
	return n
}

func (r *tokenRun) positionOf(token uint32) uint32 { return r.position + (token - r.first) }

// runOf returns the index of the run that contains a token. It does a galloping search that starts at t.runs[start].
func (t *tokenLog) runOf(token uint32, start int) int {
	step := 1
	for ; start+step < len(t.runs) && t.runs[start+step].first <= token; step *= 2 {
		start += step
	}
	rest := t.runs[start+1 : min(start+step, len(t.runs))]
	return start + sort.Search(len(rest), func(i int) bool { return rest[i].first > token })
}

// formIDs returns the surface form ID of every token, indexed by token number. The log does not store these IDs.
// formIDs can recompute them because forms are numbered in order of first occurrence.
func (t *tokenLog) formIDs() []uint32 {
	ids := make([]uint32, 0, t.len())
	for i := range t.blocks {
		ids = t.blocks[i].AppendTo(ids)
		segment.YieldAt(len(ids) - 1)
	}
	ids = append(ids, t.tail...)
	next := uint32(0)
	for token := 1; token < len(ids); token++ {
		segment.YieldAt(token)
		prev := ids[token]
		ids[0] = next // the first token of a new form links to token 0, and so copies this ID
		ids[token] = ids[prev]
		if prev == 0 {
			next++
		}
	}
	return ids
}

func (t *tokenLog) bytes() int64 {
	return t.blockBytes + segment.BytesOf(t.blocks) + segment.BytesOf(t.tail) + segment.BytesOf(t.runs)
}
