package commandgen

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// The clients that send steps.
const (
	Admin      = "admin"      // unrestricted; RESP2
	Tracker    = "tracker"    // unrestricted; RESP3, usually with tracking
	Restricted = "restricted" // may use only the keys "k:*" of database 0
)

// The modes in which a command is sent.
const (
	Direct      = "direct"
	Transaction = "multi"    // twice between MULTI and EXEC
	Script      = "script"   // through redis.pcall
	Detached    = "detached" // on a new connection that stays open, without waiting for the reply
	OutOfMemory = "oom"      // while the server is above maxmemory
)

// A Step is one command of a sequence.
type Step struct {
	Client string
	Mode   string
	Argv   []string
}

// String returns the step as a line of a script: the client, the mode and the arguments, quoted where necessary.
func (s Step) String() string {
	words := []string{s.Client, s.Mode}
	for _, arg := range s.Argv {
		quoted := strconv.QuoteToASCII(arg)
		if arg == "" || strings.Contains(arg, " ") || len(quoted) != len(arg)+2 {
			arg = quoted
		}
		words = append(words, arg)
	}
	return strings.Join(words, " ")
}

// FormatScript returns the steps as text, one on each line.
func FormatScript(steps []Step) string {
	var text strings.Builder
	for _, s := range steps {
		fmt.Fprintln(&text, s)
	}
	return text.String()
}

// ParseScript parses the output of FormatScript. Empty lines and lines that begin with # are ignored.
func ParseScript(text string) ([]Step, error) {
	var steps []Step
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		words, err := splitWords(line)
		if err != nil {
			return nil, fmt.Errorf("line %q: %w", line, err)
		}
		clients := []string{Admin, Tracker, Restricted}
		modes := []string{Direct, Transaction, Script, Detached, OutOfMemory}
		if len(words) < 3 || !slices.Contains(clients, words[0]) || !slices.Contains(modes, words[1]) {
			return nil, fmt.Errorf("line %q: want a client, a mode and a command", line)
		}
		steps = append(steps, Step{words[0], words[1], words[2:]})
	}
	return steps, nil
}

// splitWords splits a line at spaces. A word may be a Go string literal.
func splitWords(line string) ([]string, error) {
	var words []string
	for line != "" {
		word, rest, _ := strings.Cut(line, " ")
		if line[0] == '"' {
			quoted, err := strconv.QuotedPrefix(line)
			if err != nil {
				return nil, err
			}
			word, _ = strconv.Unquote(quoted) // already validated by QuotedPrefix
			rest = line[len(quoted):]
		}
		words = append(words, word)
		line = strings.TrimLeft(rest, " ")
	}
	return words, nil
}

// CreatesShortLivedIndex reports whether the step has the option TEMPORARY, with a time that a test can reach.
func (s Step) CreatesShortLivedIndex() bool {
	i := slices.Index(s.Argv, "TEMPORARY")
	if i < 0 || i+1 == len(s.Argv) {
		return false
	}
	seconds, err := strconv.Atoi(s.Argv[i+1])
	return err == nil && seconds < 3600
}

// Keys returns the names of the keys in the step.
func (s Step) Keys() []string {
	keys := slices.DeleteFunc(slices.Clone(s.Argv), func(arg string) bool { return !strings.HasPrefix(arg, "k:") })
	slices.Sort(keys)
	return slices.Compact(keys)
}

// InMode returns the commands that send the step's command in its mode.
func (s Step) InMode() [][]string {
	switch s.Mode {
	case Transaction:
		return [][]string{{"MULTI"}, s.Argv, s.Argv, {"EXEC"}}
	case Script:
		return [][]string{append([]string{"EVAL", "return redis.pcall(unpack(ARGV))", "0"}, s.Argv...)}
	}
	return [][]string{s.Argv}
}
