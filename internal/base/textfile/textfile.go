// Package textfile reads the text files that people write: configurations, keys, scripts, commands and secrets. All
// programs use it, so that they accept the same files.
//
// A byte order mark is skipped, and UTF-16 that begins with one is converted to UTF-8. All other bytes are left as they
// are, including the CR of a CRLF. A line that a parser would silently cut short or misread is an error.
package textfile

import (
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// blanks are the characters that may surround the content of a line.
const blanks = " \t\r\n"

// NewReader returns a reader of the text in r. It returns nothing until r has yielded three bytes or has ended. The
// caller should pass each line to CheckLine.
func NewReader(r io.Reader) io.Reader {
	return transform.NewReader(r, unicode.BOMOverride(transform.Nop))
}

// A LineError reports a line that is not text.
type LineError struct {
	Line  int // 1-based
	Cause string
}

func (e *LineError) Error() string { return fmt.Sprintf("line %d %s", e.Line, e.Cause) }

// CheckLine returns a *LineError if a line is not text. The line may include its line end.
func CheckLine(line string, number int) error {
	switch line = strings.Trim(line, blanks); {
	case strings.Contains(line, "\x00"):
		return &LineError{number, "has a NUL byte, as in binary data or appended UTF-16; save the file as UTF-8"}
	case strings.Contains(line, "\r"):
		return &LineError{number, "has a carriage return (CR) without a line feed; end the lines with LF or CRLF"}
	case strings.HasPrefix(line, "\ufeff"):
		return &LineError{number, "begins with a stray byte order mark, as where files were joined; remove it"}
	}
	return nil
}

// Decode returns the text in the contents of a file. Any error is a *LineError.
func Decode(data []byte) (string, error) {
	decoded, _ := io.ReadAll(NewReader(bytes.NewReader(data))) // invalid UTF-16 is replaced, and is no error
	text, number := string(decoded), 0
	for line := range strings.Lines(text) {
		number++
		if err := CheckLine(line, number); err != nil {
			return "", err
		}
	}
	return text, nil
}

// Read returns the text of a file. Any error is an *fs.PathError.
func Read(path string) (string, error) { return read(path, Decode) }

// ReadTrimmed is like Read, but removes the spaces and tabs around each line, and ends each with LF. It is for formats
// whose parsers skip or refuse a line with such spaces.
func ReadTrimmed(path string) (string, error) {
	text, err := Read(path)
	var trimmed strings.Builder
	for line := range strings.Lines(text) {
		trimmed.WriteString(strings.Trim(line, blanks) + "\n")
	}
	return trimmed.String(), err
}

func read(path string, decode func([]byte) (string, error)) (string, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	text, err := decode(data)
	if err != nil {
		return "", &fs.PathError{Op: "read", Path: path, Err: err}
	}
	return text, nil
}
