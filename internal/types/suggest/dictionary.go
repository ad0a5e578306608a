// Package suggest completes what somebody types: FT.SUGADD and its relatives.
//
// A Dictionary is a tree in which texts share their beginnings. Each node knows the highest score below it:
//
//	"" 10 ─ "hel" 10 ┬ "lo" 10 ─ " world" 2       hello 10, hello world 2
//	                 └ "p" 3                      help 3
//
// A search looks at the node that promises most, again and again, until it has as many texts as it needs. So it sees a
// handful of nodes, also where a million texts begin with the same letter.
//
// The tree is one block of bytes. A node has 22 of them beside its piece of the texts:
//
//	texts  used  waste  0      of the block, 4 bytes each; waste is of nodes that nothing leads to any more
//	next  child  score  best  payload  size  piece...
//
// next and child are where the node's next sibling and its first child begin; 0 stands for none. Siblings are in order.
package suggest

import (
	"bytes"
	"encoding/binary"
	"math"
	"unicode/utf8"
)

// Dictionary is a set of texts with scores.
type Dictionary []byte

const (
	atTexts = 0
	atUsed  = 4
	atWaste = 8
	root    = 16 // the node with the empty text

	// Within a node:
	toNext    = 0
	toChild   = 4
	toScore   = 8 // 0: no text ends here
	toBest    = 12
	toPayload = 16 // where that begins: its length in 4 bytes, and itself
	toSize    = 20
	toPiece   = 22
)

// EmptySize is the size in bytes of a Dictionary without texts. A block of so many zeros is one.
const EmptySize = root + toPiece

func (d Dictionary) number(at uint32) uint32 { return binary.LittleEndian.Uint32(d[at:]) }

func (d Dictionary) float(at uint32) float32 { return math.Float32frombits(d.number(at)) }

// Len returns the number of texts.
func (d Dictionary) Len() int { return int(d.number(atTexts)) }

// Size returns how many bytes are in use, from the beginning on.
func (d Dictionary) Size() int { return max(EmptySize, int(d.number(atUsed))) }

func (d Dictionary) piece(node uint32) []byte {
	size := uint32(binary.LittleEndian.Uint16(d[node+toSize:]))
	return d[node+toPiece : node+toPiece+size]
}

func (d Dictionary) payload(node uint32) []byte {
	at := d.number(node + toPayload)
	if at == 0 {
		return nil
	}
	return d[at+4 : at+4+d.number(at)]
}

// Suggestion is a text of a dictionary.
type Suggestion struct {
	Text    []byte
	Score   float32
	Payload []byte // nil: none
}

// all calls visit with each text.
func (d Dictionary) all(visit func(Suggestion)) { d.below(root, nil, visit) }

func (d Dictionary) below(node uint32, text []byte, visit func(Suggestion)) {
	text = append(text, d.piece(node)...)
	if score := d.float(node + toScore); score != 0 {
		visit(Suggestion{text, score, d.payload(node)})
	}
	for child := d.number(node + toChild); child != 0; child = d.number(child + toNext) {
		d.below(child, text, visit)
	}
}

// Editor changes a Dictionary.
type Editor struct {
	Dictionary
	// Resize returns a block of so many bytes that begins with those of the dictionary.
	Resize func(size int) []byte
	// Changing is told which bytes are about to change.
	Changing func(from, to int)

	path []uint32 // the nodes from the root to a text
}

func (e *Editor) set(at, n uint32) {
	e.Changing(int(at), int(at)+4)
	binary.LittleEndian.PutUint32(e.Dictionary[at:], n)
}

func (e *Editor) setFloat(at uint32, f float32) { e.set(at, math.Float32bits(f)) }

// put appends some bytes and returns where they begin.
func (e *Editor) put(parts ...[]byte) uint32 {
	from := e.Size()
	to := from
	for _, p := range parts {
		to += len(p)
	}
	if to > len(e.Dictionary) {
		e.Dictionary = e.Resize(to + to/4)
	}
	e.Changing(from, to)
	at := from
	for _, p := range parts {
		at += copy(e.Dictionary[at:], p)
	}
	e.set(atUsed, uint32(to))
	return uint32(from)
}

// node appends one and returns where it is.
func (e *Editor) node(piece []byte) uint32 {
	var head [toPiece]byte
	binary.LittleEndian.PutUint16(head[toSize:], uint16(len(piece)))
	return e.put(head[:], piece)
}

// maxLetters is how many letters a text can have.
const maxLetters = 255

// maxSize is that of a dictionary.
const maxSize = math.MaxUint32 / 2

// Add adds a text, or gives it another score; with increment the score is added to the one that it has. An empty
// payload leaves it the one that it has. Texts that are empty or too long, and those with the score 0, are not added.
// A text whose score an increment brings to 0 is deleted. It returns false if the dictionary is full.
func (e *Editor) Add(text []byte, score float32, increment bool, payload []byte) bool {
	if len(text) == 0 || score == 0 || utf8.RuneCount(text) > maxLetters {
		return true
	}
	if e.Size()+len(text)+len(payload) > maxSize {
		return false
	}
	node := e.reach(text)
	before := e.float(node + toScore)
	if increment {
		score += before
	}
	if score == 0 {
		e.remove()
		return true
	}
	if before == 0 {
		e.set(atTexts, uint32(e.Len()+1))
	}
	e.setFloat(node+toScore, score)
	if len(payload) > 0 {
		e.wastePayload(node)
		e.set(node+toPayload, e.put(binary.LittleEndian.AppendUint32(nil, uint32(len(payload))), payload))
	}
	e.rate()
	e.pack()
	return true
}

