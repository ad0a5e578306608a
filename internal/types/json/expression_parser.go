package json

import (
	"strings"

	"vermilion/internal/base/budget"
)

// exprParser parses the path extensions that Redis 8.10 added: arithmetic, functions, set operators and negation.
//
//	$.cart[?@.price * @.count > 100 && !(@.sku in ["a","b"])]
//	$.cart[*].price.sum()
//
// It is used only for paths that the Redis 8.8 grammar rejects, so existing paths and error messages keep their
// meaning. For example, $.a+1 is the member "a+1", and an addition needs spaces: $.a + 1.
type exprParser struct {
	pathParser
	nested int
}

// parseExpression parses a path in the extended syntax. ok is false if the path is invalid.
func parseExpression(path string) (t term, ok bool) {
	x := &exprParser{pathParser: pathParser{text: path}}
	x.customFilter = x.filter
	x.spaces()
	t, ok = x.sum()
	x.spaces()
	return t, ok && t.condition == nil && x.pos == len(path)
}

// isExpression reports whether path starts in a way that only an expression can: with a parenthesis, a sign or a
// function call.
func isExpression(path string) bool {
	if unsigned := strings.TrimLeft(strings.TrimLeft(path, "+-"), " "); len(unsigned) < len(path) {
		path = unsigned
		if strings.HasPrefix(path, "$.") || strings.HasPrefix(path, "$[") {
			return true
		}
	}
	return strings.HasPrefix(path, "(") || (&pathParser{text: path}).functionNameLen(0) > 0
}

// filter parses the condition of a filter selector. It is used in place of pathParser.filter.
func (x *exprParser) filter() bool {
	first := len(x.tokens)
	c, ok := x.condition()
	x.tokens = append(x.tokens[:first], token{kind: filter, size: 1, condition: c})
	return ok
}

// symbol skips spaces. If w follows, it consumes w and any trailing spaces, and returns true.
func (x *exprParser) symbol(w string) bool {
	x.spaces()
	if !x.accept(w) {
		return false
	}
	x.spaces()
	return true
}

// condition parses tests joined by && and ||.
func (x *exprParser) condition() (condition, bool) {
	c := condition{nil}
	for {
		t, ok := x.test()
		if !ok {
			return nil, false
		}
		last := len(c) - 1
		c[last] = append(c[last], t)
		if x.symbol("||") {
			c = append(c, nil)
		} else if !x.symbol("&&") {
			return c, true
		}
	}
}

// operators lists the comparison operators. An operator that is a word must not be followed by a letter or digit.
var operators = []struct {
	text string
	kind tokenKind
}{
	{">=", greaterEqual}, {">", greater}, {"<=", lessEqual}, {"<", less},
	{"==", equal}, {"!=", unequal}, {"=~", matches},
	{"in", isIn}, {"nin", notIn}, {"subsetof", subsetOf}, {"anyof", anyOf}, {"noneof", noneOf},
	{"sizeof", sizeOf}, {"size", sizeOf}, {"empty", isEmpty},
}

// comparisonWord returns the word operator (such as "in") at the current position, or 0. Such a word is never parsed as
// a member name at the start of a path, so that "@ in $.a" is a comparison.
func (g *pathParser) comparisonWord() tokenKind {
	for _, o := range operators {
		if rest, ok := strings.CutPrefix(g.text[g.pos:], o.text); ok && o.kind >= isIn &&
			(rest == "" || (!isLetter(rest[0]) && !isDigit(rest[0]))) {
			return o.kind
		}
	}
	return 0
}

// comparison consumes and returns a comparison operator. It returns 0 if there is none.
func (x *exprParser) comparison() tokenKind {
	x.spaces()
	word := x.comparisonWord()
	for _, o := range operators {
		if (o.kind < isIn || o.kind == word) && x.accept(o.text) {
			x.spaces()
			return o.kind
		}
	}
	return 0
}

func isLetter(c byte) bool { return (c|0x20 >= 'a' && c|0x20 <= 'z') || c == '_' }

// test parses a term, a comparison of two terms, or a negated test.
func (x *exprParser) test() (t test, ok bool) {
	if x.symbol("!") {
		if !x.enter() {
			return t, false
		}
		defer x.leave()
		inner, ok := x.test()
		return test{not: true, inner: condition{{inner}}}, ok
	}
	left, ok := x.sum()
	switch {
	case !ok:
		return t, false
	case left.condition != nil:
		return test{inner: left.condition}, true
	}
	t.terms[0] = left
	t.operator = x.comparison()
	if t.operator != 0 {
		t.terms[1], ok = x.sum()
		ok = ok && t.terms[1].condition == nil
	}
	return t, ok
}

func (x *exprParser) enter() bool {
	x.nested++
	return x.nested <= budget.MaxPathNesting
}

func (x *exprParser) leave() { x.nested-- }

// sum parses products joined by + and -.
func (x *exprParser) sum() (term, bool)     { return x.chain("+-", x.product) }
func (x *exprParser) product() (term, bool) { return x.chain("*/%", x.factor) }

// chain parses terms joined by left-associative operators.
func (x *exprParser) chain(operators string, next func() (term, bool)) (term, bool) {
	left, ok := next()
	for ok {
		x.spaces()
		if x.pos == len(x.text) || strings.IndexByte(operators, x.text[x.pos]) < 0 {
			break
		}
		operator := x.text[x.pos : x.pos+1]
		x.pos++
		x.spaces()
		var right term
		right, ok = next()
		if left.condition != nil || right.condition != nil {
			return term{}, false
		}
		left = call(operator, left, right)
	}
	return left, ok
}

