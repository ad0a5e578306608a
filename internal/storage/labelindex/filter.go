package labelindex

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"vermilion/internal/base/textfile"
)

// Filter is a conjunction of matchers.
type Filter []matcher

// matcher is a condition on one label. It holds if the series has the label with one of the values.
type matcher struct {
	name     string
	values   []string // sorted, without duplicates
	anyValue bool     // the label may have any value
	negated  bool
}

// The texts of the errors of ParseFilter match RedisTimeSeries.
var (
	errSyntax       = errors.New("failed parsing labels")
	errNotSelective = errors.New("please provide at least one matcher")
)

// ParseFilter parses the filter expressions of TS.MRANGE and its relatives:
//
//	name=value     name=(a,b)     the label has the value, or one of the values
//	name!=value    name!=(a,b)    the opposite
//	name=                         the series does not have the label
//	name!=                        the series has the label
//
// At least one expression must have a form of the first line. The name ends at the first operator, so a name that
// contains =, ends with ! or begins with " is written in double quotes, inside which \ escapes the next byte.
func ParseFilter(expressions [][]byte) (Filter, error) {
	f := make(Filter, len(expressions))
	for i, text := range expressions {
		m, ok := parseMatcher(string(text))
		if !ok {
			return nil, fmt.Errorf("%w%s", errSyntax, textfile.Hint(text))
		}
		f[i] = m
	}
	if !slices.ContainsFunc(f, matcher.isSelective) {
		return nil, errNotSelective
	}
	return f, nil
}

func parseMatcher(text string) (m matcher, ok bool) {
	m.name, text = cutName(text)
	text, m.negated = strings.CutPrefix(text, "!")
	operand, ok := strings.CutPrefix(text, "=")
	if !ok || m.name == "" {
		return m, false
	}
	switch list, isList := strings.CutPrefix(operand, "("); {
	case isList:
		m.values, ok = parseList(list)
	case operand == "":
		m.anyValue, m.negated = true, !m.negated
	default:
		m.values = []string{operand}
	}
	return m, ok
}

// cutName returns the name at the start of an expression, and the text after it. The name is "" if there is none.
func cutName(text string) (name, rest string) {
	if !strings.HasPrefix(text, `"`) {
		name, _, _ = strings.Cut(text, "=")
		name = strings.TrimSuffix(name, "!")
		return name, text[len(name):]
	}
	var unquoted []byte
	for i := 1; i < len(text); i++ {
		if text[i] == '"' {
			return string(unquoted), text[i+1:]
		}
		if text[i] == '\\' && i+1 < len(text) {
			i++
		}
		unquoted = append(unquoted, text[i])
	}
	return "", ""
}

// parseList parses a list of values that has lost its opening parenthesis.
func parseList(text string) (values []string, ok bool) {
	text, ok = strings.CutSuffix(text, ")")
	if !ok || text == "" {
		return nil, ok
	}
	for value := range strings.SplitSeq(text, ",") {
		if value == "" || strings.ContainsAny(value, "()") { // no label has such a value
			return nil, false
		}
		values = append(values, value)
	}
	slices.Sort(values)
	return slices.Compact(values), true
}

// isSelective reports whether the posting lists of m's values contain all series that satisfy m.
func (m matcher) isSelective() bool { return !m.negated && !m.anyValue }

// matches reports whether the series satisfies all matchers.
func (f Filter) matches(s *series) bool {
	for i := range f {
		if f[i].findsLabel(s) == f[i].negated {
			return false
		}
	}
	return true
}

func (m *matcher) findsLabel(s *series) bool {
	for _, member := range s.memberships {
		l := member.list.label
		if l.name != m.name {
			continue
		}
		if _, listed := slices.BinarySearch(m.values, l.value); listed || m.anyValue {
			return true
		}
	}
	return false
}
