// Package bm25 defines the parameters and factors of the Okapi BM25 ranking function (Robertson et al., "Okapi at
// TREC-3", 1994), with the values that RediSearch uses. A term with frequency f in a document scores
//
//	IDF * f * (K1 + 1) / (f + K1*LengthNorm)
//
// Query execution computes the scores, and segments precompute upper bounds for them from the same definitions.
package bm25

import (
	"math"

	"vermilion/internal/base/elementary"
)

const (
	// K1 controls how quickly the score saturates as the term frequency grows. RediSearch stores it as a float32, so it
	// is rounded in the same way here to give identical scores.
	K1 = float64(float32(1.2))
	// B controls how strongly the document's length reduces the score.
	B = 0.75
	// LegacyB is the value of B in RediSearch's older scorer named BM25. The scorer named BM25STD uses B.
	LegacyB = 0.5
)

// LengthNorm returns the length normalization factor of a document. avgLength is the average length of all documents
// and must not be 0.
func LengthNorm(length uint32, avgLength float64) float64 { return 1 - B + B*float64(length)/avgLength }

// IDF returns the inverse document frequency of a term that occurs in docFreq of numDocs documents.
func IDF(numDocs, docFreq int) float64 {
	without := float64(max(0, numDocs-docFreq)) + 0.5
	return elementary.Log(1 + without/(float64(docFreq)+0.5))
}

// LegacyIDF is like IDF, for RediSearch's scorers named TFIDF and BM25. Its logarithm has base 2 and is rounded down.
func LegacyIDF(numDocs, docFreq int) float64 {
	return math.Logb(1 + float64(numDocs+1)/float64(max(1, docFreq)))
}
