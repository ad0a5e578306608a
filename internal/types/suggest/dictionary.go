// Package suggest implements the autocomplete dictionaries of FT.SUGADD, FT.SUGGET, FT.SUGDEL and FT.SUGLEN.
//
// A Dictionary is a radix tree (compressed trie) in which each node stores the maximum score in its subtree:
//
//	"" 10 ─ "hel" 10 ┬ "lo" 10 ─ " world" 2       hello 10, hello world 2
//	                 └ "p" 3                      help 3
//
// A lookup is a best-first search that always expands the node with the highest score bound. It therefore visits few
// nodes, even if a million strings share the prefix. Fuzzy lookups allow a Levenshtein distance of 1.
//
// The tree is stored in one block of bytes: a header, followed by nodes that each have 22 bytes plus an edge label.
//
//	header  count  used  garbage  0                      4 bytes each; garbage counts unreachable bytes
//	node    next  child  score  maxScore  payload  labelLen  label...
//
// next and child are the offsets of the next sibling and the first child, or 0 for none. Siblings are sorted by the
// first character of their labels.
package suggest

import (
	"bytes"
	"encoding/binary"
	"math"
	"unicode/utf8"

	"vermilion/internal/base/offheap"
)

// Dictionary is an encoded set of strings with scores and optional payloads.
type Dictionary []byte

const (
	offsetCount   = 0
	offsetUsed    = 4
	offsetGarbage = 8
	root          = 16 // offset of the root node, whose label is empty

	// Field offsets within a node.
	nodeNext     = 0
	nodeChild    = 4
	nodeScore    = 8 // 0 if no string ends at this node
	nodeMaxScore = 12
	nodePayload  = 16 // offset of the payload, which has a 4-byte length prefix
	nodeLabelLen = 20
	nodeLabel    = 22
)

// EmptySize is the size in bytes of an empty Dictionary. A zeroed block of this size is a valid empty Dictionary.
const EmptySize = root + nodeLabel

func (d Dictionary) uint32At(at uint32) uint32 { return binary.LittleEndian.Uint32(d[at:]) }

func (d Dictionary) float32At(at uint32) float32 { return math.Float32frombits(d.uint32At(at)) }

// Len returns the number of strings.
func (d Dictionary) Len() int { return int(d.uint32At(offsetCount)) }

// Size returns the number of bytes in use at the start of the block.
func (d Dictionary) Size() int { return max(EmptySize, int(d.uint32At(offsetUsed))) }

func (d Dictionary) label(node uint32) []byte {
	size := uint32(binary.LittleEndian.Uint16(d[node+nodeLabelLen:]))
	return d[node+nodeLabel : node+nodeLabel+size]
}

func (d Dictionary) payload(node uint32) []byte {
	at := d.uint32At(node + nodePayload)
	if at == 0 {
		return nil
	}
	return d[at+4 : at+4+d.uint32At(at)]
}

// Suggestion is an entry of a dictionary.
type Suggestion struct {
	Text    []byte
	Score   float32
	Payload []byte // nil if there is none
}

// all calls visit for each entry.
func (d Dictionary) all(visit func(Suggestion)) { d.visitSubtree(root, nil, visit) }

func (d Dictionary) visitSubtree(node uint32, text []byte, visit func(Suggestion)) {
	text = append(text, d.label(node)...)
	if score := d.float32At(node + nodeScore); score != 0 {
		visit(Suggestion{text, score, d.payload(node)})
	}
	for child := d.uint32At(node + nodeChild); child != 0; child = d.uint32At(child + nodeNext) {
		d.visitSubtree(child, text, visit)
	}
}

// Editor modifies a Dictionary in place.
type Editor struct {
	Dictionary
	// Resize returns a block of size bytes that starts with the current contents of the dictionary.
	Resize func(size int) []byte
	// BeforeWrite is called before the bytes in [from, to) are modified.
	BeforeWrite func(from, to int)

	path []uint32 // the nodes from the root to the current string
}

func (e *Editor) set(at, n uint32) {
	e.BeforeWrite(int(at), int(at)+4)
	binary.LittleEndian.PutUint32(e.Dictionary[at:], n)
}

func (e *Editor) setFloat(at uint32, f float32) { e.set(at, math.Float32bits(f)) }

