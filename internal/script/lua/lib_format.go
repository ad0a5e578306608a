package lua

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// stringFormat implements string.format, which formats each argument like C's printf.
func stringFormat(c Call) int {
	pattern, arg := c.Text(1), 1
	out := make([]byte, 0, len(pattern)+32)
	for i := 0; i < len(pattern); i++ {
		if pattern[i] != '%' {
			plain := strings.IndexByte(pattern[i:], '%')
			if plain < 0 {
				plain = len(pattern) - i
			}
			out = c.t.appendText(out, pattern[i:i+plain])
			i += plain - 1
			continue
		}
		i++
		if i < len(pattern) && pattern[i] == '%' {
			out = append(out, '%')
			continue
		}
		arg++
		if arg > c.n {
			c.FailArg(arg, "no value")
		}
		var d directive
		i = d.parse(c, pattern, i)
		c.Work(1)
		out = d.append(c, out, arg)
		if len(out) > maxStringLen {
			c.FailPlain("%s", errNoMemory)
		}
	}
	return c.ReturnBytes(out)
}

// directive is a conversion specification: %[flags][width][.precision]verb.
type directive struct {
	left, plus, space, alternative, zero bool

	width     int
	precision int // -1 if absent
	verb      byte
}

// parse parses the directive that starts at offset i, just after the '%'. It returns the offset of the directive's last
// byte.
func (d *directive) parse(c Call, pattern string, i int) int {
	start := i
	for ; i < len(pattern); i++ {
		switch pattern[i] {
		case '-':
			d.left = true
		case '+':
			d.plus = true
		case ' ':
			d.space = true
		case '#':
			d.alternative = true
		case '0':
			d.zero = true
		default:
			goto width
		}
	}
width:
	if i-start > 5 {
		c.Fail("invalid format (repeated flags)")
	}
	d.precision = -1
	d.width, i = twoDigits(pattern, i)
	if i < len(pattern) && pattern[i] == '.' {
		d.precision, i = twoDigits(pattern, i+1)
	}
	if i < len(pattern) && classes[pattern[i]]&digit != 0 {
		c.Fail("invalid format (width or precision too long)")
	}
	if i < len(pattern) {
		d.verb = pattern[i]
	}
	return i
}

func twoDigits(pattern string, i int) (n, next int) {
	for end := i + 2; i < len(pattern) && i < end && classes[pattern[i]]&digit != 0; i++ {
		n = n*10 + int(pattern[i]-'0')
	}
	return n, i
}

// append formats argument i and appends it to out.
func (d *directive) append(c Call, out []byte, i int) []byte {
	if d.verb == 'c' || d.verb == 's' {
		d.zero = false
	}
	switch d.verb {
	case 'c':
		b := byte(0)
		// In C, converting an out-of-range number to int yields a value whose low byte is zero, so b stays 0.
		if f := c.Number(i); f > math.MinInt32-1 && f < math.MaxInt32+1 {
			b = byte(int32(f))
		}
		if b != 0 {
			return d.pad(out, "", string([]byte{b}))
		}
		// PUC-Rio's Lua cuts the formatted field at the NUL byte, so only the padding before that byte is kept
		d.width = max(d.width-1, 0)
		if d.left {
			d.width = 0
		}
		return d.pad(out, "", "")
	case 'd', 'i':
		n := Integer(c.Number(i))
		if n < 0 {
			return d.integer(out, "-", -uint64(n), 10)
		}
		return d.integer(out, d.sign(), uint64(n), 10)
	case 'u':
		return d.integer(out, "", Unsigned(c.Number(i)), 10)
	case 'o':
		return d.integer(out, "", Unsigned(c.Number(i)), 8)
	case 'x', 'X':
		return d.integer(out, "", Unsigned(c.Number(i)), 16)
	case 'e', 'E', 'f', 'g', 'G':
		return d.float(out, c.Number(i))
	case 'q':
		return c.appendQuoted(out, c.Text(i))
	case 's':
		text := c.Text(i)
		if d.precision < 0 && len(text) >= 100 {
			return c.t.appendText(out, text)
		}
		text = cString(text)
		if d.precision >= 0 {
			text = text[:min(d.precision, len(text))]
		}
		return d.pad(out, "", text)
	}
	shown := "%"
	if d.verb != 0 {
		shown += string([]byte{d.verb})
	}
	c.Fail("invalid option '%s' to 'format'", shown)
	return out
}

// sign returns the prefix for a non-negative number.
func (d *directive) sign() string {
	switch {
	case d.plus:
		return "+"
	case d.space:
		return " "
	}
	return ""
}

func (d *directive) integer(out []byte, prefix string, n uint64, base int) []byte {
	var buf [24]byte
	digits := strconv.AppendUint(buf[:0], n, base)
	if n == 0 && d.precision == 0 {
		digits = digits[:0]
	}
	text := string(digits)
	if missing := d.precision - len(text); missing > 0 {
		text = strings.Repeat("0", missing) + text
	}
	switch {
	case d.alternative && base == 8 && !strings.HasPrefix(text, "0"):
		text = "0" + text
	case d.alternative && base == 16 && n != 0:
		prefix = "0x"
	}
	if d.verb == 'X' {
		text, prefix = strings.ToUpper(text), strings.ToUpper(prefix)
	}
	if d.precision >= 0 {
		d.zero = false
	}
	return d.pad(out, prefix, text)
}

func (d *directive) float(out []byte, f float64) []byte {
	prefix := d.sign()
	if math.Signbit(f) {
		prefix, f = "-", math.Copysign(f, 1)
	}
	if text := formatNonFinite(f); text != "" {
		d.zero = false
		if d.verb < 'a' {
			text = strings.ToUpper(text)
		}
		return d.pad(out, prefix, text)
	}
	if d.precision < 0 {
		d.precision = 6
	}
	if d.precision == 0 && d.verb|0x20 == 'g' {
		d.precision = 1
	}
	if d.alternative {
		return d.pad(out, prefix, fmt.Sprintf("%#.*"+string(rune(d.verb)), d.precision, f))
	}
	var buf [64]byte
	return d.pad(out, prefix, string(strconv.AppendFloat(buf[:0], f, d.verb, d.precision, 64)))
}

// pad appends prefix and text, padded with spaces or zeros to the field width.
func (d *directive) pad(out []byte, prefix, text string) []byte {
	missing := d.width - len(prefix) - len(text)
	switch {
	case missing <= 0:
		return append(append(out, prefix...), text...)
	case d.left:
		out = append(append(out, prefix...), text...)
		return append(out, strings.Repeat(" ", missing)...)
	case d.zero:
		out = append(append(out, prefix...), strings.Repeat("0", missing)...)
		return append(out, text...)
	}
	out = append(out, strings.Repeat(" ", missing)...)
	return append(append(out, prefix...), text...)
}

// appendQuoted implements %q: it appends text as a Lua string literal.
func (c Call) appendQuoted(out []byte, text string) []byte {
	out = append(out, '"')
	for i := range len(text) {
		if i%blockBytes == blockBytes-1 {
			c.Work(blockSteps)
		}
		switch b := text[i]; b {
		case '"', '\\', '\n':
			out = append(out, '\\', b)
		case '\r':
			out = append(out, `\r`...)
		case 0:
			out = append(out, `\000`...)
		default:
			out = append(out, b)
		}
	}
	return append(out, '"')
}
