package metrics

import (
	"strconv"
	"strings"
	"unicode/utf8"
)

// Kind is a Prometheus metric type.
type Kind string

// Prometheus metric types.
const (
	Gauge     Kind = "gauge"
	Counter   Kind = "counter"
	Summary   Kind = "summary"
	Histogram Kind = "histogram"
)

// Set collects the samples of one scrape and groups them by metric, as the format requires.
type Set struct {
	list   []*metric // in order of first appearance
	byName map[string]*metric
}

type metric struct {
	name string
	kind Kind
	text []byte // the formatted samples
}

// NewSet returns an empty set.
func NewSet() *Set { return &Set{byName: map[string]*metric{}} }

// Add adds a sample to a metric. value is a decimal number, and labels alternates names and values.
func (s *Set) Add(name string, kind Kind, value string, labels ...string) {
	s.add(name, "", kind, value, labels)
}

// add is like Add, but appends a suffix to the sample name, as summaries and histograms require.
func (s *Set) add(name, suffix string, kind Kind, value string, labels []string) {
	m := s.byName[name]
	if m == nil {
		m = &metric{name: name, kind: kind}
		s.list = append(s.list, m)
		s.byName[name] = m
	}
	b := append(append(m.text, name...), suffix...)
	separator := byte('{')
	for i := 0; i < len(labels); i += 2 {
		b = append(b, separator)
		separator = ','
		b = append(append(append(b, labels[i]...), `="`...), labelText(labels[i+1])...)
		b = append(b, '"')
	}
	if len(labels) != 0 {
		b = append(b, '}')
	}
	m.text = append(append(append(b, ' '), value...), '\n')
}

// labelText escapes a label value. It also escapes invalid UTF-8, which would make Prometheus reject the whole scrape.
// A client can cause an invalid value, because a script can return any error text, and the first word of that text
// becomes a label of the error counter.
func labelText(value string) string {
	if !utf8.ValidString(value) {
		value = strings.Trim(strconv.Quote(value), `"`)
	}
	return labelEscapes.Replace(value)
}

var labelEscapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`)

// Text returns the set in the Prometheus text format, version 0.0.4.
func (s *Set) Text() []byte {
	var b []byte
	for _, m := range s.list {
		b = append(append(append(b, "# TYPE "...), m.name...), ' ')
		b = append(append(b, m.kind...), '\n')
		b = append(b, m.text...)
	}
	return b
}
