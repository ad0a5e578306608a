package json

import (
	"fmt"
	"slices"
	"strings"

	"vermilion/internal/base/budget"
)

// Token kinds, which correspond to the rules of the path grammar. Error messages list the expected rules in this order.
const (
	atEnd tokenKind = iota
	name
	quoted       // 'a' or "a" without a backslash
	quotedDouble // "a\"b"
	quotedSingle // 'a\'b'
	nameList     // ["a","b"]
	step         // the step of a slice
	index        // 1 or -1
	decimal      // a number in a filter
	indexList    // [0,-1]
	indexRange   // [0:2]
	rangeTo      // :2
	rangeAll     // :
	rangeFrom    // 1:
	rangeBoth    // 1:2
	fromCurrent  // @.a
	fromRoot     // $.a
	greaterEqual // the comparison operators start here
	greater
	lessEqual
	less
	equal
	unequal
	matches
	wordTrue
	wordFalse
	wordNull
	comparison // a comparison of two terms, or an existence test
	and
	or
	filter      // [?(...)]
	wildcard    // *
	descendants // ..
	elements    // the segments after $ or @

	isIn // the set operators start here; see exprParser
	notIn
	subsetOf
	anyOf
	noneOf
	sizeOf
	isEmpty
)

// tokenKind identifies the grammar rule that produced a token.
type tokenKind uint8

// ruleNames are the names of the rules in the error messages of RedisJSON.
var ruleNames = [...]string{
	"EOI", "<string>", "string_value", "string_value_escape_1", "string_value_escape_2", "'<string>[,<string>,...]'",
	"pos_number",
	"'<number>'", "decimal", "'<number>[,<number>,...]'", "['start:end:steps']",
	"right_range", "all_range", "left_range",
	"full_range", "from_current", "from_root", "ge", "gt", "le", "lt", "eq", "ne", "re",
	"boolean_true", "boolean_false",
	"null",
	"single_filter", "and", "or", "'[?(filter_expression)]'", "'*'", "'..'", "root",
}

// A token is a node of the parse tree. The tree is stored in preorder, so the descendants of a token follow it.
type token struct {
	kind tokenKind
	text string
	size int // number of tokens in this subtree, including this token

	condition condition // set for a filter that exprParser has parsed
}

// pathParser is a backtracking recursive-descent (PEG) parser for JSONPath. Each method is a grammar rule. A rule
// reports whether it matches at the current position, and consumes input only if it does.
//
// An error message lists the rules that were expected at the farthest position reached. Clients see these messages, so
// failures are recorded as in RedisJSON. When a rule fails and exactly one of its subrules failed at the position where
// the rule started, that subrule is listed. Otherwise the rule itself is listed, in place of the subrules that failed
// there.
type pathParser struct {
	text   string
	pos    int
	tokens []token
	atomic bool // inside an atomic rule, where subrules produce no tokens and spaces are not skipped
	depth  int  // nesting depth of filters

	customFilter func() bool // if not nil, used in place of the filter method

	farthest int
	expected []tokenKind
}

// parsePath parses a path that starts with $ and returns its tokens.
func parsePath(path string) ([]token, error) {
	g := pathParser{text: path}
	if g.accept("$") {
		g.spaces()
		g.elements()
		g.spaces()
		if g.production(atEnd, func() bool { return g.pos == len(g.text) }) {
			return g.tokens, nil
		}
	}
	if len(g.expected) == 0 {
		return nil, fmt.Errorf("Error occurred at position %d, Error at position %[1]d: parsing error", g.farthest)
	}
	slices.Sort(g.expected)
	var names []string
	for _, p := range slices.Compact(g.expected) {
		names = append(names, ruleNames[p])
	}
	return nil, fmt.Errorf("Error occurred at position %d, Error at position %[1]d: expected one of the following: %s",
		g.farthest, strings.Join(names, ", "))
}

// numExpected returns the number of failures recorded at the given offset.
func (g *pathParser) numExpected(offset int) int {
	if offset != g.farthest {
		return 0
	}
	return len(g.expected)
}

