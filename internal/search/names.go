package search

import (
	"bytes"
	"encoding/binary"
	"slices"
	"sort"

	"vermilion/internal/base/cores"
	"vermilion/internal/base/radix"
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

func kindOf(name []byte) int { return int(binary.BigEndian.Uint16(name)) }

// isWord says whether a name is that of a word. The empty one does not count as one.
func isWord(name []byte) bool { return len(name) > kindBytes && kindOf(name) == ofWords }

// names are those of a segment, by number: in the order in which they came, or sorted once the segment is packed.
type names struct {
	text   []byte   // all of them, one behind the other
	ends   narrow   // where each ends in text
	starts []uint16 // the first two bytes behind the kind of each name, while they are in no order
	posts  []uint64 // the head of one name in postEvery, when they are in order; a search reads few others then
}

const postEvery = 16

// setPosts is called when all names are there, in order.
func (n *names) setPosts() {
	n.posts = make([]uint64, (n.len()+postEvery-1)/postEvery)
	for i := range n.posts {
		n.posts[i] = radix.Head(n.at(i * postEvery))
	}
}

func (n *names) inOrder() bool { return len(n.starts) == 0 }

func (n *names) len() int { return n.ends.n }

func (n *names) at(i int) []byte {
	from, to := n.ends.span(i)
	return n.text[from:to:to]
}

// is says whether name number i has a kind and a text.
func (n *names) is(i, kind int, text []byte) bool {
	name := n.at(i)
	return kindOf(name) == kind && bytes.Equal(name[kindBytes:], text)
}

// makeRoom makes the arrays for so many names, with so many bytes together.
func (n *names) makeRoom(names, text int) {
	n.text = make([]byte, 0, text)
	n.ends.makeRoom(names)
}

// find returns the number of a name, or -1, if the names are in order.
func (n *names) find(name []byte) int {
	if i := n.from(name); i < n.len() && bytes.Equal(n.at(i), name) {
		return i
	}
	return -1
}

// from returns the number of the first name that is not less than a text, if the names are in order.
func (n *names) from(text []byte) int {
	h := radix.Head(text)
	first, _ := slices.BinarySearch(n.posts, h)
	behind := first
	if first < len(n.posts) && n.posts[first] == h {
		behind += sort.Search(len(n.posts)-first, func(i int) bool { return n.posts[first+i] > h })
	}
	low, high := max(0, first-1)*postEvery, min(n.len(), behind*postEvery)
	return low + sort.Search(high-low, func(i int) bool { return bytes.Compare(n.at(low+i), text) >= 0 })
}

// add adds a name in no order.
func (n *names) add(kind int, text []byte) {
	n.text = appendName(n.text, kind, text)
	n.ends.add(uint32(len(n.text)))
	n.starts = append(n.starts, startOf(text))
}

func startOf(text []byte) uint16 { return uint16(radix.Head(text) >> 48) }

// ordered returns the numbers of names that are in no order, ordered by these.
func (n *names) ordered() []uint32 {
	all := make([]radix.Item, n.len())
	for i := range all {
		yieldAt(i)
		all[i] = radix.Item{Key: radix.Head(n.at(i)), N: i}
	}
	sorter := radix.Sorter{Pause: cores.Yield}
	sorter.SortTexts(all, n.at)
	return numbersOf(all)
}

// beginning calls f with the names that begin with a kind and a text, and their numbers, until it says no. They come
// in order if the names are in order.
func (n *names) beginning(with []byte, f func(i int, name []byte) bool) {
	if n.inOrder() {
		for i := n.from(with); i < n.len() && bytes.HasPrefix(n.at(i), with) && f(i, n.at(i)); i++ {
		}
		return
	}
	want, mask := startOf(with[kindBytes:]), ^uint16(0)<<(16-8*min(len(with)-kindBytes, 2))
	for i, start := range n.starts {
		if start&mask == want && bytes.HasPrefix(n.at(i), with) && !f(i, n.at(i)) {
			return
		}
	}
}
