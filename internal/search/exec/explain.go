package exec

import (
	"fmt"
	"math"

	"vermilion/internal/search/index"
	"vermilion/internal/search/segment"
)

// explain returns the EXPLAINSCORE tree of a document. The explanation strings in this file must match RediSearch's.
func (s *scorer) explain(m *match, view *index.SegmentView, doc uint16) *Explanation {
	score, length := float64(view.Score(doc)), view.Length(doc)
	switch s.name {
	case "TFIDF":
		return explainTFIDF(m, score, view.MaxFreq(doc), "max frequency")
	case "TFIDF.DOCNORM":
		return explainTFIDF(m, score, length, "length")
	case "BM25":
		return newExplanation(explainSum(m, "children BM25", s.legacyBM25, s.explainLegacyBM25),
			"Final BM25 : words BM25 %.2f * document score %.2f / slop %d", s.legacyBM25(m), score, m.slop())
	case "DISMAX":
		return explainDismax(m)
	case "DOCSCORE":
		return newExplanation(nil, "Document's score is %.2f", score)
	case "HAMMING":
		distance := s.hammingDistance(view, doc)
		if math.IsInf(distance, 1) {
			return newExplanation(nil, "Payloads provided to scorer vary in length")
		}
		return newExplanation(nil, "String length is %d. Bit count is %.0f. Result is (1 / count + 1) = %.2f",
			len(s.payload), distance, 1/(distance+1))
	}
	termSum := s.bm25Std(m, length)
	std := func(m *match) float64 { return s.bm25Std(m, length) }
	e := explainSum(m, "children BM25", std, func(m *match) *Explanation { return s.explainBM25Std(m, length) })
	e = newExplanation(e, "Final BM25 : words BM25 %.2f * document score %.2f", termSum, score)
	if s.name == "BM25STD.TANH" {
		e = newExplanation(e, "Final Normalized BM25 : tanh(stretch factor 1/%d * Final BM25 %.2f)", int(s.tanhFactor),
			score*termSum)
	}
	return e
}

// size estimates the memory used by the explanation's text and children, in bytes.
func (e *Explanation) size() int {
	size := len(e.Text) + int(segment.BytesOf(e.Children))
	for i := range e.Children {
		size += e.Children[i].size()
	}
	return size
}

// newExplanation returns an explanation with a formatted text and at most one child.
func newExplanation(child *Explanation, format string, values ...any) *Explanation {
	e := &Explanation{Text: fmt.Sprintf(format, values...)}
	if child != nil {
		e.Children = []Explanation{*child}
	}
	return e
}

// explainSum explains the score of a match as the weighted sum of the scores of its children. It calls explainLeaf for
// each match that has no children. sumOf is the name that the explanation gives to the sum, such as "children BM25".
func explainSum(
	m *match, sumOf string, score func(*match) float64, explainLeaf func(*match) *Explanation,
) *Explanation {
	if m.kind&matchAggregate == 0 {
		return explainLeaf(m)
	}
	sum := 0.0
	e := &Explanation{}
	for _, child := range m.children {
		sum += score(child)
		e.Children = append(e.Children, *explainSum(child, sumOf, score, explainLeaf))
	}
	e.Text = fmt.Sprintf("(Weight %.2f * %s %.2f)", m.weight, sumOf, sum)
	return e
}

func explainTFIDF(m *match, score float64, norm uint32, normName string) *Explanation {
	if score == 0 {
		return newExplanation(nil, "Document score is 0")
	}
	if norm == 0 {
		return newExplanation(nil, "Document %s is 0", normName)
	}
	termSum := explainSum(m, "total children TFIDF", tfidfSum, func(m *match) *Explanation {
		result := tfidfSum(m)
		if m.kind != matchTerm {
			return newExplanation(nil, "(TFIDF %.2f = Weight %.2f * Frequency %d)", result, m.weight, m.freq)
		}
		return newExplanation(nil, "(TFIDF %.2f = Weight %.2f * TF %d * IDF %.2f)",
			result, m.weight, m.freq, m.term.idf)
	})
	return newExplanation(termSum, "Final TFIDF : words TFIDF %.2f * document score %.2f / norm %d / slop %d",
		tfidfSum(m), score, norm, m.slop())
}

func (s *scorer) explainLegacyBM25(m *match) *Explanation {
	if m.freq == 0 {
		return newExplanation(nil, "Frequency 0 -> value 0")
	}
	idf := ""
	if m.kind == matchTerm {
		idf = fmt.Sprintf(" * IDF %.2f", m.term.idf)
	}
	return newExplanation(nil,
		"(%.2f = Weight %.2f%s * F %d / (F %d + k1 1.2 * (1 - b 0.5 + b 0.5 * Average Len %.2f)))",
		s.legacyBM25(m), m.weight, idf, m.freq, m.freq, s.avgLength)
}

func (s *scorer) explainBM25Std(m *match, length uint32) *Explanation {
	text := "*"
	idf := 1.0
	f := 1.0
	switch {
	case m.kind == matchTerm:
		text = m.term.text
		idf = m.term.idfStd
		f = float64(m.freq)
	case m.kind != matchVirtual || m.freq == 0 || m.weight == 0:
		return newExplanation(nil, "Irrelevant token -> score is 0")
	}
	return newExplanation(nil, "%s: (%.2f = Weight %.2f * IDF %.2f * (F %.2f * (k1 1.2 + 1)) / (F %.2f + k1 1.2 * "+
		"(1 - b 0.75 + b 0.75 * Doc Len %d / Average Doc Len %.2f)))", text, s.bm25Std(m, length), m.weight, idf, f, f,
		length, s.avgLength)
}

func explainDismax(m *match) *Explanation {
	if m.kind == matchHybrid {
		return explainDismax(m.children[1])
	}
	if m.kind&matchAggregate == 0 {
		return newExplanation(nil, "DISMAX %.2f = Weight %.2f * Frequency %d", dismax(m), m.weight, m.freq)
	}
	e := &Explanation{}
	unweighted := *m
	unweighted.weight = 1
	e.Text = fmt.Sprintf("%.2f = Weight %.2f * children DISMAX %.2f", dismax(m), m.weight, dismax(&unweighted))
	for _, child := range m.children {
		e.Children = append(e.Children, *explainDismax(child))
	}
	return e
}
