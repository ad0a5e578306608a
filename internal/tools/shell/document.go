package shell

import (
	"bytes"
	"encoding/json"
	"strings"
	"unicode"

	"vermilion/internal/net/resp"
)

// IsDocument reports whether the command in args replies with a JSON document.
func IsDocument(args []string) bool { return strings.EqualFold(args[0], "json.get") }

// maxUnindented is the length in bytes of the longest document that is printed on one line.
const maxUnindented = 100

// AppendDocument appends the JSON document v to dst, indented if it is long. ok is false if v is not a JSON document or
// contains control characters that could affect a terminal.
func AppendDocument(dst []byte, v *resp.Value) (_ []byte, ok bool) {
	isControl := func(r rune) bool { return unicode.IsControl(r) && r != '\n' }
	if v.Null || v.Type != resp.TypeBulk || strings.ContainsFunc(v.Str, isControl) || !json.Valid([]byte(v.Str)) {
		return dst, false
	}
	if len(v.Str) <= maxUnindented || strings.Contains(v.Str, "\n") {
		return append(append(dst, v.Str...), '\n'), true
	}
	text := bytes.NewBuffer(dst)
	err := json.Indent(text, []byte(v.Str), "", "  ")
	return append(text.Bytes(), '\n'), err == nil
}

// isPathPosition reports whether the argument that follows argv is a JSONPath.
func isPathPosition(argv []string) bool {
	return (len(argv) == 2 && hasPrefixFold(argv[0], "json.")) || (len(argv) > 2 && IsDocument(argv))
}

// completePaths returns the JSONPaths that begin with prefix and name an object member in the document stored at key.
// It omits members whose names require bracket notation.
func completePaths(key, prefix string, query QueryFunc) (paths []string) {
	at := strings.LastIndexByte(prefix, '.')
	if at < 0 {
		at = len(prefix)
	}
	parent, name := prefix[:at], strings.TrimPrefix(prefix[at:], ".")
	if parent == "" {
		parent = "$"
	}
	v, err := query("JSON.OBJKEYS", key, parent)
	if err != nil || v.IsError() || parent[0] != '$' {
		return nil
	}
	isOther := func(r rune) bool { return r != '_' && r != '-' && !unicode.IsLetter(r) && !unicode.IsDigit(r) }
	for _, object := range v.Elems {
		for _, member := range object.Elems {
			if strings.HasPrefix(member.Str, name) && member.Str != "" && !strings.ContainsFunc(member.Str, isOther) {
				paths = append(paths, parent+"."+member.Str)
			}
		}
	}
	return paths
}