// production tries to match a rule. On success it emits a token of kind p, and otherwise it records the failure.
func (g *pathParser) production(p tokenKind, rule func() bool) bool {
	from := g.pos
	first := len(g.tokens)
	before := g.numExpected(g.pos)
	if !g.atomic {
		g.tokens = append(g.tokens, token{kind: p})
	}
	if rule() {
		if !g.atomic {
			g.tokens[first] = token{kind: p, text: g.text[from:g.pos], size: len(g.tokens) - first}
		}
		return true
	}
	g.pos, g.tokens = from, g.tokens[:first]
	if g.atomic || g.numExpected(from) == before+1 || from < g.farthest {
		return false
	}
	if from > g.farthest {
		g.farthest, before = from, 0
	}
	g.expected = append(g.expected[:before], p)
	return false
}

// atom is like production for a rule that has no child tokens and allows no spaces.
func (g *pathParser) atom(p tokenKind, rule func() bool) bool {
	return g.production(p, func() bool {
		outer := g.atomic
		g.atomic = true
		defer func() { g.atomic = outer }()
		return rule()
	})
}

// sequence matches the rules in order, with optional spaces between them.
func (g *pathParser) sequence(rules ...func() bool) bool {
	from, tokens := g.pos, len(g.tokens)
	for i, rule := range rules {
		if i > 0 {
			g.spaces()
		}
		if !rule() {
			g.pos, g.tokens = from, g.tokens[:tokens]
			return false
		}
	}
	return true
}

// zeroOrMore matches the rule any number of times.
func (g *pathParser) zeroOrMore(rule func() bool) bool {
	for first := true; ; first = false {
		from := g.pos
		if !first {
			g.spaces()
		}
		if !rule() {
			g.pos = from
			return true
		}
	}
}

// optional returns a rule that tries the given rule and always succeeds.
func optional(rule func() bool) func() bool {
	return func() bool {
		rule()
		return true
	}
}

func (g *pathParser) spaces() {
	for !g.atomic && g.pos < len(g.text) && g.text[g.pos] == ' ' {
		g.pos++
	}
}

func (g *pathParser) accept(w string) bool {
	if !strings.HasPrefix(g.text[g.pos:], w) {
		return false
	}
	g.pos += len(w)
	return true
}

// lit returns a rule that matches the literal w.
func (g *pathParser) lit(w string) func() bool { return func() bool { return g.accept(w) } }

// acceptWhile consumes bytes while f returns true, and reports whether it consumed any.
func (g *pathParser) acceptWhile(f func(c byte) bool) bool {
	from := g.pos
	for g.pos < len(g.text) && f(g.text[g.pos]) {
		g.pos++
	}
	return g.pos > from
}

func (g *pathParser) name() bool {
	return g.atom(name, func() bool {
		return g.acceptWhile(func(c byte) bool {
			return isDigit(c) || (c|0x20 >= 'a' && c|0x20 <= 'z') || strings.IndexByte("-_`~+#%$^/:", c) >= 0
		})
	})
}

// string matches a quoted string.
func (g *pathParser) string() bool {
	plain := func() bool {
		return g.atom(quoted, func() bool {
			g.acceptWhile(func(c byte) bool { return c != '"' && c != '\'' && c != '\\' })
			return true
		})
	}
	escaped := func(p tokenKind, quote byte) func() bool {
		return func() bool {
			return g.atom(p, func() bool {
				for {
					if g.acceptWhile(func(c byte) bool { return c != quote && c != '\\' }) {
						continue
					}
					if rest := g.text[g.pos:]; len(rest) < 2 || rest[0] != '\\' ||
						(rest[1] != quote && rest[1] != '\\') {
						return true
					}
					g.pos += 2
				}
			})
		}
	}
	return g.sequence(g.lit("'"), plain, g.lit("'")) || g.sequence(g.lit(`"`), plain, g.lit(`"`)) ||
		g.sequence(g.lit(`"`), escaped(quotedDouble, '"'), g.lit(`"`)) ||
		g.sequence(g.lit("'"), escaped(quotedSingle, '\''), g.lit("'"))
}

func (g *pathParser) integer() bool {
	from := g.pos
	g.accept("-")
	if g.pos < len(g.text) && g.text[g.pos] == '0' {
		g.pos++
		return true
	}
	if g.acceptWhile(isDigit) {
		return true
	}
	g.pos = from
	return false
}

func (g *pathParser) index() bool { return g.atom(index, g.integer) }

func (g *pathParser) decimal() bool {
	return g.atom(decimal, func() bool {
		if !g.integer() {
			return false
		}
		if from := g.pos; g.accept(".") && !g.acceptWhile(isDigit) {
			g.pos = from
		}
		return true
	})
}

