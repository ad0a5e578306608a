package script

import (
	"encoding/binary"
	"math"
	"slices"
	"strings"

	"vermilion/internal/script/lua"
)

// structFunctions is the struct library, which converts between Lua values and binary data. The format options are:
//
//	> <                       big or little endian
//	![n]                      align to n bytes
//	b B h H l L T i[n] I[n]   integers; lowercase is signed
//	f d                       float, double
//	x                         one zero byte
//	c[n]                      a string of n bytes; c0 has a variable length
//	s                         a NUL-terminated string
var structFunctions = []libraryFunc{{"pack", structPack}, {"unpack", structUnpack}, {"size", structSize}}

// formatParser iterates over the options of a struct format string.
type formatParser struct {
	c      call
	format string
	pos    int
	order  byteOrder
	align  int
}

// byteOrder combines the two byte order interfaces of encoding/binary.
type byteOrder interface {
	binary.ByteOrder
	binary.AppendByteOrder
}

const (
	maxIntegerSize = 32 // bytes
	maxAlign       = 8
)

func newFormatParser(c call) formatParser {
	format, _, _ := strings.Cut(c.Text(1), "\x00")
	return formatParser{c: c, format: format, order: binary.LittleEndian, align: 1}
}

// next returns the next option and the size of its value in bytes. padding is the number of bytes needed to align that
// value if it would otherwise start at offset pos of the binary data. ok is false at the end of the format.
func (l *formatParser) next(pos int) (option byte, size, padding int, ok bool) {
	if l.pos == len(l.format) {
		return 0, 0, 0, false
	}
	l.c.Work(1)
	option = l.format[l.pos]
	l.pos++
	size = l.size(option)
	if size != 0 && option != 'c' {
		a := min(size, l.align)
		padding = (a - pos&(a-1)) & (a - 1)
	}
	return option, size, padding, true
}

// number parses the optional number after an option, and returns fallback if there is none.
func (l *formatParser) number(fallback int) int {
	begin, n := l.pos, 0
	for ; l.pos < len(l.format) && l.format[l.pos] >= '0' && l.format[l.pos] <= '9'; l.pos++ {
		n = n*10 + int(l.format[l.pos]-'0')
		if n > math.MaxInt32 {
			l.c.Fail("integral size overflow")
		}
	}
	if l.pos == begin {
		return fallback
	}
	return n
}

func (l *formatParser) size(option byte) int {
	switch option {
	case 'b', 'B', 'x':
		return 1
	case 'h', 'H':
		return 2
	case 'f':
		return 4
	case 'l', 'L', 'T', 'd':
		return 8
	case 'c':
		return l.number(1)
	case 'i', 'I':
		n := l.number(4)
		if n > maxIntegerSize {
			l.c.Fail("integral size %d is larger than limit of %d", n, maxIntegerSize)
		}
		return n
	}
	return 0
}

// control applies an option that has no corresponding value, such as byte order or alignment.
func (l *formatParser) control(option byte) {
	switch option {
	case ' ':
	case '>':
		l.order = binary.BigEndian
	case '<':
		l.order = binary.LittleEndian
	case '!':
		n := l.number(maxAlign)
		if n <= 0 || n&(n-1) != 0 {
			l.c.Fail("alignment %d is not a power of 2", n)
		}
		l.align = n
	default:
		l.c.FailArg(1, "invalid format option '%c'", option)
	}
}

func structPack(c call) int {
	// append a nil argument, so that a missing argument is reported as "got nil", as in the C library
	c.Call = c.WithArg(lua.Value{})
	l := newFormatParser(c)
	out := c.m.scratch[:0]
	arg := 1
	for {
		option, size, padding, ok := l.next(len(out))
		if !ok {
			return c.returnScratch(out)
		}
		for ; padding > 0; padding-- {
			out = append(out, 0)
		}
		switch option {
		case 'b', 'B', 'h', 'H', 'l', 'L', 'T', 'i', 'I':
			arg++
			out = appendInteger(out, c.Number(arg), size, l.order)
		case 'x':
			out = append(out, 0)
		case 'f':
			arg++
			out = l.order.AppendUint32(out, math.Float32bits(float32(c.Number(arg))))
		case 'd':
			arg++
			out = l.order.AppendUint64(out, math.Float64bits(c.Number(arg)))
		case 'c', 's':
			arg++
			text := c.Text(arg)
			if size == 0 {
				size = len(text)
			}
			if len(text) < size {
				c.FailArg(arg+1, "string too short")
			}
			out = append(out, text[:size]...)
			if option == 's' {
				out = append(out, 0)
			}
		default:
			l.control(option)
		}
		if len(out) > maxStringLen {
			c.Fail("%s", errNoMemory)
		}
	}
}

