package json

import (
	"fmt"
	"slices"
	"strings"

	"vermilion/internal/base/budget"
)

// What a path may consist of, in the order in which an error names what could have stood at a place.
const (
	atEnd part = iota
	name
	quoted       // 'a' or "a" without a backslash
	quotedDouble // "a\"b"
	quotedSingle // 'a\'b'
	nameList     // ["a","b"]
	step         // of a range
	index        // 1 or -1
	decimal      // in a filter
	indexList    // [0,-1]
	indexRange   // [0:2]
	rangeTo      // :2
	rangeAll     // :
	rangeFrom    // 1:
	rangeBoth    // 1:2
	fromCurrent  // @.a
	fromRoot     // $.a
	greaterEqual // and the other comparisons
	greater      //
	lessEqual    //
	less         //
	equal        //
	unequal      //
	matches      //
	wordTrue     //
	wordFalse    //
	wordNull     //
	comparison   // of two terms, or one term
	and          //
	or           //
	filter       // [?(...)]
	wildcard     // *
	everywhere   // ..
	elements     // what follows $ or @

	isIn // and what else compares sets; see expressions
	notIn
	subsetOf
	anyOf
	noneOf
	sizeOf
	isEmpty
)

type part uint8

var partNames = [...]string{
	"EOI", "<string>", "string_value", "string_value_escape_1", "string_value_escape_2", "'<string>[,<string>,...]'",
	"pos_number",
	"'<number>'", "decimal", "'<number>[,<number>,...]'", "['start:end:steps']",
	"right_range", "all_range", "left_range",
	"full_range", "from_current", "from_root", "ge", "gt", "le", "lt", "eq", "ne", "re",
	"boolean_true", "boolean_false",
	"null",
	"single_filter", "and", "or", "'[?(filter_expression)]'", "'*'", "'..'", "root",
}

// token is a part that was found in a path. What it consists of follows it.
type token struct {
	part part
	text string
	size int // tokens that it has with those that belong to it

	condition condition // of a filter that expressions has read
}

// grammar reads a path. Its methods are rules: each says whether what it stands for is at the present place, and moves
// behind it. If not, the place stays.
//
// An error names all parts that could have stood at the last place that was reached. Clients see these texts, so parts
// are noted as Redis notes them: one that ends where it began stands for all that it might have begun with, unless that
// is only one.
type grammar struct {
	text   string
	at     int
	tokens []token
	within bool // a part whose own parts are of no interest, and which has no spaces
	depth  int  // filters around the place

	filters func() bool // reads a filter instead of the rule filter, if it is not nil

	reached  int
	expected []part
}

// parsePath returns the parts of a path, which begins with $.
func parsePath(path string) ([]token, error) {
	g := grammar{text: path}
	if g.word("$") {
		g.spaces()
		g.elements()
		g.spaces()
		if g.part(atEnd, func() bool { return g.at == len(g.text) }) {
			return g.tokens, nil
		}
	}
	if len(g.expected) == 0 {
		return nil, fmt.Errorf("Error occurred at position %d, Error at position %[1]d: parsing error", g.reached)
	}
	slices.Sort(g.expected)
	var names []string
	for _, p := range slices.Compact(g.expected) {
		names = append(names, partNames[p])
	}
	return nil, fmt.Errorf("Error occurred at position %d, Error at position %[1]d: expected one of the following: %s",
		g.reached, strings.Join(names, ", "))
}

// noted is how many parts were expected at a place.
func (g *grammar) noted(at int) int {
	if at != g.reached {
		return 0
	}
	return len(g.expected)
}

