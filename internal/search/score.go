package search

import (
	"cmp"
	"math"
	"math/bits"

	"vermilion/internal/base/elementary"
)

// scorer gives documents their scores. They are the same as RediSearch's, down to how its figures are rounded.
type scorer struct {
	name       string
	avgLength  float64 // length of a document, in words
	payload    []byte
	normalize  bool    // scores are divided by the highest one
	tanhFactor float64 // of BM25STD.TANH
}

func (s *searcher) newScorer() *scorer {
	o := s.options
	return &scorer{name: o.Scorer, avgLength: s.AvgLength, payload: o.Payload, normalize: o.Scorer == "BM25STD.NORM",
		tanhFactor: cmp.Or(o.TanhFactor, 4)}
}

// computeIDF is how rare a word is that so many of all documents have: as TFIDF and BM25 want it, and as BM25STD does.
func computeIDF(documents, docFreq int) (idf, idfStd float64) {
	idf = math.Logb(1 + float64(documents+1)/float64(max(1, docFreq)))
	without := float64(max(0, documents-docFreq)) + 0.5
	return idf, elementary.Log(1 + without/(float64(docFreq)+0.5))
}

// usesPositions says whether scores depend on how far words lie apart.
func (s *scorer) usesPositions() bool {
	return s.name == "TFIDF" || s.name == "TFIDF.DOCNORM" || s.name == "BM25"
}

// score is that of a document for which a search has made a record.
func (s *scorer) score(m *match, view *View, doc uint16) float64 {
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

// tfidf is the rarity of each word times how often it is there, divided by a norm and by how far words lie apart.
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

// idf is the rarity of a word; other things have 1.
func (m *match) idf() float64 {
	if m.kind == matchTerm {
		return m.term.idf
	}
	return 1
}

// k1 says how soon more of the same word counts less. RediSearch has it in 32 bits.
const k1 = float64(float32(1.2))

// legacyBM25 is the formula from before BM25STD. It does not know how long the document is.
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
	return m.weight * m.idf() * f / (f + k1*(0.5+0.5*s.avgLength))
}

func (s *scorer) bm25Std(m *match, length uint32) float64 {
	if s.avgLength == 0 { // no document has a text
		return 0
	}
	if m.kind&matchAggregate != 0 {
		sum := 0.0
		for _, child := range m.children {
			sum += s.bm25Std(child, length)
		}
		return m.weight * sum
	}
	idf, f := 1.0, 1.0 // of all documents, which * finds
	switch {
	case m.kind == matchTerm:
		idf, f = m.term.idfStd, float64(m.freq)
	case m.kind != matchVirtual || m.freq == 0 || m.weight == 0:
		return 0
	}
	return m.weight * idf * f * (k1 + 1) / (f + k1*(0.25+0.75*float64(length)/s.avgLength))
}

// dismax is how often the words are there: of alternatives the most frequent one counts.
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

// hammingDistance are those between the payload of a document and that of the query. Payloads of other lengths are as
// far away as can be.
func (s *scorer) hammingDistance(view *View, doc uint16) float64 {
	payload := view.Payload(doc)
	if len(payload) == 0 || len(payload) != len(s.payload) {
		return math.Inf(1)
	}
	differ := 0
	for i, b := range payload {
		differ += bits.OnesCount8(b ^ s.payload[i])
	}
	return float64(differ)
}