// appendInteger converts f to an integer and appends it as size bytes, truncating or zero-extending its 64 bits.
func appendInteger(out []byte, f float64, size int, order byteOrder) []byte {
	var b [maxIntegerSize]byte
	binary.LittleEndian.PutUint64(b[:], lua.Unsigned(f))
	if order == byteOrder(binary.BigEndian) {
		slices.Reverse(b[:size])
	}
	return append(out, b[:size]...)
}

// readInteger is the inverse of appendInteger. Signed values are sign-extended to 64 bits.
func readInteger(in []byte, signed bool, order byteOrder) float64 {
	var b [maxIntegerSize]byte
	copy(b[:], in)
	if order == byteOrder(binary.BigEndian) {
		slices.Reverse(b[:len(in)])
	}
	value := binary.LittleEndian.Uint64(b[:])
	if !signed {
		return float64(value)
	}
	if n := len(in); n > 0 && n < 8 {
		return float64(int64(value<<(64-8*n)) >> (64 - 8*n))
	}
	return float64(int64(value))
}

func structUnpack(c call) int {
	l, data := newFormatParser(c), c.Text(2)
	pos := c.Int32Or(3, 1)
	if pos <= 0 {
		c.FailArg(3, "offset must be 1 or greater")
	}
	pos--
	need := func(size int) {
		if size < 0 || size > len(data) || pos > len(data)-size {
			c.FailArg(2, "data string too short")
		}
	}
	last := lua.Value{}
	for n := 0; ; {
		option, size, padding, ok := l.next(pos)
		if !ok {
			c.Push(lua.Number(float64(pos + 1)))
			return n + 1
		}
		pos += padding
		need(size)
		if n >= maxResults {
			c.Fail("stack overflow (too many results)")
		}
		field := []byte(data[pos : pos+size])
		v := lua.Value{}
		switch option {
		case 'b', 'B', 'h', 'H', 'l', 'L', 'T', 'i', 'I':
			v = lua.Number(readInteger(field, option >= 'a', l.order))
		case 'f':
			v = lua.Number(float64(math.Float32frombits(l.order.Uint32(field))))
		case 'd':
			v = lua.Number(math.Float64frombits(l.order.Uint64(field)))
		case 'c':
			if size == 0 { // for c0, the previously unpacked value is the length of the string
				f, ok := last.ToNumber()
				if n == 0 || !ok {
					c.Fail("format 'c0' needs a previous size")
				}
				c.Pop()
				n--
				size = int(lua.Integer(f))
				need(size)
			}
			v = c.m.Text(data[pos : pos+size])
		case 's':
			end := strings.IndexByte(data[pos:], 0)
			if end < 0 {
				c.Fail("unfinished string in data")
			}
			v = c.m.Text(data[pos : pos+end])
			size = end + 1
		case 'x':
		default:
			l.control(option)
		}
		if !v.IsNil() {
			c.Push(v)
			last = v
			n++
		}
		pos += size
	}
}

func isAlphanumeric(b byte) bool { return lua.InClass(b, 'w') }

func structSize(c call) int {
	l, pos := newFormatParser(c), 0
	for {
		option, size, padding, ok := l.next(pos)
		if !ok {
			return c.ReturnNumber(float64(pos))
		}
		switch {
		case option == 's':
			c.FailArg(1, "option 's' has no fixed size")
		case option == 'c' && size == 0:
			c.FailArg(1, "option 'c0' has no fixed size")
		case !isAlphanumeric(option):
			l.control(option)
		}
		pos += padding + size
	}
}
