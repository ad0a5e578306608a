// Package words splits lines into words and quotes them, like sdssplitargs and sdscatrepr in Redis. The syntax is used
// by inline commands, the configuration file, the AOF manifest, redis-cli and MONITOR.
package words

import (
	"slices"
	"strings"
)

// Split appends the words of a line to dst. Words are separated by white space. A word may end with a quoted section,
// which must be followed by white space or the end of the line:
//
//	"..."  supports \n \r \t \b \a and \xHH; \ before any other character yields that character
//	'...'  supports only \'
//
// ok is false if quotes are unbalanced. Unquoted words are slices of line. Quoted words are decoded into mem, which is
// appended to and returned.
func Split(dst [][]byte, line, mem []byte) (words [][]byte, memory []byte, ok bool) {
	for i := 0; ; {
		for i < len(line) && IsSpace(line[i]) {
			i++
		}
		if i == len(line) {
			return dst, mem, true
		}
		start := i
		for i < len(line) && !endsUnquoted(line[i]) {
			i++
		}
		if i == len(line) || (line[i] != '"' && line[i] != '\'') {
			dst = append(dst, line[start:i:i])
			continue
		}
		// Decoding never lengthens the text, so mem is not reallocated again for this line.
		mem = slices.Grow(mem, len(line)-start)
		word := len(mem)
		mem = append(mem, line[start:i]...)
		if line[i] == '"' {
			mem, i = unquoteDouble(mem, line, i+1)
		} else {
			mem, i = unquoteSingle(mem, line, i+1)
		}
		if i < 0 || (i < len(line) && !IsSpace(line[i])) {
			return dst, mem, false
		}
		dst = append(dst, mem[word:len(mem):len(mem)])
	}
}

// Strings is like Split for a string. A zero byte ends the line.
func Strings(line string) (list []string, ok bool) {
	line, _, _ = strings.Cut(line, "\x00")
	words, _, ok := Split(nil, []byte(line), nil)
	if !ok {
		return nil, false
	}
	for _, w := range words {
		list = append(list, string(w))
	}
	return list, true
}

// AppendQuoted appends s in double quotes, in a form that Split can parse. It escapes all bytes that are not printable
// ASCII.
func AppendQuoted[Text string | []byte](dst []byte, s Text) []byte {
	const hex = "0123456789abcdef"
	dst = append(dst, '"')
	for i := 0; i < len(s); i++ {
		switch c := s[i]; c {
		case '\\', '"':
			dst = append(dst, '\\', c)
		case '\n':
			dst = append(dst, '\\', 'n')
		case '\r':
			dst = append(dst, '\\', 'r')
		case '\t':
			dst = append(dst, '\\', 't')
		case '\a':
			dst = append(dst, '\\', 'a')
		case '\b':
			dst = append(dst, '\\', 'b')
		default:
			if c >= ' ' && c <= '~' {
				dst = append(dst, c)
			} else {
				dst = append(dst, '\\', 'x', hex[c>>4], hex[c&15])
			}
		}
	}
	return append(dst, '"')
}

// unquoteDouble decodes the double-quoted text that starts at line[i]. It returns the position after the closing quote,
// or -1 if there is none.
func unquoteDouble(dst, line []byte, i int) (text []byte, next int) {
	for i < len(line) {
		c := line[i]
		switch {
		case c == '"':
			return dst, i + 1
		case c == '\\' && i+3 < len(line) && line[i+1] == 'x' && isHex(line[i+2]) && isHex(line[i+3]):
			dst = append(dst, hexDigit(line[i+2])<<4|hexDigit(line[i+3]))
			i += 4
		case c == '\\' && i+1 < len(line):
			dst = append(dst, unescape(line[i+1]))
			i += 2
		default:
			dst = append(dst, c)
			i++
		}
	}
	return dst, -1
}

// unquoteSingle is like unquoteDouble for single quotes.
func unquoteSingle(dst, line []byte, i int) (text []byte, next int) {
	for i < len(line) {
		c := line[i]
		switch {
		case c == '\'':
			return dst, i + 1
		case c == '\\' && i+1 < len(line) && line[i+1] == '\'':
			dst = append(dst, '\'')
			i += 2
		default:
			dst = append(dst, c)
			i++
		}
	}
	return dst, -1
}

// unescape returns the byte that a backslash followed by c denotes in double quotes.
func unescape(c byte) byte {
	switch c {
	case 'n':
		return '\n'
	case 'r':
		return '\r'
	case 't':
		return '\t'
	case 'b':
		return '\b'
	case 'a':
		return '\a'
	}
	return c
}

// IsSpace reports whether c is white space, like C's isspace.
func IsSpace(c byte) bool { return c == ' ' || (c >= '\t' && c <= '\r') }

// endsUnquoted reports whether c ends the unquoted part of a word. Vertical tab and form feed do not end a word,
// although they count as white space before one.
func endsUnquoted(c byte) bool {
	switch c {
	case ' ', '\n', '\r', '\t', '"', '\'':
		return true
	}
	return false
}

func isHex(c byte) bool {
	return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f') || (c >= 'A' && c <= 'F')
}

func hexDigit(c byte) byte {
	if c <= '9' {
		return c - '0'
	}
	return (c | 0x20) - 'a' + 10
}
