package shell

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"vermilion/internal/base/words"
	"vermilion/internal/net/resp"
)

// AppendReply appends a reply in the terminal format of redis-cli, including the final newline:
//
//	array          1) "a"
//	nested array   2) 1) (integer) 1      the first element continues the line,
//	                  2) (nil)            and the others are indented
//	map            3# "k" => "v"          a set uses 3~
func AppendReply(dst []byte, v *resp.Value) []byte { return appendIndented(dst, v, "") }

// appendIndented is like AppendReply, but starts every line after the first with prefix.
func appendIndented(dst []byte, v *resp.Value, prefix string) []byte {
	switch {
	case v.Null:
		return append(dst, "(nil)\n"...)
	case v.IsError():
		dst = append(append(dst, "(error) "...), v.Str...)
		return append(dst, '\n')
	}
	switch v.Type {
	case resp.TypeInt:
		dst = strconv.AppendInt(append(dst, "(integer) "...), v.Int, 10)
	case resp.TypeDouble:
		dst = append(append(dst, "(double) "...), v.Str...)
	case resp.TypeBigNumber:
		dst = append(append(dst, "(big number) "...), v.Str...)
	case resp.TypeBool:
		text := "(false)"
		if v.Int != 0 {
			text = "(true)"
		}
		dst = append(dst, text...)
	case resp.TypeBulk:
		dst = words.AppendQuoted(dst, v.Str)
	case resp.TypeArray, resp.TypeSet, resp.TypePush, resp.TypeMap:
		return appendAggregate(dst, v, prefix)
	default: // simple strings and verbatim strings
		dst = append(dst, v.Str...)
	}
	return append(dst, '\n')
}

func appendAggregate(dst []byte, v *resp.Value, prefix string) []byte {
	count := len(v.Elems)
	mark := ") "
	empty := "(empty array)\n"
	switch v.Type {
	case resp.TypeSet:
		mark, empty = "~ ", "(empty set)\n"
	case resp.TypePush:
		empty = "(empty push)\n"
	case resp.TypeMap:
		count = count / 2
		mark = "# "
		empty = "(empty hash)\n"
	}
	if count == 0 {
		return append(dst, empty...)
	}
	width := len(strconv.Itoa(count))
	inner := prefix + strings.Repeat(" ", width+2)
	for i := range count {
		if i > 0 {
			dst = append(dst, prefix...)
		}
		dst = fmt.Appendf(dst, "%*d%s", width, i+1, mark)
		if v.Type != resp.TypeMap {
			dst = appendIndented(dst, &v.Elems[i], inner)
			continue
		}
		dst = appendIndented(dst, &v.Elems[2*i], inner)
		dst = append(dst[:len(dst)-1], " => "...)
		value := &v.Elems[2*i+1]
		if isMultiline(value) {
			dst = append(append(dst, '\n'), inner...)
		}
		dst = appendIndented(dst, value, inner)
	}
	return dst
}

// isMultiline reports whether v is printed on more than one line.
func isMultiline(v *resp.Value) bool {
	switch v.Type {
	case resp.TypeArray, resp.TypeSet, resp.TypePush:
		return len(v.Elems) > 1 || (len(v.Elems) == 1 && isMultiline(&v.Elems[0]))
	case resp.TypeMap:
		return len(v.Elems) > 2 || (len(v.Elems) == 2 && isMultiline(&v.Elems[1]))
	}
	return false
}

// IsVerbatim reports whether the command in args replies with preformatted text, which is printed unquoted in every
// output mode.
func IsVerbatim(args []string) bool {
	is := func(i int, names ...string) bool {
		if i >= len(args) {
			return false
		}
		for _, name := range names {
			if strings.EqualFold(args[i], name) {
				return true
			}
		}
		return false
	}
	switch {
	case is(0, "info", "lolwut"):
		return true
	case is(0, "debug"):
		return is(1, "htstats", "htstats-key", "client-eviction")
	case is(0, "memory"):
		return is(1, "malloc-stats", "doctor")
	case is(0, "cluster"):
		return len(args) == 2 && is(1, "nodes", "info")
	case is(0, "client"):
		return is(1, "list", "info")
	case is(0, "latency"):
		return (len(args) == 3 && is(1, "graph")) || (len(args) == 2 && is(1, "doctor"))
	case is(0, "proxy"):
		return is(1, "info")
	}
	return false
}

// IsMessage reports whether v is a Pub/Sub message, a subscription confirmation or an FT.WATCH event.
func IsMessage(v resp.Value) bool {
	if (v.Type != resp.TypePush && v.Type != resp.TypeArray) || len(v.Elems) < 3 {
		return false
	}
	kind := v.Elems[0].Str
	return strings.HasSuffix(kind, "message") || strings.HasSuffix(kind, "subscribe") ||
		slices.Contains([]string{"match", "unmatch", "unwatch"}, kind)
}
