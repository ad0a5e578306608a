package cli

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strconv"
	"unicode/utf8"

	"vermilion/internal/base/words"
	"vermilion/internal/net/resp"
)

// appendJSON appends a reply as JSON. An error becomes {"error":"text"}, and a number that JSON lacks a string.
//
// A string that is not UTF-8 becomes {"base64":"..."}. If quoted is set, all bytes above 127 are escaped instead. For
// example, the byte 0xff is written as \\xff, which a JSON parser decodes to the four characters \xff.
func appendJSON(dst []byte, v *resp.Value, quoted bool) []byte {
	switch {
	case v.Null:
		return append(dst, "null"...)
	case v.IsError():
		return append(appendJSONString(append(dst, `{"error":`...), v.Str, quoted), '}')
	}
	switch v.Type {
	case resp.TypeInt:
		return strconv.AppendInt(dst, v.Int, 10)
	case resp.TypeBool:
		return strconv.AppendBool(dst, v.Int != 0)
	case resp.TypeDouble, resp.TypeBigNumber:
		if json.Valid([]byte(v.Str)) {
			return append(dst, v.Str...)
		}
	case resp.TypeArray, resp.TypeSet, resp.TypePush:
		dst = append(dst, '[')
		for i := range v.Elems {
			if i > 0 {
				dst = append(dst, ',')
			}
			dst = appendJSON(dst, &v.Elems[i], quoted)
		}
		return append(dst, ']')
	case resp.TypeMap:
		dst = append(dst, '{')
		for i := 0; i < len(v.Elems); i += 2 {
			if i > 0 {
				dst = append(dst, ',')
			}
			dst = append(appendJSONKey(dst, &v.Elems[i], quoted), ':')
			dst = appendJSON(dst, &v.Elems[i+1], quoted)
		}
		return append(dst, '}')
	}
	return appendJSONString(dst, v.Str, quoted)
}

// appendJSONKey appends a map key. A key that is not a JSON string becomes a string with its JSON text.
func appendJSONKey(dst []byte, key *resp.Value, quoted bool) []byte {
	start := len(dst)
	dst = appendJSON(dst, key, quoted)
	if dst[start] == '"' {
		return dst
	}
	return appendJSONString(dst[:start], string(dst[start:]), false)
}

func appendJSONString(dst []byte, s string, quoted bool) []byte {
	if quoted {
		text := words.AppendQuoted(nil, s)
		s = string(text[1 : len(text)-1])
	}
	if !utf8.ValidString(s) {
		return append(base64.StdEncoding.AppendEncode(append(dst, `{"base64":"`...), []byte(s)), `"}`...)
	}
	dst = append(dst, '"')
	for i := range len(s) {
		switch c := s[i]; c {
		case '\\', '"':
			dst = append(dst, '\\', c)
		case '\n':
			dst = append(dst, '\\', 'n')
		case '\f':
			dst = append(dst, '\\', 'f')
		case '\r':
			dst = append(dst, '\\', 'r')
		case '\t':
			dst = append(dst, '\\', 't')
		case '\b':
			dst = append(dst, '\\', 'b')
		default:
			if c < ' ' {
				dst = fmt.Appendf(dst, `\u%04x`, c)
			} else {
				dst = append(dst, c)
			}
		}
	}
	return append(dst, '"')
}
