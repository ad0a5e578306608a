package ft_test

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/campaign"
	"vermilion/internal/testutil/testclock"
)

// RENAME of a large value moves the name to another stripe, where a background query must still find it.
func TestBackgroundQueryFollowsRename(t *testing.T) {
	testclock.Real(t) // its clients must run in parallel
	ts := servertest.Start(t, 2)
	c, w := ts.Dial(), ts.Dial()
	c.Want("FT.CREATE i PREFIX 1 doc: SCHEMA t TEXT", "OK")
	// There are enough documents for queries to run in the background.
	c.Do("EVAL", "for i = 1, 1100 do redis.call('HSET', 'doc:' .. i, 't', 'other') end", "0")
	c.Do("EVAL", "for i = 1, 300 do redis.call('HSET', 'doc:large', i, string.rep('x', 300)) end", "0")
	c.Want("HSET doc:large t wanted", "1")
	var over atomic.Bool
	var writer sync.WaitGroup
	writer.Go(func() {
		for i := 0; !over.Load(); i++ {
			temporary := fmt.Sprint("temporary:", i)
			w.Do("COPY", "doc:large", temporary)
			w.Do("RENAME", temporary, "doc:large")
		}
	})
	defer writer.Wait()
	defer over.Store(true)
	for range campaign.Size(t, 500) {
		for _, query := range []string{"FT.AGGREGATE i want* LOAD 1 t", "FT.SEARCH i want* SORTBY t RETURN 1 t"} {
			if got := c.Line(query).String(); !strings.Contains(got, "wanted") {
				t.Fatalf("%s: %s", query, got)
			}
		}
	}
}
