package query

import (
	"bytes"
	"slices"
	"strconv"

	"vermilion/internal/base/budget"
	"vermilion/internal/search/schema"
)

// Error is what is wrong with a query, in the words that clients get.
type Error string

// Error implements error.
func (e Error) Error() string { return string(e) }

// Options are what a search says beside the text of its query.
type Options struct {
	Schema   *schema.Schema
	Dialect  int // DIALECT, 1 to 4
	Params   map[string][]byte
	Verbatim bool
	Fields   []int // INFIELDS, by their numbers in the schema; nil: all
	Slop     int   // SLOP, or -1
	InOrder  bool

	KeepStopWords bool // are words like others
}

const errTooLarge = Error("SEARCH_LIMIT_OVER The query has too many parts")

// powers say for each token how strongly it binds what stands on its left: of two parts in a row that could both take
// the token, the one that began later gets it if the token binds more strongly than what began that part. Tokens that
// are not in the table can't continue a query.
type powers struct {
	token                        [kinds]uint8
	and, or, field, minus, tilde uint8 // of the beginnings: two parts in a row, a | before the second, @name:, - and ~
}

// In dialect 1 a | binds more strongly than a space, and a minus reaches as far as it can.
var firstPowers = powers{
	token: [kinds]uint8{
		tilde: 1, quote: 2, minus: 4, number: 5, stopWord: 6, word: 7, affix: 8, percent: 9, openParen: 10, field: 11,
		or: 13, arrow: 14,
	},
	tilde: 1, minus: 4, field: 11, and: 12, or: 13,
}

// From dialect 2 on a space binds more strongly than a |, and a minus takes one part, unless what follows is no plain
// word.
var laterPowers = powers{
	token: [kinds]uint8{
		or: 1, isMissing: 2, field: 3, exact: 4, word: 5, as: 5, quote: 6, openParen: 7, minus: 8, tilde: 8, arrow: 10,
		number: 12, integer: 13, affix: 14, percent: 15, parameter: 16, pattern: 17,
	},
	or: 1, minus: 8, tilde: 8, and: 9, field: 11,
}

// parser turns a query into a tree.
type parser struct {
	scanner
	Options

	used     map[string]bool // parameters
	repeated int             // bytes of those that were used again

	powers *powers
	token  token // the next one
	read   int   // tokens, with the next one
	open   int   // parentheses
	named  int   // parts in a field
	depth  int
	parts  int
	hybrid bool // the next token is the [ of =>[KNN ...]
	// late is an error that clients hear of only if the syntax is right.
	late error
}

// Parse returns the tree of a query, which ends at a zero byte. The error is an Error.
func Parse(text []byte, o Options) (Node, error) {
	text, _, _ = bytes.Cut(text, []byte{0})
	p := &parser{Options: o, powers: &laterPowers}
	p.scanner = scanner{text: string(text), dialect: o.Dialect}
	if o.Dialect == 1 {
		p.powers = &firstPowers
	}
	p.advance()
	root, err := p.query()
	if err != nil {
		return nil, err
	}
	if p.late != nil {
		return nil, p.late
	}
	if root == nil {
		root = &None{plain()}
	}
	if err := Check(root, &p.Options); err != nil {
		return nil, err
	}
	p.apply(root)
	return root, nil
}

// plain are the attributes of a part of which the query says nothing.
func plain() Attributes { return Attributes{Weight: 1, Slop: -1, Phonetic: true} }

func (p *parser) advance() {
	p.token = p.next()
	p.read++
	if p.dialect == 1 && p.token.kind == word && p.isStopWord(p.token.text) {
		p.token.kind = stopWord
	}
}

func (p *parser) isStopWord(text string) bool {
	if p.KeepStopWords {
		return false
	}
	words := p.Schema.StopWords
	if words == nil {
		words = schema.DefaultStopWords
	}
	return slices.Contains(words, fold(text))
}

// take passes over the next token if it is of a kind.
func (p *parser) take(k kind) bool {
	if p.token.kind != k {
		return false
	}
	p.advance()
	return true
}

// expect passes over the next token, which must be of a kind.
func (p *parser) expect(k kind) error {
	if !p.take(k) {
		return p.unexpected()
	}
	return nil
}

// unexpected is the error that the next token can't stand where it does.
func (p *parser) unexpected() error { return at("Syntax error", p.token) }

