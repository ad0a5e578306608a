package search

import (
	"hash/maphash"
	"math"
)

// Many documents have fields that no index covers, such as counters. A change of these alone shall cost next to
// nothing, and a vector that has not changed shall keep its place in the graph. So an index remembers a sum of 64 bits
// of what it was told of each document.

// sum is that of a document; it is never 0.
func (ix *Index) sum(doc *Document) uint64 {
	sum := uint64(ix.wordings.Load())
	add := func(part uint64) { sum = maphash.Comparable(keySeed, sum) ^ part }
	add(math.Float64bits(doc.Score))
	add(maphash.Bytes(keySeed, doc.Payload))
	add(maphash.String(keySeed, doc.Language))
	for i := range doc.Fields {
		if v := &doc.Fields[i]; v.Has {
			add(uint64(i)<<48 ^ uint64(len(v.Numbers))<<24 ^ uint64(len(v.Texts)))
			for _, t := range v.Texts {
				add(maphash.Bytes(keySeed, t))
			}
			for _, n := range v.Numbers {
				add(math.Float64bits(n))
			}
		}
	}
	return max(1, maphash.Comparable(keySeed, sum))
}

// has says whether the index has a document as it is, with that sum. It may expire at another time now.
func (ix *Index) has(doc *Document, sum uint64) bool {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	id := ix.keys.find(ix, doc.Key)
	s, n := ix.locate(id)
	if s == nil || s.sums[n] != sum {
		return false
	}
	ix.schedule(id, doc)
	return true
}
