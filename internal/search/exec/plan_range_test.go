package exec

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"vermilion/internal/search/geometry"
	"vermilion/internal/search/index"
	"vermilion/internal/search/query"
	"vermilion/internal/search/schema"
	"vermilion/internal/testutil/campaign"
)

// beforeAndAfterFlush indexes the documents and calls f twice: before and after the segment is flushed.
func beforeAndAfterFlush(t *testing.T, s *schema.Schema, documents []*index.Document, f func(ix *index.Index)) {
	t.Helper()
	ix := index.New(s)
	defer ix.Close()
	for _, d := range documents {
		if err := ix.Put(d); err != nil {
			t.Fatal(err)
		}
	}
	f(ix)
	ix.Flush()
	f(ix)
}

func TestNumericRanges(t *testing.T) {
	r := rand.New(rand.NewPCG(campaign.Seed(t)+1, 1))
	limits := []float64{math.Inf(-1), -math.MaxFloat64, -1, 0, 0.5, 1, 2, 3, 7, 20, math.MaxFloat64, math.Inf(1)}
	documents, numbers := make([]*index.Document, 300), make([][]float64, 300)
	for i := range documents {
		for range r.IntN(4) {
			numbers[i] = append(numbers[i], limits[r.IntN(len(limits))])
		}
		documents[i] = &index.Document{Key: fmt.Appendf(nil, "%03d", i), Score: 1, Fields: []index.Value{
			{Present: true, Numbers: numbers[i]},
		}}
	}
	beforeAndAfterFlush(t, &schema.Schema{Fields: []schema.Field{{Kind: schema.Numeric}}}, documents, func(ix *index.Index) {
		for k := range len(limits) * len(limits) * 4 {
			n := &query.NumericRange{Attributes: defaultAttrs(), Min: limits[k/4%len(limits)], Max: limits[k/4/len(limits)],
				MinOpen: k&1 != 0, MaxOpen: k&2 != 0}
			var want []string
			for i, d := range documents {
				if slices.ContainsFunc(numbers[i], func(x float64) bool {
					return (x > n.Min || (x == n.Min && !n.MinOpen)) && (x < n.Max || (x == n.Max && !n.MaxOpen))
				}) {
					want = append(want, string(d.Key))
				}
			}
			expectKeys(t, ix, n, want)
		}
	})
}

func expectKeys(t *testing.T, ix *index.Index, n query.Node, want []string) {
	t.Helper()
	var got []string
	for _, h := range find(t, ix, n, Options{SortBy: ByDocID, Limit: 1000}).Hits {
		got = append(got, string(h.Key))
	}
	if !slices.Equal(got, want) {
		t.Fatalf("%s: %s, want %s", describe(n), got, want)
	}
}

// randomShape returns the WKT of a point or a square of random size that fits on a hemisphere.
func randomShape(r *rand.Rand) string {
	x, y := r.Float64()*300-150, r.Float64()*120-60
	if r.IntN(3) == 0 {
		return fmt.Sprintf("POINT(%.2f %.2f)", x, y)
	}
	size := math.Exp(r.Float64()*8 - 5)
	return fmt.Sprintf("POLYGON((%.4[1]f %.4[2]f, %.4[3]f %.4[2]f, %.4[3]f %.4[4]f, %.4[1]f %.4[4]f))",
		x, y, x+size, y+size)
}

func TestShapeQueries(t *testing.T) {
	for _, flat := range []bool{true, false} {
		r := rand.New(rand.NewPCG(1, 1))
		documents, shapes := make([]*index.Document, 300), make([][]float64, 300)
		for i := range documents {
			text := randomShape(r)
			var err error
			if shapes[i], err = geometry.AppendEncoded(nil, text, flat); err != nil {
				t.Fatal(err)
			}
			documents[i] = &index.Document{Key: fmt.Appendf(nil, "%03d", i), Score: 1, Fields: []index.Value{
				{Present: true, Texts: [][]byte{[]byte(text)}},
			}}
		}
		s := &schema.Schema{Fields: []schema.Field{{Kind: schema.GeoShape, Flat: flat}}}
		beforeAndAfterFlush(t, s, documents, func(ix *index.Index) {
			for k := range 200 {
				relation := strings.Fields("WITHIN CONTAINS INTERSECTS DISJOINT")[k%4]
				n := &query.GeoShape{Attributes: defaultAttrs(), Relation: relation, Text: randomShape(r)}
				if k%3 == 0 { // query with an indexed shape
					n.Text = string(documents[k].Fields[0].Texts[0])
				}
				finder, err := geometry.NewMatcher(relation, n.Text, flat)
				if err != nil {
					t.Fatal(err)
				}
				var want []string
				for i, d := range documents {
					if finder.Matches(shapes[i]) {
						want = append(want, string(d.Key))
					}
				}
				expectKeys(t, ix, n, want)
			}
		})
	}
}
