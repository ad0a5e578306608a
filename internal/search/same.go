package search

import (
	"encoding/binary"
	"math"

	"vermilion/internal/search/analysis"

	"github.com/dchest/siphash"
)

// Many documents have fields that no index covers, such as counters. A change of these alone shall cost next to
// nothing, and a vector that has not changed shall keep its place in the graph. So an index remembers a sum of 64 bits
// of what it was told of each document. Files have these sums, too, so they are the same in each process that has the
// index's salt. Without the salt nobody can make two documents with one sum.

// fingerprint is that of a document; it is never 0.
func (ix *Index) fingerprint(doc *Document) uint64 {
	var buf [512]byte
	key := fingerprintKey{ix.salt.Load(), ix.synonymsHash.Load() + analysis.StemmerVersion(ix.languageOf(doc))}
	b := appendUint64s(buf[:0], math.Float64bits(doc.Score))
	b = key.appendText(key.appendText(key.appendText(b, doc.Key), doc.Payload), []byte(doc.Language))
	for i := range doc.Fields {
		if v := &doc.Fields[i]; v.Present || len(v.Source) > 0 {
			for _, n := range [...]int{i, len(v.Texts), len(v.Numbers)} {
				b = binary.AppendUvarint(b, uint64(n))
			}
			b = key.appendText(b, v.Source)
			for _, t := range v.Texts {
				b = key.appendText(b, t)
			}
			for _, n := range v.Numbers {
				b = appendUint64s(b, math.Float64bits(n))
			}
		}
	}
	return max(1, siphash.Hash(key.salt, key.synonyms, b))
}

// fingerprintKey is the key of SipHash.
type fingerprintKey struct{ salt, synonyms uint64 }

func appendUint64s(b []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		b = binary.LittleEndian.AppendUint64(b, n)
	}
	return b
}

// appendText appends a text with its length; of a long one the hash, so that it need not be copied.
func (key fingerprintKey) appendText(b, text []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(text)))
	if len(text) > 256 {
		low, high := siphash.Hash128(key.salt, key.synonyms, text)
		return appendUint64s(b, low, high)
	}
	return append(b, text...)
}

// isUnchanged says whether the index has a document as it is, with that sum; it may expire at another time now. If not,
// saved says whether it may be one of a file.
func (ix *Index) isUnchanged(doc *Document, fingerprint uint64) (unchanged, restorable bool) {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	defer ix.failOnPanic()
	id := ix.keys.find(ix, doc.Key)
	s, n := ix.locate(id)
	if s == nil || s.fingerprints[n] != fingerprint {
		_, restorable = ix.restore.byFingerprint[fingerprint]
		return false, restorable && id == 0
	}
	ix.setExpiry(id, doc)
	return true, false
}
