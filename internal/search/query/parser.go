package query

import (
	"slices"
	"strconv"

	"vermilion/internal/base/budget"
	"vermilion/internal/base/textfile"
	"vermilion/internal/search/analysis"
	"vermilion/internal/search/schema"
)

// Error is a query error. Its text matches RediSearch and is sent to the client unchanged.
type Error string

// Error implements error.
func (e Error) Error() string { return string(e) }

// Options holds the search arguments, other than the query string, that affect parsing.
type Options struct {
	Schema   *schema.Schema
	Dialect  int // DIALECT, 1 to 4
	Params   map[string][]byte
	Verbatim bool
	Fields   []int // INFIELDS as indexes into Schema.Fields; nil means all fields
	Slop     int   // SLOP, or -1
	InOrder  bool

	KeepStopWords bool // treat stop words as ordinary terms (NOSTOPWORDS)
}

const errTooLarge = Error("SEARCH_LIMIT_OVER The query has too many parts")

// bindingPowers is the operator precedence table of one dialect, as in a Pratt parser. The right operand of an operator
// extends over the next token if that token's binding power is greater than the operator's. A token with power 0 cannot
// continue an expression.
type bindingPowers struct {
	byToken [numKinds]uint8
	// Binding powers of the operators that precede an operand: implicit AND, |, @name:, - and ~.
	and, or, field, minus, tilde uint8
}

// In dialect 1, | binds more tightly than the implicit AND between operands, and a minus extends as far to the right as
// possible.
var dialect1Powers = bindingPowers{
	byToken: [numKinds]uint8{
		tilde: 1, quote: 2, minus: 4, number: 5, stopWord: 6, word: 7, affix: 8, percent: 9, openParen: 10, field: 11,
		or: 13, arrow: 14,
	},
	tilde: 1, minus: 4, field: 11, and: 12, or: 13,
}

// In dialect 2 and later, the implicit AND binds more tightly than |. A minus applies to the next operand, and also to
// any following tokens with a higher binding power, such as numbers and affixes.
var dialect2Powers = bindingPowers{
	byToken: [numKinds]uint8{
		or: 1, isMissing: 2, field: 3, exact: 4, word: 5, asKeyword: 5, quote: 6, openParen: 7, minus: 8, tilde: 8,
		arrow:  10,
		number: 12, integer: 13, affix: 14, percent: 15, parameter: 16, pattern: 17,
	},
	or: 1, minus: 8, tilde: 8, and: 9, field: 11,
}

// parser is a precedence-climbing parser for the query language.
type parser struct {
	scanner
	Options

	usedParams  map[string]bool // names of the parameters used so far
	reusedBytes int             // total bytes of parameter values that were used more than once

	tokenizer analysis.Tokenizer

	powers       *bindingPowers
	token        token // lookahead
	tokensRead   int   // tokens scanned so far, including the lookahead
	openParens   int   // parentheses that have not been closed yet
	fieldClauses int   // field clauses parsed so far
	depth        int
	operands     int
	atKNN        bool // the lookahead is the [ of =>[KNN ...]
	// deferredErr is a parameter error, which is reported only if there is no syntax error.
	deferredErr error
}

// Parse parses and checks a query and returns its tree. The error is an Error.
func Parse(text []byte, o Options) (Node, error) {
	p := &parser{Options: o, powers: &dialect2Powers}
	p.scanner = scanner{text: string(text), dialect: o.Dialect, punctuation: o.Schema.Analysis.Punctuation}
	if o.Dialect == 1 {
		p.powers = &dialect1Powers
	}
	p.advance()
	root, err := p.query()
	if err != nil {
		if hint := textfile.Hint(text); hint != "" {
			err = Error(err.Error() + hint)
		}
		return nil, err
	}
	if p.deferredErr != nil {
		return nil, p.deferredErr
	}
	if root == nil {
		root = &None{defaultAttributes()}
	}
	if err := Check(root, &p.Options); err != nil {
		return nil, err
	}
	p.apply(root)
	p.arrange(root)
	return root, nil
}

// defaultAttributes returns the attributes of a node for which the query sets none.
func defaultAttributes() Attributes { return Attributes{Weight: 1, Slop: -1, Phonetic: true} }

func (p *parser) advance() {
	p.token = p.next()
	p.tokensRead++
	if p.dialect == 1 && p.token.kind == word && p.isStopWord(p.normalize(p.token.text)) {
		p.token.kind = stopWord
	}
}

// isStopWord reports whether a normalized word is left out of the query.
func (p *parser) isStopWord(text string) bool {
	if p.KeepStopWords {
		return false
	}
	words := p.Schema.StopWords
	if words == nil {
		words = schema.DefaultStopWords
	}
	_, found := slices.BinarySearch(words, text)
	return found
}

// accept consumes the next token if it is of kind k, and reports whether it did.
func (p *parser) accept(k kind) bool {
	if p.token.kind != k {
		return false
	}
	p.advance()
	return true
}

// expect consumes the next token, or returns a syntax error if it is not of kind k.
func (p *parser) expect(k kind) error {
	if !p.accept(k) {
		return p.unexpected()
	}
	return nil
}

// unexpected returns a syntax error for the next token.
func (p *parser) unexpected() error { return errorAt("Syntax error", p.token) }

// errorAt returns a syntax error with the offset and text of t.
func errorAt(problem string, t token) error {
	return Error("SEARCH_SYNTAX " + problem + " at offset " + strconv.Itoa(t.offset) + " near " + t.text)
}

