package benchmark

import (
	"slices"
	"strconv"
	"strings"

	"vermilion/internal/base/words"
)

// parseMix reads one WEIGHT:COMMAND of a mixed load. The command is the name of a test, which stands for the
// test's command line, or a command line of its own.
func parseMix(text string, tests []test) (command, error) {
	share, line, found := strings.Cut(text, ":")
	weight, err := strconv.Atoi(share)
	if !found || err != nil || weight < 1 || weight > 1_000_000 {
		return command{}, sayf("Invalid value \"%s\" of --mix: WEIGHT:COMMAND is needed, like 9:get", text)
	}
	for _, t := range tests {
		if !t.inline && !t.setup() && slices.Contains(t.names, strings.ToLower(line)) {
			return command{args: t.args, kind: t.title, weight: weight}, nil
		}
	}
	words, ok := words.Strings(line)
	if !ok || len(words) == 0 {
		return command{}, sayf("Invalid value \"%s\" of --mix: the command cannot be split into words", text)
	}
	c := command{kind: line, weight: weight}
	for _, w := range words {
		c.args = append(c.args, string(w))
	}
	return c, nil
}

// setup reports whether the test only makes the data for others.
func (t *test) setup() bool { return strings.Contains(t.title, "(needed") }
