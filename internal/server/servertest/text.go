package servertest

import (
	"strconv"
	"strings"

	"vermilion/internal/net/resp"
	"vermilion/internal/testutil/oracletest"
)

// Words splits a command line at spaces. Double quotes group text that contains spaces into one word.
func Words(line string) (list []string) {
	for i, part := range strings.Split(line, `"`) {
		if i%2 == 1 {
			list = append(list, part)
		} else {
			list = append(list, strings.Fields(part)...)
		}
	}
	return list
}

// Flat formats a RESP2 reply on one line, as its type byte followed by its value. An array is written as *[...] with a
// space after each element.
func Flat(v resp.Value) string {
	switch {
	case v.Null:
		return "null"
	case v.Type == resp.TypeInt:
		return ":" + strconv.FormatInt(v.Int, 10)
	case v.Type == resp.TypeArray:
		text := "*["
		for _, e := range v.Elems {
			text += Flat(e) + " "
		}
		return text + "]"
	}
	return string(v.Type) + v.Str
}

// FlatOracle is like Flat, but formats a reply from a real Redis or Valkey server (the test oracle). Equal replies give
// equal texts in both functions.
func FlatOracle(r oracletest.Reply) string {
	switch {
	case r.Null:
		return "null"
	case r.Kind == '*':
		text := "*["
		for _, e := range r.Elems {
			text += FlatOracle(e) + " "
		}
		return text + "]"
	}
	return string(r.Kind) + r.Text
}

// ClientFields returns the fields of a line of CLIENT LIST.
func ClientFields(line string) map[string]string {
	fields := map[string]string{}
	for word := range strings.SplitSeq(strings.TrimSpace(line), " ") {
		name, value, _ := strings.Cut(word, "=")
		fields[name] = value
	}
	return fields
}
