package labelindex

import (
	"errors"
	"slices"
	"strings"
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
// At least one expression must have a form of the first line.
func ParseFilter(expressions [][]byte) (Filter, error) {
	f := make(Filter, len(expressions))
	for i, text := range expressions {
		m, ok := parseMatcher(string(text))
		if !ok {
			return nil, errSyntax
		}
		f[i] = m
	}
	if !slices.ContainsFunc(f, matcher.isSelective) {
		return nil, errNotSelective
	}
	return f, nil
}

// operators lists the operators of filter expressions, each before those that it contains.
var operators = []string{"!=(", "!=", "=(", "="}

func parseMatcher(text string) (m matcher, ok bool) {
	i := slices.IndexFunc(operators, func(operator string) bool { return strings.Contains(text, operator) })
	if i < 0 {
		return m, false
	}
	operator := operators[i]
	// As in RedisTimeSeries, each character of the operator is a separator, and any third operand is ignored.
	name, rest := cutToken(text, operator)
	operand, _ := cutToken(rest, operator)
	m = matcher{name: name, negated: operator[0] == '!'}
	ok = name != ""
	switch {
	case strings.HasSuffix(operator, "("):
		values, valid := parseList(operand)
		m.values, ok = values, ok && valid
	case operand == "":
		m.anyValue, m.negated = true, !m.negated
	default:
		m.values = []string{operand}
	}
	return m, ok
}

// cutToken returns the first run of characters that are not separators, and the text after it.
func cutToken(text, separators string) (token, rest string) {
	text = strings.TrimLeft(text, separators)
	end := strings.IndexAny(text, separators)
	if end < 0 {
		return text, ""
	}
	return text[:end], text[end:]
}

// parseList parses a list of values that has lost its opening parenthesis.
func parseList(text string) (values []string, ok bool) {
	text, ok = strings.CutSuffix(text, ")")
	if !ok || text == "" {
		return nil, ok
	}
	for value := range strings.SplitSeq(text, ",") {
		if value == "" {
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
