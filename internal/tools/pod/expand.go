package pod

import (
	"errors"
	"fmt"
	"os"
	"regexp"

	"vermilion/internal/base/textfile"
	"vermilion/internal/base/words"
	"vermilion/internal/tools/cmdline"
)

// variable matches ${NAME}, and the ">" before it that adds a password to a user.
var variable = regexp.MustCompile(`(>?)\$\{(\w+)\}`)

// expand copies a configuration file, and replaces its variables.
func expand(p *pod, args []string) error {
	if len(args) != 2 {
		return cmdline.Usage(errors.New("expand needs the file to read and the file to write"))
	}
	text, err := p.readExpanded(args[0])
	if err != nil {
		return err
	}
	return os.WriteFile(args[1], text, 0o600)
}

// readExpanded reads a configuration file, and replaces each variable with a quoted word. The passwords thus reach the
// server whatever characters they have, without being in a ConfigMap or on a command line.
func (p *pod) readExpanded(path string) ([]byte, error) {
	original, err := textfile.Read(path)
	if err != nil {
		return nil, err
	}
	text := variable.ReplaceAllFunc([]byte(original), func(match []byte) []byte {
		parts := variable.FindSubmatch(match)
		value := p.valueOf(string(parts[2]))
		if value == "" { // an empty requirepass would turn authentication off
			err = fmt.Errorf("expanding %s: the variable %s is empty", path, parts[2])
		}
		return words.AppendQuoted(nil, string(parts[1])+value)
	})
	return text, err
}

// valueOf returns the value of a variable, which is one of derivedVariables or else from the environment.
func (p *pod) valueOf(name string) string {
	if user, ok := derivedVariables[name]; ok {
		return p.derivedPassword(user)
	}
	return os.Getenv(name)
}
