package index

import "vermilion/internal/search/segment"

// flush builds an immutable segment from a sealed segment (one that accepts no more documents) and its write buffer.
// The buffer logs the tokens in document order, so flush first groups all occurrences by term with a counting sort. It
// then writes the posting lists in term order. It does not need the index lock.
func (ix *Index) flush(view segment.View, b *writeBuffer) *segment.Segment {
	flusher := segment.NewFlusher(ix.schema, view, &ix.format)
	counts := b.positionsByTerm() // upper bounds, because they include deleted documents
	order := view.Terms.SortedOrdinals()
	next := make([]uint32, len(counts))
	total := uint32(0)
	for _, ord := range order {
		next[ord] = total
		total += counts[ord]
	}
	occurrences := make([]segment.Occurrence, total)
	b.sortOccurrences(flusher.DocMap(), occurrences, next)

	flusher.Reserve(int(total))
	begin := uint32(0)
	for _, ord := range order {
		flusher.AddTerm(view.Terms.At(int(ord)), occurrences[begin:next[ord]])
		begin += counts[ord]
	}
	return flusher.Finish()
}

// eachRun calls f for each batch of consecutive tokens in a live document. forms has one element per token, which is
// the index of the token's spelling (surface form) in b.forms. first gives the document and the position of the first
// token. docMap maps the buffer's document numbers to those of the new segment, and deleted documents to -1.
func (b *writeBuffer) eachRun(docMap []int32, f func(forms []uint32, first segment.Occurrence)) {
	runs, formIDs := b.tokens.runs, b.tokens.formIDs()
	for i, r := range runs {
		end := uint32(len(formIDs))
		if i+1 < len(runs) {
			end = runs[i+1].first
		}
		for at, doc := r.first, docMap[r.doc]; at < end && doc >= 0; {
			to := min(end, (at/blockTokens+1)*blockTokens)
			f(formIDs[at:to], segment.Occurrence{Position: r.positionOf(at), Doc: uint16(doc)})
			at = to
			segment.YieldAt(int(at) - 1) // let other goroutines run after each block of tokens
		}
	}
}

// sortOccurrences is the distribution pass of the counting sort. It writes each occurrence of a term to
// occurrences[next[term]] and increments next[term].
func (b *writeBuffer) sortOccurrences(docMap []int32, occurrences []segment.Occurrence, next []uint32) {
	type target struct {
		term, stem         uint32
		infoID, stemInfoID uint16
	}
	targets := make([]target, len(b.forms)) // a compact copy of b.forms, for cache locality
	for n := range targets {
		form := &b.forms[n]
		targets[n] = target{form.term, form.stem, b.infoIDOf(form, form.term), b.infoIDOf(form, form.stem)}
	}
	b.eachRun(docMap, func(forms []uint32, first segment.Occurrence) {
		for i, n := range forms {
			put := func(term uint32, infoID uint16) {
				position := first.Position + uint32(i)
				occurrences[next[term]] = segment.Occurrence{Position: position, Doc: first.Doc, InfoID: infoID}
				next[term]++
			}
			dst := &targets[n]
			put(dst.term, dst.infoID)
			if dst.stem != noTerm {
				put(dst.stem, dst.stemInfoID)
			}
			if b.extraTerms != nil {
				for _, term := range b.extraTerms[n] {
					put(term, dst.infoID)
				}
			}
		}
	})
}
