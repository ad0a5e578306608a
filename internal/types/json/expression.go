package json

import (
	"strings"

	"vermilion/internal/base/budget"
)

// Redis 8.10 has more in paths than Redis 8.8: calculations, functions, sets and negation.
//
//	$.cart[?@.price * @.count > 100 && !(@.sku in ["a","b"])]
//	$.cart[*].price.sum()
//
// expressions reads a path that the older grammar refuses, whose errors stay what they were. What is a path for both
// means the same as before: $.a+1 is a member a+1, and a sum has spaces, as $.a + 1.
type expressions struct {
	grammar
	nested int
}

// parseExpression returns what a path stands for that begins with $; ok is false if it is none.
func parseExpression(path string) (t term, ok bool) {
	x := &expressions{grammar: grammar{text: path}}
	x.filters = x.filter
	x.spaces()
	t, ok = x.sum()
	x.spaces()
	return t, ok && t.condition == nil && x.at == len(path)
}

// isExpression says that a path begins as only a calculation does: with a parenthesis, a sign or a function.
func isExpression(path string) bool {
	if unsigned := strings.TrimLeft(strings.TrimLeft(path, "+-"), " "); len(unsigned) < len(path) {
		path = unsigned
		if strings.HasPrefix(path, "$.") || strings.HasPrefix(path, "$[") {
			return true
		}
	}
	return strings.HasPrefix(path, "(") || (&grammar{text: path}).functionName(0) > 0
}

// filter reads the condition of a filter for the grammar of paths.
func (x *expressions) filter() bool {
	first := len(x.tokens)
	c, ok := x.condition()
	x.tokens = append(x.tokens[:first], token{part: filter, size: 1, condition: c})
	return ok
}

// symbol moves behind a word and the spaces around it, if it comes next.
func (x *expressions) symbol(w string) bool {
	x.spaces()
	if !x.word(w) {
		return false
	}
	x.spaces()
	return true
}

