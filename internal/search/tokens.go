package search

import "sort"

// tokens are those of a journal. They only grow, so whoever has a copy sees what was there when it was made. Number 0
// is an empty one.
type tokens struct {
	full      []narrow // of blockTokens each
	fullBytes int64
	last      []uint32
	runs      []run
}

// run is tokens of a document whose places follow each other.
type run struct {
	first uint32 // token
	place uint32 // of that
	doc   uint16
}

const blockTokens = 1 << 12

func (t *tokens) len() int { return len(t.full)*blockTokens + len(t.last) }

// before returns the number of the token in front of one that has the same spelling, or 0.
func (t *tokens) before(token uint32) uint32 {
	if block := int(token / blockTokens); block < len(t.full) {
		return t.full[block].at(int(token % blockTokens))
	}
	return t.last[token%blockTokens]
}

// add adds a token in a place of a document, and returns its number. Tags have place 0.
func (t *tokens) add(before uint32, doc uint16, place uint32) uint32 {
	switch len(t.last) {
	case 0:
		t.last = make([]uint32, 1, leastSlots)
	case blockTokens:
		block := narrowFor(blockTokens, 0, uint32(t.len()))
		block.extend(t.last)
		t.full, t.fullBytes, t.last = append(t.full, block), t.fullBytes+block.bytes(), make([]uint32, 0, blockTokens)
	}
	n := uint32(t.len())
	if i := len(t.runs) - 1; i < 0 || t.runs[i].doc != doc || place != 0 && place != t.runs[i].placeOf(n) {
		t.runs = append(t.runs, run{n, place, doc})
	}
	t.last = append(t.last, before)
	return n
}

func (r *run) placeOf(token uint32) uint32 { return r.place + (token - r.first) }

// runOf returns the number of a token's run, which is run number from or one behind it.
func (t *tokens) runOf(token uint32, from int) int {
	step := 1
	for ; from+step < len(t.runs) && t.runs[from+step].first <= token; step *= 2 {
		from += step
	}
	behind := t.runs[from+1 : min(from+step, len(t.runs))]
	return from + sort.Search(len(behind), func(i int) bool { return behind[i].first > token })
}

// spellings returns the number of each token's spelling. Spellings are numbered in the order of their first tokens.
func (t *tokens) spellings() []uint32 {
	all := make([]uint32, 0, t.len())
	for i := range t.full {
		all = t.full[i].appendTo(all)
		yieldAt(len(all) - 1)
	}
	all = append(all, t.last...)
	next := uint32(0)
	for token := 1; token < len(all); token++ {
		yieldAt(token)
		before := all[token]
		all[0] = next // where the first token of a spelling looks
		all[token] = all[before]
		if before == 0 {
			next++
		}
	}
	return all
}

func (t *tokens) bytes() int64 {
	return t.fullBytes + bytesOf(t.full) + bytesOf(t.last) + bytesOf(t.runs)
}
