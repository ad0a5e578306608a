package query

import (
	"slices"
	"strings"

	"vermilion/internal/base/budget"
	"vermilion/internal/base/num"
)

// text parses a word, a number, a parameter, a quoted phrase or a wildcard pattern.
func (p *parser) text() (Node, error) {
	t := p.token
	p.advance()
	switch t.kind {
	case exact:
		return p.phrase(p.scanner.text[t.offset], t.text), nil
	case pattern:
		return p.pattern(t, false), nil
	case quote: // an unmatched quote; the syntax error names the token that follows it
		return nil, p.unexpected()
	case number, integer:
		return p.wholeTerm(t.text, true), nil
	case parameter:
		value := p.param(t.text)
		_, isNumber := num.ParseFloat(value)
		return p.wholeTerm(string(value), isNumber || len(value) == 0), nil
	}
	if t.text == "" {
		return p.newTerm(""), nil
	}
	return allOf(p.appendWord(nil, t.text)), nil
}

func (p *parser) newTerm(text string) *Term {
	term := &Term{Attributes: defaultAttributes(), Text: text}
	term.ordinal = p.tokensRead - 1 // the token before the lookahead
	return term
}

// appendWord appends the terms for a word of the query, which the tokenizer may split. If it is a synonym as a whole,
// such as l’auto, the other members of its groups match too.
func (p *parser) appendWord(nodes []Node, text string) []Node {
	words := p.split(text)
	if p.Schema.Synonyms.Len() == 0 {
		return p.appendTerms(nodes, words)
	}
	whole := p.normalize(unescape(text))
	if len(words) == 0 || words[0] == whole || p.Schema.Synonyms.Groups([]byte(whole)) == nil ||
		p.Schema.Analysis.HasASCIISeparator(whole) {
		return p.appendTerms(nodes, words)
	}
	parts := allOf(p.appendTerms(nil, words))
	if parts == nil {
		return append(nodes, p.newTerm(whole))
	}
	return append(nodes, &Or{defaultAttributes(), []Node{parts, p.newTerm(whole)}})
}

// appendTerms appends a Term for each word that is not a stop word.
func (p *parser) appendTerms(nodes []Node, words []string) []Node {
	for _, w := range words {
		if !p.isStopWord(w) {
			nodes = append(nodes, p.newTerm(w))
		}
	}
	return nodes
}

// allOf returns the intersection of the nodes, or nil if there are none.
func allOf(nodes []Node) Node {
	switch len(nodes) {
	case 0:
		return nil
	case 1:
		return nodes[0]
	}
	return &And{defaultAttributes(), nodes}
}

// wholeTerm returns the Term for a number or the value of a parameter, whose punctuation needs no escapes.
func (p *parser) wholeTerm(text string, verbatim bool) *Term {
	term := p.newTerm(p.normalize(unescape(text)))
	term.Verbatim = verbatim
	if words := p.split(text); len(words) != 1 || words[0] != term.Text {
		term.Split = slices.DeleteFunc(words, p.isStopWord)
	}
	return term
}

// split returns the words that a document with this text has, including its stop words.
func (p *parser) split(text string) (words []string) {
	p.tokenizer.Reset([]byte(text), "", p.Schema.Analysis)
	for word := p.tokenizer.Next(); word != nil; word = p.tokenizer.Next() {
		if len(words) > 0 { // the caller has counted the first
			p.operands++
		}
		if p.operands > budget.MaxQueryNodes {
			p.deferError(errTooLarge)
			break
		}
		words = append(words, string(word))
	}
	return words
}

// phrase returns the Phrase for the text between two quotation marks, or nil if it has only stop words.
func (p *parser) phrase(mark byte, text string) Node {
	words := p.split(text)
	phrase := &Phrase{Attributes: defaultAttributes(), Terms: slices.DeleteFunc(words, p.isStopWord)}
	if len(words) > 0 && len(phrase.Terms) == 0 {
		return nil
	}
	// A phrase must escape its own quotation mark, whether or not the document does.
	if escaped := string([]byte{'\\', mark}); strings.Contains(text, escaped) {
		phrase.Split = slices.DeleteFunc(p.split(strings.ReplaceAll(text, escaped, escaped[1:])), p.isStopWord)
	}
	return phrase
}

// textDialect1 is like parser.text, but for dialect 1, in which consecutive words bind more tightly than any operator.
func (p *parser) textDialect1() (Node, error) {
	if p.token.kind == parameter {
		return nil, p.unexpected()
	}
	if p.accept(stopWord) {
		return nil, nil
	}
	if p.token.kind == quote {
		return p.phraseDialect1()
	}
	var terms []Node
	// Only the first two words may be numbers.
	for n := 0; p.token.kind == word || (p.token.kind == number && n < 2); n++ {
		t := p.token
		p.advance()
		p.operands++
		if t.kind == number {
			terms = append(terms, p.wholeTerm(t.text, false))
		} else {
			terms = p.appendWord(terms, t.text)
		}
	}
	return allOf(terms), nil
}