// step matches the optional step at the end of a slice.
func (g *pathParser) step() bool {
	positive := func() bool {
		return g.atom(step, func() bool {
			return g.pos < len(g.text) && g.text[g.pos] != '0' && g.acceptWhile(isDigit)
		})
	}
	if !g.sequence(g.lit(":"), positive) {
		g.accept(":")
	}
	return true
}

func (g *pathParser) indexRange() bool {
	colon := g.lit(":")
	return g.production(indexRange, func() bool {
		return g.production(rangeBoth, func() bool { return g.sequence(g.index, colon, g.index, g.step) }) ||
			g.production(rangeTo, func() bool { return g.sequence(colon, g.index, g.step) }) ||
			g.production(rangeAll, func() bool { return g.sequence(colon, g.step) }) ||
			g.production(rangeFrom, func() bool { return g.sequence(g.index, colon, g.step) })
	})
}

// list matches one or more comma-separated occurrences of the rule.
func (g *pathParser) list(p tokenKind, rule func() bool) bool {
	return g.production(p, func() bool {
		next := func() bool { return g.sequence(g.lit(","), rule) }
		return g.sequence(rule, func() bool { return g.zeroOrMore(next) })
	})
}

func (g *pathParser) wildcard() bool { return g.production(wildcard, g.lit("*")) }

// bracket matches the selector between [ and ].
func (g *pathParser) bracket() bool {
	return g.indexRange() || g.list(indexList, g.index) || g.list(nameList, g.string) || g.wildcard() ||
		g.sequence(g.lit("?"), g.filter)
}

func (g *pathParser) inBrackets() bool { return g.sequence(g.lit("["), g.bracket, g.lit("]")) }

func (g *pathParser) element() bool {
	dot := func() bool { return !g.isMethod() && g.accept(".") }
	descendant := func() bool { return g.production(descendants, g.lit("..")) }
	return g.sequence(dot, g.name) ||
		g.sequence(descendant, func() bool { return g.name() || g.wildcard() || g.inBrackets() }) ||
		g.sequence(dot, g.wildcard) ||
		g.sequence(optional(g.lit(".")), g.inBrackets)
}

func (g *pathParser) elements() bool {
	return g.production(elements, func() bool {
		first := func() bool { return g.element() || (g.comparisonWord() == 0 && g.name()) || g.wildcard() }
		return g.sequence(first, func() bool { return g.zeroOrMore(g.element) })
	})
}

// term matches an operand of a comparison.
func (g *pathParser) term() bool {
	path := optional(g.elements)
	return g.production(fromCurrent, func() bool { return g.sequence(g.lit("@"), path) }) ||
		g.production(fromRoot, func() bool { return g.sequence(g.lit("$"), path) }) ||
		g.decimal() || g.string() ||
		g.atom(wordTrue, g.lit("true")) || g.atom(wordFalse, g.lit("false")) || g.atom(wordNull, g.lit("null"))
}

func (g *pathParser) operator() bool {
	for i, w := range [...]string{">=", ">", "<=", "<", "==", "!=", "=~"} {
		if g.atom(greaterEqual+tokenKind(i), g.lit(w)) {
			return true
		}
	}
	return false
}

// comparison matches a term, optionally followed by an operator and a second term. If no operator follows, it keeps the
// first term instead of backtracking. A term can contain nested filters, so parsing it twice at each level would take
// exponential time.
func (g *pathParser) comparison() bool {
	if !g.term() {
		return false
	}
	at, tokens := g.pos, len(g.tokens)
	g.spaces()
	if !g.sequence(g.operator, g.term) {
		g.pos, g.tokens = at, g.tokens[:tokens]
	}
	return true
}

func (g *pathParser) filter() bool {
	if g.customFilter != nil {
		return g.customFilter()
	}
	operand := func() bool {
		return g.production(comparison, g.comparison) ||
			g.sequence(g.lit("("), g.filter, g.lit(")"))
	}
	g.depth++
	if g.depth > budget.MaxPathFilters {
		return false // depth stays above the limit, so the enclosing filters fail too and the path is rejected
	}
	defer func() { g.depth-- }()
	relation := func() bool { return g.production(and, g.lit("&&")) || g.production(or, g.lit("||")) }
	return g.production(filter, func() bool {
		next := func() bool { return g.sequence(relation, operand) }
		return g.sequence(operand, func() bool { return g.zeroOrMore(next) })
	})
}
