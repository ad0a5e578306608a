package shell

import (
	"bytes"
	"encoding/json"
	"strings"
	"unicode"

	"vermilion/internal/net/resp"
)

// IsDocument reports whether a command's reply is a JSON document.
func IsDocument(args []string) bool { return strings.EqualFold(args[0], "json.get") }

// oneLine is how many bytes of a document are shown in one line.
const oneLine = 100

// AppendDocument appends a JSON document as people read it: in one line, or indented if it is long. ok is false if v is
// none, or could do something to a terminal.
func AppendDocument(dst []byte, v *resp.Value) (_ []byte, ok bool) {
	isControl := func(r rune) bool { return unicode.IsControl(r) && r != '\n' }
	if v.Null || v.Type != resp.TypeBulk || strings.ContainsFunc(v.Str, isControl) || !json.Valid([]byte(v.Str)) {
		return dst, false
	}
	if len(v.Str) <= oneLine || strings.Contains(v.Str, "\n") {
		return append(append(dst, v.Str...), '\n'), true
	}
	text := bytes.NewBuffer(dst)
	err := json.Indent(text, []byte(v.Str), "", "  ")
	return append(text.Bytes(), '\n'), err == nil
}

// isPathPosition reports whether the argument behind words is a path in the document at the key in front of it.
func isPathPosition(words []string) bool {
	return len(words) == 2 && hasPrefixFold(words[0], "json.") || len(words) > 2 && IsDocument(words)
}

// pathsLike asks the server for paths to members of a document that begin with prefix. Names that would need brackets
// are left out.
func pathsLike(key, prefix string, ask Ask) (paths []string) {
	at := strings.LastIndexByte(prefix, '.')
	if at < 0 {
		at = len(prefix)
	}
	parent, name := prefix[:at], strings.TrimPrefix(prefix[at:], ".")
	if parent == "" {
		parent = "$"
	}
	v, err := ask("JSON.OBJKEYS", key, parent)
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
