package segment

import "encoding/binary"

// Occurrence is one occurrence of a term in a document.
type Occurrence struct {
	Position uint32
	Doc      uint16
	// InfoID is an index into PostingFormat.Singles. If this is the term's only occurrence in the document, it is also
	// the ID of the posting's PostingInfo.
	InfoID uint16
}

// PostingFormat holds the index-wide settings from which the PostingInfo of each posting is computed.
type PostingFormat struct {
	Singles       []PostingInfo // the PostingInfo values that a posting with a single occurrence can have
	NoFrequencies bool
}

// combine returns the ID of the PostingInfo for several occurrences in one document.
func (f *PostingFormat) combine(occurrences []Occurrence, table *InfoTable) uint32 {
	var info PostingInfo
	for _, o := range occurrences {
		single := &f.Singles[o.InfoID]
		info.Freq += single.Freq
		info.NumPositions += single.NumPositions
		info.Fields[0] |= single.Fields[0]
		info.Fields[1] |= single.Fields[1]
	}
	if f.NoFrequencies {
		info.Freq = 1
	}
	return table.Intern(&info)
}

// PostingsWriter encodes occurrences as postings. It holds one growing posting list, or several concatenated lists.
type PostingsWriter struct {
	docs      []uint16
	infoIDs   []uint32
	positions []byte
}

// Add encodes the occurrences of a term as one posting per document. The occurrences must be sorted by document and
// position. hasInfos must be true if and only if the term is of KindText. The first entries of table must equal
// format.Singles, because an Occurrence.InfoID is used unchanged as an ID in table.
func (w *PostingsWriter) Add(occurrences []Occurrence, hasInfos bool, format *PostingFormat, table *InfoTable) {
	docs := w.docs
	ids := w.infoIDs
	positions := w.positions
	hasPositions := hasInfos && format.Singles[0].NumPositions > 0
	for from, to := 0, 0; from < len(occurrences); from = to {
		doc, last := occurrences[from].Doc, uint32(0)
		for ; to < len(occurrences) && occurrences[to].Doc == doc; to++ {
			if hasPositions {
				positions = binary.AppendUvarint(positions, uint64(occurrences[to].Position-last))
				last = occurrences[to].Position
			}
		}
		docs = append(docs, doc)
		switch {
		case !hasInfos:
		case to-from == 1:
			ids = append(ids, uint32(occurrences[from].InfoID))
		default:
			ids = append(ids, format.combine(occurrences[from:to], table))
		}
	}
	w.docs = docs
	w.infoIDs = ids
	w.positions = positions
}

// List returns the postings written so far as one list, without copying them. hasInfos must have the value that was
// passed to Add.
func (w *PostingsWriter) List(hasInfos bool) PostingList {
	list := PostingList{Docs: w.docs, positions: w.positions}
	if hasInfos {
		list.infoIDs = new(fullWidth(w.infoIDs))
	}
	return list
}

// Bytes returns the memory of the writer.
func (w *PostingsWriter) Bytes() int64 {
	return BytesOf(w.docs) + BytesOf(w.infoIDs) + BytesOf(w.positions)
}
