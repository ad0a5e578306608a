package ft

import (
	"testing"

	"vermilion/internal/search"
	"vermilion/internal/search/schema"
)

// TestMemoryOfAllEditions: what is being filled, and what is still in use after that, counts as well. So do watches.
func TestMemoryOfAllEditions(t *testing.T) {
	one := int64(0)
	var editions []*edition
	for range 3 {
		e, err := newEdition(&schema.Schema{Fields: []schema.Field{{Name: "n", Kind: schema.Numeric}}})
		if err != nil {
			t.Fatal(err)
		}
		defer e.release()
		if err := e.core.Put(&search.Document{Key: []byte("a"), Fields: make([]search.Value, 1)}); err != nil {
			t.Fatal(err)
		}
		one = e.core.Stats().Bytes
		editions = append(editions, e)
	}
	ix := &index{editions: editions[:2], former: editions[2:]}
	ix.setWatches([]*watch{{keys: keySet{bytes: 1000}}})
	if got, want := ix.figures(ix.newest()).Bytes, 3*one+1000; got != want {
		t.Errorf("FT.INFO tells of %d bytes instead of %d", got, want)
	}
}
