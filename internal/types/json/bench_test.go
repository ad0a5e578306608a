package json

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// people returns a document of about 10 MB: an array of small objects, followed by one more member.
func people(b *testing.B) (doc []byte, text string) {
	var s strings.Builder
	for i := range 60_000 {
		fmt.Fprintf(&s, `,{"id":%d,"name":"person %[1]d","score":%d.5,"tags":["a","b"],`+
			`"address":{"city":"London","zip":"N%d"},`+
			`"text":"some words that a person has written"}`, i, i%1000, i%99)
	}
	text = `{"first":1,"people":[` + s.String()[1:] + `],"last":2}`
	v, err := Parse(nil, []byte(text), MaxDepth)
	if err != nil {
		b.Fatal(err)
	}
	return v, text
}

// BenchmarkLarge measures access to one node of a 10 MB document, and reports the encoded size relative to the text.
func BenchmarkLarge(b *testing.B) {
	doc, text := people(b)
	b.Run("parse", func(b *testing.B) {
		b.SetBytes(int64(len(text)))
		for b.Loop() {
			doc, _ = Parse(doc[:0], []byte(text), MaxDepth)
		}
		b.ReportMetric(float64(len(doc))/float64(len(text)), "size/text")
	})
	b.Run("write", func(b *testing.B) {
		b.SetBytes(int64(len(text)))
		var to []byte
		for b.Loop() {
			to = Value(doc).AppendText(to[:0], &Layout{})
		}
	})
	for _, path := range []string{"$.first", "$.last", "$.people[100].name", "$.people[-1].name", "$..city"} {
		p, err := ParsePath(path)
		if err != nil {
			b.Fatal(err)
		}
		b.Run("get "+path, func(b *testing.B) {
			for b.Loop() {
				p.Select(doc)
			}
		})
	}
	m := &memory{slices.Concat(doc, make([]byte, 1<<20))}
	change := func(name, path string, change func(e *Editor, i int)) {
		b.Run(name+" "+path, func(b *testing.B) {
			for i := 0; b.Loop(); i++ {
				e := m.edit(b, strings.Replace(path, "#", strconv.Itoa(i*7919%50_000), 1))
				change(e, i)
				e.Done()
			}
		})
	}
	for _, path := range []string{"$.first", "$.people[#].text", "$.last"} {
		change("set", path, func(e *Editor, i int) { e.Replace(0, StringValue(make([]byte, i%100))) })
	}
	one := Value{tagInteger + 1}
	change("append", "$.people[#].tags", func(e *Editor, _ int) { e.Insert(0, 2, one, 1) })
	change("append", "$.people", func(e *Editor, _ int) { e.Insert(0, e.Node(0).Len(), one, 1) })
}

// BenchmarkManyKeys measures access to one member of an object with 100,000 members.
func BenchmarkManyKeys(b *testing.B) {
	var s strings.Builder
	for i := range 100_000 {
		fmt.Fprintf(&s, `,"key:%d":%d`, i, i)
	}
	doc, err := Parse(nil, []byte("{"+s.String()[1:]+"}"), MaxDepth)
	if err != nil {
		b.Fatal(err)
	}
	for i := 0; b.Loop(); i++ {
		if _, ok := doc.Member(fmt.Appendf(nil, "key:%d", i*7919%100_000)); !ok {
			b.Fatal("a key is missing")
		}
	}
	b.ReportMetric(float64(len(doc))/float64(s.Len()), "size/text")
}
