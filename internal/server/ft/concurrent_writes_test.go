package ft_test

import (
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/testclock"
)

// A document that is rewritten continuously but always matches appears in every reply. A document that matches
// intermittently is counted exactly when it is returned, and is returned with matching contents.
func TestHitsThatKeepChanging(t *testing.T) {
	testclock.Real(t) // its clients must run in parallel
	ts := servertest.Start(t, 2)
	c := ts.Dial()
	c.Want("ft.create i schema t text n numeric", "OK")
	for i := range 1100 { // enough documents for searches to run in the background
		c.Do("HSET", fmt.Sprint("other:", i), "t", "other")
	}
	c.Want("hset always t wanted n 0", "2")
	var over atomic.Bool
	var writer sync.WaitGroup
	w := ts.Dial()
	writer.Go(func() {
		for i := 0; !over.Load(); {
			for range 50 {
				i++
				w.Send("HSET", "always", "n", strconv.Itoa(i))
				w.Send("HSET", "sometimes", "t", []string{"wanted", "other"}[i%2])
			}
			for range 100 {
				w.Receive()
			}
		}
	})
	defer writer.Wait()
	defer over.Store(true)
	for range 300 {
		switch got := c.Line("ft.search i want* scorer DOCSCORE sortby n return 1 t").String(); got {
		case `[:1 "always" ["t" "wanted"]]`, `[:2 "always" ["t" "wanted"] "sometimes" ["t" "wanted"]]`:
		default:
			t.Fatalf("the reply is %s", got)
		}
	}
}
