package exec

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/base/geohash"
	"vermilion/internal/search/analysis"
	"vermilion/internal/search/index"
	"vermilion/internal/search/query"
	"vermilion/internal/search/schema"
	"vermilion/internal/testutil/campaign"
)

// The fields of the model's schema.
const (
	titleField = iota
	bodyField
	tagField
	numberField
	geoField
	vectorField
)

func modelSchema() *schema.Schema {
	return &schema.Schema{Language: "english", Score: 1, StopWords: []string{"the"}, Fields: []schema.Field{
		{Name: "title", Kind: schema.Text, Weight: 2, NoStem: true, Sortable: true},
		{Name: "body", Kind: schema.Text, Weight: 1},
		{Name: "tag", Kind: schema.Tag, Separator: ',', IndexMissing: true},
		{Name: "number", Kind: schema.Numeric, Sortable: true},
		{Name: "place", Kind: schema.Geo},
		{Name: "vector", Kind: schema.Vectors, Vector: &schema.Vector{Type: "FLOAT32", Dim: 3, Metric: "L2"}},
	}}
}

// model is a reference implementation of search that evaluates a query on every document.
type model struct {
	docs []*modelDocument // ordered by their last update
}

type modelDocument struct {
	key          string
	score        float64
	title, body  []string // words
	tags         []string // nil if the document has no such field
	number       float64
	point        geohash.Point
	vector       []float32
	freq         map[string]int
	length       int
	fields       map[string][2]bool // by term: whether it occurs in the title and in the body
	hasNoNumber  bool
	titleSortKey string
}

var modelWords = strings.Fields(`fox foxes run running runs runner red green stone stones a b ab abc water walk walked
	walks`)

func newModelDocument(r *rand.Rand, key string) *modelDocument {
	d := &modelDocument{key: key, score: float64(1+r.IntN(3)) / 4, number: float64(r.IntN(20)) / 2,
		hasNoNumber: r.IntN(5) == 0, point: geohash.Point{Lon: r.Float64()*10 - 5, Lat: r.Float64()*10 - 5}}
	words := func(n int) (w []string) {
		for range r.IntN(n) {
			w = append(w, modelWords[min(r.IntN(len(modelWords)), r.IntN(len(modelWords)))])
		}
		return w
	}
	d.title, d.body = words(3), words(12)
	for range r.IntN(4) {
		d.tags = append(d.tags, []string{"red", "new york", "blue", "reddish"}[r.IntN(4)])
	}
	for range 3 {
		d.vector = append(d.vector, float32(r.IntN(8)))
	}
	d.count()
	return d
}

func (d *modelDocument) count() {
	d.freq, d.fields = map[string]int{}, map[string][2]bool{}
	add := func(w string, field, weight int) {
		d.freq[w] += weight
		inField := d.fields[w]
		inField[field] = true
		d.fields[w] = inField
	}
	for _, w := range d.title {
		add(w, titleField, 2)
		d.length += 2
	}
	for _, w := range d.body {
		add(w, bodyField, 1)
		d.length++
		if stem := analysis.Stem("english", []byte(w)); stem != w && len(w) >= 4 {
			add("+"+stem, bodyField, 1)
		}
	}
	d.titleSortKey = strings.Join(d.title, " ")
}

func (d *modelDocument) document() *index.Document {
	value := func(s string) index.Value { return index.Value{Present: true, Texts: [][]byte{[]byte(s)}} }
	fields := []index.Value{value("The " + strings.Join(d.title, " ")), value(strings.Join(d.body, "-")), {}, {}, {}, {}}
	fields[titleField] = value(strings.Join(d.title, " "))
	if d.tags != nil {
		fields[tagField] = value(strings.Join(d.tags, " , "))
	}
	if !d.hasNoNumber {
		fields[numberField] = value(strconv.FormatFloat(d.number, 'g', -1, 64))
	}
	fields[geoField] = value(fmt.Sprintf("%v,%v", d.point.Lon, d.point.Lat))
	fields[vectorField] = index.Value{Present: true, Texts: [][]byte{bytesOfVector(d.vector)}}
	return &index.Document{Key: []byte(d.key), Score: d.score, Fields: fields}
}

func bytesOfVector(v []float32) (b []byte) {
	for _, x := range v {
		b = binary.LittleEndian.AppendUint32(b, math.Float32bits(x))
	}
	return b
}

