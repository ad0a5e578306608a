package crossfeature

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// The clients that send steps.
const (
	admin      = "admin"      // unrestricted; RESP2
	tracker    = "tracker"    // unrestricted; RESP3, usually with tracking
	restricted = "restricted" // may use only the keys "k:*" of database 0
)

// The modes in which a command is sent.
const (
	direct      = "direct"
	transaction = "multi"    // twice between MULTI and EXEC
	script      = "script"   // through redis.pcall
	detached    = "detached" // on a new connection that stays open, without waiting for the reply
	outOfMemory = "oom"      // while the server is above maxmemory
)

// A step is one command of a sequence.
type step struct {
	client string
	mode   string
	argv   []string
}

// String returns the step as a line of a script: the client, the mode and the arguments, quoted where necessary.
func (s step) String() string {
	words := []string{s.client, s.mode}
	for _, arg := range s.argv {
		quoted := strconv.QuoteToASCII(arg)
		if arg == "" || strings.Contains(arg, " ") || len(quoted) != len(arg)+2 {
			arg = quoted
		}
		words = append(words, arg)
	}
	return strings.Join(words, " ")
}

func formatScript(steps []step) string {
	var text strings.Builder
	for _, s := range steps {
		fmt.Fprintln(&text, s)
	}
	return text.String()
}

// parseScript parses the output of formatScript. Empty lines and lines that begin with # are ignored.
func parseScript(text string) ([]step, error) {
	var steps []step
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		words, err := splitWords(line)
		if err != nil {
			return nil, fmt.Errorf("line %q: %w", line, err)
		}
		clients := []string{admin, tracker, restricted}
		modes := []string{direct, transaction, script, detached, outOfMemory}
		if len(words) < 3 || !slices.Contains(clients, words[0]) || !slices.Contains(modes, words[1]) {
			return nil, fmt.Errorf("line %q: want a client, a mode and a command", line)
		}
		steps = append(steps, step{words[0], words[1], words[2:]})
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

// createsShortLivedIndex reports whether the step has the option TEMPORARY, with a time that a test can reach.
func (s step) createsShortLivedIndex() bool {
	i := slices.Index(s.argv, "TEMPORARY")
	if i < 0 || i+1 == len(s.argv) {
		return false
	}
	seconds, err := strconv.Atoi(s.argv[i+1])
	return err == nil && seconds < 3600
}

// keys returns the names of the keys in the step.
func (s step) keys() []string {
	keys := slices.DeleteFunc(slices.Clone(s.argv), func(arg string) bool { return !strings.HasPrefix(arg, "k:") })
	slices.Sort(keys)
	return slices.Compact(keys)
}

// inMode returns the commands that send the step's command in its mode.
func (s step) inMode() [][]string {
	switch s.mode {
	case transaction:
		return [][]string{{"MULTI"}, s.argv, s.argv, {"EXEC"}}
	case script:
		return [][]string{append([]string{"EVAL", "return redis.pcall(unpack(ARGV))", "0"}, s.argv...)}
	}
	return [][]string{s.argv}
}
