package process

import "strings"

// ExpandTitle expands a proc-title-template. It replaces {name} with lookup(name) and {{ with one brace, and trims
// surrounding spaces. ok is false if a brace is unclosed or lookup returns false.
func ExpandTitle(template string, lookup func(name string) (string, bool)) (title string, ok bool) {
	var b strings.Builder
	for {
		text, rest, found := strings.Cut(template, "{")
		b.WriteString(text)
		if !found {
			return strings.Trim(b.String(), " "), true
		}
		if strings.HasPrefix(rest, "{") {
			b.WriteByte('{')
			template = rest[1:]
			continue
		}
		name, after, closed := strings.Cut(rest, "}")
		if !closed {
			return "", false
		}
		v, known := lookup(name)
		if !known {
			return "", false
		}
		b.WriteString(v)
		template = after
	}
}
