package expression

import (
	"strings"
	"unicode/utf8"

	"vermilion/internal/base/budget"
)

// maxSplit is into how many parts split cuts a text.
const maxSplit = 1024

func exists(args []Value) (Value, error) { return ofBool(!args[0].isNull()), nil }

// mostTerms is how many words matchedTerms returns.
const mostTerms = 100

// matchedTerms returns the words by which a document was found: the last argument, which the parser has added. The one
// in front of it says how many at most.
func matchedTerms(args []Value) (Value, error) {
	terms := args[len(args)-1]
	if len(terms.List) == 0 {
		return null, nil
	}
	most := mostTerms
	if n, ok := args[0].ToNumber(); ok && n >= 1 && n <= mostTerms {
		most = int(n)
	}
	terms.List = terms.List[:min(most, len(terms.List))]
	return terms, nil
}

func lower(args []Value) (Value, error) { return mapBytes(args[0], 'A'), nil }

func upper(args []Value) (Value, error) { return mapBytes(args[0], 'a'), nil }

// mapBytes turns the 26 letters from first on into those of the other case. Letters with accents stay as they are.
func mapBytes(v Value, first byte) Value {
	if v.Kind != Text {
		return null
	}
	b := []byte(v.Text)
	for i, c := range b {
		if c >= first && c < first+26 {
			b[i] = c ^ 0x20
		}
	}
	return TextValue(string(b))
}

func length(args []Value) (Value, error) {
	if err := texts(args, "strlen"); err != nil {
		return Value{}, err
	}
	return NumberValue(float64(len(args[0].Text))), nil
}

func startsWith(args []Value) (Value, error) {
	if err := texts(args, "startswith"); err != nil {
		return Value{}, err
	}
	return ofBool(strings.HasPrefix(args[0].Text, args[1].Text)), nil
}

// contains returns how often a text is in another one; each may begin within the one before.
func contains(args []Value) (Value, error) {
	if err := texts(args, "contains"); err != nil {
		return Value{}, err
	}
	text, part := args[0].Text, args[1].Text
	if part == "" {
		return NumberValue(float64(len(text) + 1)), nil
	}
	n := 0
	for {
		i := strings.Index(text, part)
		if i < 0 {
			return NumberValue(float64(n)), nil
		}
		n++
		text = text[i+1:]
	}
}

// substring returns the bytes from a place on. A place below 0 counts from the end, and so does a length below 0.
func substring(args []Value) (Value, error) {
	for i := 1; i <= 2; i++ {
		if args[i].Kind != Number {
			return Value{}, wrongKind(args, i, "substr", "TYPE(v, RSValueType_Number)")
		}
	}
	if args[0].Kind != Text {
		return Value{}, Error("SEARCH_PARSE_ARGS Invalid type for substr. Expected string")
	}
	text := args[0].Text
	from, n := toInt(args[1].Number), toInt(args[2].Number)
	if from < 0 {
		from += len(text)
	}
	from = max(0, min(from, len(text)))
	left := len(text) - from
	if n < 0 {
		n = max(0, left+n)
	}
	return TextValue(text[from : from+min(n, left)]), nil
}

// toInt returns a number without its fraction, and one that is too large for 32 bits as the limit.
func toInt(f float64) int { return int(max(-1<<31, min(f, 1<<31-1))) }

func toNumber(args []Value) (Value, error) {
	f, ok := args[0].ToNumber()
	if !ok {
		return Value{}, Error("SEARCH_PARSE_ARGS to_number: cannot convert string '" + args[0].shown() + "'")
	}
	return NumberValue(f), nil
}

func toText(args []Value) (Value, error) {
	if args[0].Kind == Number {
		return TextValue(args[0].shown()), nil
	}
	return TextValue(args[0].Text), nil
}

// format replaces each %s in a text by the next argument.
func format(args []Value) (Value, error) {
	if args[0].Kind != Text {
		return Value{}, wrongKind(args, 0, "format", "STRING(v, 0)")
	}
	var b strings.Builder
	pattern, rest := args[0].Text, args[1:]
	for {
		before, after, found := strings.Cut(pattern, "%")
		b.WriteString(before)
		switch {
		case !found:
			return TextValue(b.String()), nil
		case after == "":
			return Value{}, Error("SEARCH_PARSE_ARGS Bad format string!")
		case after[0] == '%':
			b.WriteByte('%')
		case len(rest) == 0:
			return Value{}, Error("SEARCH_PARSE_ARGS Not enough arguments for format")
		case after[0] != 's':
			return Value{}, Error("SEARCH_PARSE_ARGS Unknown format specifier passed")
		default:
			b.WriteString(rest[0].shown())
			rest = rest[1:]
		}
		if b.Len() > budget.MaxText {
			return Value{}, Error("SEARCH_LIMIT_OVER The text that format makes is too long")
		}
		pattern = after[1:]
	}
}

// split cuts a text at each of some characters, and takes others away from the ends of the parts.
func split(args []Value) (Value, error) {
	if err := texts(args, "split"); err != nil {
		return Value{}, err
	}
	separators, space := ",", " "
	if len(args) > 1 {
		separators = args[1].Text
	}
	if len(args) > 2 {
		space = args[2].Text
	}
	list := Value{Kind: List}
	for text := args[0].Text; text != "" && len(list.List) < maxSplit; {
		part := text
		i := indexByte(text, separators)
		if i >= 0 {
			part, text = text[:i], text[i+1:]
		} else {
			text = ""
		}
		part = trimBytes(part, space)
		if part != "" {
			list.List = append(list.List, TextValue(part))
		}
	}
	return list, nil
}

// indexByte returns the place of the first byte of s that is one of some, or -1.
func indexByte(s, some string) int {
	if isASCII(some) {
		return strings.IndexAny(s, some)
	}
	for i := range len(s) {
		if strings.IndexByte(some, s[i]) >= 0 {
			return i
		}
	}
	return -1
}

func isASCII(s string) bool {
	for i := range len(s) {
		if s[i] >= utf8.RuneSelf {
			return false
		}
	}
	return true
}

// trimBytes takes away the bytes at both ends of s that are one of some.
func trimBytes(s, some string) string {
	for s != "" && strings.IndexByte(some, s[0]) >= 0 {
		s = s[1:]
	}
	for s != "" && strings.IndexByte(some, s[len(s)-1]) >= 0 {
		s = s[:len(s)-1]
	}
	return s
}
