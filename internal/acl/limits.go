package acl

import (
	"math"
	"strconv"
	"strings"

	"vermilion/internal/base/num"
)

// Limits restrict what all connections of a user may take of one server. A value of 0 means no limit.
type Limits struct {
	Connections int64
	CPUPercent  int64 // of one core
}

// The names of the rules for limits, which have the form name=number.
const (
	maxConnections = "max-connections"
	maxCPUPercent  = "max-cpu-percent"
)

const errLimit RuleError = "A limit must be an integer from 0 to 2147483647"

// All yields the name and value of each limit that is set.
func (l Limits) All(yield func(name string, value int64) bool) {
	if l.Connections != 0 && !yield(maxConnections, l.Connections) {
		return
	}
	if l.CPUPercent != 0 {
		yield(maxCPUPercent, l.CPUPercent)
	}
}

// appendRules appends the rules that recreate the limits.
func (l Limits) appendRules(rules []string) []string {
	for name, value := range l.All {
		rules = append(rules, name+"="+strconv.FormatInt(value, 10))
	}
	return rules
}

// apply applies a rule, which is in lower case.
func (l *Limits) apply(rule string) error {
	name, text, _ := strings.Cut(rule, "=")
	limit := map[string]*int64{maxConnections: &l.Connections, maxCPUPercent: &l.CPUPercent}[name]
	if limit == nil {
		return ErrSyntax
	}
	n, ok := num.ParseInt([]byte(text))
	if !ok || n < 0 || n > math.MaxInt32 {
		return errLimit
	}
	*limit = n
	return nil
}
