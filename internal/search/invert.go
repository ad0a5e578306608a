package search

import "encoding/binary"

// Occurrence is one occurrence of a term in a document.
type Occurrence struct {
	Position uint32
	Doc      uint16
	InfoID   uint16 // the posting's info if this is the only occurrence; an index into PostingFormat.Singles
}

// PostingsWriter encodes occurrences as postings. It holds one growing posting list, or several concatenated lists.
type PostingsWriter struct {
	docs      []uint16
	infoIDs   []uint32
	positions []byte
}

// Bytes returns the memory of the writer.
func (w *PostingsWriter) Bytes() int64 {
	return BytesOf(w.docs) + BytesOf(w.infoIDs) + BytesOf(w.positions)
}

// Add appends one posting for each document in all, the occurrences of a term sorted by document and position. hasInfos
// must be true exactly for terms of KindText. table must start with format.Singles.
func (w *PostingsWriter) Add(all []Occurrence, hasInfos bool, format *PostingFormat, table *InfoTable) {
	docs, ids, positions := w.docs, w.infoIDs, w.positions
	hasPositions := hasInfos && format.Singles[0].NumPositions > 0
	for from, to := 0, 0; from < len(all); from = to {
		doc, last := all[from].Doc, uint32(0)
		for ; to < len(all) && all[to].Doc == doc; to++ {
			if hasPositions {
				positions, last = binary.AppendUvarint(positions, uint64(all[to].Position-last)), all[to].Position
			}
		}
		docs = append(docs, doc)
		switch {
		case !hasInfos:
		case to-from == 1:
			ids = append(ids, uint32(all[from].InfoID))
		default:
			ids = append(ids, format.combine(all[from:to], table))
		}
	}
	w.docs, w.infoIDs, w.positions = docs, ids, positions
}

// combine returns the ID of the PostingInfo for several occurrences in one document.
func (format *PostingFormat) combine(all []Occurrence, table *InfoTable) uint32 {
	var m PostingInfo
	for _, o := range all {
		single := &format.Singles[o.InfoID]
		m.Freq += single.Freq
		m.NumPositions += single.NumPositions
		m.Fields[0] |= single.Fields[0]
		m.Fields[1] |= single.Fields[1]
	}
	if format.NoFrequencies {
		m.Freq = 1
	}
	return table.Intern(&m)
}

// invert makes the lists of the new segment from the journal of the only old one. It puts each occurrence where those
// of its name lie together, and then writes one list after the other.
func (p *merger) invert(format *PostingFormat) {
	from := &p.from[0]
	positions := from.buffer.positionsByTerm()
	order, next, total := from.Terms.SortedOrdinals(), make([]uint32, len(positions)), uint32(0)
	for _, n := range order {
		next[n], total = total, total+positions[n] // an upper bound: deleted documents are skipped
	}
	all := make([]Occurrence, total)
	p.sortOccurrences(all, next)
	p.postings = PostingsWriter{make([]uint16, 0, total), make([]uint32, 0, total), make([]byte, 0, total)}
	p.to.infoTable.Infos = format.Singles
	begin := uint32(0)
	for _, n := range order {
		term := from.Terms.At(int(n))
		p.postings.Add(all[begin:next[n]], TermKind(term) == KindText, format, &p.to.infoTable)
		p.endTerm(term)
		begin += positions[n]
	}
	p.beginInfoIDs(len(p.postings.infoIDs))
	p.packInfoIDs()
}

// eachRun calls f for consecutive batches of the tokens of live documents. f receives the surface form IDs of the batch
// and the document and position of its first token.
func (p *merger) eachRun(f func(forms []uint32, first Occurrence)) {
	runs, all := p.from[0].buffer.tokens.runs, p.from[0].buffer.tokens.formIDs()
	for i, r := range runs {
		end := uint32(len(all))
		if i+1 < len(runs) {
			end = runs[i+1].first
		}
		for at, doc := r.first, p.docMaps[0][r.doc]; at < end && doc >= 0; {
			to := min(end, (at/blockTokens+1)*blockTokens)
			f(all[at:to], Occurrence{Position: r.positionOf(at), Doc: uint16(doc)})
			at = to
			YieldAt(int(at) - 1) // yields at the end of each block
		}
	}
}

// sortOccurrences is the distribution pass of the counting sort. It writes each occurrence of a term to all[next[term]]
// and increments next[term].
func (p *merger) sortOccurrences(all []Occurrence, next []uint32) {
	b := p.from[0].buffer
	type target struct {
		name, stem     uint32
		mark, stemMark uint16
	}
	targets := make([]target, len(b.forms)) // a compact copy of b.forms, for cache locality
	for n := range targets {
		form := &b.forms[n]
		targets[n] = target{form.term, form.stem, b.infoIDOf(form, form.term), b.infoIDOf(form, form.stem)}
	}
	p.eachRun(func(forms []uint32, first Occurrence) {
		for i, n := range forms {
			put := func(term uint32, mark uint16) {
				all[next[term]] = Occurrence{first.Position + uint32(i), first.Doc, mark}
				next[term]++
			}
			to := &targets[n]
			put(to.name, to.mark)
			if to.stem != noTerm {
				put(to.stem, to.stemMark)
			}
			if b.extraTerms != nil {
				for _, term := range b.extraTerms[n] {
					put(term, to.mark)
				}
			}
		}
	})
}
