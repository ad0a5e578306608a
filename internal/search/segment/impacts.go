package segment

import (
	"math"
	"slices"

	"vermilion/internal/base/cores"
	"vermilion/internal/search/bm25"
)

// Impacts holds the score bounds of a long posting list, for MaxScore pruning. Postings are ranked by normPerFreq,
// which is the document's length norm divided by the term frequency. The lower that value, the higher the posting's
// BM25 score.
type Impacts struct {
	// Top lists the highest-scoring postings, best first.
	Top    []Impact
	Cutoff float64 // lower bound of normPerFreq for all postings that are not in Top
}

const (
	ShortListDocs   = 128 // a posting list with at most this many documents has no Impacts
	impactsOverhead = 60  // bytes of an Impacts without postings, including its map entry
)

// topDivisor sets the size of Impacts.Top. For a dense list (one that has a bitset), Top holds about 1/topDivisor of
// the postings. For other lists it holds half that fraction, to save memory.
const topDivisor = 8

// normPerFreq returns BM25's length norm divided by the term frequency f. A posting's score follows from it:
//
//	weight * idf * (k1+1) / (1 + k1*normPerFreq)
func normPerFreq(f float64, length uint32, avgLength float64) float64 {
	return bm25.LengthNorm(length, avgLength) / f
}

// Impact is an element of Impacts.Top. Its lower 16 bits are the document number. Its upper 16 bits are normPerFreq as
// a truncated float32, so that ascending order puts the best posting first.
type Impact uint32

// NormPerFreq returns a value slightly below the posting's exact normPerFreq. A lower value means a higher score, so
// the score computed from it is an upper bound of the posting's score.
func (imp Impact) NormPerFreq() float64 { return float64(math.Float32frombits(uint32(imp) &^ 0xFFFF)) }

func newImpact(doc uint16, ratio float64) Impact {
	// the conversion to float32 may round up, so subtract 1 to stay below the exact value
	return Impact((math.Float32bits(float32(ratio))-1)&^0xFFFF | uint32(doc))
}

// buildImpacts computes the Impacts of all long posting lists of a newly built segment.
func (s *Segment) buildImpacts() {
	if s.LiveLength == 0 {
		return
	}
	s.AvgLength = float64(s.LiveLength) / float64(s.LiveDocs)
	s.postings.impacts = map[int]*Impacts{}
	norms := make([]float64, s.Len()) // normPerFreq of each document for a term frequency of 1
	for doc := range norms {
		norms[doc] = normPerFreq(1, s.lengths.At(doc), s.AvgLength)
	}
	var top []Impact
	for ord := range s.Terms.Len() {
		if from, to := s.postings.docEnds.span(ord); to-from > ShortListDocs {
			r := PostingsReader{PostingList: s.postings.at(ord), Infos: s.infoTable.Infos}
			cutoff := r.impactCutoff(norms)
			top = top[:0]
			for i, doc := range r.Docs {
				if f := r.FreqAt(i); norms[doc] < cutoff*f {
					top = append(top, newImpact(doc, norms[doc]/f))
				}
			}
			slices.Sort(top)
			s.postings.impacts[ord] = &Impacts{slices.Clone(top), cutoff}
			s.postings.auxBytes += impactsOverhead + BytesOf(s.postings.impacts[ord].Top)
			if len(s.postings.impacts)%16 == 0 || r.Dense != nil {
				cores.Yield()
			}
		}
	}
}

// impactCutoff samples the list and returns the normPerFreq that separates its top postings from the rest.
func (r *PostingsReader) impactCutoff(norms []float64) float64 {
	var buf [128]float64
	sample := buf[:0]
	for i := 0; i < len(r.Docs); i += max(4, 1+len(r.Docs)/len(buf)) {
		sample = append(sample, norms[r.Docs[i]]/r.FreqAt(i))
	}
	slices.Sort(sample)
	if r.Dense == nil {
		return sample[len(sample)/topDivisor/2]
	}
	return sample[len(sample)/topDivisor]
}
