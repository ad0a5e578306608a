package collation

import (
	"bytes"
	"encoding/binary"
)

// Order is the order of texts in a locale; nil is the order of their bytes. It never changes, so any goroutine may use
// it at any time.
type Order struct {
	passes int
	rules  []byte // for each set of rules one of the constants below per pass

	// Elements are found by their first byte in first, 256 numbers. One that is not negative is the element.
	// Otherwise its negative is the place in more where the list of all elements with this first byte begins.
	first    []byte
	more     []byte
	indirect []byte // elements of which more names only the first and the last
	weights  []byte // per pass a length and as many bytes
}

// What a rule says, as bits.
const (
	ruleBackward = 2 // elements are read from the last to the first
	rulePosition = 4 // ignored elements between the others count
)

// element is a part of a text that has weights: a character, or several that count as one.
type element struct {
	weights int   // place in Order.weights of what the next pass needs
	rules   uint8 // the set of rules
}

func number(table []byte, i int) int32 { return int32(binary.NativeEndian.Uint32(table[4*i:])) }

// AppendKey appends the key of text up to its first byte of zero, where texts of C end. The order of keys by their
// bytes is that of the texts.
func (o *Order) AppendKey(key, text []byte) []byte {
	if i := bytes.IndexByte(text, 0); i >= 0 {
		text = text[:i]
	}
	if o == nil {
		return append(key, text...)
	}
	if len(text) == 0 {
		return key // before a text of which everything is ignored
	}
	var room [64]element
	elements := room[:0]
	for len(text) > 0 {
		e, n := o.next(text)
		elements = append(elements, element{int(e & 0xffffff), uint8(e >> 24)})
		text = text[n:]
	}
	for pass := range o.passes {
		key = append(o.appendPass(key, elements, pass), 0) // less than all weights: the shorter text comes first
	}
	return key
}

// Compare orders two texts as C's strcoll does: it returns a negative number if a comes first, and 0 only if they are
// the same.
func (o *Order) Compare(a, b string) int {
	var roomA, roomB [256]byte
	return bytes.Compare(o.AppendKey(roomA[:0], []byte(a)), o.AppendKey(roomB[:0], []byte(b)))
}

// next is the element with which text begins, and how many bytes it has.
func (o *Order) next(text []byte) (e int32, n int) {
	e = number(o.first, int(text[0]))
	if e >= 0 {
		return e, 1
	}
	text = text[1:]
	for list := o.more[-e:]; ; {
		// An entry is a number, a length, and the other bytes of the element. A negative number stands for many
		// elements, and the other bytes of the first and the last of them follow.
		e, n = number(list, 0), int(list[4])
		list = list[5:]
		size := n
		if e < 0 {
			size = 2 * n
		}
		if len(text) >= n {
			if e >= 0 && bytes.Equal(text[:n], list[:n]) { // at last one without other bytes
				return e, 1 + n
			}
			if e < 0 && bytes.Compare(text[:n], list[:n]) >= 0 && bytes.Compare(text[:n], list[n:size]) <= 0 {
				return number(o.indirect, int(-e)+distance(list[:n], text)), 1 + n
			}
		}
		list = list[size+(4-(1+size)%4)%4:]
	}
}

// distance is to - from, both taken as numbers of as many bytes as from has.
func distance(from, to []byte) (d int) {
	for i := range from {
		d = d<<8 + int(to[i]) - int(from[i])
	}
	return d
}

// appendPass appends the weights that elements have in a pass, and leads the elements to those of the next one.
func (o *Order) appendPass(key []byte, elements []element, pass int) []byte {
	rule := func(i int) byte { return o.rules[int(elements[i].rules)*o.passes+pass] }
	positions, ignored := rule(0)&rulePosition != 0, 0
	weigh := func(i int) (found bool) {
		weights := o.weightsAt(elements[i].weights)
		switch {
		case !positions:
			key = append(key, weights...)
		case len(weights) == 0:
			ignored++
		default:
			key = appendCount(key, ignored)
			key = append(append(key, weights...), 1) // also less than all weights
			ignored = 0
		}
		return len(weights) > 0
	}
	// Two peculiarities of strcoll are part of the order. Of elements that are read backwards it leaves out the
	// last but one, unless the text ends with them. And it believes that the first of them is behind the last
	// element that had a weight.
	first := 0
	for i := 0; i < len(elements); i++ {
		end := i
		for end < len(elements) && rule(end)&ruleBackward != 0 {
			end++
		}
		if n := end - i; n > 0 {
			weigh(end - 1)
			if end < len(elements) {
				n--
			}
			for ; n > 1; n-- {
				weigh(first + n - 2)
			}
			first = end + 1
		}
		i = end
		if i < len(elements) && weigh(i) {
			first = i + 1
		}
	}
	for i := range elements {
		elements[i].weights += 1 + len(o.weightsAt(elements[i].weights))
	}
	return key
}

// weightsAt are the weights of an element in one pass.
func (o *Order) weightsAt(at int) []byte { return o.weights[at+1:][:o.weights[at]] }

// appendCount appends n so that the smaller of two numbers comes first, and none begins with a byte of zero.
func appendCount(key []byte, n int) []byte {
	const most = 254
	for ; n >= most; n -= most {
		key = append(key, most+1)
	}
	return append(key, byte(n+1))
}