// phraseDialect1 parses a phrase, whose opening quote is the lookahead.
func (p *parser) phraseDialect1() (Node, error) {
	rest := p.scanner.text[p.token.offset:]
	if n := quotedLen(rest); n > 0 {
		text := rest[1 : n-1]
		node := p.phrase('"', text)
		if phrase, _ := node.(*Phrase); phrase == nil || len(phrase.Terms) > 0 {
			p.pos, p.last = p.token.offset+n, token{kind: quote, offset: p.token.offset + n - 1, text: text}
			p.advance()
			if phrase != nil && len(phrase.Terms) == 1 {
				node = &Term{Attributes: phrase.Attributes, Text: phrase.Terms[0], Verbatim: true, Split: phrase.Split}
			}
			return node, nil
		}
	}
	// The phrase is empty or unclosed. The error names the first token that is not a word.
	p.advance()
	for p.token.kind == word || p.token.kind == number {
		p.advance()
	}
	return nil, p.unexpected()
}

// literal returns the text of a token, or the value of the parameter that it names, without escapes.
func (p *parser) literal(t token) string {
	if t.isParam || t.kind == parameter {
		return unescape(string(p.param(t.text)))
	}
	return unescape(t.text)
}

// splitInexact returns the words of an affix or a fuzzy term, of which there is at least one. ASCII punctuation is part
// of a word here even without an escape, since it can only come from a number, a quoted string or a parameter.
func (p *parser) splitInexact(t token) []string {
	text := t.text
	if t.isParam || t.kind == parameter {
		text = string(p.param(t.text))
	}
	var escaped strings.Builder
	for i := 0; i < len(text); i++ {
		if text[i] == '\\' && i+1 < len(text) {
			escaped.WriteByte('\\')
			i++
		} else if c := text[i]; !isWordByte(c) && p.punctuation.Separates([]byte{c}) {
			escaped.WriteByte('\\')
		}
		escaped.WriteByte(text[i])
	}
	if words := p.split(escaped.String()); len(words) > 0 {
		return words
	}
	return []string{p.normalize(unescape(text))}
}

// textAffix builds an Affix for TEXT fields. If the text has several words, as in l’hom*, each star belongs to the
// word next to it.
func (p *parser) textAffix(t token) Node {
	var nodes []Node
	words := p.splitInexact(t)
	for i, w := range words {
		if prefix, suffix := t.prefix && i == len(words)-1, t.suffix && i == 0; prefix || suffix {
			affix := &Affix{defaultAttributes(), w, prefix, suffix}
			affix.ordinal = p.tokensRead - 1
			nodes = append(nodes, affix)
		} else {
			nodes = p.appendTerms(nodes, words[i:i+1])
		}
	}
	return allOf(nodes)
}

// pattern builds a Wildcard. The text is normalized unless it is a tag.
func (p *parser) pattern(t token, tag bool) Node {
	text := t.text
	if t.isParam {
		text = string(p.param(t.text))
	}
	if !tag {
		text = p.normalize(text)
	}
	return &Wildcard{defaultAttributes(), removeEscapes(text, func(byte) bool { return true })}
}

// fuzzy parses %word%, %%word%% or %%%word%%%.
func (p *parser) fuzzy() (Node, error) {
	distance := 0
	for distance < 3 && p.accept(percent) {
		distance++
	}
	if p.token.kind == stopWord {
		p.token.kind = word
	}
	t, err := p.term()
	if err != nil {
		return nil, err
	}
	for range distance {
		if err := p.expect(percent); err != nil {
			return nil, err
		}
	}
	var nodes []Node
	for _, w := range p.splitInexact(t) {
		fuzzy := &Fuzzy{defaultAttributes(), w, distance, p.dialect == 1}
		fuzzy.ordinal = p.tokensRead - 1
		nodes = append(nodes, fuzzy)
	}
	return allOf(nodes), nil
}

// term consumes and returns a single word, number or parameter.
func (p *parser) term() (token, error) {
	t := p.token
	switch t.kind {
	case word, number, integer:
	case asKeyword, isMissing, exact:
		t.kind = word
	case parameter:
		if p.dialect == 1 {
			return t, p.unexpected()
		}
	default:
		return t, p.unexpected()
	}
	p.advance()
	return t, nil
}

// unescape removes the backslashes that precede punctuation or white space.
func unescape(s string) string {
	return removeEscapes(s, func(next byte) bool { return isPunctuation(next) || isSpace(next) })
}

// removeEscapes removes each backslash that precedes a byte for which isEscapable returns true.
func removeEscapes(s string, isEscapable func(next byte) bool) string {
	if strings.IndexByte(s, '\\') < 0 {
		return s
	}
	b := make([]byte, 0, len(s))
	for i := 0; i < len(s); i++ {
		if s[i] == '\\' && i+1 < len(s) && isEscapable(s[i+1]) {
			i++
		}
		b = append(b, s[i])
	}
	return string(b)
}

// normalize returns s in the form in which it is indexed.
func (p *parser) normalize(s string) string { return p.Schema.Analysis.NormalizeString(s) }
