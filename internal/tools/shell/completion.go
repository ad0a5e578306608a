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

// Command returns the entry of the command that words begin with, of a subcommand if they name one, nil if there is
// none.
func (h Help) Command(words []string) *Entry {
	var best *Entry
	for i := range h {
		e := &h[i]
		if e.Group != "" && len(e.Words) <= len(words) &&
			slices.EqualFunc(e.Words, words[:len(e.Words)], strings.EqualFold) &&
			(best == nil || len(e.Words) > len(best.Words)) {
			best = e
		}
	}
	return best
}

// Hint returns what may follow a line, which consists of words, "" if that is not known.
func (h Help) Hint(line string, words []string) string {
	e := h.Command(words)
	if e == nil {
		return ""
	}
	// Arguments that were typed are taken off the front, up to the first that may be left out.
	hint := e.Params
	for typed := len(words) - len(e.Words); typed > 0 && hint != "" && hint[0] != '['; hint = hint[1:] {
		if hint[0] == ' ' {
			typed--
		}
	}
	if hint != "" && !strings.HasSuffix(line, " ") {
		hint = " " + hint
	}
	return hint
}

// Ask runs a command for completion. Its error, or an error reply, means that nothing is offered.
type Ask func(args ...string) (resp.Value, error)

// Completions returns lines that begin with line, which consists of words, or of none if it ends within quotes: with
// the command, the option, or what ask finds completed: a parameter, a key, a path, a search index or its field.
func (h Help) Completions(line string, words []string, ask Ask) (lines []string) {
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
	if len(words) == 0 {
		return h.queriesLike(line, ask)
	}
	last := ""
	if !strings.HasSuffix(line, " ") {
		last, words = words[len(words)-1], words[:len(words)-1]
	}
	if !strings.HasSuffix(line, last) {
		return nil // in quotes
	}
	start = line[:len(line)-len(last)]
	if e := h.Command(words); e != nil {
		for _, token := range e.tokens {
			if last != "" && hasPrefixFold(token, last) {
				lines = append(lines, start+token)
			}
		}
	}
	if len(lines) > 0 {
		return lines
	}
	var names []string
	switch {
	case isParameterPosition(words):
		names = parametersLike(last, ask)
	case isKeyPosition(words):
		names = keysLike(last, ask)
	case isPathPosition(words):
		names = pathsLike(words[1], last, ask)
	case h.isIndexPosition(words):
		names = indexesLike(last, ask)
	case h.isFieldPosition(words, last):
		names = fieldsLike(words[1], last, ask)
	}
	for _, name := range names {
		lines = append(lines, start+name)
	}
	return lines
}

func hasPrefixFold(s, prefix string) bool {
	return len(s) >= len(prefix) && strings.EqualFold(s[:len(prefix)], prefix)
}

// isKeyPosition reports whether the argument behind words is a key.
func isKeyPosition(words []string) bool {
	if len(words) == 0 {
		return false
	}
	row := cmdtable.Lookup([]byte(words[0]))
	if row == nil {
		return false
	}
	if len(words) > 1 {
		if sub := row.LookupSub([]byte(words[1])); sub != nil {
			row = sub
		}
	}
	first, last, step := row.FirstLastStep()
	at := len(words)
	return first > 0 && at >= first && (last < 0 || at <= last) && (at-first)%step == 0
}

// isParameterPosition reports whether the argument behind words is the name of a configuration parameter.
func isParameterPosition(words []string) bool {
	return len(words) > 1 && strings.EqualFold(words[0], "config") &&
		(strings.EqualFold(words[1], "get") || strings.EqualFold(words[1], "set") && len(words)%2 == 0)
}

// parametersLike asks the server for configuration parameters that begin with prefix.
func parametersLike(prefix string, ask Ask) (names []string) {
	v, err := ask("CONFIG", "GET", escapeGlob(prefix)+"*")
	if err != nil {
		return nil
	}
	for name := range pairs(v) {
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}

// escapeGlob returns the pattern that matches s alone.
func escapeGlob(s string) string {
	return strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`).Replace(s)
}

// Looking for keys ends when so many are found, or before the user notices the wait. A step must not keep the server
// busy for long.
const (
	keysOffered = 50
	keysPerStep = 1000
	keysPeriod  = 300 * time.Millisecond
)

// keysLike asks the server for keys that begin with prefix, spelled so that they can be typed.
func keysLike(prefix string, ask Ask) (keys []string) {
	pattern, cursor := escapeGlob(prefix)+"*", "0"
	for start := time.Now(); ; {
		v, err := ask("SCAN", cursor, "MATCH", pattern, "COUNT", strconv.Itoa(keysPerStep))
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
		if cursor == "0" || len(keys) >= keysOffered || time.Since(start) > keysPeriod {
			break
		}
	}
	slices.Sort(keys)
	keys = slices.Compact(keys)
	return keys[:min(keysOffered, len(keys))]
}