// part is a rule that makes a token.
func (g *grammar) part(p part, rule func() bool) bool {
	from, first, before := g.at, len(g.tokens), g.noted(g.at)
	if !g.within {
		g.tokens = append(g.tokens, token{part: p})
	}
	if rule() {
		if !g.within {
			g.tokens[first] = token{part: p, text: g.text[from:g.at], size: len(g.tokens) - first}
		}
		return true
	}
	g.at, g.tokens = from, g.tokens[:first]
	if g.within || g.noted(from) == before+1 || from < g.reached {
		return false
	}
	if from > g.reached {
		g.reached, before = from, 0
	}
	g.expected = append(g.expected[:before], p)
	return false
}

// atom is part for one that has no parts and no spaces.
func (g *grammar) atom(p part, rule func() bool) bool {
	return g.part(p, func() bool {
		outer := g.within
		g.within = true
		defer func() { g.within = outer }()
		return rule()
	})
}

// all is a rule for some that follow each other, with spaces between them.
func (g *grammar) all(rules ...func() bool) bool {
	from, tokens := g.at, len(g.tokens)
	for i, rule := range rules {
		if i > 0 {
			g.spaces()
		}
		if !rule() {
			g.at, g.tokens = from, g.tokens[:tokens]
			return false
		}
	}
	return true
}

// many is a rule for any number of the same, also none.
func (g *grammar) many(rule func() bool) bool {
	for first := true; ; first = false {
		from := g.at
		if !first {
			g.spaces()
		}
		if !rule() {
			g.at = from
			return true
		}
	}
}

func (g *grammar) spaces() {
	for !g.within && g.at < len(g.text) && g.text[g.at] == ' ' {
		g.at++
	}
}

func (g *grammar) word(w string) bool {
	if !strings.HasPrefix(g.text[g.at:], w) {
		return false
	}
	g.at += len(w)
	return true
}

func (g *grammar) is(w string) func() bool { return func() bool { return g.word(w) } }

// some moves over bytes as long as f accepts them, and says whether there was one.
func (g *grammar) some(f func(c byte) bool) bool {
	from := g.at
	for g.at < len(g.text) && f(g.text[g.at]) {
		g.at++
	}
	return g.at > from
}

func (g *grammar) name() bool {
	return g.atom(name, func() bool {
		return g.some(func(c byte) bool {
			return isDigit(c) || c|0x20 >= 'a' && c|0x20 <= 'z' || strings.IndexByte("-_`~+#%$^/:", c) >= 0
		})
	})
}

// string is a rule for what stands between quotes.
func (g *grammar) string() bool {
	plain := func() bool {
		return g.atom(quoted, func() bool {
			g.some(func(c byte) bool { return c != '"' && c != '\'' && c != '\\' })
			return true
		})
	}
	escaped := func(p part, quote byte) func() bool {
		return func() bool {
			return g.atom(p, func() bool {
				for {
					if g.some(func(c byte) bool { return c != quote && c != '\\' }) {
						continue
					}
					if rest := g.text[g.at:]; len(rest) < 2 || rest[0] != '\\' || rest[1] != quote && rest[1] != '\\' {
						return true
					}
					g.at += 2
				}
			})
		}
	}
	return g.all(g.is("'"), plain, g.is("'")) || g.all(g.is(`"`), plain, g.is(`"`)) ||
		g.all(g.is(`"`), escaped(quotedDouble, '"'), g.is(`"`)) ||
		g.all(g.is("'"), escaped(quotedSingle, '\''), g.is("'"))
}

func (g *grammar) integer() bool {
	from := g.at
	g.word("-")
	if g.at < len(g.text) && g.text[g.at] == '0' {
		g.at++
		return true
	}
	if g.some(isDigit) {
		return true
	}
	g.at = from
	return false
}

func (g *grammar) index() bool { return g.atom(index, g.integer) }

func (g *grammar) decimal() bool {
	return g.atom(decimal, func() bool {
		if !g.integer() {
			return false
		}
		if from := g.at; g.word(".") && !g.some(isDigit) {
			g.at = from
		}
		return true
	})
}

