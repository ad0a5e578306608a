package search

import (
	"cmp"
	"math"
	"math/bits"

	"vermilion/internal/base/elementary"
)

// scorer gives documents their scores. They are the same as RediSearch's, down to how its figures are rounded.
type scorer struct {
	name     string
	average  float64 // length of a document, in words
	payload  []byte
	relative bool    // scores are divided by the highest one
	factor   float64 // of BM25STD.TANH
}

func (s *search) scorer() *scorer {
	o := s.options
	return &scorer{name: o.Scorer, average: s.average, payload: o.Payload, relative: o.Scorer == "BM25STD.NORM",
		factor: cmp.Or(o.TanhFactor, 4)}
}

// rarity is how rare a word is that so many of all documents have: as TFIDF and BM25 want it, and as BM25STD does.
func rarity(documents, having int) (idf, idfStd float64) {
	idf = math.Logb(1 + float64(documents+1)/float64(max(1, having)))
	others := float64(max(0, documents-having)) + 0.5
	return idf, elementary.Log(1 + others/(float64(having)+0.5))
}

// readsPlaces says whether scores depend on how far words lie apart.
func (s *scorer) readsPlaces() bool {
	return s.name == "TFIDF" || s.name == "TFIDF.DOCNORM" || s.name == "BM25"
}

// score is that of a document for which a search has made a record.
func (s *scorer) score(r *record, of *view, doc uint16) float64 {
	score := float64(of.score(doc))
	switch s.name {
	case "TFIDF":
		return tfidf(r, score, of.mostOf(doc))
	case "TFIDF.DOCNORM":
		return tfidf(r, score, of.lengthOf(doc))
	case "BM25":
		return score * s.bm25(r) / float64(r.slop())
	case "BM25STD.TANH":
		return math.Tanh(score * s.bm25Std(r, of.lengthOf(doc)) * (1 / s.factor))
	case "DISMAX":
		return dismax(r)
	case "DOCSCORE":
		return score
	case "HAMMING":
		return 1 / float64(s.bitsThatDiffer(of, doc)+1)
	}
	return score * s.bm25Std(r, of.lengthOf(doc))
}

// tfidf is the rarity of each word times how often it is there, divided by a norm and by how far words lie apart.
func tfidf(r *record, score float64, norm uint32) float64 {
	if score == 0 || norm == 0 {
		return 0
	}
	return score * tfidfWords(r) / float64(norm) / float64(r.slop())
}

func tfidfWords(r *record) float64 {
	if r.kind&ofParts != 0 {
		sum := 0.0
		for _, p := range r.parts {
			sum += tfidfWords(p)
		}
		return r.weight * sum
	}
	return r.weight * float64(r.freq) * r.idf()
}

// idf is the rarity of a word; other things have 1.
func (r *record) idf() float64 {
	if r.kind == ofTerm {
		return r.term.idf
	}
	return 1
}

// k1 says how soon more of the same word counts less. RediSearch has it in 32 bits.
const k1 = float64(float32(1.2))

// bm25 is the formula from before BM25STD. It does not know how long the document is.
func (s *scorer) bm25(r *record) float64 {
	if r.kind&ofParts != 0 {
		sum := 0.0
		for _, p := range r.parts {
			sum += s.bm25(p)
		}
		return r.weight * sum
	}
	if r.freq == 0 {
		return 0
	}
	f := float64(r.freq)
	return r.weight * r.idf() * f / (f + k1*(0.5+0.5*s.average))
}

func (s *scorer) bm25Std(r *record, length uint32) float64 {
	if s.average == 0 { // no document has a text
		return 0
	}
	if r.kind&ofParts != 0 {
		sum := 0.0
		for _, p := range r.parts {
			sum += s.bm25Std(p, length)
		}
		return r.weight * sum
	}
	idf, f := 1.0, 1.0 // of all documents, which * finds
	switch {
	case r.kind == ofTerm:
		idf, f = r.term.idfStd, float64(r.freq)
	case r.kind != ofNothing || r.freq == 0 || r.weight == 0:
		return 0
	}
	return r.weight * idf * f * (k1 + 1) / (f + k1*(0.25+0.75*float64(length)/s.average))
}

// dismax is how often the words are there: of alternatives the most frequent one counts.
func dismax(r *record) float64 {
	result := 0.0
	switch r.kind {
	case ofHybrid:
		return dismax(r.parts[1])
	case ofIntersection:
		for _, p := range r.parts {
			result += dismax(p)
		}
	case ofUnion:
		for _, p := range r.parts {
			result = max(result, dismax(p))
		}
	default:
		result = float64(r.freq)
	}
	return r.weight * result
}

// bitsThatDiffer are those between the payload of a document and that of the query. Payloads of other lengths are as
// far away as can be.
func (s *scorer) bitsThatDiffer(of *view, doc uint16) float64 {
	payload := of.payload(doc)
	if len(payload) == 0 || len(payload) != len(s.payload) {
		return math.Inf(1)
	}
	differ := 0
	for i, b := range payload {
		differ += bits.OnesCount8(b ^ s.payload[i])
	}
	return float64(differ)
}
