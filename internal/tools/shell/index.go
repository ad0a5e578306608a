package shell

import (
	"strings"

	"vermilion/internal/base/words"
)

// isIndexPosition reports whether the argument that follows argv is the name of an existing search index.
func (h Help) isIndexPosition(argv []string) bool {
	e := h.Command(argv)
	return e != nil && len(argv) == 1 && strings.HasPrefix(strings.ToLower(argv[0]), "ft.") &&
		strings.HasPrefix(e.Params+" ", "index ") && !strings.EqualFold(argv[0], "ft.create")
}

// isFieldPosition reports whether the partly typed argument that follows argv may name a field of a search index. Field
// names appear after an "@". In search commands, they also appear as arguments of SORTBY and RETURN.
func (h Help) isFieldPosition(argv []string, partial string) bool {
	return len(argv) > 1 && h.isIndexPosition(argv[:1]) &&
		(strings.Contains(partial, "@") || (len(argv) > 3 && partial != "" && IsSearch(argv)))
}

// completeQuotedQuery completes a field name if line ends inside a quoted search query. It returns whole lines.
func (h Help) completeQuotedQuery(line string, query QueryFunc) (lines []string) {
	for _, quote := range []string{"'", `"`} {
		args, ok := words.Strings(line + quote)
		if !ok || len(args) < 3 {
			continue
		}
		partial := args[len(args)-1]
		start, isPlain := strings.CutSuffix(line, partial)
		if isPlain && strings.Contains(partial, "@") && h.isFieldPosition(args[:len(args)-1], partial) {
			for _, text := range completeFields(args[1], partial, query) {
				lines = append(lines, start+text)
			}
			return lines
		}
	}
	return nil
}

// completeIndexes returns the server's search indexes that begin with prefix.
func completeIndexes(prefix string, query QueryFunc) (names []string) {
	v, err := query("FT._LIST")
	if err != nil || v.IsError() {
		return nil
	}
	for _, e := range v.Elems {
		if strings.HasPrefix(e.Str, prefix) {
			names = append(names, e.Str)
		}
	}
	return names
}

// completeFields completes text with the field names of an index. If text contains an "@", the field name starts after
// the last "@".
func completeFields(index, text string, query QueryFunc) (texts []string) {
	at := strings.LastIndexByte(text, '@') + 1
	v, err := query("FT.INFO", index)
	if err != nil || v.IsError() {
		return nil
	}
	for name, value := range pairs(v) {
		if name != "attributes" {
			continue
		}
		for _, field := range value.Elems {
			for property, val := range pairs(field) {
				if property == "attribute" && strings.HasPrefix(val.Str, text[at:]) {
					texts = append(texts, text[:at]+val.Str)
				}
			}
		}
	}
	return texts
}