func (m *model) put(d *modelDocument) {
	m.delete(d.key)
	m.docs = append(m.docs, d)
}

// find returns the document with a key, or nil.
func (m *model) find(key string) *modelDocument {
	for _, d := range m.docs {
		if d.key == key {
			return d
		}
	}
	return nil
}

func (m *model) delete(key string) {
	m.docs = slices.DeleteFunc(m.docs, func(d *modelDocument) bool { return d.key == key })
}

// word returns the BM25 score of an index term in a document, and reports whether the term occurs in the given fields.
func (m *model) word(d *modelDocument, w string, fields []int) (float64, bool) {
	inField := d.fields[w]
	if d.freq[w] == 0 || (fields != nil && !slices.ContainsFunc(fields, func(f int) bool { return inField[f] })) {
		return 0, false
	}
	docFreq, length := 0, 0
	for _, other := range m.docs {
		length += other.length
		if other.freq[w] > 0 {
			docFreq++
		}
	}
	avgLength := float64(length) / float64(len(m.docs))
	return modelBM25(len(m.docs), docFreq, float64(d.freq[w]), float64(d.length), avgLength), true
}

func modelBM25(documents, docFreq int, f, length, avgLength float64) float64 {
	idf := math.Log(1 + (float64(documents-docFreq)+0.5)/(float64(docFreq)+0.5))
	return idf * f * 2.2 / (f + 1.2*(0.25+0.75*length/avgLength))
}

// search returns the score of a document for a query, and reports whether the document matches.
func (m *model) search(d *modelDocument, n query.Node) (score float64, found bool) {
	score, found = m.evaluate(d, n)
	if !found {
		return 0, false
	}
	return score, true
}

func (m *model) evaluate(d *modelDocument, n query.Node) (score float64, found bool) {
	switch n := n.(type) {
	case *query.All:
		length := 0
		for _, other := range m.docs {
			length += other.length
		}
		return 2.2 / (1 + 1.2*(0.25+0.75*float64(d.length)/(float64(length)/float64(len(m.docs))))), true
	case *query.Term:
		forms := []string{n.Text}
		if stem := analysis.Stem("english", []byte(n.Text)); !slices.Equal(n.Fields, []int{titleField}) {
			forms = append(forms, "+"+stem)
			if stem != n.Text {
				forms = append(forms, stem)
			}
		}
		for i, w := range forms {
			fields := n.Fields
			if i > 0 && fields != nil {
				fields = []int{bodyField}
			}
			s, ok := m.word(d, w, fields)
			score, found = score+s, found || ok
		}
		return score, found
	case *query.And:
		for _, p := range n.Children {
			s, ok := m.search(d, p)
			if !ok {
				return 0, false
			}
			score += s
		}
		return score * n.Weight, true
	case *query.Or:
		for _, p := range n.Children {
			s, ok := m.search(d, p)
			score, found = score+s, found || ok
		}
		return score, found
	case *query.Not:
		_, ok := m.search(d, n.Child)
		return 0, !ok
	case *query.Optional:
		score, _ = m.search(d, n.Child)
		return score, true
	case *query.Phrase:
		words := slices.Concat(d.title, d.body)
		for i := range words {
			found = found || (i+len(n.Terms) <= len(words) && slices.Equal(words[i:i+len(n.Terms)], n.Terms))
		}
		for _, w := range n.Terms {
			s, _ := m.word(d, w, nil)
			score += s
		}
		return score, found
	case *query.Tags:
		for _, v := range n.Values {
			switch v := v.(type) {
			case *query.Term:
				found = found || slices.Contains(d.tags, strings.ToLower(v.Text))
			case *query.Affix:
				begins := func(tag string) bool { return strings.HasPrefix(tag, v.Text) }
				found = found || slices.ContainsFunc(d.tags, begins)
			}
		}
	case *query.Missing:
		found = d.tags == nil
	case *query.Affix:
		found = m.any(d, func(w string) bool { return strings.HasPrefix(w, n.Text) })
	case *query.Wildcard:
		found = m.any(d, func(w string) bool {
			return matchWildcard([]rune(n.Text), []byte(w), func(int) bool { return true })
		})
	case *query.NumericRange:
		found = !d.hasNoNumber && d.number >= n.Min && d.number <= n.Max && !(n.MinOpen && d.number == n.Min)
	case *query.GeoRadius:
		point := geohash.Decode(geohash.Encode(d.point))
		found = geohash.Distance(geohash.Point{Lon: n.Lon, Lat: n.Lat}, point) <= n.RadiusMeters
	case *query.VectorRange:
		found = m.distance(d, n.Vector) <= n.Radius
	}
	return 0, found
}

