package config

import (
	"fmt"
	"strings"

	"vermilion/internal/base/fsys"
	"vermilion/internal/base/textfile"
)

// A source is the text of one file, of standard input or of the command line. Sources are never concatenated, because
// a last line without a line end would run into the next source's first line.
type source struct{ name, text string }

// The names of the sources that are not files.
const (
	stdinSource       = "standard input"
	commandLineSource = "the command line"
)

// A place is where a setting comes from.
type place struct {
	source string
	line   int // 1-based
}

func (p place) String() string {
	if p.source == commandLineSource {
		return p.source
	}
	return fmt.Sprintf("line %d of %s", p.line, p.source)
}

// DefaultUserPlace says where the configuration declares the default user, if it does.
func (c *Config) DefaultUserPlace() string { return c.userAt.String() }

// readConfig reads a file, or all files that match a pattern. A pattern without matches is not an error.
func (c *Config) readConfig(path string) (sources []source, err error) {
	paths := []string{path}
	if strings.ContainsAny(path, "*?[") {
		paths = expandPattern(c.FS(), c.Resolve(path))
	}
	for _, p := range paths {
		text, err := c.ReadText(p)
		if err != nil {
			return nil, &OpenError{p, err}
		}
		sources = append(sources, source{p, text})
	}
	return sources, nil
}

// ReadText returns the text of a configuration file or an ACL file.
func (c *Config) ReadText(path string) (string, error) {
	return decode(fsys.ReadFile(c.FS(), c.Resolve(path)))
}

// decode returns the text in the result of a read.
func decode(data []byte, err error) (string, error) {
	if err != nil {
		return "", err
	}
	return textfile.Decode(data)
}