// query parses a whole query: nothing, or an expression that may be followed by =>[KNN ...].
func (p *parser) query() (Node, error) {
	if p.token.kind == eof {
		return nil, nil
	}
	root, err := p.expression(0, false)
	if err != nil {
		return nil, err
	}
	if p.atKNN {
		if root, err = p.knn(root); err != nil {
			return nil, err
		}
	}
	if p.token.kind != eof {
		return nil, p.unexpected()
	}
	return root, nil
}

// expression parses operands until the next token has a binding power of at most minPower. It returns nil if the
// expression consists only of stop words. onlyText is set within the operand of a TEXT field, as in @title:(...), where
// no other field may be named.
func (p *parser) expression(minPower uint8, onlyText bool) (Node, error) {
	fieldClauses, inUnion := p.fieldClauses, false
	ordinal := p.tokensRead
	left, err := p.operand(onlyText)
	if left != nil {
		left.Common().ordinal = ordinal
	}
	for err == nil {
		k := p.token.kind
		power := p.powers.byToken[k]
		if power <= minPower || (onlyText && (k == field || k == isMissing)) {
			return left, nil
		}
		if _, all := left.(*All); all && k != arrow {
			return left, nil
		}
		switch k {
		case arrow:
			top := minPower == 0 && p.openParens == 0
			left, err = p.afterArrow(left, top)
			if p.atKNN {
				return left, err
			}
		case or:
			p.advance()
			// If a union starts with two operands that name no field, later operands cannot name a field either.
			onlyText := onlyText || (inUnion && p.fieldClauses == fieldClauses && p.dialect > 1)
			var right Node
			if right, err = p.expression(p.powers.or, onlyText); err == nil {
				left, inUnion = p.union(left, right), true
			}
		default:
			var right Node
			if right, err = p.expression(p.powers.and, onlyText); err == nil {
				left = p.intersection(left, right)
			}
		}
	}
	return nil, err
}

// afterArrow parses the attributes in =>{...}. At the top level the arrow may start =>[KNN ...] instead. In that case
// afterArrow sets p.atKNN and leaves the clause for parser.query to parse.
func (p *parser) afterArrow(left Node, top bool) (Node, error) {
	_, all := left.(*All)
	if all && (!top || p.dialect == 1) {
		return nil, p.unexpected()
	}
	p.advance()
	if top && p.dialect > 1 && p.token.kind == openBracket {
		p.atKNN = true
		return left, nil
	}
	if all {
		return nil, p.unexpected()
	}
	return left, p.attributes(left)
}

// operand parses one operand of an expression. It returns nil for a stop word.
func (p *parser) operand(onlyText bool) (Node, error) {
	p.operands++
	if p.operands > budget.MaxQueryNodes {
		return nil, errTooLarge
	}
	p.depth++
	defer func() { p.depth-- }()
	if p.depth > budget.MaxQueryNesting {
		return nil, Error("SEARCH_SYNTAX Parser stack overflow. Try moving nested parentheses more to the left")
	}
	t := p.token
	switch t.kind {
	case openParen:
		return p.inParentheses(onlyText)
	case minus:
		p.advance()
		inner, err := p.expression(p.powers.minus, onlyText)
		if inner == nil || err != nil {
			return nil, err
		}
		return &Not{defaultAttributes(), inner}, nil
	case tilde:
		p.advance()
		inner, err := p.expression(p.powers.tilde, onlyText)
		if inner == nil || err != nil {
			return nil, err
		}
		return &Optional{defaultAttributes(), inner}, nil
	case star:
		if onlyParens := p.tokensRead == p.openParens+1; onlyParens && (p.openParens == 0 || p.dialect > 1) {
			p.advance()
			return &All{defaultAttributes()}, nil
		}
	case field:
		if !onlyText {
			return p.fieldClause()
		}
	case isMissing:
		if !onlyText {
			return p.missing()
		}
		return p.text()
	case percent:
		return p.fuzzy()
	case affix:
		p.advance()
		return p.textAffix(t), nil
	case word, asKeyword, number, integer, parameter, exact, pattern, quote, stopWord:
		if p.dialect == 1 {
			return p.textDialect1()
		}
		return p.text()
	}
	return nil, p.unexpected()
}

func (p *parser) inParentheses(onlyText bool) (Node, error) {
	p.advance()
	p.openParens++
	inner, err := p.expression(0, onlyText)
	if err != nil {
		return nil, err
	}
	p.openParens--
	if inner != nil {
		inner.Common().grouped = true
	}
	return inner, p.expect(closeParen)
}

// intersection combines two nodes into an And. If either node is already an And, the other node may be appended to it.
func (p *parser) intersection(left, right Node) Node {
	if left == nil || right == nil {
		return firstNonNil(left, right)
	}
	if and, ok := left.(*And); ok && and.Fields == nil {
		and.Children = append(and.Children, right)
		return and
	}
	if and, ok := right.(*And); ok && and.Fields == nil && p.dialect > 1 {
		and.Children = append(and.Children, left)
		return and
	}
	return &And{defaultAttributes(), []Node{left, right}}
}

// union combines two nodes into an Or. If either node is already an Or, the other node may be appended to it.
func (p *parser) union(left, right Node) Node {
	if left == nil || right == nil {
		return firstNonNil(left, right)
	}
	if union, ok := left.(*Or); ok && union.Fields == nil {
		union.Children = append(union.Children, right)
		return union
	}
	if union, ok := right.(*Or); ok && union.Fields == nil && p.dialect > 1 {
		union.Children = append(union.Children, left)
		return union
	}
	return &Or{defaultAttributes(), []Node{left, right}}
}

func firstNonNil(left, right Node) Node {
	if left == nil {
		return right
	}
	return left
}
