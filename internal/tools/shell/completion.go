package shell

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"vermilion/internal/base/words"
	"vermilion/internal/cmdtable"
	"vermilion/internal/net/resp"
)

// Command returns the help entry for the command or subcommand at the start of argv, or nil if none matches.
func (h Help) Command(argv []string) *Entry {
	var best *Entry
	for i := range h {
		e := &h[i]
		if e.Group != "" && len(e.Words) <= len(argv) &&
			slices.EqualFunc(e.Words, argv[:len(e.Words)], strings.EqualFold) &&
			(best == nil || len(e.Words) > len(best.Words)) {
			best = e
		}
	}
	return best
}

// Hint returns the syntax of the arguments that may follow the typed line, or "" for an unknown command. argv is the
// line split into arguments.
func (h Help) Hint(line string, argv []string) string {
	e := h.Command(argv)
	if e == nil {
		return ""
	}
	// Skip the arguments that are already typed, stopping at the first optional argument.
	hint := e.Params
	for typed := len(argv) - len(e.Words); typed > 0 && hint != "" && hint[0] != '['; hint = hint[1:] {
		if hint[0] == ' ' {
			typed--
		}
	}
	if hint != "" && !strings.HasSuffix(line, " ") {
		hint = " " + hint
	}
	return hint
}

// QueryFunc runs a command on the server to look up completions. An error or an error reply yields no completions.
type QueryFunc func(args ...string) (resp.Value, error)

// Completions returns the possible completions of the typed line, each as a whole line. argv is the line split into
// arguments, or empty if the line ends inside quotes. Command names and options come from h. Configuration parameters,
// keys, JSON paths, search indexes and index fields are looked up by calling query.
func (h Help) Completions(line string, argv []string, query QueryFunc) (lines []string) {
	topic, isHelp := strings.CutPrefix(strings.ToLower(line), "help ")
	start := line[:len(line)-len(topic)]
	if !isHelp {
		topic, start = line, ""
	}
	for i := range h {
		e := &h[i]
		if (isHelp || e.Group != "") && hasPrefixFold(e.Name, strings.TrimLeft(topic, " ")) {
			lines = append(lines, start+e.Name)
		}
	}
	if len(lines) > 0 || isHelp {
		return lines
	}
	if len(argv) == 0 {
		return h.completeQuotedQuery(line, query)
	}
	partial := ""
	if !strings.HasSuffix(line, " ") {
		partial, argv = argv[len(argv)-1], argv[:len(argv)-1]
	}
	if !strings.HasSuffix(line, partial) {
		return nil // the last word is quoted
	}
	start = line[:len(line)-len(partial)]
	if e := h.Command(argv); e != nil {
		for _, token := range e.tokens {
			if partial != "" && hasPrefixFold(token, partial) {
				lines = append(lines, start+token)
			}
		}
	}
	if len(lines) > 0 {
		return lines
	}
	var names []string
	switch {
	case isParameterPosition(argv):
		names = completeParameters(partial, query)
	case isKeyPosition(argv):
		names = completeKeys(partial, query)
	case isPathPosition(argv):
		names = completePaths(argv[1], partial, query)
	case h.isIndexPosition(argv):
		names = completeIndexes(partial, query)
	case h.isFieldPosition(argv, partial):
		names = completeFields(argv[1], partial, query)
	}
	for _, name := range names {
		lines = append(lines, start+name)
	}
	return lines
}

func hasPrefixFold(s, prefix string) bool {
	return len(s) >= len(prefix) && strings.EqualFold(s[:len(prefix)], prefix)
}

// isKeyPosition reports whether the argument that follows argv is a key.
func isKeyPosition(argv []string) bool {
	if len(argv) == 0 {
		return false
	}
	row := cmdtable.Lookup([]byte(argv[0]))
	if row == nil {
		return false
	}
	if len(argv) > 1 {
		if sub := row.LookupSub([]byte(argv[1])); sub != nil {
			row = sub
		}
	}
	first, last, step := row.FirstLastStep()
	at := len(argv)
	return first > 0 && at >= first && (last < 0 || at <= last) && (at-first)%step == 0
}

// isParameterPosition reports whether the argument that follows argv is the name of a configuration parameter.
func isParameterPosition(argv []string) bool {
	return len(argv) > 1 && strings.EqualFold(argv[0], "config") &&
		(strings.EqualFold(argv[1], "get") || (strings.EqualFold(argv[1], "set") && len(argv)%2 == 0))
}

// completeParameters returns the server's configuration parameters that begin with prefix.
func completeParameters(prefix string, query QueryFunc) (names []string) {
	v, err := query("CONFIG", "GET", escapeGlob(prefix)+"*")
	if err != nil {
		return nil
	}
	for name := range pairs(v) {
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}

// escapeGlob returns a glob pattern that matches only s.
func escapeGlob(s string) string {
	return strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`).Replace(s)
}

// Key completion stops scanning after maxKeyCompletions keys or after keyScanTimeout, so that the user notices no
// delay. keyScanCount is the COUNT argument, which limits how long each SCAN blocks the server.
const (
	maxKeyCompletions = 50
	keyScanCount      = 1000
	keyScanTimeout    = 300 * time.Millisecond
)

// completeKeys returns keys that begin with prefix, quoted where the command line requires it.
func completeKeys(prefix string, query QueryFunc) (keys []string) {
	pattern, cursor := escapeGlob(prefix)+"*", "0"
	for start := time.Now(); ; {
		v, err := query("SCAN", cursor, "MATCH", pattern, "COUNT", strconv.Itoa(keyScanCount))
		if err != nil || v.Type != resp.TypeArray || len(v.Elems) != 2 {
			return nil
		}
		for _, key := range v.Elems[1].Elems {
			name := key.Str
			quoted := string(words.AppendQuoted(nil, name))
			if name == "" || quoted[1:len(quoted)-1] != name || strings.ContainsAny(name, " '") {
				name = quoted
			}
			keys = append(keys, name)
		}
		cursor = v.Elems[0].Str
		if cursor == "0" || len(keys) >= maxKeyCompletions || time.Since(start) > keyScanTimeout {
			break
		}
	}
	slices.Sort(keys)
	keys = slices.Compact(keys)
	return keys[:min(maxKeyCompletions, len(keys))]
}
