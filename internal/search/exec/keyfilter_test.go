package exec

import (
	"encoding/binary"
	"fmt"
	"math"
	"testing"

	"vermilion/internal/search/index"
	"vermilion/internal/search/query"
	"vermilion/internal/search/schema"
)

// A KeyFilter applies before matches are counted and before the nearest neighbors are selected.
func TestKeyFilter(t *testing.T) {
	const documents = 2000
	point := func(x int) []byte { return binary.LittleEndian.AppendUint32(nil, math.Float32bits(float32(x))) }
	for _, algorithm := range []string{"FLAT", "HNSW"} {
		vector := &schema.Vector{Algorithm: algorithm, Type: "FLOAT32", Dim: 1, Metric: "L2", M: 4, EFConstruction: 8}
		ix := index.New(&schema.Schema{Fields: []schema.Field{{Name: "v", Kind: schema.Vectors, Vector: vector}}})
		for i := range documents {
			doc := &index.Document{Key: fmt.Append(nil, i), Fields: []index.Value{{Present: true, Texts: [][]byte{point(i)}}}}
			if err := ix.Put(doc); err != nil {
				t.Fatal(err)
			}
		}
		endsWith7 := func(key []byte) bool { return key[len(key)-1] == '7' }
		for _, selective := range []bool{false, true} {
			o := Options{Limit: 10, SortBy: ByDocID, Filter: &KeyFilter{Allows: endsWith7, Selective: selective}}
			for want, q := range map[int]query.Node{
				documents / 10: &query.All{Attributes: defaultAttrs()},
				3:              &query.KNN{Attributes: defaultAttrs(), K: 3, Vector: point(0)},
			} {
				found := find(t, ix, q, o)
				if found.Total != want {
					t.Errorf("%s, %T: got %d documents, want %d", algorithm, q, found.Total, want)
				}
				for _, hit := range found.Hits {
					if !endsWith7(hit.Key) {
						t.Errorf("%s, %T: found %s", algorithm, q, hit.Key)
					}
				}
			}
		}
		ix.Close()
	}
}
