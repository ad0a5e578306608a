package search

import "encoding/binary"

// Occurrence is a place in which a document has a name.
type Occurrence struct {
	Position uint32
	Doc      uint16
	InfoID   uint16 // of the document, if the name is there this once: a number of marking.singles
}

// PostingsWriter is a list that grows, or lists that lie behind each other.
type PostingsWriter struct {
	docs      []uint16
	infoIDs   []uint32
	positions []byte
}

func (w *PostingsWriter) Bytes() int64 {
	return BytesOf(w.docs) + BytesOf(w.infoIDs) + BytesOf(w.positions)
}

// Add adds the documents of some occurrences of a name, which are in order. known begins with how.singles.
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

// combine returns the number of the mark of a document with several occurrences.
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
		next[n], total = total, total+positions[n] // those of dead documents will be missing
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

// eachRun calls f with the spellings of the tokens of the documents that live, some at a time, and with the occurrence
// of the first one.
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
			YieldAt(int(at) - 1) // at the end of each block
		}
	}
}

// sortOccurrences puts each occurrence into all, where next says that those of its name go on.
func (p *merger) sortOccurrences(all []Occurrence, next []uint32) {
	b := p.from[0].buffer
	type target struct {
		name, stem     uint32
		mark, stemMark uint16
	}
	targets := make([]target, len(b.forms)) // smaller than these, for the cache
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
