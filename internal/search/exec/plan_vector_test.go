package exec

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"vermilion/internal/search/index"
	"vermilion/internal/search/query"
	"vermilion/internal/search/schema"
)

// A radius is rounded to the precision of the field's distances, and FLOAT64 distances are returned in full precision.
func TestDistancePrecision(t *testing.T) {
	single := func(x float64) []byte { return binary.LittleEndian.AppendUint32(nil, math.Float32bits(float32(x))) }
	double := func(x float64) []byte { return binary.LittleEndian.AppendUint64(nil, math.Float64bits(x)) }
	third, tenth := 0.3162277638912201, 0.1
	for _, c := range []struct {
		kind     string
		bytes    func(x float64) []byte
		x        float64 // the squared L2 distance from 0 is x*x
		distance float64
		radius   float64
		found    int
	}{
		{"FLOAT32", single, third, float64(float32(0.1)), 0.1, 1},
		{"FLOAT32", single, third, float64(float32(0.1)), 0.0999, 0},
		{"FLOAT64", double, tenth, tenth * tenth, 0.01, 0}, {"FLOAT64", double, tenth, tenth * tenth, tenth * tenth, 1},
	} {
		def := &schema.Vector{Algorithm: "HNSW", Type: c.kind, Dim: 1, Metric: "L2"}
		ix := index.New(&schema.Schema{Fields: []schema.Field{{Name: "v", Kind: schema.Vectors, Vector: def}}})
		doc := &index.Document{Key: []byte("a"), Fields: []index.Value{{Present: true, Texts: [][]byte{c.bytes(c.x)}}}}
		if err := ix.Put(doc); err != nil {
			t.Fatal(err)
		}
		named := defaultAttrs()
		named.DistanceField = "d"
		near := find(t, ix, &query.KNN{Attributes: named, K: 1, Vector: c.bytes(0)}, Options{Limit: 1, SortBy: -1})
		if got := near.Hits[0].Distances[0].Value; got != c.distance {
			t.Errorf("%s: got distance %v, want %v", c.kind, got, c.distance)
		}
		within := &query.VectorRange{Attributes: defaultAttrs(), Vector: c.bytes(0), Radius: c.radius}
		if n := find(t, ix, within, Options{SortBy: -1}).Total; n != c.found {
			t.Errorf("%s: %d vectors are within %v", c.kind, n, c.radius)
		}
		ix.Close()
	}
}

// A range query on an HNSW field finds at least 98% of the brute-force results and no other documents, for both small
// and large radii.
func TestVectorRangeWithHNSW(t *testing.T) {
	const documents, dim = 8000, 4
	var fields []schema.Field
	for _, algorithm := range []string{"FLAT", "HNSW"} {
		def := &schema.Vector{Algorithm: algorithm, Type: "FLOAT32", Dim: dim, Metric: "L2", M: 8, EFConstruction: 16}
		fields = append(fields, schema.Field{Name: algorithm, Kind: schema.Vectors, Vector: def})
	}
	ix := index.New(&schema.Schema{Fields: fields})
	defer ix.Close()
	r := rand.New(rand.NewPCG(1, 1))
	vector := func() (b []byte) {
		for range dim {
			b = binary.LittleEndian.AppendUint32(b, math.Float32bits(r.Float32()))
		}
		return b
	}
	for i := range documents + 100 { // the first 100 documents are replaced
		v := index.Value{Present: true, Texts: [][]byte{vector()}}
		if err := ix.Put(&index.Document{Key: fmt.Append(nil, i%documents), Fields: []index.Value{v, v}}); err != nil {
			t.Fatal(err)
		}
		ix.VectorField(1).Link(1)
	}
	for radius, wantGraph := range map[float64]bool{0: true, 0.02: true, 0.5: false} {
		within := &query.VectorRange{Attributes: defaultAttrs(), Vector: vector(), Radius: radius}
		all := Options{SortBy: ByDocID, Limit: documents}
		want := map[uint64]bool{}
		for _, h := range find(t, ix, within, all).Hits {
			want[h.ID] = true
		}
		within.Field = 1
		got := find(t, ix, within, all).Hits
		if len(got) < len(want)*98/100 || slices.ContainsFunc(got, func(h Hit) bool { return !want[h.ID] }) {
			t.Errorf("within %v: found %d documents, brute force found %d", radius, len(got), len(want))
		}
		if _, usedGraph := searchRadius(ix.VectorField(1), within, (&searcher{options: &Options{}}).spend); usedGraph != wantGraph {
			t.Errorf("within %v, with %d documents: used the graph: %v", radius, len(want), usedGraph)
		}
	}
}

// An HNSW search finds the nearest documents that pass a filter, even if one of them was updated during the search and
// kept its vector.
func TestFilteredKNNWithHNSW(t *testing.T) {
	def := &schema.Vector{Algorithm: "HNSW", Type: "FLOAT32", Dim: 1, Metric: "L2", M: 8, EFConstruction: 16}
	ix := index.New(&schema.Schema{Fields: []schema.Field{{Kind: schema.Vectors, Vector: def}, {Kind: schema.Numeric}}})
	defer ix.Close()
	vector := func(x int) []byte { return binary.LittleEndian.AppendUint32(nil, math.Float32bits(float32(x))) }
	put := func(i int, number float64) {
		fields := []index.Value{{Present: true, Texts: [][]byte{vector(i)}}, {Present: true, Numbers: []float64{number}}}
		if err := ix.Put(&index.Document{Key: fmt.Append(nil, i), Fields: fields}); err != nil {
			t.Fatal(err)
		}
		ix.VectorField(0).Link(1)
	}
	for _, i := range rand.New(rand.NewPCG(1, 1)).Perm(6000) {
		put(i, float64(i%2))
	}
	ix.Flush()
	odd := &query.NumericRange{Attributes: defaultAttrs(), Field: 1, Min: 1, Max: 1}
	q := &query.KNN{Attributes: defaultAttrs(), Child: odd, Vector: vector(100), K: 4}
	for _, meanwhile := range []func(){func() {}, func() { put(101, 2) }} {
		var keys []string
		once := sync.OnceFunc(meanwhile)
		for _, h := range find(t, ix, q, Options{SortBy: ByDocID, Limit: 10, Pause: once}).Hits {
			keys = append(keys, string(h.Key))
		}
		slices.Sort(keys)
		if !slices.Equal(keys, []string{"101", "103", "97", "99"}) {
			t.Errorf("nearest odd vectors to 100: got %v", keys)
		}
	}
}
