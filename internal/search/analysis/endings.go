package analysis

import (
	"cmp"
	"strings"
	"unicode/utf8"
)

// The library of stemmers lacks ten of Redis's languages. For these, stems are found by taking off the endings that
// their grammars list (grammars.go), one kind after the other, from the end of the word:
//
//	grad ov ima        Serbian has one kind, of which "ovima" is an ending
//	किताब हरू मा         Nepali loses first the postposition, then the plural
//
// The stems need not be those of Redis. What counts is that the forms of a word have the same one.

// grammar is how the words of a language change.
type grammar struct {
	spelling []string                 // pairs of a letter or several, and what they count as
	front    func(word string) string // takes off what stands in front of the stem; it may be nil
	endings  []endings
}

// endings are those of one kind. The longest one is taken off that leaves enough of the word.
type endings struct {
	least int    // characters that must stay
	all   string // with blanks between them, written as spelling leaves them
}

// stemmer returns the function that finds the stem of a word in lower case.
func (g grammar) stemmer() func(word string) string {
	spelling := strings.NewReplacer(g.spelling...)
	sets, longest := make([]map[string]bool, len(g.endings)), 0
	for i, kind := range g.endings {
		sets[i] = map[string]bool{}
		for ending := range strings.FieldsSeq(kind.all) {
			sets[i][ending], longest = ending != "-", max(longest, len(ending))
		}
	}
	return func(word string) string {
		word = cmp.Or(spelling.Replace(word), word)
		for i, kind := range g.endings {
			for end := max(lengthOf(word, kind.least), len(word)-longest); end < len(word); end++ {
				if sets[i][word[end:]] {
					word = word[:end]
					break
				}
			}
		}
		if g.front != nil {
			return g.front(word)
		}
		return word
	}
}

// lengthOf is how many bytes the first n characters of a word have.
func lengthOf(word string, n int) (length int) {
	for ; n > 0 && length < len(word); n-- {
		_, size := utf8.DecodeRuneInString(word[length:])
		length += size
	}
	return length
}

// each returns every ending of one list with every ending of another one behind it. A dash stands for none.
func each(first, second string) string {
	var all strings.Builder
	for a := range strings.FieldsSeq(first) {
		for b := range strings.FieldsSeq(second) {
			all.WriteString(" " + cmp.Or(strings.Trim(a+b, "-"), "-") + " ")
		}
	}
	return all.String()
}

// letters makes a spelling of pairs such as "ά=α".
func letters(pairs string) (spelling []string) {
	for pair := range strings.FieldsSeq(pairs) {
		from, to, _ := strings.Cut(pair, "=")
		spelling = append(spelling, from, to)
	}
	return spelling
}
