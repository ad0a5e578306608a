package textfile

import (
	"fmt"
	"io"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Hint returns a remark to append to the error about a text, if the text has a character that looks like a space or
// like nothing, and is not ASCII. Otherwise it returns "".
func Hint(text string) string {
	for _, r := range text {
		if name := nameIfInvisible(r); name != "" && r >= utf8.RuneSelf {
			return " (the text has " + name + ")"
		}
	}
	return ""
}

// MarkHint is like Hint for a command's argument, which is not decoded. It remarks only on a byte order mark.
func MarkHint[Text string | []byte](text Text) string {
	head := string(text[:min(len(text), len("\ufeff"))])
	if decoded, _ := io.ReadAll(NewReader(strings.NewReader(head))); string(decoded) == head {
		return ""
	}
	return " (the text begins with a byte order mark; save it as UTF-8 without one)"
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
