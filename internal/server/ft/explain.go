package ft

import (
	"strings"

	"vermilion/internal/command"
	"vermilion/internal/search/analysis"
	"vermilion/internal/search/query"
	"vermilion/internal/server/engine"
)

// explain handles FT.EXPLAIN index query [options]. It also handles FT.EXPLAINCLI, which replies with an array of
// lines.
func (s *Search) explain(_ *engine.Session, c *command.Ctx) {
	if len(c.Args) < 3 {
		wrongArity(c)
		return
	}
	ix := s.open(c, 1)
	if ix == nil {
		return
	}
	q, err := s.parseSearch(ix, c.Args[2:])
	if err != nil {
		c.Error(err.Error())
		return
	}
	tree := query.Explain(q.root, q.Schema, q.expansions, q.budget.MaxReply())
	if !q.budget.Reply(len(tree)) {
		c.Error(q.budget.Err().Error())
		return
	}
	if c.Row.Name == "ft.explain" {
		c.BulkString(tree)
		return
	}
	lines := strings.Split(tree, "\n")
	c.Array(len(lines))
	for _, line := range lines {
		c.Status(line)
	}
}

// expansions returns the terms that query expansion adds to w: the synonym groups of w, its phonetic code, its stem
// prefixed with "+", and its stem without the prefix.
func (q *searchQuery) expansions(w *query.Term) (all []query.Expansion) {
	for _, group := range q.Schema.Synonyms.Groups([]byte(w.Text)) {
		all = append(all, query.Expansion{Text: "~" + group})
	}
	if w.Phonetic && q.Schema.HasPhonetic(w.Fields) {
		all = append(all, query.Expansion{Text: string(analysis.AppendPhonetic([]byte{'<'}, []byte(w.Text)))})
	}
	stem := analysis.Stem(q.queryLanguage(), []byte(w.Text))
	all = append(all, query.Expansion{Text: "+" + stem, Stem: true})
	if stem != w.Text {
		all = append(all, query.Expansion{Text: stem, Stem: true})
	}
	return all
}

// queryLanguage returns the LANGUAGE of the query, or else the default language of the index.
func (q *searchQuery) queryLanguage() string {
	if q.language != "" {
		return q.language
	}
	return q.Schema.Language
}
