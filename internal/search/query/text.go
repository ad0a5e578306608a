package query

import (
	"strings"

	"vermilion/internal/base/num"
	"vermilion/internal/search/analysis"
)

// separators end a word within quotes.
const separators = " \t,./(){}[]:;~!@#%^&*-=+|'`\"<>?"

// text reads a word, a number, a parameter, a phrase in quotes or a pattern.
func (p *parser) text() (Node, error) {
	t := p.token
	p.advance()
	switch t.kind {
	case exact:
		return p.phrase(t.text), nil
	case pattern:
		return p.pattern(t, false), nil
	case quote: // nothing can stand behind one that opens no phrase
		return nil, p.unexpected()
	case word, as, isMissing:
		if p.isStopWord(t.text) {
			return nil, nil
		}
	}
	text, isNumber := p.normalized(t)
	return &Term{Attributes: plain(), Text: text, Verbatim: isNumber}, nil
}

// normalized returns the text of a word, a number or a parameter as texts are indexed, and whether it is a number.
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

// phrase makes a Phrase of what stands in quotes.
func (p *parser) phrase(text string) Node {
	phrase := &Phrase{Attributes: plain()}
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
	p.parts += len(phrase.Terms)
	return phrase
}

// firstText is text for dialect 1. Words that follow each other belong together more closely than anything else.
func (p *parser) firstText() (Node, error) {
	if p.token.kind == parameter {
		return nil, p.unexpected()
	}
	if p.take(stopWord) {
		return nil, nil
	}
	if p.take(quote) {
		return p.firstPhrase()
	}
	words := p.words(false)
	if len(words) == 1 {
		return words[0], nil
	}
	return &And{plain(), words}, nil
}

// words reads a word or a number, and what belongs to it: a second one, and then words only.
func (p *parser) words(quoted bool) []Node {
	var words []Node
	for {
		switch {
		case p.token.kind == word, p.token.kind == number && (len(words) < 2 || quoted):
			words = append(words, &Term{Attributes: plain(), Text: fold(unescape(p.token.text))})
		case p.token.kind == stopWord && len(words) >= 2 && quoted:
		default:
			p.parts += len(words)
			return words
		}
		p.advance()
	}
}

// firstPhrase reads what stands behind a quotation mark.
func (p *parser) firstPhrase() (Node, error) {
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
	phrase := &Phrase{Attributes: plain()}
	for _, w := range words {
		phrase.Terms = append(phrase.Terms, w.(*Term).Text)
	}
	return phrase, nil
}

// affix makes an Affix. Only tags keep capitals.
func (p *parser) affix(t token, tag bool) Node {
	text := unescape(t.text)
	if t.isParam {
		text = unescape(string(p.param(t.text)))
	}
	if !tag {
		text = fold(text)
	}
	return &Affix{Attributes: plain(), Text: text, Prefix: t.begin, Suffix: t.end}
}

// pattern makes a Pattern. Only tags keep capitals.
func (p *parser) pattern(t token, tag bool) Node {
	text := t.text
	if t.isParam {
		text = string(p.param(t.text))
	}
	if !tag {
		text = fold(text)
	}
	return &Wildcard{plain(), withoutBackslashes(text, func(byte) bool { return true })}
}

// fuzzy reads %word%, %%word%% or %%%word%%%.
func (p *parser) fuzzy() (Node, error) {
	distance := 0
	for distance < 3 && p.take(percent) {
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
	return &Fuzzy{plain(), text, distance, p.dialect == 1}, nil
}

// term passes over a single word or number, or a parameter, which it returns.
func (p *parser) term() (token, error) {
	t := p.token
	switch t.kind {
	case word, number, integer:
	case as, isMissing, exact:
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

// unescape takes away the backslashes in front of punctuation and spaces.
func unescape(s string) string {
	return withoutBackslashes(s, func(next byte) bool { return isPunctuation(next) || isSpace(next) })
}

// withoutBackslashes takes away those that escape the byte behind them, as far as that can be escaped.
func withoutBackslashes(s string, escapes func(next byte) bool) string {
	if strings.IndexByte(s, '\\') < 0 {
		return s
	}
	b := make([]byte, 0, len(s))
	for i := 0; i < len(s); i++ {
		if s[i] == '\\' && i+1 < len(s) && escapes(s[i+1]) {
			i++
		}
		b = append(b, s[i])
	}
	return string(b)
}

// fold returns a text in lower case, as indexes keep words.
func fold(s string) string { return analysis.LowerString(s) }
