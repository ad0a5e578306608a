package search

import (
	"fmt"
	"math"
)

// explain says how a score came about, in RediSearch's words.
func (s *scorer) explain(r *record, of *view, doc uint16) *Explanation {
	score, length := float64(of.score(doc)), of.lengthOf(doc)
	switch s.name {
	case "TFIDF":
		return explainTFIDF(r, score, of.mostOf(doc), "max frequency")
	case "TFIDF.DOCNORM":
		return explainTFIDF(r, score, length, "length")
	case "BM25":
		return because(explainWords(r, "children BM25", s.bm25, s.explainBM25),
			"Final BM25 : words BM25 %.2f * document score %.2f / slop %d", s.bm25(r), score, r.slop())
	case "DISMAX":
		return explainDismax(r)
	case "DOCSCORE":
		return because(nil, "Document's score is %.2f", score)
	case "HAMMING":
		differ := s.bitsThatDiffer(of, doc)
		if math.IsInf(differ, 1) {
			return because(nil, "Payloads provided to scorer vary in length")
		}
		return because(nil, "String length is %d. Bit count is %.0f. Result is (1 / count + 1) = %.2f", len(s.payload),
			differ, 1/(differ+1))
	}
	words := s.bm25Std(r, length)
	std := func(r *record) float64 { return s.bm25Std(r, length) }
	why := explainWords(r, "children BM25", std, func(r *record) *Explanation { return s.explainStd(r, length) })
	why = because(why, "Final BM25 : words BM25 %.2f * document score %.2f", words, score)
	if s.name == "BM25STD.TANH" {
		why = because(why, "Final Normalized BM25 : tanh(stretch factor 1/%d * Final BM25 %.2f)", int(s.factor),
			score*words)
	}
	return why
}

// size is about the memory that an explanation refers to.
func (e *Explanation) size() int {
	size := len(e.Text) + int(bytesOf(e.Children))
	for i := range e.Children {
		size += e.Children[i].size()
	}
	return size
}

// because returns an explanation with a part, if there is one.
func because(part *Explanation, format string, values ...any) *Explanation {
	e := &Explanation{Text: fmt.Sprintf(format, values...)}
	if part != nil {
		e.Children = []Explanation{*part}
	}
	return e
}

// explainWords explains the parts of a record, and their sum.
func explainWords(r *record, sumOf string, score func(*record) float64, leaf func(*record) *Explanation) *Explanation {
	if r.kind&ofParts == 0 {
		return leaf(r)
	}
	sum := 0.0
	e := &Explanation{}
	for _, p := range r.parts {
		sum += score(p)
		e.Children = append(e.Children, *explainWords(p, sumOf, score, leaf))
	}
	e.Text = fmt.Sprintf("(Weight %.2f * %s %.2f)", r.weight, sumOf, sum)
	return e
}

func explainTFIDF(r *record, score float64, norm uint32, ofWhat string) *Explanation {
	if score == 0 {
		return because(nil, "Document score is 0")
	}
	if norm == 0 {
		return because(nil, "Document %s is 0", ofWhat)
	}
	words := explainWords(r, "total children TFIDF", tfidfWords, func(r *record) *Explanation {
		result := tfidfWords(r)
		if r.kind != ofTerm {
			return because(nil, "(TFIDF %.2f = Weight %.2f * Frequency %d)", result, r.weight, r.freq)
		}
		return because(nil, "(TFIDF %.2f = Weight %.2f * TF %d * IDF %.2f)", result, r.weight, r.freq, r.term.idf)
	})
	return because(words, "Final TFIDF : words TFIDF %.2f * document score %.2f / norm %d / slop %d", tfidfWords(r),
		score, norm, r.slop())
}

func (s *scorer) explainBM25(r *record) *Explanation {
	if r.freq == 0 {
		return because(nil, "Frequency 0 -> value 0")
	}
	idf := ""
	if r.kind == ofTerm {
		idf = fmt.Sprintf(" * IDF %.2f", r.term.idf)
	}
	return because(nil, "(%.2f = Weight %.2f%s * F %d / (F %d + k1 1.2 * (1 - b 0.5 + b 0.5 * Average Len %.2f)))",
		s.bm25(r), r.weight, idf, r.freq, r.freq, s.average)
}

func (s *scorer) explainStd(r *record, length uint32) *Explanation {
	text, idf, f := "*", 1.0, 1.0
	switch {
	case r.kind == ofTerm:
		text, idf, f = r.term.text, r.term.idfStd, float64(r.freq)
	case r.kind != ofNothing || r.freq == 0 || r.weight == 0:
		return because(nil, "Irrelevant token -> score is 0")
	}
	return because(nil, "%s: (%.2f = Weight %.2f * IDF %.2f * (F %.2f * (k1 1.2 + 1)) / (F %.2f + k1 1.2 * "+
		"(1 - b 0.75 + b 0.75 * Doc Len %d / Average Doc Len %.2f)))", text, s.bm25Std(r, length), r.weight, idf, f, f,
		length, s.average)
}

func explainDismax(r *record) *Explanation {
	if r.kind == ofHybrid {
		return explainDismax(r.parts[1])
	}
	if r.kind&ofParts == 0 {
		return because(nil, "DISMAX %.2f = Weight %.2f * Frequency %d", dismax(r), r.weight, r.freq)
	}
	e := &Explanation{}
	plain := *r
	plain.weight = 1
	e.Text = fmt.Sprintf("%.2f = Weight %.2f * children DISMAX %.2f", dismax(r), r.weight, dismax(&plain))
	for _, p := range r.parts {
		e.Children = append(e.Children, *explainDismax(p))
	}
	return e
}
