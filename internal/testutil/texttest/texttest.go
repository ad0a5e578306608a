// Package texttest checks that a program reads a text file in the forms in which editors and shells save it.
package texttest

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"
)

// A Form is one way to save a text.
type Form struct {
	Name, Data string
	Cause      string // what the error must say; "" if the form must be read like the text itself
}

// Forms returns the forms of a text, which must end with a line end.
func Forms(text string) []Form {
	crlf := strings.ReplaceAll(text, "\n", "\r\n")
	return []Form{
		{"byte order mark", "\ufeff" + text, ""},
		{"UTF-16LE", encode("\ufeff"+crlf, binary.LittleEndian), ""},
		{"UTF-16BE", encode("\ufeff"+text, binary.BigEndian), ""},
		{"CRLF", crlf, ""},
		{"stray spaces", "  " + strings.ReplaceAll(text, "\n", " \t\n  "), ""},
		{"blank lines", "\n" + strings.ReplaceAll(text, "\n", "\n\n"), ""},
		{"no final line end", strings.TrimSuffix(text, "\n"), ""},
		{"UTF-16 without a mark", encode(text, binary.LittleEndian), "line 1 has a NUL byte"},
		{"appended UTF-16", "\n" + encode(crlf, binary.LittleEndian), "line 2 has a NUL byte"},
		{"CR", strings.ReplaceAll(text+text, "\n", "\r"), "line 1 has a carriage return"},
		{"joined files", "\n\n\ufeff" + text, "line 3 begins with a stray byte order mark"},
	}
}

func encode(text string, order binary.AppendByteOrder) string {
	var data []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		data = order.AppendUint16(data, unit)
	}
	return string(data)
}

// Check calls read with a file in each form of text, and with a directory. It must return want, or an error with the
// path and the cause.
func Check(t *testing.T, text, want string, read func(path string) (string, error)) {
	t.Helper()
	check(t, append(Forms(text), Form{"clean", text, ""}), want, read)
}

// CheckSecret is like Check for the file of a secret, which read must return.
func CheckSecret(t *testing.T, secret string, read func(path string) (string, error)) {
	t.Helper()
	forms := Forms(secret + "\n")
	for i := range forms {
		if forms[i].Name == "stray spaces" {
			forms[i].Cause = "begins or ends with white space"
		}
	}
	check(t, append(forms, Form{"clean", secret + "\n", ""}, Form{"empty", "", "is empty"},
		Form{"only a line end", "\r\n", "is empty"}, Form{"two lines", "a\nb\n", "several lines"}), secret, read)
}

func check(t *testing.T, forms []Form, want string, read func(path string) (string, error)) {
	t.Helper()
	dir := t.TempDir()
	for _, form := range append(forms, Form{"directory", "", "s a directory"}) {
		path := dir
		if form.Name != "directory" {
			path = filepath.Join(dir, "saved")
			if err := os.WriteFile(path, []byte(form.Data), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		got, err := read(path)
		switch {
		case form.Cause == "":
			if err != nil || got != want {
				t.Errorf("%s: got %q, %v; want %q", form.Name, got, err, want)
			}
		case err == nil || !strings.Contains(err.Error(), form.Cause) || !strings.Contains(err.Error(), path):
			t.Errorf("%s: got %q, %v; want an error with the path and %q", form.Name, got, err, form.Cause)
		}
	}
}
