package segment

import (
	"encoding/binary"
	"sort"
)

// PostingList lists the documents of a segment that contain a term. For terms of KindText it also holds frequencies,
// field masks and positions, which a PostingsReader decodes. The underlying slices are append-only, so a copy of a
// PostingList is a stable snapshot.
type PostingList struct {
	Docs []uint16 // document numbers, ascending
	// positions holds the term's positions in each document as delta-encoded varints.
	positions []byte
	Dense     *RankedBitset // the same documents as a bitset; nil unless the list is dense
	Impacts   *Impacts      // score bounds; set only for long lists in a flushed segment that contains text
	// infoIDs holds the PostingInfo ID of posting i at index firstInfo+i. It is nil unless the term is of KindText.
	infoIDs   *PackedInts
	firstInfo int
}

// HasInfos reports whether the postings have a PostingInfo, which is the case for terms of KindText.
func (l *PostingList) HasInfos() bool { return l.infoIDs != nil }

// HasPositions reports whether the list stores term positions.
func (l *PostingList) HasPositions() bool { return len(l.positions) > 0 }

// InfoID returns the ID of the PostingInfo of posting i. The list must have infos.
func (l *PostingList) InfoID(i int) uint32 { return l.infoIDs.At(l.firstInfo + i) }

// Truncate returns the list restricted to the segment's first n documents.
func (l PostingList) Truncate(n int) PostingList {
	k := len(l.Docs)
	if k == 0 || int(l.Docs[k-1]) < n {
		return l
	}
	l.Docs = l.Docs[:sort.Search(k, func(i int) bool { return int(l.Docs[i]) >= n })]
	return l
}

// postingLists holds the posting lists of a flushed segment, concatenated in term order.
type postingLists struct {
	docs      []uint16
	infoIDs   PackedInts
	positions []byte
	// docEnds holds the end offset of each list in docs and in infoIDs. positionEnds holds its end offset in positions.
	docEnds, positionEnds PackedInts
	bitsets               map[int]*RankedBitset // by term ordinal, for lists longer than denseThreshold
	denseThreshold        int
	auxBytes              int64            // memory of bitsets and impacts
	impacts               map[int]*Impacts // by term ordinal, for lists longer than ShortListDocs
}

func (l *postingLists) at(i int) PostingList {
	from, to := l.docEnds.span(i)
	list := PostingList{Docs: l.docs[from:to], firstInfo: int(from)}
	if len(list.Docs) > l.denseThreshold {
		list.Dense = l.bitsets[i]
	}
	if len(list.Docs) > ShortListDocs {
		list.Impacts = l.impacts[i]
	}
	if int(to) <= l.infoIDs.n { // only KindText terms have infos; they sort first, so infoIDs covers a prefix of docs
		from, to = l.positionEnds.span(i)
		list.infoIDs, list.positions = &l.infoIDs, l.positions[from:to]
	}
	return list
}

// PostingsReader is a cursor over a PostingList. See View.Reader.
type PostingsReader struct {
	PostingList
	Infos []PostingInfo // the segment's PostingInfo table, by ID
	Entry int           // index of the current posting
	// Positions are decoded lazily, so posEntry lags behind Entry. It is the index of the posting whose positions start
	// at posOffset.
	posEntry  int
	posOffset int // byte offset in positions
}

// SeekDoc moves to a document and reports whether the list contains it. It uses the bitset if there is one, and
// galloping search otherwise, so it is fastest for ascending document numbers.
func (r *PostingsReader) SeekDoc(doc uint16) bool {
	docs := r.Docs
	if r.Dense != nil {
		if r.Dense.Has(doc) {
			if i := r.Dense.Rank(doc); i >= r.Entry {
				r.Entry = i
			} else {
				r.Entry = i
				r.posEntry = 0
				r.posOffset = 0
			}
			return true
		}
		return false
	}
	if r.Entry > 0 && docs[r.Entry-1] >= doc {
		r.Entry = 0
		r.posEntry = 0
		r.posOffset = 0
	}
	low, step := r.Entry, 1
	for low+step <= len(docs) && docs[low+step-1] < doc {
		low += step
		step *= 2
	}
	for high := min(low+step, len(docs)); low < high; {
		if middle := (low + high) / 2; docs[middle] < doc {
			low = middle + 1
		} else {
			high = middle
		}
	}
	r.Entry = low
	return low < len(docs) && docs[low] == doc
}

// Info returns the PostingInfo of the current posting. The list must have infos.
func (r *PostingsReader) Info() *PostingInfo { return &r.Infos[r.InfoID(r.Entry)] }

// FreqAt returns the term frequency of posting i, or 1 if the list has no infos.
func (r *PostingsReader) FreqAt(i int) float64 {
	if r.infoIDs == nil {
		return 1
	}
	return float64(r.Infos[r.InfoID(i)].Freq)
}

// AppendPositions appends the term's positions in the current document to dst, in ascending order.
func (r *PostingsReader) AppendPositions(dst []uint32) []uint32 {
	if len(r.positions) == 0 {
		return dst
	}
	for ; r.posEntry < r.Entry; r.posEntry++ {
		r.posOffset += positionsSize(r.positions[r.posOffset:], r.Infos[r.InfoID(r.posEntry)].NumPositions)
	}
	at, position := r.posOffset, uint32(0)
	for range r.Info().NumPositions {
		d, size := binary.Uvarint(r.positions[at:])
		at += size
		position += uint32(d)
		dst = append(dst, position)
	}
	return dst
}

// positionsSize returns the encoded size of the first n positions.
func positionsSize(positions []byte, n uint32) (size int) {
	for ; n > 0; size++ {
		if positions[size] < 0x80 { // the last byte of a varint
			n--
		}
	}
	return size
}
