package index

import (
	"encoding/binary"
	"math"

	"github.com/dchest/siphash"

	"vermilion/internal/search/analysis"
)

// Document fingerprints. Many documents have fields that no index covers, such as counters. A write that changes only
// such fields should cost almost nothing, and should leave the document's vectors in their HNSW graphs. The index
// therefore stores a fingerprint, a 64-bit SipHash, of each document's indexed content, and skips a write that leaves
// the fingerprint unchanged. The hash has a random salt, which prevents clients from constructing collisions. The
// fingerprints and the salt are persisted with the segments.

// fingerprint returns the fingerprint of a document, which is never 0.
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
	return max(1, siphash.Hash(key.salt, key.analyzer, b))
}

// fingerprintKey is the SipHash key. Its second half combines a hash of the synonyms with the stemmer version, so that
// a change of either one invalidates the fingerprints.
type fingerprintKey struct{ salt, analyzer uint64 }

func appendUint64s(b []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		b = binary.LittleEndian.AppendUint64(b, n)
	}
	return b
}

// appendText appends a length-prefixed text. A long text is replaced by its hash, which avoids copying it.
func (key fingerprintKey) appendText(b, text []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(text)))
	if len(text) > 256 {
		low, high := siphash.Hash128(key.salt, key.analyzer, text)
		return appendUint64s(b, low, high)
	}
	return append(b, text...)
}

// isUnchanged reports whether the indexed version of doc has the given fingerprint. If so, it updates the expiry times.
// restorable is true if the key is not indexed yet, but a segment loaded from disk contains a document with that
// fingerprint. That document can be reused instead of analyzing doc (see persist.go).
func (ix *Index) isUnchanged(doc *Document, fingerprint uint64) (unchanged, restorable bool) {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	defer ix.failOnPanic()
	id := ix.keys.find(ix, doc.Key)
	s, docNum := ix.locate(id)
	if s == nil || s.Fingerprint(docNum) != fingerprint {
		_, restorable = ix.restore.byFingerprint[fingerprint]
		return false, restorable && id == 0
	}
	ix.setExpiry(id, doc)
	return true, false
}