// factor parses an operand with an optional sign and any number of method calls.
func (x *exprParser) factor() (t term, ok bool) {
	sign := ""
	if rest := x.text[x.pos:]; rest != "" && (rest[0] == '+' || (rest[0] == '-' && !x.atNumber())) {
		sign = "sign" + rest[:1]
		x.pos++
		x.spaces()
	}
	t, ok = x.operand()
	if !ok {
		return t, false
	}
	for x.isMethod() {
		x.pos++
		if t.condition != nil {
			return t, false
		}
		t, ok = x.function(x.sum, t)
		if !ok {
			return t, false
		}
	}
	if sign != "" {
		return call(sign, t), t.condition == nil
	}
	return t, true
}

// atNumber reports whether a number follows, without consuming it.
func (x *exprParser) atNumber() bool {
	at := x.pos
	defer func() { x.pos = at }()
	return x.integer()
}

// functionNameLen returns the length of the identifier at the given offset if an opening parenthesis follows it, and 0
// otherwise.
func (g *pathParser) functionNameLen(offset int) int {
	n := offset
	for n < len(g.text) && (isLetter(g.text[n]) || (n > offset && isDigit(g.text[n]))) {
		n++
	}
	for end := n; end < len(g.text); end++ {
		if g.text[end] == '(' {
			return n - offset
		} else if g.text[end] != ' ' {
			break
		}
	}
	return 0
}

// isMethod reports whether a method call, ".name(", follows. Only the extended syntax, which sets customFilter, has
// methods. The first argument of a method is the preceding term.
func (g *pathParser) isMethod() bool {
	return g.customFilter != nil && g.pos < len(g.text) && g.text[g.pos] == '.' && g.functionNameLen(g.pos+1) > 0
}

// function parses a function name and an argument list, calling parseArg for each argument. The parsed arguments are
// appended to arguments, which holds the receiver in the case of a method call.
func (x *exprParser) function(parseArg func() (term, bool), arguments ...term) (term, bool) {
	if !x.enter() {
		return term{}, false
	}
	defer x.leave()
	n := x.functionNameLen(x.pos)
	name := x.text[x.pos : x.pos+n]
	x.pos += n
	x.symbol("(")
	for more := !x.symbol(")"); more; {
		t, ok := parseArg()
		if !ok || t.condition != nil {
			return term{}, false
		}
		arguments = append(arguments, t)
		more = x.symbol(",")
		if !more && !x.symbol(")") {
			return term{}, false
		}
	}
	x.unreadSpaces()
	return call(name, arguments...), true
}

// unreadSpaces moves back over the spaces that symbol consumed. A method call must directly follow its receiver, so the
// spaces must remain visible to isMethod.
func (x *exprParser) unreadSpaces() {
	for x.pos > 0 && x.text[x.pos-1] == ' ' {
		x.pos--
	}
}

// operand parses a literal, a path, a function call, or a parenthesized condition or expression.
func (x *exprParser) operand() (t term, ok bool) {
	if x.pos == len(x.text) || !x.enter() {
		return t, false
	}
	defer x.leave()
	switch c := x.text[x.pos]; {
	case c == '(':
		x.symbol("(")
		c, ok := x.condition()
		if !ok || !x.symbol(")") {
			return t, false
		}
		x.unreadSpaces()
		if t := c[0][0]; len(c) == 1 && len(c[0]) == 1 && t.inner == nil && t.operator == 0 {
			return t.terms[0], true
		}
		return term{condition: c}, true
	case c == '[' || c == '{':
		t.value, ok = x.literal()
		return t, ok
	case x.functionNameLen(x.pos) > 0:
		return x.function(x.operand)
	}
	first := len(x.tokens)
	if !x.term() {
		return t, false
	}
	t = termOf(x.tokens[first:])
	x.tokens = x.tokens[:first]
	return t, true
}

// literal parses an array or object literal. Its strings may use single or double quotes.
func (x *exprParser) literal() (Value, bool) {
	var b []byte
	closing := "]"
	baseTag := byte(tagArray8)
	n := 0
	if x.text[x.pos] == '{' {
		closing, baseTag = "}", tagObject8
	}
	x.pos++
	b = append(b, 0, 0)
	for more := !x.symbol(closing); more; n++ {
		if baseTag == tagObject8 {
			key, ok := x.constant()
			if !ok || key.Kind() != String || !x.symbol(":") {
				return nil, false
			}
			b = append(b, key...)
		}
		v, ok := x.constant()
		if !ok {
			return nil, false
		}
		b = append(b, v...)
		more = x.symbol(",")
		if !more && !x.symbol(closing) {
			return nil, false
		}
	}
	x.unreadSpaces()
	return closeContainer(b, 0, baseTag, n), true
}

func (x *exprParser) constant() (Value, bool) {
	x.spaces()
	if x.pos < len(x.text) && (x.text[x.pos] == '@' || x.text[x.pos] == '$' || x.text[x.pos] == '(') {
		return nil, false
	}
	t, ok := x.operand()
	return t.value, ok && t.value != nil
}