// at is an error about a token.
func at(problem string, t token) error {
	return Error("SEARCH_SYNTAX " + problem + " at offset " + strconv.Itoa(t.at) + " near " + t.text)
}

// query reads all: nothing, or an expression, perhaps with =>[KNN ...] behind it.
func (p *parser) query() (Node, error) {
	if p.token.kind == end {
		return nil, nil
	}
	root, err := p.expression(0, false)
	if err != nil {
		return nil, err
	}
	if p.hybrid {
		if root, err = p.nearest(root); err != nil {
			return nil, err
		}
	}
	if p.token.kind != end {
		return nil, p.unexpected()
	}
	return root, nil
}

// expression reads parts until a token comes that binds less strongly than above, or can't continue an expression. It
// returns nil if there were stop words only. Behind the name of a text field, onlyText, there are no other fields.
func (p *parser) expression(above uint8, onlyText bool) (Node, error) {
	named, inUnion := p.named, false
	left, err := p.part(onlyText)
	for err == nil {
		k := p.token.kind
		power := p.powers.token[k]
		if power <= above || onlyText && (k == field || k == isMissing) {
			return left, nil
		}
		if _, all := left.(*All); all && k != arrow {
			return left, nil
		}
		switch k {
		case arrow:
			top := above == 0 && p.open == 0
			if left, err = p.afterArrow(left, top); p.hybrid {
				return left, err
			}
		case or:
			p.advance()
			// From the third part on, a union that began with texts can't have a part in a field.
			onlyText := onlyText || inUnion && p.named == named && p.dialect > 1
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

// afterArrow reads the attributes in =>{...}. At the end of the whole expression there may be a =>[KNN ...] instead,
// which it leaves to query.
func (p *parser) afterArrow(left Node, top bool) (Node, error) {
	_, all := left.(*All)
	if all && (!top || p.dialect == 1) {
		return nil, p.unexpected()
	}
	p.advance()
	if top && p.dialect > 1 && p.token.kind == openBracket {
		p.hybrid = true
		return left, nil
	}
	if all {
		return nil, p.unexpected()
	}
	return left, p.attributes(left)
}

// part reads one part of an expression, which is nil if it is a stop word.
func (p *parser) part(onlyText bool) (Node, error) {
	p.parts++
	if p.parts > budget.MaxQueryParts {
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
		return &Not{plain(), inner}, nil
	case tilde:
		p.advance()
		inner, err := p.expression(p.powers.tilde, onlyText)
		if inner == nil || err != nil {
			return nil, err
		}
		return &Optional{plain(), inner}, nil
	case star:
		if onlyParens := p.read == p.open+1; onlyParens && (p.open == 0 || p.dialect > 1) {
			p.advance()
			return &All{plain()}, nil
		}
	case field:
		if !onlyText {
			return p.fields()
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
		return p.affix(t, false), nil
	case word, as, number, integer, parameter, exact, pattern, quote, stopWord:
		if p.dialect == 1 {
			return p.firstText()
		}
		return p.text()
	}
	return nil, p.unexpected()
}

func (p *parser) inParentheses(onlyText bool) (Node, error) {
	p.advance()
	p.open++
	inner, err := p.expression(0, onlyText)
	if err != nil {
		return nil, err
	}
	p.open--
	return inner, p.expect(closeParen)
}

// intersection makes an And of two parts. A part that is one already takes up the other.
func (p *parser) intersection(left, right Node) Node {
	if left == nil || right == nil {
		return either(left, right)
	}
	if and, ok := left.(*And); ok && and.Fields == nil {
		and.Children = append(and.Children, right)
		return and
	}
	if and, ok := right.(*And); ok && and.Fields == nil && p.dialect > 1 {
		and.Children = append(and.Children, left)
		return and
	}
	return &And{plain(), []Node{left, right}}
}

// union makes an Or of two parts. A part that is one already takes up the other.
func (p *parser) union(left, right Node) Node {
	if left == nil || right == nil {
		return either(left, right)
	}
	if either, ok := left.(*Or); ok && either.Fields == nil {
		either.Children = append(either.Children, right)
		return either
	}
	if either, ok := right.(*Or); ok && either.Fields == nil && p.dialect > 1 {
		either.Children = append(either.Children, left)
		return either
	}
	return &Or{plain(), []Node{left, right}}
}

func either(left, right Node) Node {
	if left == nil {
		return right
	}
	return left
}
