package ft_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/server/ft"
	"vermilion/internal/server/servertest"
)

// addDocuments writes n documents, whose keys of 1000 bytes make watches and cursors large.
func addDocuments(c *servertest.Client, n int) {
	c.T.Helper()
	for i := range n {
		c.Want(fmt.Sprintf("HSET %01000d n %d", i, i), "1")
	}
}

// startWithLimit starts a server with an index i of n documents, and a maxmemory that leaves 8 MB free.
func startWithLimit(t *testing.T, n int) (*servertest.Server, *servertest.Client) {
	ts := servertest.Start(t, 2)
	c := ts.Dial()
	c.Want("FT.CREATE i SCHEMA n NUMERIC", "OK")
	addDocuments(c, n)
	c.Want(fmt.Sprint("CONFIG SET maxmemory ", ts.UsedMemory()+8<<20), "OK")
	return ts, c
}

// matchAll returns the i-th of many different queries that match all documents.
func matchAll(i int) string { return fmt.Sprintf("@n:[-%d +inf]", i+1) }

// Watches and cursors are refused before they fill maxmemory, and give way when the data needs the memory.
func TestReadersCannotFillMaxmemory(t *testing.T) {
	for _, test := range []struct {
		command, refusal string
		options          []string
	}{
		{"FT.WATCH", "ERR live queries need too much memory", nil},
		{"FT.AGGREGATE", "ERR cursors need too much memory", []string{"WITHCURSOR", "COUNT", "1"}},
	} {
		for _, documents := range []int{500, 1100} { // the larger index is searched in the background
			t.Run(fmt.Sprint(test.command, documents), func(t *testing.T) {
				servertest.Run(t, func(t *testing.T) {
					ts, c := startWithLimit(t, documents)
					reader := ts.Dial()
					reader.Do("HELLO", "3")
					refusal := ""
					for i := 0; i < 40 && refusal == ""; i++ {
						reply := reader.Do(append([]string{test.command, "i", matchAll(i)}, test.options...)...)
						if reply.IsError() {
							refusal = reply.Str
						}
					}
					if !strings.HasPrefix(refusal, test.refusal) {
						t.Fatalf("got the error %q, want %q", refusal, test.refusal)
					}
					c.Want("SET k v", "OK")
					before := ft.CountedMemory(ts.Engine)
					c.Want("SETRANGE large 3500000 x", "3500001")
					c.Await("the readers to give way", func() bool { return ft.CountedMemory(ts.Engine) < before-1e6 })
				})
			})
		}
	}
}

// When watches grow with the documents, the largest are ended, and the writes succeed.
func TestGrowingWatchesAreEnded(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts, c := startWithLimit(t, 0)
		small, large := ts.Dial(), ts.Dial()
		small.Do("FT.WATCH", "i", "@n:[-5 -5]")
		large.Do("HELLO", "3")
		for i := range 30 {
			large.Do("FT.WATCH", "i", matchAll(i+10))
		}
		var reasons []string
		for i := range 400 {
			c.Want(fmt.Sprintf("HSET %01000d n %d", i, i), "1")
			large.Send("PING") // read the events at once, so that they do not take up memory
			for v := large.Receive(); len(v.Elems) == 3; v = large.Receive() {
				if v.Elems[0].Str == "unwatch" {
					reasons = append(reasons, v.Elems[2].Str)
				}
			}
		}
		if want := "The live queries need too much memory"; len(reasons) == 0 || reasons[0] != want {
			t.Errorf("got the reasons %q, want %q", reasons, want)
		}
		c.Want("HSET k n -5", "1")
		if got := event(small); got != "match k" {
			t.Errorf("the small watch got %s", got)
		}
	})
}

// The subscribers of a watch share its cost, used_memory counts it once, and maxmemory-clients limits it.
func TestWatchIsChargedToItsClients(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		const size = 500 * 1000
		ts, c := startWithLimit(t, 500)
		counted := ft.CountedMemory(ts.Engine)
		first, second := ts.Dial(), ts.Dial()
		first.Do("HELLO", "3")
		id := strconv.FormatInt(first.Do("CLIENT", "ID").Int, 10)
		charged := func() int {
			n, _ := strconv.Atoi(servertest.ClientFields(c.Do("CLIENT", "LIST", "ID", id).Str)["tot-mem"])
			return n
		}
		used := ts.UsedMemory()
		first.Do("FT.WATCH", "i", "*")
		if n := charged(); n < size {
			t.Fatalf("tot-mem=%d with a watch of %d bytes", n, size)
		}
		second.Do("FT.WATCH", "i", "*")
		c.Await("the cost to be shared", func() bool { return charged() < size*2/3 })
		if grown := ts.UsedMemory() - used; grown > size*3/2 {
			t.Errorf("used_memory grew by %d for a watch of %d bytes", grown, size)
		}
		second.Want("FT.UNWATCH", "1")
		c.Want("CONFIG SET maxmemory-clients 800kb", "OK")
		first.Send("FT.WATCH", "i", matchAll(0))
		c.AwaitField("evicted_clients", "1")
		c.Await("the memory to be released", func() bool { return ft.CountedMemory(ts.Engine) <= counted })
	})
}
