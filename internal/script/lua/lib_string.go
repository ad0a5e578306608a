package lua

// stringFunctions work on bytes, whatever they stand for.
var stringFunctions = []entry{
	{"byte", stringByte},
	{"char", stringChar},
	{"dump", func(c Call) int {
		if c.Function(1).proto == nil {
			c.Fail("unable to dump given function")
		}
		return c.Return(String(bytecodeMark))
	}},
	{"find", func(c Call) int { return search(c, true) }},
	{"format", format},
	{"gfind", gmatch},
	{"gmatch", gmatch},
	{"gsub", gsub},
	{"len", func(c Call) int { return c.ReturnNumber(float64(len(c.Text(1)))) }},
	{"lower", func(c Call) int { return c.mapLetters(upper) }},
	{"match", func(c Call) int { return search(c, false) }},
	{"rep", stringRepeat},
	{"reverse", stringReverse},
	{"sub", substring},
	{"upper", func(c Call) int { return c.mapLetters(lower) }},
}

// bytecodeMark is what PUC-Rio's bytecode begins with. There is none here; and what begins like that is never loaded,
// in Redis either.
const bytecodeMark = "\x1bLua"

// fromEnd is a position in a text of n bytes: negative ones count from the end.
func fromEnd(i, n int) int {
	if i < 0 {
		i += n + 1
	}
	return max(i, 0)
}

func substring(c Call) int {
	text := c.Text(1)
	from := max(fromEnd(c.Int(2), len(text)), 1)
	to := min(fromEnd(c.intOr(3, -1), len(text)), len(text))
	if from > to {
		return c.Return(String(""))
	}
	return c.Return(c.part(text, from-1, to))
}

// part is a piece of a text. It shares the text's memory only if that is small: a piece must not keep much more alive
// than itself.
func (c Call) part(text string, from, to int) Value {
	piece := text[from:to]
	if len(text) > 1024 && len(piece) < len(text) {
		if len(piece) == 1 {
			return String(string([]byte{piece[0]})) // Go has all texts of one byte already
		}
		return c.t.state.Text(piece)
	}
	return String(piece)
}

func stringByte(c Call) int {
	text := c.Text(1)
	from := fromEnd(c.intOr(2, 1), len(text))
	to := min(fromEnd(c.intOr(3, from), len(text)), len(text))
	from = max(from, 1)
	if from > to {
		return 0
	}
	c.Room(to-from+1, "stack overflow (string slice too long)")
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
	if n > maxText/len(text) {
		c.FailPlain("%s", errNotEnough)
	}
	size := n * len(text)
	out := c.t.appendText(c.t.state.makeBytes(size)[:0], text)
	for len(out) < size { // what is there already is repeated, in whole texts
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

// mapLetters gives the letters of a class the other case.
func (c Call) mapLetters(class uint8) int {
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
