package ft_test

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/campaign"
)

// RENAME of a large value moves the name to another stripe, where a background query must still find it.
func TestBackgroundQueryFollowsRename(t *testing.T) {
	ts := servertest.Start(t, 2)
	c, w := ts.Dial(), ts.Dial()
	c.Want("FT.CREATE i PREFIX 1 doc: SCHEMA t TEXT", "OK")
	// There are enough documents for queries to run in the background.
	c.Do("EVAL", "for i = 1, 1100 do redis.call('HSET', 'doc:' .. i, 't', 'other') end", "0")
	padding := strings.Repeat("x", 100000)
	c.Do("HSET", "doc:large", "t", "wanted", "padding", padding)
	var over atomic.Bool
	var writer sync.WaitGroup
	writer.Go(func() {
		for i := 0; !over.Load(); i++ {
			temporary := fmt.Sprint("temporary:", i)
			w.Do("HSET", temporary, "t", "wanted", "padding", padding)
			w.Do("RENAME", temporary, "doc:large")
		}
	})
	defer writer.Wait()
	defer over.Store(true)
	for range campaign.Size(t, 1000) {
		for _, query := range []string{"FT.AGGREGATE i want* LOAD 1 t", "FT.SEARCH i want* SORTBY t RETURN 1 t"} {
			// A query may miss a document that is being replaced, but must not return it without its fields.
			if got := c.Line(query).String(); strings.Contains(got, " []") {
				t.Fatalf("%s: %s", query, got)
			}
		}
	}
}
