package benchmark

import (
	"slices"
	"strconv"
	"strings"

	"vermilion/internal/base/textfile"
	"vermilion/internal/base/words"
)

// parseMix parses a WEIGHT:COMMAND argument of --mix. COMMAND is either the name of a built-in test or a command line.
func parseMix(text string, tests []test) (command, error) {
	weightText, line, found := strings.Cut(text, ":")
	weight, err := strconv.Atoi(weightText)
	if !found || err != nil || weight < 1 || weight > 1_000_000 {
		return command{}, messagef("Invalid value \"%s\" of --mix: expected WEIGHT:COMMAND, such as 9:get", text)
	}
	for _, t := range tests {
		if !t.inline && !t.isSetup() && slices.Contains(t.names, strings.ToLower(line)) {
			return command{args: t.args, label: t.title, weight: weight}, nil
		}
	}
	words, ok := words.Strings(line)
	if !ok || len(words) == 0 {
		return command{}, messagef("Invalid value \"%s\" of --mix: the command cannot be split into words%s", text,
			textfile.Hint(text))
	}
	c := command{label: line, weight: weight}
	for _, w := range words {
		c.args = append(c.args, string(w))
	}
	return c, nil
}

// isSetup reports whether the test only prepares data for other tests.
func (t *test) isSetup() bool { return strings.Contains(t.title, "(needed") }
