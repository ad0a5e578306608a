package cmdtable

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"sync"
)

// wordTypes lists, for each type, the argument names that have this type by default. Other arguments are strings unless
// the syntax gives a type.
var wordTypes = map[ArgType]string{
	IntegerArg: "client-id count cursor db destination-db end end-slot entries-read frequency increment index limit " +
		"maxcount maxsize milliseconds num-vertices numfields numids numkeys nummembers numreplicas offset port " +
		"seconds slot start start-slot stop ttl weight",
	DoubleArg:   "height latitude longitude max min radius score timeout width",
	KeyArg:      "destination destkey key newkey source",
	PatternArg:  "pattern",
	UnixTimeArg: "unix-time-milliseconds unix-time-seconds",
}

// typeOfWord returns a map from argument name to default type. It is the inverse of wordTypes.
var typeOfWord = sync.OnceValue(func() map[string]ArgType {
	types := map[string]ArgType{}
	for t, words := range wordTypes {
		for word := range strings.FieldsSeq(words) {
			types[word] = t
		}
	}
	return types
})

// Args parses r.Syntax into an argument tree. The result is not cached, because it is needed only to produce
// documentation, as in COMMAND DOCS.
func (r *Row) Args() []Arg {
	args, err := parseSyntax(r.Syntax, len(r.Keys))
	if err != nil {
		panic("BUG: syntax of " + r.fullName + ": " + err.Error())
	}
	return args
}

// parseSyntax parses the notation described in the package comment. numSpecs is the command's number of key specs.
func parseSyntax(syntax string, numSpecs int) ([]Arg, error) {
	if syntax == "" {
		return nil, nil
	}
	p := syntaxParser{rest: syntax, numSpecs: numSpecs}
	args := p.sequence()
	if p.peek() != 0 {
		p.fail("brackets are missing")
	}
	return args, p.err
}

// syntaxParser is a recursive-descent parser for Row.Syntax.
type syntaxParser struct {
	rest     string
	numSpecs int // number of key specs of the command
	lastSpec int // 1-based index of the key spec that was most recently assigned to an argument
	err      error
}

// fail records the first error and stops parsing.
func (p *syntaxParser) fail(text string) {
	if p.err == nil {
		p.err = errors.New(text + " before " + `"` + p.rest + `"`)
	}
	p.rest = ""
}

const blanks = " \t\n"

// peek skips white space and returns the next character, or 0 at the end.
func (p *syntaxParser) peek() byte {
	p.rest = strings.TrimLeft(p.rest, blanks)
	if p.rest == "" {
		return 0
	}
	return p.rest[0]
}

// accept consumes s if the remaining input starts with it, and reports whether it did.
func (p *syntaxParser) accept(s string) (ok bool) {
	p.peek()
	p.rest, ok = strings.CutPrefix(p.rest, s)
	return ok
}

// nextWord returns the next word without consuming it, or "" if there is none.
func (p *syntaxParser) nextWord() string {
	p.peek()
	word := p.rest
	if end := strings.IndexAny(word, blanks+"[]<>|"); end >= 0 {
		word = word[:end]
	}
	word, _, _ = strings.Cut(word, "...")
	return word
}

// sequence parses arguments up to a "|", a closing bracket or the end of the input.
func (p *syntaxParser) sequence() (args []Arg) {
	for strings.IndexByte("\x00|]>", p.peek()) < 0 {
		a := p.argument()
		if a.Name == "" {
			p.fail("a name is missing")
		}
		args = append(args, a)
	}
	if args == nil {
		p.fail("an argument is missing")
	}
	return args
}

func (p *syntaxParser) argument() (a Arg) {
	switch {
	case p.accept("["):
		a = p.group("]")
		a.Flags |= Optional
	case p.accept("<"):
		a = p.group(">")
	case isToken(p.nextWord()):
		return p.token()
	default:
		a = p.value()
	}
	if p.accept("...") {
		a.Flags |= Multiple
		if a.Token != "" {
			a.Flags |= MultipleToken
		}
	}
	return a
}

