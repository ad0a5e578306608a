package collation

import (
	"bytes"
	"encoding/binary"
)

// Order is the collation order of a locale. A nil *Order is bytewise order. An Order is immutable and safe for
// concurrent use.
type Order struct {
	passes int
	rules  []byte // for each rule set, one byte of rule flags per pass

	// first maps the first byte of an element to an int32. A non-negative value is the element itself. A negative value
	// -n means that the elements that start with this byte are listed at multiByte[n:].
	first     []byte
	multiByte []byte
	indirect  []byte // elements for the range entries of multiByte
	weights   []byte // for each element and pass, a length followed by that many bytes
}

// Rule flags.
const (
	ruleBackward = 2 // elements are read from the last to the first
	rulePosition = 4 // the positions of ignored elements are significant
)

// element is a collation element: one character, or several that sort as one.
type element struct {
	weights int   // offset in Order.weights of the weights for the next pass
	rules   uint8 // index of the rule set
}

func int32At(table []byte, i int) int32 { return int32(binary.NativeEndian.Uint32(table[4*i:])) }

// AppendKey appends the sort key of text to key. As in C, text ends at its first zero byte. The bytewise order of keys
// is the collation order of their texts.
func (o *Order) AppendKey(key, text []byte) []byte {
	if i := bytes.IndexByte(text, 0); i >= 0 {
		text = text[:i]
	}
	if o == nil {
		return append(key, text...)
	}
	if len(text) == 0 {
		return key // sorts before a text in which all elements are ignored
	}
	var buf [64]element
	elements := buf[:0]
	for len(text) > 0 {
		e, n := o.next(text)
		elements = append(elements, element{int(e & 0xffffff), uint8(e >> 24)})
		text = text[n:]
	}
	for pass := range o.passes {
		key = append(o.appendPass(key, elements, pass), 0) // 0 is below all weights, so a prefix sorts first
	}
	return key
}

// Compare compares two texts as strcoll does. It returns a negative number if a sorts first, and 0 only if they are
// equal.
func (o *Order) Compare(a, b string) int {
	var bufA, bufB [256]byte
	return bytes.Compare(o.AppendKey(bufA[:0], []byte(a)), o.AppendKey(bufB[:0], []byte(b)))
}

// next returns the first element of text and its length in bytes.
func (o *Order) next(text []byte) (e int32, n int) {
	e = int32At(o.first, int(text[0]))
	if e >= 0 {
		return e, 1
	}
	text = text[1:]
	for list := o.multiByte[-e:]; ; {
		// An entry holds a number, a length, and the remaining bytes of the element. A negative number denotes a range
		// of elements; the entry then holds the remaining bytes of both the first and the last element of the range.
		e, n = int32At(list, 0), int(list[4])
		list = list[5:]
		size := n
		if e < 0 {
			size = 2 * n
		}
		if len(text) >= n {
			if e >= 0 && bytes.Equal(text[:n], list[:n]) { // the last entry has length 0 and always matches
				return e, 1 + n
			}
			if e < 0 && bytes.Compare(text[:n], list[:n]) >= 0 && bytes.Compare(text[:n], list[n:size]) <= 0 {
				return int32At(o.indirect, int(-e)+distance(list[:n], text)), 1 + n
			}
		}
		list = list[size+(4-(1+size)%4)%4:]
	}
}

// distance returns end - start, treating both as big-endian numbers of len(start) bytes.
func distance(start, end []byte) (d int) {
	for i := range start {
		d = d<<8 + int(end[i]) - int(start[i])
	}
	return d
}

// appendPass appends the weights of the elements for one pass, and advances the elements to the next pass.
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
			key = append(append(key, weights...), 1) // 1 is also below all weights
			ignored = 0
		}
		return len(weights) > 0
	}
	// Reproduce two quirks of strcoll. In a run of backward elements, strcoll skips the second-to-last element, unless
	// the run is at the end of the text. It also assumes that the run starts right after the last element that had a
	// weight.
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

// weightsAt returns the weights of one element for one pass.
func (o *Order) weightsAt(at int) []byte { return o.weights[at+1:][:o.weights[at]] }

// appendCount appends n in an order-preserving encoding that does not start with a zero byte.
func appendCount(key []byte, n int) []byte {
	const maxByte = 254
	for ; n >= maxByte; n -= maxByte {
		key = append(key, maxByte+1)
	}
	return append(key, byte(n+1))
}