// put appends the given parts to the block and returns the offset of the first.
func (e *Editor) put(parts ...[]byte) uint32 {
	from := e.Size()
	to := from
	for _, p := range parts {
		to += len(p)
	}
	if to > len(e.Dictionary) {
		e.Dictionary = e.Resize(to + to/4)
	}
	e.BeforeWrite(from, to)
	at := from
	for _, p := range parts {
		at += offheap.Move(e.Dictionary[at:], p)
	}
	e.set(offsetUsed, uint32(to))
	return uint32(from)
}

// newNode appends a node with the given label and returns its offset.
func (e *Editor) newNode(label []byte) uint32 {
	var head [nodeLabel]byte
	binary.LittleEndian.PutUint16(head[nodeLabelLen:], uint16(len(label)))
	return e.put(head[:], label)
}

// MaxRunes is the maximum length of a string in characters.
const MaxRunes = 255

// maxSize is the maximum size of a dictionary in bytes.
const maxSize = math.MaxUint32 / 2

// Add inserts a string or updates its score. If increment is set, score is added to the existing score, and the string
// is deleted if the sum is 0. An empty payload keeps the existing payload. Add does nothing if score is 0, or if text
// is empty or too long. It returns false if the dictionary is full.
func (e *Editor) Add(text []byte, score float32, increment bool, payload []byte) bool {
	if len(text) == 0 || score == 0 || utf8.RuneCount(text) > MaxRunes {
		return true
	}
	if e.Size()+len(text)+len(payload) > maxSize {
		return false
	}
	node := e.findOrInsert(text)
	oldScore := e.float32At(node + nodeScore)
	if increment {
		score += oldScore
	}
	if score == 0 {
		e.remove()
		return true
	}
	if oldScore == 0 {
		e.set(offsetCount, uint32(e.Len()+1))
	}
	e.setFloat(node+nodeScore, score)
	if len(payload) > 0 {
		e.freePayload(node)
		e.set(node+nodePayload, e.put(binary.LittleEndian.AppendUint32(nil, uint32(len(payload))), payload))
	}
	e.updateMaxScores()
	e.compact()
	return true
}

// findOrInsert returns the node for text, creating it if necessary, and records the path to it in e.path.
func (e *Editor) findOrInsert(text []byte) uint32 {
	node := uint32(root)
	e.path = append(e.path[:0], node)
	for len(text) > 0 {
		link, shared := node+nodeChild, 0 // link is the offset of the pointer to the current child
		for ; e.uint32At(link) != 0; link = e.uint32At(link) + nodeNext {
			label := e.label(e.uint32At(link))
			shared = sharedLen(label, text)
			if shared > 0 || bytes.Compare(firstCharacter(label), firstCharacter(text)) > 0 {
				break
			}
		}
		if shared == 0 {
			child := e.newNode(text)
			e.set(child+nodeNext, e.uint32At(link))
			e.set(link, child)
			shared = len(text)
		} else if child := e.uint32At(link); shared < len(e.label(child)) {
			e.split(child, shared)
		}
		node, text = e.uint32At(link), text[shared:]
		e.path = append(e.path, node)
	}
	return node
}

// split truncates the label of a node to n bytes. A new child gets the rest of the label and the node's score, payload
// and children.
func (e *Editor) split(node uint32, n int) {
	rest := e.newNode(bytes.Clone(e.label(node)[n:]))
	e.BeforeWrite(int(rest), int(rest)+nodeLabelLen)
	copy(e.Dictionary[rest+nodeChild:rest+nodeLabelLen], e.Dictionary[node+nodeChild:])
	e.BeforeWrite(int(node), int(node)+nodeLabel)
	clear(e.Dictionary[node+nodeScore : node+nodeLabelLen])
	binary.LittleEndian.PutUint16(e.Dictionary[node+nodeLabelLen:], uint16(n))
	e.set(node+nodeChild, rest)
	e.addGarbage(len(e.label(rest)))
}

// sharedLen returns the length in bytes of the longest common prefix of a and b that ends at a character boundary.
func sharedLen(a, b []byte) int {
	i := 0
	for i < min(len(a), len(b)) && a[i] == b[i] {
		i++
	}
	for i > 0 && !(isBoundary(a, i) && isBoundary(b, i)) {
		i--
	}
	return i
}

