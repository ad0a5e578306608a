package metrics

import (
	"strconv"
	"strings"
	"unicode/utf8"
)

// Kind is how a metric behaves.
type Kind string

// The kinds.
const (
	Gauge     Kind = "gauge"
	Counter   Kind = "counter"
	Summary   Kind = "summary"
	Histogram Kind = "histogram"
)

// Set is the metrics of one scrape. The format wants all values of a metric together, in whatever order they come.
type Set struct {
	list   []*metric // in the order of their first values
	byName map[string]*metric
}

type metric struct {
	name string
	kind Kind
	text []byte // its lines
}

// NewSet returns an empty set.
func NewSet() *Set { return &Set{byName: map[string]*metric{}} }

// Add adds a value, a number in decimal, to a metric. labels are pairs of name and value.
func (s *Set) Add(name string, kind Kind, value string, labels ...string) {
	s.add(name, "", kind, value, labels)
}

// add is Add for the parts of a summary or a histogram, whose names have a suffix.
func (s *Set) add(name, suffix string, kind Kind, value string, labels []string) {
	m := s.byName[name]
	if m == nil {
		m = &metric{name: name, kind: kind}
		s.list = append(s.list, m)
		s.byName[name] = m
	}
	b := append(append(m.text, name...), suffix...)
	for i := 0; i < len(labels); i += 2 {
		b = append(b, "{,"[min(i, 1)])
		b = append(append(append(b, labels[i]...), `="`...), labelText(labels[i+1])...)
		b = append(b, '"')
	}
	if len(labels) != 0 {
		b = append(b, '}')
	}
	m.text = append(append(append(b, ' '), value...), '\n')
}

// labelText is a label's value as the format wants it. One that is not UTF-8 would have the whole scrape refused, and
// clients choose some of them: the first word of an error in a script is a label.
func labelText(value string) string {
	if !utf8.ValidString(value) {
		value = strings.Trim(strconv.Quote(value), `"`)
	}
	return labelEscapes.Replace(value)
}

var labelEscapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`)

// Text is the set in Prometheus's text format, version 0.0.4.
func (s *Set) Text() []byte {
	var b []byte
	for _, m := range s.list {
		b = append(append(append(b, "# TYPE "...), m.name...), ' ')
		b = append(append(b, m.kind...), '\n')
		b = append(b, m.text...)
	}
	return b
}