func (m *model) any(d *modelDocument, matches func(string) bool) bool {
	for w := range d.freq {
		if matches(w) {
			return true
		}
	}
	return false
}

func (m *model) distance(d *modelDocument, to []byte) (sum float64) {
	for i, x := range d.vector {
		y := math.Float32frombits(binary.LittleEndian.Uint32(to[4*i:]))
		sum += float64((x - y) * (x - y))
	}
	return sum
}

// hasModelScore reports whether the model can compute the scores of a query.
func hasModelScore(n query.Node) bool {
	switch n := n.(type) {
	case *query.And:
		return !slices.ContainsFunc(n.Children, func(p query.Node) bool { return !hasModelScore(p) })
	case *query.Or:
		return !slices.ContainsFunc(n.Children, func(p query.Node) bool { return !hasModelScore(p) })
	case *query.Optional:
		return hasModelScore(n.Child)
	case *query.Tags, *query.Affix, *query.Wildcard:
		return false
	}
	return true
}

func resetWeights(n query.Node) {
	n.Common().Weight = 1
	switch n := n.(type) {
	case *query.And:
		for _, p := range n.Children {
			resetWeights(p)
		}
	case *query.Or:
		for _, p := range n.Children {
			resetWeights(p)
		}
	}
}

// randomQuery returns a random query tree of at most the given depth.
func randomQuery(r *rand.Rand, depth int) query.Node {
	a := query.Attributes{Weight: 1, Slop: -1}
	word := func() string { return modelWords[r.IntN(len(modelWords))] }
	parts := func() []query.Node {
		return []query.Node{randomQuery(r, depth-1), randomQuery(r, depth-1), randomQuery(r, depth-1)}[:2+r.IntN(2)]
	}
	if depth > 0 {
		switch r.IntN(7) {
		case 0, 1:
			a.Weight = float64(1 + r.IntN(3))
			return &query.And{Attributes: a, Children: parts()}
		case 2, 3:
			return &query.Or{Attributes: a, Children: parts()}
		case 4:
			return &query.Not{Attributes: a, Child: randomQuery(r, depth-1)}
		case 5:
			part := randomQuery(r, depth-1)
			if _, ok := part.(*query.Optional); ok { // a nested optional would score non-matches like *
				return part
			}
			resetWeights(part) // an optional node overrides the weight of its child
			return &query.Optional{Attributes: a, Child: part}
		}
	}
	switch r.IntN(12) {
	case 0:
		return &query.All{Attributes: a}
	case 1:
		values := []query.Node{&query.Term{Attributes: a, Text: "New York"}, &query.Term{Attributes: a, Text: "red"},
			&query.Affix{Attributes: a, Text: "red", Prefix: true}}
		return &query.Tags{Attributes: a, Field: tagField, Values: values[r.IntN(3):]}
	case 2:
		return &query.NumericRange{Attributes: a, Field: numberField, Min: float64(r.IntN(10)), Max: float64(r.IntN(12)),
			MinOpen: r.IntN(2) == 0}
	case 3:
		return &query.GeoRadius{Attributes: a, Field: geoField, Lon: 1, Lat: 1, RadiusMeters: float64(r.IntN(900_000))}
	case 4:
		return &query.Missing{Attributes: a, Field: tagField}
	case 5:
		from := r.IntN(len(modelWords) - 1) // two different words: RediSearch counts an immediately repeated word once
		return &query.Phrase{Attributes: a, Terms: modelWords[from : from+2]}
	case 6:
		return &query.Affix{Attributes: a, Text: []string{"ru", "wa", "st", "+r"}[r.IntN(4)], Prefix: true}
	case 7:
		return &query.Wildcard{Attributes: a, Text: []string{"r?n*", "*s", "fox", "?"}[r.IntN(4)]}
	case 8:
		return &query.VectorRange{Attributes: a, Field: vectorField, Radius: float64(r.IntN(40)),
			Vector: bytesOfVector([]float32{3, 3, 3})}
	case 9:
		a.Fields = []int{r.IntN(2)}
	}
	return &query.Term{Attributes: a, Text: word()}
}

