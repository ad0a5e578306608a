package shell

import (
	"strings"

	"vermilion/internal/base/words"
)

// isIndexPosition says whether the argument behind words is a search index.
func (h Help) isIndexPosition(words []string) bool {
	e := h.Command(words)
	return e != nil && len(words) == 1 && strings.HasPrefix(strings.ToLower(words[0]), "ft.") &&
		strings.HasPrefix(e.Params+" ", "index ") && !strings.EqualFold(words[0], "ft.create")
}

// isFieldPosition says whether what has begun with last, behind words, may be a field of a search index: behind an @,
// and in searches also behind the query, where SORTBY and RETURN want it.
func (h Help) isFieldPosition(words []string, last string) bool {
	return len(words) > 1 && h.isIndexPosition(words[:1]) &&
		(strings.Contains(last, "@") || len(words) > 3 && last != "" && FindsDocuments(words))
}

// queriesLike returns lines that begin with line and go on with a field, if line ends within the quotes of a query.
func (h Help) queriesLike(line string, ask Ask) (lines []string) {
	for _, quote := range []string{"'", `"`} {
		args, ok := words.Strings(line + quote)
		if !ok || len(args) < 3 {
			continue
		}
		query := args[len(args)-1]
		start, isPlain := strings.CutSuffix(line, query)
		if isPlain && strings.Contains(query, "@") && h.isFieldPosition(args[:len(args)-1], query) {
			for _, text := range fieldsLike(args[1], query, ask) {
				lines = append(lines, start+text)
			}
			return lines
		}
	}
	return nil
}

// indexesLike asks the server for search indexes that begin with prefix.
func indexesLike(prefix string, ask Ask) (names []string) {
	v, err := ask("FT._LIST")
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

// fieldsLike asks the server for the fields of an index with which a text can go on, behind its last @ if it has one,
// and returns the text with each of them.
func fieldsLike(index, text string, ask Ask) (texts []string) {
	at := strings.LastIndexByte(text, '@') + 1
	v, err := ask("FT.INFO", index)
	if err != nil || v.IsError() {
		return nil
	}
	for name, value := range pairs(v) {
		if name != "attributes" {
			continue
		}
		for _, field := range value.Elems {
			for property, is := range pairs(field) {
				if property == "attribute" && strings.HasPrefix(is.Str, text[at:]) {
					texts = append(texts, text[:at]+is.Str)
				}
			}
		}
	}
	return texts
}
