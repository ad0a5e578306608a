package search

import (
	"math"

	"vermilion/internal/search/query"
	"vermilion/internal/search/text"
)

// Cost is about how many entries of lists a search has to read. Ten thousand of them take up to a millisecond.
func (ix *Index) Cost(q query.Node) int {
	if ix.Documents() > manyDocuments {
		return anyCost
	}
	s := ix.begin(&Options{})
	defer s.end()
	return s.cost(q)
}

const (
	// In an index of more documents each search takes a tenth of a millisecond for its sets alone.
	manyDocuments = 4 * mostDocuments

	anyCost  = math.MaxInt32 // of what nobody can tell without doing it
	together = 16            // numbers of a column, or documents of a set, are read as quickly as one entry of a list
)

func (s *search) cost(n query.Node) (sum int) {
	switch n := n.(type) {
	case *query.None:
		return 0
	case *query.All:
		return s.documents
	case *query.Numbers:
		of := spanOf(n)
		for v := range s.views {
			sum += s.views[v].columns[n.Field].cost(of)
		}
		return sum
	case *query.Near, *query.Missing:
		return s.documents / together
	case *query.Not:
		return s.documents/together + s.cost(n.Part)
	case *query.And:
		return s.costOfAll(n.Parts)
	case *query.Or:
		return s.costOfAll(n.Parts)
	case *query.Word:
		if s.mayBeChinese(n.Text) {
			return anyCost
		}
		sum = s.entries(ofWords, n.Text)
		if !n.Verbatim {
			sum += sum + s.entries(ofWords, "+"+text.Stem(s.ix.schema.Language, []byte(n.Text)))
		}
		return sum
	case *query.Tags:
		for _, value := range n.Values {
			tag, ok := value.(*query.Word)
			if !ok {
				return anyCost
			}
			sum += s.entries(ofTags+n.Field, s.folded(n.Field, tag.Text))
		}
		return sum
	}
	return anyCost
}

func (s *search) costOfAll(parts []query.Node) (sum int) {
	for _, p := range parts {
		sum += s.cost(p)
	}
	return sum
}

// entries is how long the lists of a word or a tag are.
func (s *search) entries(kind int, text string) (sum int) {
	s.name = appendName(s.name[:0], kind, []byte(text))
	for v := range s.views {
		sum += len(s.list(v, s.name).docs)
	}
	return sum
}
