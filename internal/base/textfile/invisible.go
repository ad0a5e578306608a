package textfile

import (
	"fmt"
	"io"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Hint returns a remark to append to the error about a text, if the text has a character that word processors and web
// pages put in place of a space or a quote, or that looks like nothing. Otherwise it returns "".
func Hint[Text string | []byte](text Text) string {
	head := string(text[:min(len(text), len("\ufeff"))])
	if decoded, _ := io.ReadAll(NewReader(strings.NewReader(head))); string(decoded) != head {
		return " (the text begins with a byte order mark; save it as UTF-8 without one)"
	}
	for _, r := range string(text) {
		if r < utf8.RuneSelf {
			continue
		}
		if r >= '\u2018' && r <= '\u201f' {
			return fmt.Sprintf(" (the text has the curly quote %U)", r)
		}
		if name := nameIfInvisible(r); name != "" {
			return " (the text has " + name + ")"
		}
	}
	return ""
}

// LineHint is like Hint for a line of a configuration or ACL file. It also remarks on a comment after the words.
func LineHint(line string) string {
	for _, word := range strings.Fields(line) {
		// A password's hash begins with # too.
		if word == "#" || (word[0] == '#' && strings.Trim(word[1:], "0123456789abcdefABCDEF") != "") {
			return Hint(line) + " (a comment needs a line of its own)"
		}
	}
	return Hint(line)
}

// Warning returns a warning if a valid line of a configuration or ACL file has a character that Hint names, and
// otherwise "". That is no error, because a password or a pattern may really contain the character.
func Warning(line, place string) string {
	hint := Hint(line)
	if hint == "" || strings.HasPrefix(strings.TrimLeft(line, blanks), "#") {
		return ""
	}
	return "WARNING: in " + place + ", a character that looks like a space or a quote is part of a word" + hint + "."
}

// InvisibleAtEnds names the first or last character of text if it cannot be seen, and otherwise returns "".
func InvisibleAtEnds(text string) string {
	first, _ := utf8.DecodeRuneInString(text)
	if name := nameIfInvisible(first); name != "" {
		return name
	}
	last, _ := utf8.DecodeLastRuneInString(text)
	return nameIfInvisible(last)
}

func nameIfInvisible(r rune) string {
	switch {
	case r == '\n' || r == '\r':
		return "a line end"
	case r == ' ' || r == '\t':
		return "white space"
	case r == '\ufeff':
		return "a byte order mark"
	case r == '\u00a0':
		return "a no-break space"
	case unicode.IsSpace(r) || unicode.Is(unicode.Cf, r):
		return fmt.Sprintf("the invisible character %U", r)
	}
	return ""
}
