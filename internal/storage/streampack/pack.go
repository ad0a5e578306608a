package streampack

import "vermilion/internal/storage/listpack"

// Flags of entries.
const (
	flagDeleted    = 1
	flagSameFields = 2 // the names are those of the head
)

// MaxSize is the largest size of a pack, in bytes, and of the names and values of one entry.
const MaxSize = 1 << 30

// overhead is what an element takes beside its text at most, and fixed is about what an entry takes for everything
// else.
const (
	overhead = 10
	fixed    = 64
)

// Size is about how many bytes an entry of these names and values takes, at least what it will take.
func Size(pairs [][]byte) int {
	n := fixed
	for _, p := range pairs {
		n += len(p) + overhead
	}
	return n
}

// TextSize is the number of bytes in names and values.
func TextSize(pairs [][]byte) (n int) {
	for _, p := range pairs {
		n += len(p)
	}
	return n
}

// New makes, in dst's memory, the pack that begins with an entry of these names and values, whose ID is the master ID.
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

// Append adds an entry with an ID behind all others.
func Append(b []byte, master, id ID, pairs [][]byte) []byte {
	first := listpack.First(b)
	live, _ := listpack.Int(b, first)
	b = listpack.ReplaceInt(b, first, live+1)
	return appendEntry(b, master, id, pairs, sameFields(b, pairs))
}

// sameFields says whether the names of pairs are those of the head.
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

// Counts are the numbers of entries that are there, and that are deleted.
func Counts(b []byte) (live, deleted int64) {
	first := listpack.First(b)
	live, _ = listpack.Int(b, first)
	deleted, _ = listpack.Int(b, listpack.Next(b, first))
	return live, deleted
}

// Delete marks the entry e of b, which is not deleted, as deleted. The pack may grow by DeleteRoom bytes.
func Delete(b []byte, e *Entry) []byte { return counted(mark(b, e), 1) }

// Trim marks entries from the first one on as deleted, until limit are, or one with the ID before comes. If may is not
// nil, it says for each entry whether it may go. It returns how many these are. The pack may grow by DeleteRoom bytes.
func Trim(b []byte, master ID, limit int64, before ID, may func(id ID) bool) (_ []byte, n int64) {
	for it := Entries(b, master); n < limit && it.Next() && it.ID.Less(before); {
		if !it.Deleted && (may == nil || may(it.ID)) {
			mark(b, &it.Entry)
			n++
		}
	}
	return counted(b, n), n
}

// mark gives an entry the flag, which changes no size.
func mark(b []byte, e *Entry) []byte {
	flags, _ := listpack.Int(b, e.start)
	return listpack.ReplaceInt(b, e.start, flags|flagDeleted)
}

// counted notes in the head that n more entries are deleted.
func counted(b []byte, n int64) []byte {
	live, deleted := Counts(b)
	first := listpack.First(b)
	b = listpack.ReplaceInt(b, first, live-n)
	return listpack.ReplaceInt(b, listpack.Next(b, first), deleted+n)
}

// DeleteRoom is how many bytes a pack may grow by when entries are deleted, however many: the numbers in its head get
// longer.
const DeleteRoom = 16

// Valid says whether a well-formed listpack has the elements of a pack. What their numbers say of IDs and of how many
// entries are deleted may be wrong still.
func Valid(b []byte) bool {
	r := reader{b: b, pos: listpack.First(b)}
	live, deleted, head := r.int(), r.int(), r.int()
	r.skip(head)
	if r.int() != 0 || r.bad || live < 0 || deleted < 0 || head < 0 {
		return false
	}
	entries := uint64(live) + uint64(deleted)
	for ; entries > 0 && !r.bad; entries-- {
		at := r.pos
		flags := r.int()
		if r.bad || b[at] != byte(flags) {
			return false // in an encoding longer than needed: it would shrink when it is changed
		}
		r.int()
		r.int()
		fields, others := head, int64(3)
		if flags&flagSameFields == 0 {
			fields = r.int()
			if fields < 0 {
				return false
			}
			r.skip(fields)
			others += fields + 1
		}
		r.skip(fields)
		if r.int() != fields+others {
			return false
		}
	}
	return !r.bad && r.pos == listpack.End
}

// reader reads the elements of a well-formed listpack one after the other.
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
