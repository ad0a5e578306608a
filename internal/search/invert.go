package search

import "encoding/binary"

// occurrence is a place in which a document has a name.
type occurrence struct {
	place uint32
	doc   uint16
	mark  uint16 // of the document, if the name is there this once: a number of marking.singles
}

// listWriter is a list that grows, or lists that lie behind each other.
type listWriter struct {
	docs   []uint16
	marks  []uint32
	places []byte
}

func (w *listWriter) bytes() int64 { return bytesOf(w.docs) + bytesOf(w.marks) + bytesOf(w.places) }

// add adds the documents of some occurrences of a name, which are in order. known begins with how.singles.
func (w *listWriter) add(all []occurrence, hasMarks bool, how *marking, known *marks) {
	docs, numbers, places := w.docs, w.marks, w.places
	hasPlaces := hasMarks && how.singles[0].places > 0
	for from, to := 0, 0; from < len(all); from = to {
		doc, last := all[from].doc, uint32(0)
		for ; to < len(all) && all[to].doc == doc; to++ {
			if hasPlaces {
				places, last = binary.AppendUvarint(places, uint64(all[to].place-last)), all[to].place
			}
		}
		docs = append(docs, doc)
		switch {
		case !hasMarks:
		case to-from == 1:
			numbers = append(numbers, uint32(all[from].mark))
		default:
			numbers = append(numbers, how.together(all[from:to], known))
		}
	}
	w.docs, w.marks, w.places = docs, numbers, places
}

// together returns the number of the mark of a document with several occurrences.
func (how *marking) together(all []occurrence, known *marks) uint32 {
	var m mark
	for _, o := range all {
		single := &how.singles[o.mark]
		m.freq += single.freq
		m.places += single.places
		m.fields[0] |= single.fields[0]
		m.fields[1] |= single.fields[1]
	}
	if how.noFrequencies {
		m.freq = 1
	}
	return known.number(&m)
}

// invert makes the lists of the new segment from the journal of the only old one. It puts each occurrence where those
// of its name lie together, and then writes one list after the other.
func (p *packer) invert(how *marking) {
	from := &p.from[0]
	places := from.journal.placesByName()
	order, next, total := from.names.ordered(), make([]uint32, len(places)), uint32(0)
	for _, n := range order {
		next[n], total = total, total+places[n] // those of dead documents will be missing
	}
	all := make([]occurrence, total)
	p.sortOccurrences(all, next)
	p.lists = listWriter{make([]uint16, 0, total), make([]uint32, 0, total), make([]byte, 0, total)}
	p.to.marks.known = how.singles
	begin := uint32(0)
	for _, n := range order {
		name := from.names.at(int(n))
		p.lists.add(all[begin:next[n]], kindOf(name) == ofWords, how, &p.to.marks)
		p.endList(name)
		begin += places[n]
	}
	p.beginMarks(len(p.lists.marks))
	p.narrowMarks()
}

// eachRun calls f with the spellings of the tokens of the documents that live, some at a time, and with the occurrence
// of the first one.
func (p *packer) eachRun(f func(spellings []uint32, first occurrence)) {
	runs, all := p.from[0].journal.tokens.runs, p.from[0].journal.tokens.spellings()
	for i, r := range runs {
		end := uint32(len(all))
		if i+1 < len(runs) {
			end = runs[i+1].first
		}
		for at, doc := r.first, p.moved[0][r.doc]; at < end && doc >= 0; {
			to := min(end, (at/blockTokens+1)*blockTokens)
			f(all[at:to], occurrence{place: r.placeOf(at), doc: uint16(doc)})
			at = to
			yieldAt(int(at) - 1) // at the end of each block
		}
	}
}

// sortOccurrences puts each occurrence into all, where next says that those of its name go on.
func (p *packer) sortOccurrences(all []occurrence, next []uint32) {
	j := p.from[0].journal
	type target struct {
		name, stem     uint32
		mark, stemMark uint16
	}
	targets := make([]target, len(j.spellings)) // smaller than these, for the cache
	for n := range targets {
		of := &j.spellings[n]
		targets[n] = target{of.name, of.stem, j.markOf(of, of.name), j.markOf(of, of.stem)}
	}
	p.eachRun(func(spellings []uint32, first occurrence) {
		for i, n := range spellings {
			put := func(name uint32, mark uint16) {
				all[next[name]] = occurrence{first.place + uint32(i), first.doc, mark}
				next[name]++
			}
			to := &targets[n]
			put(to.name, to.mark)
			if to.stem != noName {
				put(to.stem, to.stemMark)
			}
			if j.others != nil {
				for _, name := range j.others[n] {
					put(name, to.mark)
				}
			}
		}
	})
}
