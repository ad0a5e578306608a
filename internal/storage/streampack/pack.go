package streampack

import "vermilion/internal/storage/listpack"

// Flags of entries.
const (
	flagDeleted    = 1
	flagSameFields = 2 // the entry takes its field names from the master entry at the start of the pack
)

// MaxSize is the maximum size in bytes of a pack, and of the names and values of one entry.
const MaxSize = 1 << 30

// elementOverhead is the maximum number of bytes that the listpack encoding adds to a name or value. entryOverhead is
// the approximate size of an entry's other elements: its flags, ID and counts.
const (
	elementOverhead = 10
	entryOverhead   = 64
)

// Size returns an upper bound on the encoded size of an entry with the given names and values.
func Size(pairs [][]byte) int {
	n := entryOverhead
	for _, p := range pairs {
		n += len(p) + elementOverhead
	}
	return n
}

// TextSize returns the total length of the names and values.
func TextSize(pairs [][]byte) (n int) {
	for _, p := range pairs {
		n += len(p)
	}
	return n
}

// New returns a pack (a listpack node of a stream) with one entry that has the given names and values. The entry's ID
// is stored as a zero delta, so it equals the pack's master ID, which the caller stores. New reuses dst.
func New(dst []byte, pairs [][]byte) []byte {
	b := listpack.New(dst)
	b = listpack.AppendInt(b, 1)
	b = listpack.AppendInt(b, 0)
	b = listpack.AppendInt(b, int64(len(pairs)/2))
	for i := 0; i < len(pairs); i += 2 {
		b = listpack.Append(b, pairs[i])
	}
	b = listpack.AppendInt(b, 0)
	return appendEntry(b, ID{}, ID{}, pairs, true)
}

// Append adds an entry, whose ID must be greater than all others.
func Append(b []byte, master, id ID, pairs [][]byte) []byte {
	first := listpack.First(b)
	live, _ := listpack.Int(b, first)
	b = listpack.ReplaceInt(b, first, live+1)
	return appendEntry(b, master, id, pairs, sameFields(b, pairs))
}

// sameFields reports whether pairs has the same field names as the master entry.
func sameFields(b []byte, pairs [][]byte) bool {
	pos := listpack.Seek(b, 2)
	if n, _ := listpack.Int(b, pos); int(n) != len(pairs)/2 {
		return false
	}
	for i := 0; i < len(pairs); i += 2 {
		pos = listpack.Next(b, pos)
		if !listpack.Compare(b, pos, pairs[i]) {
			return false
		}
	}
	return true
}

func appendEntry(b []byte, master, id ID, pairs [][]byte, same bool) []byte {
	flags, elements := int64(0), int64(len(pairs)+4)
	if same {
		flags, elements = flagSameFields, int64(len(pairs)/2+3)
	}
	b = listpack.AppendInt(b, flags)
	b = listpack.AppendInt(b, int64(id.Ms-master.Ms))
	b = listpack.AppendInt(b, int64(id.Seq-master.Seq))
	if !same {
		b = listpack.AppendInt(b, int64(len(pairs)/2))
	}
	for i, p := range pairs {
		if !same || i%2 == 1 {
			b = listpack.Append(b, p)
		}
	}
	return listpack.AppendInt(b, elements)
}

// Counts returns the numbers of live and deleted entries.
func Counts(b []byte) (live, deleted int64) {
	first := listpack.First(b)
	live, _ = listpack.Int(b, first)
	deleted, _ = listpack.Int(b, listpack.Next(b, first))
	return live, deleted
}

// Delete marks the live entry e of b as deleted. The pack may grow by up to MaxDeleteGrowth bytes.
func Delete(b []byte, e *Entry) []byte { return countDeleted(markDeleted(b, e), 1) }

// Trim deletes up to limit entries with IDs less than minID, oldest first, and returns their number. If canDelete is
// not nil, it skips entries for which canDelete returns false. The pack may grow by up to MaxDeleteGrowth bytes.
func Trim(b []byte, master ID, limit int64, minID ID, canDelete func(id ID) bool) (_ []byte, n int64) {
	it := Entries(b, master)
	for n < limit && it.NextLive() && it.ID.Less(minID) {
		if canDelete == nil || canDelete(it.ID) {
			markDeleted(b, &it.Entry)
			n++
		}
	}
	return countDeleted(b, n), n
}

// Truncate removes the entries with IDs greater than last, which must all be marked as deleted.
func Truncate(b []byte, master, last ID) []byte {
	n, start := int64(0), 0
	it := EntriesBack(b, master)
	for it.Next() && last.Less(it.ID) {
		n++
		start = it.start
	}
	if n == 0 {
		return b
	}
	b, _ = listpack.DeleteFrom(b, start, len(b))
	_, deleted := Counts(b)
	return listpack.ReplaceInt(b, listpack.Next(b, listpack.First(b)), deleted-n)
}

// markDeleted sets the deleted flag of an entry. The size of the pack does not change.
func markDeleted(b []byte, e *Entry) []byte {
	flags, _ := listpack.Int(b, e.start)
	return listpack.ReplaceInt(b, e.start, flags|flagDeleted)
}

// countDeleted updates the counts in the master entry after n entries were deleted.
func countDeleted(b []byte, n int64) []byte {
	live, deleted := Counts(b)
	first := listpack.First(b)
	b = listpack.ReplaceInt(b, first, live-n)
	return listpack.ReplaceInt(b, listpack.Next(b, first), deleted+n)
}

// MaxDeleteGrowth is the maximum number of bytes by which deleting any number of entries can grow a pack. A pack can
// grow because the counts in its master entry may need longer encodings.
const MaxDeleteGrowth = 16

// Valid reports whether a well-formed listpack has the structure of a pack. It does not verify the IDs or the number of
// deleted entries.
func Valid(b []byte) bool {
	r := reader{b: b, pos: listpack.First(b)}
	live := r.int()
	deleted := r.int()
	numMasterFields := r.int()
	r.skip(numMasterFields)
	if r.int() != 0 || r.bad || live < 0 || deleted < 0 || numMasterFields < 0 {
		return false
	}
	entries := uint64(live) + uint64(deleted)
	for ; entries > 0 && !r.bad; entries-- {
		at := r.pos
		flags := r.int()
		if r.bad || b[at] != byte(flags) {
			// The flags must use the one-byte encoding, because markDeleted rewrites them in place and must not change
			// the size of the pack.
			return false
		}
		r.int()
		r.int()
		fields, numOther := numMasterFields, int64(3)
		if flags&flagSameFields == 0 {
			fields = r.int()
			if fields < 0 {
				return false
			}
			r.skip(fields)
			numOther += fields + 1
		}
		r.skip(fields)
		if r.int() != fields+numOther {
			return false
		}
	}
	return !r.bad && r.pos == listpack.End
}

// reader reads the elements of a well-formed listpack sequentially.
type reader struct {
	b   []byte
	pos int
	bad bool
}

func (r *reader) skip(n int64) {
	for ; n > 0 && !r.bad; n-- {
		if r.pos == listpack.End {
			r.bad = true
			return
		}
		r.pos = listpack.Next(r.b, r.pos)
	}
}

func (r *reader) int() int64 {
	if r.pos == listpack.End {
		r.bad = true
		return 0
	}
	n, ok := listpack.Int(r.b, r.pos)
	r.bad = r.bad || !ok
	r.pos = listpack.Next(r.b, r.pos)
	return n
}
