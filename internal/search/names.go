package search

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"hash/maphash"
	"sort"
)

// An index has lists of documents for words, for tags and for fields that documents lack. All of them are found by a
// name, which begins with two bytes that say what it is.
const (
	ofWords   = 0       // a word, a stem behind a +, or how a word sounds, behind a <
	ofTags    = 1       // and the field's number: a tag
	ofMissing = 1 << 15 // and the field's number; nothing follows
	kindBytes = 2
)

func appendName(dst []byte, kind int, text []byte) []byte {
	return append(binary.BigEndian.AppendUint16(dst, uint16(kind)), text...)
}

// isWord says whether a name is that of a word. The empty one does not count as one.
func isWord(name []byte) bool { return len(name) > kindBytes && name[0] == 0 && name[1] == ofWords }

var nameSeed = maphash.MakeSeed()

func hashName(name []byte) uint32 { return uint32(maphash.Bytes(nameSeed, name)) }

// names gives numbers to different names, from 0 on, in the order in which they come.
type names struct {
	text  []byte   // all of them, one behind the other
	ends  []uint32 // where each ends in text
	slots []slot   // a hash table, half of which is empty; its length is a power of two. nil: the names are in order
	heads []uint64 // of each name, while they are in no order; nil: nobody looks for beginnings
}

// slot has the hash of a name in its upper half, and the name's number plus 1 in the lower one.
type slot uint64

// head is the first bytes of a name, as a number.
func head(name []byte) (h uint64) {
	for i, b := range name[:min(len(name), 8)] {
		h |= uint64(b) << (56 - 8*i)
	}
	return h
}

func (n *names) len() int { return len(n.ends) }

func (n *names) at(i int) []byte {
	from := uint32(0)
	if i > 0 {
		from = n.ends[i-1]
	}
	return n.text[from:n.ends[i]:n.ends[i]]
}

// find returns the number of a name, or -1.
func (n *names) find(name []byte) int {
	if n.slots != nil {
		i, _ := n.place(name, hashName(name))
		return i
	}
	if i := n.from(name); i < n.len() && bytes.Equal(n.at(i), name) {
		return i
	}
	return -1
}

// from returns the number of the first name that is not less than a text, if the names are in order.
func (n *names) from(text []byte) int {
	return sort.Search(n.len(), func(i int) bool { return bytes.Compare(n.at(i), text) >= 0 })
}

// ordered returns the numbers of all names, ordered by these.
func (n *names) ordered() []int32 {
	order := make([]int32, n.len())
	for i := range order {
		order[i] = int32(i)
	}
	if n.slots == nil {
		return order
	}
	sortYielding(order, func(a, b int32) int {
		if x, y := n.heads[a], n.heads[b]; x != y {
			return cmp.Compare(x, y)
		}
		return bytes.Compare(n.at(int(a)), n.at(int(b)))
	})
	return order
}

// home is the slot in which the search for a name with a hash begins.
func (n *names) home(hash uint32) *slot { return &n.slots[hash&uint32(len(n.slots)-1)] }

// guess returns the number of the first name with a hash, or -1. It reads no name.
func (n *names) guess(hash uint32) int {
	for at := hash; *n.home(at) != 0; at++ {
		if s := *n.home(at); uint32(s>>32) == hash {
			return int(uint32(s)) - 1
		}
	}
	return -1
}

// place looks for a name's slot: that in which it is, or the empty one in which it belongs.
func (n *names) place(name []byte, hash uint32) (i int, at uint32) {
	mask := uint32(len(n.slots) - 1)
	for at = hash & mask; n.slots[at] != 0; at = (at + 1) & mask {
		if s := n.slots[at]; uint32(s>>32) == hash && string(n.at(int(uint32(s))-1)) == string(name) {
			return int(uint32(s)) - 1, at
		}
	}
	return -1, at
}

// add returns the number of a name, which may be new.
func (n *names) add(name []byte, hash uint32) int {
	if 2*len(n.ends) >= len(n.slots) {
		n.grow()
	}
	i, at := n.place(name, hash)
	if i >= 0 {
		return i
	}
	n.text = append(n.text, name...)
	n.ends = append(n.ends, uint32(len(n.text)))
	if n.heads != nil {
		n.heads = append(n.heads, head(name))
	}
	n.slots[at] = slot(hash)<<32 | slot(len(n.ends))
	return len(n.ends) - 1
}

func (n *names) grow() {
	old := n.slots
	n.slots = make([]slot, max(16, 2*len(old)))
	mask := uint32(len(n.slots) - 1)
	for _, s := range old {
		if s != 0 {
			at := uint32(s>>32) & mask
			for n.slots[at] != 0 {
				at = (at + 1) & mask
			}
			n.slots[at] = s
		}
	}
}

// beginning calls f with the names that begin with a text, and their numbers, until it says no. They come in order if
// the names are in order.
func (n *names) beginning(with []byte, f func(i int, name []byte) bool) {
	if n.slots == nil {
		for i := n.from(with); i < n.len() && bytes.HasPrefix(n.at(i), with) && f(i, n.at(i)); i++ {
		}
		return
	}
	want, mask := head(with), ^uint64(0)<<(64-8*min(len(with), 8))
	for i, h := range n.heads {
		if h&mask == want && bytes.HasPrefix(n.at(i), with) && !f(i, n.at(i)) {
			return
		}
	}
}

// reset forgets all names and keeps the memory.
func (n *names) reset() {
	n.text, n.ends = n.text[:0], n.ends[:0]
	clear(n.slots)
}
