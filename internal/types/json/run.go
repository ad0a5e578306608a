package json

import (
	"encoding/binary"
	"hash/maphash"
	"slices"
)

// run is some of the elements of a large container, with room for more:
//
//	size 4 | end of the elements 4 | their number 4 | their beginning 2 | filter | elements | room
//
// The filter says of most keys that the run does not have them: a Bloom filter. Runs of arrays have none.
type run []byte

const runHeader = 14

func (r run) size() int        { return int(binary.LittleEndian.Uint32(r)) }
func (r run) end() int         { return int(binary.LittleEndian.Uint32(r[4:])) }
func (r run) len() int         { return int(binary.LittleEndian.Uint32(r[8:])) }
func (r run) begin() int       { return int(binary.LittleEndian.Uint16(r[12:])) }
func (r run) room() int        { return r.size() - r.end() }
func (r run) elements() []byte { return r[r.begin():r.end()] }

func (r run) setSize(n int) { binary.LittleEndian.PutUint32(r, uint32(n)) }
func (r run) setEnd(n int)  { binary.LittleEndian.PutUint32(r[4:], uint32(n)) }
func (r run) setLen(n int)  { binary.LittleEndian.PutUint32(r[8:], uint32(n)) }

// runSize is how many bytes of elements the runs of a container have that has so many: few enough to move and to look
// through them, and so many that there are not too many runs.
func runSize(container int) int { return min(max(container/1024, 8<<10), 32<<10) }

// isLarge says that a run should become several.
func (r run) isLarge(most int) bool { return r.len() > 1 && r.end()-r.begin() > 2*most }

// putInRuns makes runs of the elements of an object or an array that b has from a place on. Each run gets up to most
// bytes of them or, if that has more, one element; and room for more, by the bytes that it has.
func putInRuns(b []byte, from int, object bool, most int, room func(size int) int) []byte {
	type plan struct{ from, to, n, filter, size int }
	var plans []plan
	more := 0
	end := func(from, to, n int) {
		p := plan{from: from, to: to, n: n}
		free := room(to - from)
		if object {
			p.filter = min(16+n*(to-from+free)/(to-from), 4<<10) // a byte for each key that the run may get
		}
		p.size = runHeader + p.filter + to - from + free
		more += p.size - (to - from)
		plans = append(plans, p)
	}
	it, begin, n := Elements{object: object, rest: b[from:]}, 0, 0
	for ; it.Next(); n++ {
		if n > 0 && it.next-begin > most {
			end(begin, it.from, n)
			begin, n = it.from, 0
		}
	}
	if n > 0 {
		end(begin, len(b)-from, n)
	}
	b = slices.Grow(b, more)[:len(b)+more]
	at := len(b)
	for _, p := range slices.Backward(plans) { // the last one moves first
		at -= p.size
		r := run(b[at : at+p.size])
		begin := runHeader + p.filter
		copy(r[begin:], b[from+p.from:from+p.to])
		clear(r[:begin])
		r.setSize(p.size)
		r.setEnd(begin + p.to - p.from)
		r.setLen(p.n)
		binary.LittleEndian.PutUint16(r[12:], uint16(begin))
		r.note(r.elements())
	}
	return b
}

// closeRuns is closeContainer for a large one.
func closeRuns(b []byte, from int, first byte, n int) []byte {
	size, more := len(b)-from-header[width8], header[inRuns]-header[width8]
	b = append(b, make([]byte, more)...)
	copy(b[from+header[inRuns]:], b[from+header[width8]:len(b)-more])
	b = putInRuns(b, from+header[inRuns], first == tagObject8, runSize(size), func(size int) int { return size / 32 })
	putHeader(b[from:], first, inRuns, len(b)-from-header[inRuns], n)
	Value(b[from:]).setFree(0)
	return b
}

var keySeed = maphash.MakeSeed()

// hashOf is what the filters know of a key.
func hashOf(key []byte) uint64 { return maphash.Bytes(keySeed, key) }

func (r run) filter() []byte { return r[runHeader:r.begin()] }

// keyBits is how many bits of a filter a key has: with a byte for each key this tells most from others.
const keyBits = 4

// bit is the place of one of a key's bits in a filter.
func bit(hash uint64, i int, filter []byte) (at int, mask byte) {
	place := int(hash>>(16*i)&0xFFFF) * len(filter) >> 13
	return place / 8, 1 << (place % 8)
}

// note adds the keys of members to the filter.
func (r run) note(members []byte) {
	filter := r.filter()
	if len(filter) == 0 {
		return
	}
	for it := (Elements{object: true, rest: members}); it.Next(); {
		hash := hashOf(it.Key)
		for i := range keyBits {
			at, mask := bit(hash, i, filter)
			filter[at] |= mask
		}
	}
}

// mayHave says false if the run of an object does not have the key with a hash.
func (r run) mayHave(hash uint64) bool {
	filter := r.filter()
	for i := range keyBits {
		if at, mask := bit(hash, i, filter); filter[at]&mask == 0 {
			return false
		}
	}
	return true
}

// findInRuns is find for an object whose members lie in runs.
func (it *Elements) findInRuns(key []byte) bool {
	for hash := hashOf(key); len(it.runs) > 0; {
		may := run(it.runs).mayHave(hash)
		it.enterRun()
		if !may {
			it.rest = nil
		}
		for len(it.rest) > 0 {
			it.Next()
			if string(it.Key) == string(key) {
				return true
			}
		}
	}
	return false
}

// compact appends v without the room that changes have left in it.
func (v Value) compact(b []byte) []byte {
	if !v.isContainer() || v.width() != inRuns { // nothing in it has runs
		return append(b, v[:v.Size()]...)
	}
	from := len(b)
	b = append(b, 0, 0)
	for it := v.Elements(); it.Next(); {
		if it.object {
			b = appendText(b, it.Key)
		}
		b = it.Value.compact(b)
	}
	return closeContainer(b, from, v.smallest(), v.Len())
}