// isBoundary reports whether offset i is the start of a character or the end of s.
func isBoundary(s []byte, i int) bool { return i == len(s) || utf8.RuneStart(s[i]) }

// firstCharacter returns the first byte of s, which must not be empty, and the continuation bytes that follow it.
func firstCharacter(s []byte) []byte {
	n := 1
	for !isBoundary(s, n) {
		n++
	}
	return s[:n]
}

// updateMaxScores recomputes the maximum subtree score of each node in e.path.
func (e *Editor) updateMaxScores() {
	for i := len(e.path) - 1; i >= 0; i-- {
		best := e.float32At(e.path[i] + nodeScore)
		for child := e.uint32At(e.path[i] + nodeChild); child != 0; child = e.uint32At(child + nodeNext) {
			best = max(best, e.float32At(child+nodeMaxScore))
		}
		e.setFloat(e.path[i]+nodeMaxScore, best)
	}
}

// Delete removes a string and reports whether it was present.
func (e *Editor) Delete(text []byte) bool {
	if !e.find(text) {
		return false
	}
	e.remove()
	return true
}

// remove removes the string at the end of e.path, and any nodes that become empty.
func (e *Editor) remove() {
	node := e.path[len(e.path)-1]
	e.freePayload(node)
	e.setFloat(node+nodeScore, 0)
	e.set(offsetCount, uint32(e.Len()-1))
	for i := len(e.path) - 1; i > 0; i-- {
		if e.float32At(e.path[i]+nodeScore) != 0 || e.uint32At(e.path[i]+nodeChild) != 0 {
			break
		}
		e.unlink(e.path[i-1], e.path[i])
		e.path = e.path[:i]
	}
	e.updateMaxScores()
	e.compact()
}

// Score returns the score of a string, or 0 if it is not in the dictionary.
func (e *Editor) Score(text []byte) float32 {
	if !e.find(text) {
		return 0
	}
	return e.float32At(e.path[len(e.path)-1] + nodeScore)
}

// find reports whether text is in the dictionary, and records the path to it in e.path.
func (e *Editor) find(text []byte) bool {
	node := uint32(root)
	e.path = append(e.path[:0], node)
	for len(text) > 0 {
		child := e.uint32At(node + nodeChild)
		for child != 0 && sharedLen(text, e.label(child)) != len(e.label(child)) {
			child = e.uint32At(child + nodeNext)
		}
		if child == 0 {
			return false
		}
		node, text = child, text[len(e.label(child)):]
		e.path = append(e.path, node)
	}
	return e.float32At(node+nodeScore) != 0
}

// unlink removes a child from its parent's list of children.
func (e *Editor) unlink(parent, child uint32) {
	link := parent + nodeChild
	for e.uint32At(link) != child {
		link = e.uint32At(link) + nodeNext
	}
	e.set(link, e.uint32At(child+nodeNext))
	e.addGarbage(nodeLabel + len(e.label(child)))
}

func (e *Editor) freePayload(node uint32) {
	if payload := e.payload(node); payload != nil {
		e.addGarbage(4 + len(payload))
		e.set(node+nodePayload, 0)
	}
}

func (e *Editor) addGarbage(n int) { e.set(offsetGarbage, e.uint32At(offsetGarbage)+uint32(n)) }

// minGarbage is the number of garbage bytes below which a dictionary is never compacted.
const minGarbage = 1 << 10

// compact rewrites the dictionary if at least half of it is garbage.
func (e *Editor) compact() {
	if garbage := int(e.uint32At(offsetGarbage)); garbage < minGarbage || garbage < e.Size()/2 {
		return
	}
	compacted := newEditor(e.Size() - int(e.uint32At(offsetGarbage)))
	e.all(func(s Suggestion) { compacted.Add(s.Text, s.Score, false, s.Payload) })
	size := compacted.Size()
	e.BeforeWrite(0, size)
	copy(e.Dictionary, compacted.Dictionary[:size])
}

// newEditor returns an editor for an empty dictionary on the Go heap.
func newEditor(capacity int) *Editor {
	e := &Editor{Dictionary: make(Dictionary, max(capacity, EmptySize)), BeforeWrite: func(int, int) {}}
	e.Resize = func(size int) []byte { return append(e.Dictionary, make([]byte, size-len(e.Dictionary))...) }
	return e
}
