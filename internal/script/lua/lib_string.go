package lua

// stringFunctions is the string library. It operates on bytes and ignores encodings.
var stringFunctions = []libraryFunc{
	{"byte", stringByte},
	{"char", stringChar},
	{"dump", func(c Call) int {
		if c.Function(1).proto == nil {
			c.Fail("unable to dump given function")
		}
		return c.Return(String(bytecodeSignature))
	}},
	{"find", func(c Call) int { return findOrMatch(c, true) }},
	{"format", stringFormat},
	{"gfind", gmatch},
	{"gmatch", gmatch},
	{"gsub", gsub},
	{"len", func(c Call) int { return c.ReturnNumber(float64(len(c.Text(1)))) }},
	{"lower", func(c Call) int { return c.flipCase(upper) }},
	{"match", func(c Call) int { return findOrMatch(c, false) }},
	{"rep", stringRepeat},
	{"reverse", stringReverse},
	{"sub", substring},
	{"upper", func(c Call) int { return c.flipCase(lower) }},
}

// bytecodeSignature is the header of PUC-Rio's precompiled chunks. As in Redis, precompiled chunks cannot be loaded, so
// string.dump has no need to produce a real chunk and returns only this header.
const bytecodeSignature = "\x1bLua"

// absolutePosition converts i to a position in a string of n bytes. Negative values count from the end.
func absolutePosition(i, n int) int {
	if i < 0 {
		i += n + 1
	}
	return max(i, 0)
}

func substring(c Call) int {
	text := c.Text(1)
	from := max(absolutePosition(c.Int(2), len(text)), 1)
	to := min(absolutePosition(c.intOr(3, -1), len(text)), len(text))
	if from > to {
		return c.Return(String(""))
	}
	return c.Return(c.slice(text, from-1, to))
}

// slice returns text[from:to] as a value. A substring of a long string is copied, so that it does not keep the long
// string alive.
func (c Call) slice(text string, from, to int) Value {
	piece := text[from:to]
	if len(text) > 1024 && len(piece) < len(text) {
		if len(piece) == 1 {
			return String(string([]byte{piece[0]})) // Go converts a single byte to a string without allocating
		}
		return c.t.state.Text(piece)
	}
	return String(piece)
}

// singleByte is the Shortcut of string.byte(text, i).
func singleByte(args []Value) (result float64, ok bool) {
	if len(args) != 2 || !args[0].isString() {
		return 0, false
	}
	text, i := args[0].text(), arrayIndex(args[1])
	if uint(i) >= uint(len(text)) {
		return 0, false
	}
	return float64(text[i]), true
}

func stringByte(c Call) int {
	text := c.Text(1)
	from := absolutePosition(c.intOr(2, 1), len(text))
	if c.n < 3 && from >= 1 && from <= len(text) { // the common case of a single byte
		return c.ReturnNumber(float64(text[from-1]))
	}
	to := min(absolutePosition(c.intOr(3, from), len(text)), len(text))
	from = max(from, 1)
	if from > to {
		return 0
	}
	c.checkStack(to-from+1, "stack overflow (string slice too long)")
	c.Work((to - from) >> 2)
	for _, b := range []byte(text[from-1 : to]) {
		c.Push(Number(float64(b)))
	}
	return to - from + 1
}

func stringChar(c Call) int {
	text := make([]byte, c.n)
	for i := range text {
		n := c.Int32(i + 1)
		if n != int(byte(n)) {
			c.FailArg(i+1, "invalid value")
		}
		text[i] = byte(n)
	}
	return c.ReturnBytes(text)
}

func stringRepeat(c Call) int {
	text, n := c.Text(1), c.Int32(2)
	if n <= 0 || text == "" {
		return c.Return(String(""))
	}
	if n > maxStringLen/len(text) {
		c.FailPlain("%s", errNoMemory)
	}
	size := n * len(text)
	out := c.t.appendText(c.t.state.makeBytes(size)[:0], text)
	// double the output in each step, but copy at most about blockBytes so that the script can be interrupted
	for len(out) < size {
		more := min(len(out), size-len(out), max(blockBytes/len(text), 1)*len(text))
		out = append(out, out[:more]...)
		c.Work(more / (blockBytes / blockSteps))
	}
	return c.Return(Bytes(out))
}

func stringReverse(c Call) int {
	text := c.Text(1)
	out := c.t.state.makeBytes(len(text))
	for i := range out {
		out[i] = text[len(text)-1-i]
		if i%blockBytes == blockBytes-1 {
			c.Work(blockSteps)
		}
	}
	return c.Return(Bytes(out))
}

// flipCase implements string.upper and string.lower. It returns the first argument with the case of some letters
// inverted. class selects those letters: lower for string.upper, and upper for string.lower.
func (c Call) flipCase(class uint8) int {
	text := c.Text(1)
	out := c.t.state.makeBytes(len(text))
	for i := range out {
		out[i] = text[i]
		if classes[text[i]]&class != 0 {
			out[i] ^= 0x20
		}
		if i%blockBytes == blockBytes-1 {
			c.Work(blockSteps)
		}
	}
	return c.Return(Bytes(out))
}