// isToken reports whether word is a literal token. Tokens have no lower-case letters.
func isToken(word string) bool {
	return word != "" && !strings.ContainsFunc(word, func(c rune) bool { return 'a' <= c && c <= 'z' })
}

// token parses a literal token, such as COUNT, together with the value or <...> group that follows it, if any.
func (p *syntaxParser) token() Arg {
	word := p.nextWord()
	p.rest = p.rest[len(word):]
	var token Arg
	token.Token = token.cutVersions(word)
	token.Name = strings.ToLower(token.Token)
	if next := p.nextWord(); p.peek() != '<' && (next == "" || isToken(next)) {
		token.Type = TokenArg
		return token
	}
	a := p.argument()
	a.Token = token.Token
	a.Name = cmp.Or(a.Name, token.Name)
	a.Since = cmp.Or(token.Since, a.Since)
	return a
}

// cutVersions removes a version suffix, such as @6.2.0 or @-2.8.12, from word and returns the rest. It stores the
// version before the dash in a.Since, and the version after the dash in a.DeprecatedSince.
func (a *Arg) cutVersions(word string) string {
	word, versions, _ := strings.Cut(word, "@")
	a.Since, a.DeprecatedSince, _ = strings.Cut(versions, "-")
	return word
}

// value parses a value of the form name:type#spec@since, where spec is the index of a key spec. All parts except the
// name are optional.
func (p *syntaxParser) value() (a Arg) {
	word := p.nextWord()
	p.rest = p.rest[len(word):]
	word, spec, hasSpec := strings.Cut(a.cutVersions(word), "#")
	a.Name, a.Type = word, typeOfWord()[word]
	if i := strings.LastIndexByte(word, ':'); i >= 0 {
		t := slices.Index(argTypeNames, word[i+1:])
		if t < 0 {
			p.fail("unknown type in " + word)
			return a
		}
		a.Name, a.Type = word[:i], ArgType(t)
	}
	switch {
	case hasSpec:
		p.lastSpec = 1 + strings.Index("012", spec)
	case a.Type == KeyArg:
		p.lastSpec = min(p.lastSpec+1, p.numSpecs)
	default:
		return a
	}
	a.Key = SpecRef(p.lastSpec)
	return a
}

// group parses the contents of brackets and the closing bracket. "name: a b" is a Block (a sequence), and "name: a | b"
// is a OneOf (a choice). If the brackets enclose a single argument, the result is usually that argument itself. If the
// group has a name, the argument takes that name.
func (p *syntaxParser) group(closing string) Arg {
	var group Arg
	if label, ok := strings.CutSuffix(p.nextWord(), ":"); ok {
		p.rest = p.rest[len(label)+1:]
		group.Name = group.cutVersions(label)
	}
	group.Type, group.Args = Block, p.sequence()
	for choices := 2; p.accept("|"); choices++ {
		group.Type, group.Args = OneOf, append(group.Args, p.sequence()...)
		if len(group.Args) != choices {
			p.fail("a choice of several words needs brackets")
		}
	}
	if !p.accept(closing) {
		p.fail(closing + " is missing")
	}
	// Unwrap a single argument. The exception is a named group whose argument has no token, which remains a Block.
	if len(group.Args) == 1 && (group.Name == "" || group.Args[0].Token != "") {
		return group.Args[0].renamed(group)
	}
	return group
}

// renamed returns a copy of a that has the name of the enclosing group, brackets. If that group has no name, it returns
// a unchanged.
func (a Arg) renamed(brackets Arg) Arg {
	if brackets.Name == "" {
		return a
	}
	if a.Type < TokenArg {
		a.Shown = a.Name
	}
	a.Name, a.Since = brackets.Name, cmp.Or(brackets.Since, a.Since)
	return a
}