// reach returns the node of a text, which may be new, and notes the path to it.
func (e *Editor) reach(text []byte) uint32 {
	node := uint32(root)
	e.path = append(e.path[:0], node)
	for len(text) > 0 {
		link, shared := node+toChild, 0 // link is where it stands which child comes next
		for ; e.number(link) != 0; link = e.number(link) + toNext {
			piece := e.piece(e.number(link))
			shared = sharedLen(piece, text)
			if shared > 0 || bytes.Compare(piece, text) > 0 {
				break
			}
		}
		if shared == 0 {
			child := e.node(text)
			e.set(child+toNext, e.number(link))
			e.set(link, child)
			shared = len(text)
		} else if child := e.number(link); shared < len(e.piece(child)) {
			e.split(child, shared)
		}
		node, text = e.number(link), text[shared:]
		e.path = append(e.path, node)
	}
	return node
}

// split puts what stands behind the first bytes of a node's piece into a child, with all else that the node has.
func (e *Editor) split(node uint32, at int) {
	rest := e.node(bytes.Clone(e.piece(node)[at:]))
	e.Changing(int(rest), int(rest)+toSize)
	copy(e.Dictionary[rest+toChild:rest+toSize], e.Dictionary[node+toChild:])
	e.Changing(int(node), int(node)+toPiece)
	clear(e.Dictionary[node+toScore : node+toSize])
	binary.LittleEndian.PutUint16(e.Dictionary[node+toSize:], uint16(at))
	e.set(node+toChild, rest)
	e.waste(len(e.piece(rest)))
}

// sharedLen returns the length of the whole letters that two texts begin with.
func sharedLen(a, b []byte) int {
	i := 0
	for i < min(len(a), len(b)) && a[i] == b[i] {
		i++
	}
	for i > 0 && !(starts(a, i) && starts(b, i)) {
		i--
	}
	return i
}

// starts says whether a letter begins at a place, or the text ends there.
func starts(s []byte, at int) bool { return at == len(s) || utf8.RuneStart(s[at]) }

// rate finds the best score of each node on the path anew.
func (e *Editor) rate() {
	for i := len(e.path) - 1; i >= 0; i-- {
		best := e.float(e.path[i] + toScore)
		for child := e.number(e.path[i] + toChild); child != 0; child = e.number(child + toNext) {
			best = max(best, e.float(child+toBest))
		}
		e.setFloat(e.path[i]+toBest, best)
	}
}

// Delete removes a text and says whether it was there.
func (e *Editor) Delete(text []byte) bool {
	if !e.find(text) {
		return false
	}
	e.remove()
	return true
}

// remove removes the text at the end of the path.
func (e *Editor) remove() {
	node := e.path[len(e.path)-1]
	e.wastePayload(node)
	e.setFloat(node+toScore, 0)
	e.set(atTexts, uint32(e.Len()-1))
	for i := len(e.path) - 1; i > 0 && e.float(e.path[i]+toScore) == 0 && e.number(e.path[i]+toChild) == 0; i-- {
		e.unlink(e.path[i-1], e.path[i])
		e.path = e.path[:i]
	}
	e.rate()
	e.pack()
}

// find notes the path to a text and says whether it is there.
func (e *Editor) find(text []byte) bool {
	node := uint32(root)
	e.path = append(e.path[:0], node)
	for len(text) > 0 {
		child := e.number(node + toChild)
		for child != 0 && !bytes.HasPrefix(text, e.piece(child)) {
			child = e.number(child + toNext)
		}
		if child == 0 {
			return false
		}
		node, text = child, text[len(e.piece(child)):]
		e.path = append(e.path, node)
	}
	return e.float(node+toScore) != 0
}

// unlink takes a child from its parent.
func (e *Editor) unlink(parent, child uint32) {
	link := parent + toChild
	for e.number(link) != child {
		link = e.number(link) + toNext
	}
	e.set(link, e.number(child+toNext))
	e.waste(toPiece + len(e.piece(child)))
}

func (e *Editor) wastePayload(node uint32) {
	if payload := e.payload(node); payload != nil {
		e.waste(4 + len(payload))
		e.set(node+toPayload, 0)
	}
}

func (e *Editor) waste(n int) { e.set(atWaste, e.number(atWaste)+uint32(n)) }

// packFrom is the waste in bytes below which it remains.
const packFrom = 1 << 10

// pack writes the dictionary anew if half of it is waste.
func (e *Editor) pack() {
	if waste := int(e.number(atWaste)); waste < packFrom || waste < e.Size()/2 {
		return
	}
	packed := newEditor(e.Size() - int(e.number(atWaste)))
	e.all(func(s Suggestion) { packed.Add(s.Text, s.Score, false, s.Payload) })
	size := packed.Size()
	e.Changing(0, size)
	copy(e.Dictionary, packed.Dictionary[:size])
}

// newEditor makes an empty dictionary in Go's memory.
func newEditor(room int) *Editor {
	e := &Editor{Dictionary: make(Dictionary, max(room, EmptySize)), Changing: func(int, int) {}}
	e.Resize = func(size int) []byte { return append(e.Dictionary, make([]byte, size-len(e.Dictionary))...) }
	return e
}
