package streampack

import "vermilion/internal/storage/listpack"

// Entry is a stream entry in a pack (a listpack node of a stream). It is valid until the pack changes.
type Entry struct {
	ID      ID
	Deleted bool
	Fields  int

	b          []byte
	start      int // position of the flags
	sameFields bool
	names      int // position of the first name
	values     int // position of the first value, or of the first name if the entry has its own names
}

// Iterator iterates over the entries of a pack, including deleted ones. The pack must not change meanwhile.
//
//	it := streampack.Entries(b, master)
//	for it.Next() {
//		... it.ID, it.Pairs() ...
//	}
//
// An Iterator does not allocate.
type Iterator struct {
	Entry
	master          ID
	numMasterFields int // number of field names in the master entry, with which the pack starts
	masterNames     int // position of the first name in the master entry
	backward        bool
	next            int // position of the next entry's flags; when iterating backward, of the next entry's last element
	stop            int // position of the master entry's last element
}

// Entries returns a forward iterator.
func Entries(b []byte, master ID) Iterator {
	it := open(b, master)
	it.next = listpack.Next(b, it.stop)
	return it
}

// EntriesBack returns a backward iterator.
func EntriesBack(b []byte, master ID) Iterator {
	it := open(b, master)
	it.backward, it.next = true, listpack.Last(b)
	return it
}

func open(b []byte, master ID) Iterator {
	it := Iterator{master: master}
	it.b = b
	pos := listpack.Next(b, listpack.Next(b, listpack.First(b)))
	n, _ := listpack.Int(b, pos)
	it.numMasterFields, it.masterNames = int(n), listpack.Next(b, pos)
	it.stop = listpack.Skip(b, it.masterNames, it.numMasterFields)
	return it
}

// Next advances to the next entry and reports whether there is one.
func (it *Iterator) Next() bool {
	b := it.b
	if it.backward {
		if it.next == it.stop {
			return false
		}
		n, _ := listpack.Int(b, it.next)
		it.start = it.next
		for range n {
			it.start = listpack.Prev(b, it.start)
		}
		it.next = listpack.Prev(b, it.start)
	} else {
		if it.next == listpack.End {
			return false
		}
		it.start = it.next
	}
	flags, _ := listpack.Int(b, it.start)
	pos := listpack.Next(b, it.start)
	ms, _ := listpack.Int(b, pos)
	pos = listpack.Next(b, pos)
	seq, _ := listpack.Int(b, pos)
	pos = listpack.Next(b, pos)
	it.ID = ID{it.master.Ms + uint64(ms), it.master.Seq + uint64(seq)}
	it.Deleted, it.sameFields = flags&flagDeleted != 0, flags&flagSameFields != 0
	elements := it.numMasterFields
	if it.sameFields {
		it.Fields, it.names = it.numMasterFields, it.masterNames
	} else {
		n, _ := listpack.Int(b, pos)
		pos = listpack.Next(b, pos)
		it.Fields, it.names = int(n), pos
		elements = 2 * it.Fields
	}
	it.values = pos
	if !it.backward {
		it.next = listpack.Skip(b, pos, elements+1)
	}
	return true
}

// NextLive is like Next, but passes over deleted entries.
func (it *Iterator) NextLive() bool {
	// Exact trimming leaves a run of deleted entries at the start of a pack, which every further trim has to pass. The
	// usual ones can be skipped without decoding them. Flags are always encoded as a single byte with their value.
	const otherElements = 4 // flags, ms, seq and the number of elements
	for !it.backward && it.next != listpack.End && it.b[it.next] == flagDeleted|flagSameFields {
		it.next = listpack.Skip(it.b, it.next, it.numMasterFields+otherElements)
	}
	for it.Next() {
		if !it.Deleted {
			return true
		}
	}
	return false
}

// Pairs iterates over the field names and values of an entry:
//
//	p := e.Pairs()
//	for p.Next() {
//		... p.Name(), p.Value() ...
//	}
type Pairs struct {
	e           *Entry
	name, value int // positions
	nextName    int
	nextValue   int // used only if the entry takes its field names from the master entry
	remaining   int
	digits      [2][20]byte
}

// Pairs returns an iterator over the fields of e.
func (e *Entry) Pairs() Pairs {
	return Pairs{e: e, nextName: e.names, nextValue: e.values, remaining: e.Fields}
}

// Next advances to the next field and reports whether there is one.
func (p *Pairs) Next() bool {
	if p.remaining == 0 {
		return false
	}
	p.remaining--
	b := p.e.b
	p.name = p.nextName
	if p.e.sameFields {
		p.value = p.nextValue
		p.nextName, p.nextValue = listpack.Next(b, p.name), listpack.Next(b, p.value)
	} else {
		p.value = listpack.Next(b, p.name)
		p.nextName = listpack.Next(b, p.value)
	}
	return true
}

// Name returns the current field name. The result points into the pack or, for an integer, into p.
func (p *Pairs) Name() []byte { return listpack.GetBytes(p.e.b, p.name, p.digits[0][:]) }

// Value returns the current field value. The result points into the pack or, for an integer, into p.
func (p *Pairs) Value() []byte { return listpack.GetBytes(p.e.b, p.value, p.digits[1][:]) }