// step is a rule for the end of a range, which may have a step.
func (g *grammar) step() bool {
	positive := func() bool {
		return g.atom(step, func() bool {
			return g.at < len(g.text) && g.text[g.at] != '0' && g.some(isDigit)
		})
	}
	return g.all(g.is(":"), positive) || g.word(":") || true
}

func (g *grammar) indexRange() bool {
	colon := g.is(":")
	return g.part(indexRange, func() bool {
		return g.part(rangeBoth, func() bool { return g.all(g.index, colon, g.index, g.step) }) ||
			g.part(rangeTo, func() bool { return g.all(colon, g.index, g.step) }) ||
			g.part(rangeAll, func() bool { return g.all(colon, g.step) }) ||
			g.part(rangeFrom, func() bool { return g.all(g.index, colon, g.step) })
	})
}

// list is a rule for one or more of the same, with commas between them.
func (g *grammar) list(p part, rule func() bool) bool {
	return g.part(p, func() bool {
		return g.all(rule, func() bool { return g.many(func() bool { return g.all(g.is(","), rule) }) })
	})
}

func (g *grammar) wildcard() bool { return g.part(wildcard, g.is("*")) }

// bracket is a rule for what stands between [ and ].
func (g *grammar) bracket() bool {
	return g.indexRange() || g.list(indexList, g.index) || g.list(nameList, g.string) || g.wildcard() ||
		g.all(g.is("?"), g.filter)
}

func (g *grammar) inBrackets() bool { return g.all(g.is("["), g.bracket, g.is("]")) }

func (g *grammar) element() bool {
	dot := func() bool { return !g.isMethod() && g.word(".") }
	below := func() bool { return g.part(everywhere, g.is("..")) }
	return g.all(dot, g.name) || g.all(below, func() bool { return g.name() || g.wildcard() || g.inBrackets() }) ||
		g.all(dot, g.wildcard) ||
		g.all(func() bool { return g.word(".") || true }, g.inBrackets)
}

func (g *grammar) elements() bool {
	return g.part(elements, func() bool {
		first := func() bool { return g.element() || g.comparisonWord() == 0 && g.name() || g.wildcard() }
		return g.all(first, func() bool { return g.many(g.element) })
	})
}

// term is a rule for one side of a comparison.
func (g *grammar) term() bool {
	path := func() bool { return g.elements() || true }
	return g.part(fromCurrent, func() bool { return g.all(g.is("@"), path) }) ||
		g.part(fromRoot, func() bool { return g.all(g.is("$"), path) }) ||
		g.decimal() || g.string() ||
		g.atom(wordTrue, g.is("true")) || g.atom(wordFalse, g.is("false")) || g.atom(wordNull, g.is("null"))
}

func (g *grammar) operator() bool {
	for i, w := range [...]string{">=", ">", "<=", "<", "==", "!=", "=~"} {
		if g.atom(greaterEqual+part(i), g.is(w)) {
			return true
		}
	}
	return false
}

// comparison is a rule for a term that may be compared with another one. The first is read once: what it consists of
// may be nested.
func (g *grammar) comparison() bool {
	if !g.term() {
		return false
	}
	at, tokens := g.at, len(g.tokens)
	g.spaces()
	if !g.all(g.operator, g.term) {
		g.at, g.tokens = at, g.tokens[:tokens]
	}
	return true
}

func (g *grammar) filter() bool {
	if g.filters != nil {
		return g.filters()
	}
	operand := func() bool {
		return g.part(comparison, g.comparison) ||
			g.all(g.is("("), g.filter, g.is(")"))
	}
	g.depth++
	if g.depth > budget.MaxPathFilters {
		return false // and so do all around it: the path is refused
	}
	defer func() { g.depth-- }()
	relation := func() bool { return g.part(and, g.is("&&")) || g.part(or, g.is("||")) }
	return g.part(filter, func() bool {
		return g.all(operand, func() bool { return g.many(func() bool { return g.all(relation, operand) }) })
	})
}