// expected returns the documents that a search must find, in order, and their scores by key.
func (m *model) expected(n query.Node, sortBy int, descending bool) ([]*modelDocument, map[string]float64) {
	var found []*modelDocument
	scores := map[string]float64{}
	for _, d := range m.docs {
		if s, ok := m.search(d, n); ok {
			found = append(found, d)
			scores[d.key] = s * d.score
		}
	}
	if descending {
		slices.Reverse(found)
	}
	slices.SortStableFunc(found, func(a, b *modelDocument) int {
		order := 0
		switch sortBy {
		case numberField:
			if a.hasNoNumber != b.hasNoNumber {
				if a.hasNoNumber {
					return 1
				}
				return -1
			}
			if !a.hasNoNumber {
				order = cmp.Compare(a.number, b.number)
			}
		case titleField:
			order = cmp.Compare(a.titleSortKey, b.titleSortKey)
		}
		if descending {
			return -order
		}
		return order
	})
	return found, scores
}

func (m *model) compare(t *testing.T, ix *index.Index, n query.Node, sortBy int, descending bool) {
	t.Helper()
	found, scores := m.expected(n, sortBy, descending)
	r, err := Search(ix, n, &Options{Limit: 1 << 20, SortBy: sortBy, Descending: descending})
	if err != nil {
		t.Fatal(err)
	}
	if r.Total != len(found) || len(r.Hits) != len(found) {
		t.Fatalf("%s: %d found, %d returned, want %d", describe(n), r.Total, len(r.Hits), len(found))
	}
	for i, h := range r.Hits {
		want, known := scores[string(h.Key)]
		if !known || (sortBy >= 0 && string(h.Key) != found[i].key) {
			t.Fatalf("%s: hit %d is %s, want %s", describe(n), i, h.Key, found[i].key)
		}
		if hasModelScore(n) && math.Abs(h.Score-want) > 1e-6 {
			t.Fatalf("%s: %s has score %v, want %v", describe(n), h.Key, h.Score, want)
		}
		if sortBy < 0 && i > 0 && h.Score > r.Hits[i-1].Score {
			t.Fatalf("%s: hit %d has a higher score than the one before", describe(n), i)
		}
	}
	page, _ := Search(ix, n, &Options{Offset: 3, Limit: 4, SortBy: sortBy, Descending: descending})
	for i, h := range page.Hits {
		if !bytes.Equal(h.Key, r.Hits[i+3].Key) || page.Total != r.Total {
			t.Fatalf("%s: hit %d of a page is %s, want %s", describe(n), i, h.Key, r.Hits[i+3].Key)
		}
	}
	if want := max(0, min(4, len(r.Hits)-3)); len(page.Hits) != want {
		t.Fatalf("%s: a page has %d hits, want %d", describe(n), len(page.Hits), want)
	}
}

func describe(n query.Node) string {
	parts := func(nodes []query.Node) (s string) {
		for _, p := range nodes {
			s += " " + describe(p)
		}
		return s
	}
	switch n := n.(type) {
	case *query.And:
		return "(and" + parts(n.Children) + ")"
	case *query.Or:
		return "(or" + parts(n.Children) + ")"
	case *query.Not:
		return "(not " + describe(n.Child) + ")"
	case *query.Optional:
		return "(optional " + describe(n.Child) + ")"
	}
	return fmt.Sprintf("%T%+v", n, n)[len("*query."):]
}

// After random updates and deletions, searches return the model's matches, order and scores.
func TestSearchAgreesWithModel(t *testing.T) {
	for seed := range campaign.Seeds(t, 40) {
		r := rand.New(rand.NewPCG(seed, 1))
		ix, m := index.New(modelSchema()), &model{}
		for step := range 400 {
			key := "doc:" + strconv.Itoa(r.IntN(100))
			if r.IntN(4) == 0 {
				m.delete(key)
				ix.Delete([]byte(key))
			} else {
				d := newModelDocument(r, key)
				if last := m.find(key); last != nil && r.IntN(2) == 0 {
					d.vector = last.vector
				}
				m.put(d)
				if err := ix.Put(d.document()); err != nil {
					t.Fatal(err)
				}
			}
			if step == 250 {
				ix.Flush()
			}
			if step%10 == 9 {
				for range 4 {
					n := randomQuery(r, r.IntN(3))
					m.compare(t, ix, n, []int{-1, -1, numberField, titleField}[r.IntN(4)], r.IntN(2) == 0)
				}
			}
		}
		ix.Close()
	}
}
