package collation

import (
	"bytes"
	"encoding/binary"
)

// Order is the collation order of a locale. It compares texts in several passes, such as letters first and accents
// second, and each collation element has separate weights for each pass. A nil *Order is bytewise order. An Order is
// immutable and safe for concurrent use.
type Order struct {
	passes int
	rules  []byte // for each rule set, one byte of rule flags per pass; every collation element uses one rule set

	// first maps the first byte of a collation element to an int32. A non-negative value is an encoded element: its top
	// byte is the index of the rule set, and its low 24 bits are an offset in weights. A negative value -n means that
	// the elements that start with this byte are listed at multiByte[n:].
	first     []byte
	multiByte []byte
	indirect  []byte // encoded elements for the entries of multiByte that cover a range of byte sequences
	weights   []byte // for each element and pass, a length followed by that many bytes
}

// Rule flags.
const (
	ruleBackward = 2 // elements are read from the last to the first
	// the sort key also encodes the positions of ignored elements (elements without a weight in this pass)
	rulePosition = 4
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
		return key // an empty key sorts first, even before the key of a text whose elements are all ignored
	}
	var buf [64]element
	elements := buf[:0]
	for len(text) > 0 {
		e, n := o.next(text)
		elements = append(elements, element{int(e & 0xffffff), uint8(e >> 24)})
		text = text[n:]
	}
	for pass := range o.passes {
		// End each pass with 0, which is less than any weight, so a sequence of weights sorts before its extensions.
		key = append(o.appendPass(key, elements, pass), 0)
	}
	return key
}

// Compare compares two texts as strcoll does. It returns a negative number if a sorts first, a positive number if b
// sorts first, and 0 if their sort keys are equal.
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
		// A list entry holds an int32, a length, and the element's bytes after the first. A non-negative int32 is the
		// encoded element. A negative int32 -k means that the entry covers a range of elements, whose encodings start
		// at index k of o.indirect. Such an entry holds the bytes of both the first and the last element of the range.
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
			// end the element's weights with 1, which is less than any weight, so a shorter sequence sorts first
			key = append(append(key, weights...), 1)
			ignored = 0
		}
		return len(weights) > 0
	}
	// Reproduce two quirks of strcoll in the handling of a run of consecutive elements that have ruleBackward. First,
	// strcoll skips the second-to-last element of the run, unless the run is at the end of the text. Second, it assumes
	// that the run starts right after the last element that had a weight. runStart is this assumed start.
	runStart := 0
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
				weigh(runStart + n - 2)
			}
			runStart = end + 1
		}
		i = end
		if i < len(elements) && weigh(i) {
			runStart = i + 1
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