// condition reads tests with && and || between them.
func (x *expressions) condition() (condition, bool) {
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

// operators are those of comparisons. Behind one that is a word no letter follows.
var operators = []struct {
	text string
	part part
}{
	{">=", greaterEqual}, {">", greater}, {"<=", lessEqual}, {"<", less},
	{"==", equal}, {"!=", unequal}, {"=~", matches},
	{"in", isIn}, {"nin", notIn}, {"subsetof", subsetOf}, {"anyof", anyOf}, {"noneof", noneOf},
	{"sizeof", sizeOf}, {"size", sizeOf}, {"empty", isEmpty},
}

// comparisonWord is the operator that is a word and comes next, 0 if none does. No path begins so: @ in $.a
func (g *grammar) comparisonWord() part {
	for _, o := range operators {
		if rest, ok := strings.CutPrefix(g.text[g.at:], o.text); ok && o.part >= isIn &&
			(rest == "" || !isLetter(rest[0]) && !isDigit(rest[0])) {
			return o.part
		}
	}
	return 0
}

// comparison reads an operator between two terms; 0: there is none.
func (x *expressions) comparison() part {
	x.spaces()
	word := x.comparisonWord()
	for _, o := range operators {
		if (o.part < isIn || o.part == word) && x.word(o.text) {
			x.spaces()
			return o.part
		}
	}
	return 0
}

func isLetter(c byte) bool { return c|0x20 >= 'a' && c|0x20 <= 'z' || c == '_' }

// test reads a term that may be compared with another one, or the negation of a test.
func (x *expressions) test() (t test, ok bool) {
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

func (x *expressions) enter() bool {
	x.nested++
	return x.nested <= budget.MaxPathNesting
}

func (x *expressions) leave() { x.nested-- }

// sum reads products with + and - between them, and product what these consist of.
func (x *expressions) sum() (term, bool)     { return x.chain("+-", x.product) }
func (x *expressions) product() (term, bool) { return x.chain("*/%", x.factor) }

// chain reads terms with operators between them, which are calculated from left to right.
func (x *expressions) chain(operators string, next func() (term, bool)) (term, bool) {
	left, ok := next()
	for ok {
		x.spaces()
		if x.at == len(x.text) || strings.IndexByte(operators, x.text[x.at]) < 0 {
			break
		}
		operator := x.text[x.at : x.at+1]
		x.at++
		x.spaces()
		var right term
		if right, ok = next(); left.condition != nil || right.condition != nil {
			return term{}, false
		}
		left = call(operator, left, right)
	}
	return left, ok
}

// factor reads a term with what may follow it, or a sign and a term.
func (x *expressions) factor() (t term, ok bool) {
	sign := ""
	if rest := x.text[x.at:]; rest != "" && (rest[0] == '+' || rest[0] == '-' && !x.number()) {
		sign = "sign" + rest[:1]
		x.at++
		x.spaces()
	}
	if t, ok = x.operand(); !ok {
		return t, false
	}
	for x.isMethod() {
		x.at++
		if t.condition != nil {
			return t, false
		}
		if t, ok = x.function(x.sum, t); !ok {
			return t, false
		}
	}
	if sign != "" {
		return call(sign, t), t.condition == nil
	}
	return t, true
}

// number says whether a number comes next.
func (x *expressions) number() bool {
	at := x.at
	defer func() { x.at = at }()
	return x.integer()
}

// functionName is how many bytes the name of a function has that comes at a place, with a parenthesis behind it; 0 if
// there is none.
func (g *grammar) functionName(at int) int {
	n := at
	for n < len(g.text) && (isLetter(g.text[n]) || n > at && isDigit(g.text[n])) {
		n++
	}
	for end := n; end < len(g.text); end++ {
		if g.text[end] == '(' {
			return n - at
		} else if g.text[end] != ' ' {
			break
		}
	}
	return 0
}

// isMethod says whether a call comes next that has what was read as its first argument: .name(
func (g *grammar) isMethod() bool {
	return g.filters != nil && g.at < len(g.text) && g.text[g.at] == '.' && g.functionName(g.at+1) > 0
}

// function reads a name and arguments, each by next.
func (x *expressions) function(next func() (term, bool), arguments ...term) (term, bool) {
	if !x.enter() {
		return term{}, false
	}
	defer x.leave()
	n := x.functionName(x.at)
	name := x.text[x.at : x.at+n]
	x.at += n
	x.symbol("(")
	for more := !x.symbol(")"); more; {
		t, ok := next()
		if !ok || t.condition != nil {
			return term{}, false
		}
		arguments = append(arguments, t)
		more = x.symbol(",")
		if !more && !x.symbol(")") {
			return term{}, false
		}
	}
	x.backOverSpaces()
	return call(name, arguments...), true
}

// backOverSpaces moves back to the end of what was read: a method follows it directly.
func (x *expressions) backOverSpaces() {
	for x.at > 0 && x.text[x.at-1] == ' ' {
		x.at--
	}
}

// operand reads a term, or what stands in parentheses: a condition or a calculation.
func (x *expressions) operand() (t term, ok bool) {
	if x.at == len(x.text) || !x.enter() {
		return t, false
	}
	defer x.leave()
	switch c := x.text[x.at]; {
	case c == '(':
		x.symbol("(")
		c, ok := x.condition()
		if !ok || !x.symbol(")") {
			return t, false
		}
		x.backOverSpaces()
		if t := c[0][0]; len(c) == 1 && len(c[0]) == 1 && t.inner == nil && t.operator == 0 {
			return t.terms[0], true
		}
		return term{condition: c}, true
	case c == '[' || c == '{':
		t.value, ok = x.literal()
		return t, ok
	case x.functionName(x.at) > 0:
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

// literal reads an array or an object. Its strings may have either kind of quotes.
func (x *expressions) literal() (Value, bool) {
	var b []byte
	closing, first, n := "]", byte(tagArray8), 0
	if x.text[x.at] == '{' {
		closing, first = "}", tagObject8
	}
	x.at++
	b = append(b, 0, 0)
	for more := !x.symbol(closing); more; n++ {
		if first == tagObject8 {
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
	x.backOverSpaces()
	return closeContainer(b, 0, first, n), true
}

func (x *expressions) constant() (Value, bool) {
	x.spaces()
	if x.at < len(x.text) && (x.text[x.at] == '@' || x.text[x.at] == '$' || x.text[x.at] == '(') {
		return nil, false
	}
	t, ok := x.operand()
	return t.value, ok && t.value != nil
}
