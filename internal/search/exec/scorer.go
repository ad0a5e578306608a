package exec

import (
	"cmp"
	"math"
	"math/bits"

	"vermilion/internal/search/bm25"
	"vermilion/internal/search/index"
)

// scorer implements RediSearch's scoring functions. The scores are identical to RediSearch's, including its rounding.
type scorer struct {
	name       string
	avgLength  float64 // average document length in words, where each word counts with the weight of its field
	payload    []byte
	normalize  bool    // divide scores by the highest score (BM25STD.NORM)
	tanhFactor float64 // BM25STD.TANH computes tanh(score/tanhFactor)
}

func (s *searcher) newScorer() *scorer {
	o := s.options
	return &scorer{name: o.Scorer, avgLength: s.AvgLength, payload: o.Payload, normalize: o.Scorer == "BM25STD.NORM",
		tanhFactor: cmp.Or(o.TanhFactor, 4)}
}

// usesPositions reports whether scores depend on the distance between terms.
func (s *scorer) usesPositions() bool {
	return s.name == "TFIDF" || s.name == "TFIDF.DOCNORM" || s.name == "BM25"
}

// score returns the score of a document. m describes which parts of the query matched the document.
func (s *scorer) score(m *match, view *index.SegmentView, doc uint16) float64 {
	score := float64(view.Score(doc))
	switch s.name {
	case "TFIDF":
		return tfidf(m, score, view.MaxFreq(doc))
	case "TFIDF.DOCNORM":
		return tfidf(m, score, view.Length(doc))
	case "BM25":
		return score * s.legacyBM25(m) / float64(m.slop())
	case "BM25STD.TANH":
		return math.Tanh(score * s.bm25Std(m, view.Length(doc)) * (1 / s.tanhFactor))
	case "DISMAX":
		return dismax(m)
	case "DOCSCORE":
		return score
	case "HAMMING":
		return 1 / float64(s.hammingDistance(view, doc)+1)
	}
	return score * s.bm25Std(m, view.Length(doc))
}

// tfidf returns the document score times the sum of TF * IDF over all terms, divided by norm and by the slop penalty.
// norm is the document's highest term frequency (TFIDF) or its length (TFIDF.DOCNORM).
func tfidf(m *match, score float64, norm uint32) float64 {
	if score == 0 || norm == 0 {
		return 0
	}
	return score * tfidfSum(m) / float64(norm) / float64(m.slop())
}

func tfidfSum(m *match) float64 {
	if m.kind&matchAggregate != 0 {
		sum := 0.0
		for _, child := range m.children {
			sum += tfidfSum(child)
		}
		return m.weight * sum
	}
	return m.weight * float64(m.freq) * m.idf()
}

// idf returns the IDF that the TFIDF and legacy BM25 scorers use. It returns 1 if m is not a match of a term.
func (m *match) idf() float64 {
	if m.kind == matchTerm {
		return m.term.idf
	}
	return 1
}

// legacyBM25 implements RediSearch's BM25 scorer, which predates BM25STD and ignores the document's length.
func (s *scorer) legacyBM25(m *match) float64 {
	if m.kind&matchAggregate != 0 {
		sum := 0.0
		for _, child := range m.children {
			sum += s.legacyBM25(child)
		}
		return m.weight * sum
	}
	if m.freq == 0 {
		return 0
	}
	f := float64(m.freq)
	return m.weight * m.idf() * f / (f + bm25.K1*(1-bm25.LegacyB+bm25.LegacyB*s.avgLength))
}

// bm25Std implements BM25STD, the default scorer, which is Okapi BM25.
func (s *scorer) bm25Std(m *match, length uint32) float64 {
	if s.avgLength == 0 { // no document has any text
		return 0
	}
	if m.kind&matchAggregate != 0 {
		sum := 0.0
		for _, child := range m.children {
			sum += s.bm25Std(child, length)
		}
		return m.weight * sum
	}
	idf, f := 1.0, 1.0 // the match-all query (*) has no term, so it is scored with these values
	switch {
	case m.kind == matchTerm:
		idf, f = m.term.idfStd, float64(m.freq)
	case m.kind != matchVirtual || m.freq == 0 || m.weight == 0:
		return 0
	}
	return m.weight * idf * f * (bm25.K1 + 1) / (f + bm25.K1*bm25.LengthNorm(length, s.avgLength))
}

// dismax implements DISMAX: the sum of term frequencies, where a union counts only its highest-scoring child.
func dismax(m *match) float64 {
	result := 0.0
	switch m.kind {
	case matchHybrid:
		return dismax(m.children[1])
	case matchIntersection:
		for _, child := range m.children {
			result += dismax(child)
		}
	case matchUnion:
		for _, child := range m.children {
			result = max(result, dismax(child))
		}
	default:
		result = float64(m.freq)
	}
	return m.weight * result
}

// hammingDistance returns the number of bits that differ between the payloads of the document and the query. It returns
// +Inf if the document has no payload or the lengths differ.
func (s *scorer) hammingDistance(view *index.SegmentView, doc uint16) float64 {
	payload := view.Payload(doc)
	if len(payload) == 0 || len(payload) != len(s.payload) {
		return math.Inf(1)
	}
	distance := 0
	for i, b := range payload {
		distance += bits.OnesCount8(b ^ s.payload[i])
	}
	return float64(distance)
}
