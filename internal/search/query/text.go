package query

import (
	"strings"

	"vermilion/internal/base/num"
	"vermilion/internal/search/analysis"
)

// separators are the bytes that end a term inside a quoted phrase.
const separators = " \t,./(){}[]:;~!@#%^&*-=+|'`\"<>?"

// text parses a word, a number, a parameter, a quoted phrase or a wildcard pattern.
func (p *parser) text() (Node, error) {
	t := p.token
	p.advance()
	switch t.kind {
	case exact:
		return p.phrase(t.text), nil
	case pattern:
		return p.pattern(t, false), nil
	case quote: // an unmatched quote; the syntax error names the token that follows it
		return nil, p.unexpected()
	case word, asKeyword, isMissing:
		if p.isStopWord(t.text) {
			return nil, nil
		}
	}
	text, isNumber := p.normalized(t)
	return &Term{Attributes: defaultAttributes(), Text: text, Verbatim: isNumber}, nil
}

// normalized returns a word, number or parameter in the form in which terms are indexed, and reports whether it is a
// number.
func (p *parser) normalized(t token) (text string, isNumber bool) {
	switch t.kind {
	case number, integer:
		return t.text, true
	case parameter:
		value := p.param(t.text)
		_, isNumber = num.ParseFloat(value)
		return fold(unescape(string(value))), isNumber || len(value) == 0
	}
	return fold(unescape(t.text)), false
}

// phrase splits the content of a quoted string into a Phrase.
func (p *parser) phrase(text string) Node {
	phrase := &Phrase{Attributes: defaultAttributes()}
	for text != "" {
		n := 0
		for n < len(text) && strings.IndexByte(separators, text[n]) < 0 {
			if text[n] == '\\' {
				n++
			}
			n++
		}
		n = min(n, len(text))
		if n > 0 {
			phrase.Terms = append(phrase.Terms, fold(unescape(text[:n])))
		}
		text = text[min(n+1, len(text)):]
	}
	p.operands += len(phrase.Terms)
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
	if p.accept(quote) {
		return p.phraseDialect1()
	}
	words := p.words(false)
	if len(words) == 1 {
		return words[0], nil
	}
	return &And{defaultAttributes(), words}, nil
}

// words parses a sequence of words in dialect 1. Outside of quotes, only the first two words may be numbers.
func (p *parser) words(quoted bool) []Node {
	var words []Node
	for {
		switch {
		case p.token.kind == word, p.token.kind == number && (len(words) < 2 || quoted):
			words = append(words, &Term{Attributes: defaultAttributes(), Text: fold(unescape(p.token.text))})
		case p.token.kind == stopWord && len(words) >= 2 && quoted:
		default:
			p.operands += len(words)
			return words
		}
		p.advance()
	}
}

// phraseDialect1 parses the rest of a phrase after its opening quote.
func (p *parser) phraseDialect1() (Node, error) {
	words := p.words(true)
	if len(words) == 0 {
		return nil, p.unexpected()
	}
	if err := p.expect(quote); err != nil {
		return nil, err
	}
	if len(words) == 1 {
		words[0].(*Term).Verbatim = true
		return words[0], nil
	}
	phrase := &Phrase{Attributes: defaultAttributes()}
	for _, w := range words {
		phrase.Terms = append(phrase.Terms, w.(*Term).Text)
	}
	return phrase, nil
}

// affix builds an Affix. The text is lowercased unless it is a tag.
func (p *parser) affix(t token, tag bool) Node {
	text := unescape(t.text)
	if t.isParam {
		text = unescape(string(p.param(t.text)))
	}
	if !tag {
		text = fold(text)
	}
	return &Affix{Attributes: defaultAttributes(), Text: text, Prefix: t.prefix, Suffix: t.suffix}
}

// pattern builds a Wildcard. The text is lowercased unless it is a tag.
func (p *parser) pattern(t token, tag bool) Node {
	text := t.text
	if t.isParam {
		text = string(p.param(t.text))
	}
	if !tag {
		text = fold(text)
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
	text, _ := p.normalized(t)
	return &Fuzzy{defaultAttributes(), text, distance, p.dialect == 1}, nil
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

// fold lowercases s in the same way as the indexer.
func fold(s string) string { return analysis.LowerString(s) }
