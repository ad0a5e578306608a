package registry

import (
	"testing"

	"vermilion/internal/search/index"
	"vermilion/internal/search/schema"
)

// sizedObserver is an Observer that only reports its size.
type sizedObserver struct {
	Observer
	bytes int64
}

func (o sizedObserver) Bytes() int64 { return o.bytes }

// The memory of an index includes generations that are being backfilled or are retired, and its observer.
func TestMemoryOfAllGenerations(t *testing.T) {
	one := int64(0)
	var generations []*Generation
	for range 3 {
		g, err := newGeneration(&schema.Schema{Fields: []schema.Field{{Name: "n", Kind: schema.Numeric}}})
		if err != nil {
			t.Fatal(err)
		}
		defer g.Release()
		if err := g.Core.Put(&index.Document{Key: []byte("a"), Fields: make([]index.Value, 1)}); err != nil {
			t.Fatal(err)
		}
		one = g.Core.Stats().Bytes
		generations = append(generations, g)
	}
	ix := &Index{generations: generations[:2], retired: generations[2:]}
	ix.SetObserver(sizedObserver{bytes: 1000})
	if got, want := ix.Info(ix.Newest()).Bytes, 3*one+1000; got != want {
		t.Errorf("FT.INFO tells of %d bytes instead of %d", got, want)
	}
}
