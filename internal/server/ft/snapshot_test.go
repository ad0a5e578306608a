package ft_test

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"vermilion/internal/net/resp"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/testclock"
)

// createAccounts creates n documents whose field sum is 100. Only a:0 has the mark.
func createAccounts(c *servertest.Client, n int) {
	c.Want("ft.create i schema sum numeric mark tag note text v vector flat 6 type int8 dim 2 distance_metric l2", "OK")
	for i := range n {
		c.Send("HSET", fmt.Sprint("a:", i), "sum", "100", "mark", "no", "note", "account", "v", "ab")
		if i%100 == 99 || i == n-1 {
			for range i%100 + 1 {
				c.Receive()
			}
		}
	}
	c.Want("hset a:0 mark yes", "0")
}

// Writers move an amount and a mark between two documents, or a document between two keys. No search sees an
// intermediate state.
func TestSearchesSeeWholeTransactions(t *testing.T) {
	testclock.Real(t) // its clients must run in parallel
	const script = `redis.call('hset', KEYS[1], 'mark', 'no') redis.call('hincrby', KEYS[1], 'sum', -7)
		redis.call('hincrby', KEYS[2], 'sum', 7) redis.call('hset', KEYS[2], 'mark', 'yes')`
	writers := map[string]func(from, to string) [][]string{
		"transaction": func(from, to string) [][]string {
			return [][]string{{"MULTI"}, {"HSET", from, "mark", "no"}, {"HINCRBY", from, "sum", "-7"},
				{"HINCRBY", to, "sum", "7"}, {"HSET", to, "mark", "yes"}, {"EXEC"}}
		},
		"confined script": func(from, to string) [][]string { return [][]string{{"EVAL", script, "2", from, to}} },
		"script with the gate closed": func(from, to string) [][]string {
			return [][]string{{"EVAL", script + " redis.call('dbsize')", "2", from, to}}
		},
		"script on one key": func(string, string) [][]string {
			return [][]string{{"EVAL", `redis.call('hset', KEYS[1], 'mark', 'no', 'sum', 0)
				redis.call('hset', KEYS[1], 'mark', 'yes', 'sum', 100)`, "1", "a:0"}}
		},
		"rename": func(string, string) [][]string {
			return [][]string{{"RENAME", "a:0", "b:0"}, {"RENAME", "b:0", "a:0"}}
		},
	}
	for name, commands := range writers {
		// With many documents, aggregations run in the background.
		for _, size := range []struct{ loops, documents int }{{2, 20}, {1, 1100}} {
			t.Run(fmt.Sprint(name, size), func(t *testing.T) {
				ts := servertest.Start(t, size.loops)
				c, w := ts.Dial(), ts.Dial()
				createAccounts(c, size.documents)
				var over atomic.Bool
				var writer sync.WaitGroup
				var batch []byte
				round := append(commands("a:0", "a:1"), commands("a:1", "a:0")...)
				for range 10 {
					for _, args := range round {
						batch = resp.AppendCommand(batch, args...)
					}
				}
				writer.Go(func() {
					for !over.Load() {
						_, _ = w.Conn.Write(batch) // Receive reports a broken connection
						for range 10 * len(round) {
							w.Receive()
						}
					}
				})
				defer writer.Wait()
				defer over.Store(true)
				for i := 0; i < 10 && !t.Failed(); i++ {
					checkAccounts(t, c, size.documents)
				}
			})
		}
	}
}

func checkAccounts(t *testing.T, c *servertest.Client, n int) {
	sum := "$" + strconv.Itoa(100*n) + " "
	for _, check := range []struct{ command, prefix, contains string }{
		{"ft.aggregate i * groupby 0 reduce sum 1 @sum", "*[:1 ", sum},
		{"ft.aggregate i @mark:{yes} load 1 @mark", "*[:1 *[$mark $yes ] ]", ""},
		{"ft.search i @mark:{yes} nocontent", "*[:1 $", ""},
		{"ft.search i @mark:{yes} return 1 mark", "*[:1 $", "$mark $yes "},
		{"ft.search i @mark:{yes}", "*[:1 $", "$mark $yes "},
		{"ft.search i @mark:{yes} inkeys 3 a:0 a:1 b:0 nocontent", "*[:1 $", ""},
		{"ft.tagvals i mark", "*[$no $yes ]", ""},
		{"ft.hybrid i search @mark:{yes} vsim @v $v filter @mark:{yes} load 1 @mark params 2 v ab",
			"*[+total_results :1 ", "*[*[$mark $yes ] ]"},
	} {
		got := servertest.Flat(c.Line(check.command))
		if !strings.HasPrefix(got, check.prefix) || !strings.Contains(got, check.contains) {
			t.Errorf("%s: got %s", check.command, got)
		}
	}
}

func TestSearchSeesItsOwnTransaction(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 2).Dial()
		createAccounts(c, 3)
		c.Want("multi", "OK")
		c.Want("hincrby a:0 sum 5", "QUEUED")
		c.Want("del a:1 a:2", "QUEUED")
		c.Want("ft.aggregate i * groupby 0 reduce sum 1 @sum as s", "QUEUED")
		c.Want("exec", "*[:105 :2 *[:1 *[$s $105 ] ] ]")
		c.Want(`eval "redis.call('hset','a:0','sum',1) `+
			`return redis.call('ft.search','i','@sum:[1 1]','return',1,'sum')" 0`,
			"*[:1 $a:0 *[$sum $1 ] ]")
	})
}

func TestCursorKeepsItsSnapshot(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		createAccounts(c, 3)
		id := c.Line("ft.aggregate i * load 3 @__key @sum @mark withcursor count 1").Elems[1].Int
		c.Want("del a:2", "1")
		c.Want("hset a:0 sum 1 mark Other", "0")
		rows := c.Line(fmt.Sprint("ft.cursor read i ", id, " count 5")).Elems[0].Elems[1:]
		if got, want := fmt.Sprint(rows), `[["__key" "a:2" "sum" "100" "mark" "no"] `+
			`["__key" "a:0" "sum" "100" "mark" "yes"]]`; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}

// Doc values are formatted exactly like values read from keys. Requesting a field outside the schema makes FT.SEARCH
// read the keys, and makes FT.AGGREGATE format and parse the values.
func TestDocValuesEqualKeys(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		c.Want("ft.create h schema n numeric n as ns numeric sortable t tag t as ts tag sortable "+
			"t as x text sortable", "OK")
		c.Want("ft.create j on json schema $.n as n numeric $.n as ns numeric sortable $.t as t tag "+
			"$.t as ts tag sortable $.x[*] as x text sortable", "OK")
		numbers := strings.Fields(
			"5 5.0 -0.0 1.50 1e3 0.1234567890123456 1234567890123.5 9007199254740993 1e300 -2.5e-9")
		texts := []string{"", "red", "Red, New York ", "Straße", "[1]", `"`}
		for i, n := range numbers {
			c.Do("HSET", fmt.Sprint("h:", i), "n", n, "t", texts[i%len(texts)])
			c.Do("JSON.SET", fmt.Sprint("j:", i), "$",
				fmt.Sprintf(`{"n":%s,"t":%q,"x":[%[2]q]}`, n, texts[i%len(texts)]))
		}
		c.Want("hset h:none other 1", "1")
		for i, doc := range []string{`{}`, `{"n":null,"t":null,"x":[null]}`, `{"n":[],"t":[],"x":[]}`, `{"t":true}`,
			`{"n":[2,1.0],"t":["b","A"],"x":["b","A"]}`, `{"n":[null,3],"t":[null,"c"],"x":[null,"c"]}`} {
			c.Do("JSON.SET", fmt.Sprint("k:", i), "$", doc)
		}
		compare := func() {
			for _, format := range []string{
				"ft.search %s * limit 0 99 dialect %d return %d n ns t ts x %s",
				"ft.search %s * limit 0 99 sortby t withsortkeys dialect %d return %d n ns t ts x %s",
				"ft.search %s * limit 0 99 sortby ns withsortkeys dialect %d return %d n ns t ts x %s",
				"ft.aggregate %s * dialect %d load %d n ns t ts x %s",
			} {
				for _, index := range []string{"h", "j"} {
					for _, dialect := range []int{2, 3} {
						want := c.Line(fmt.Sprintf(format, index, dialect, 6, "absent"))
						if len(want.Elems) < len(numbers) {
							t.Fatalf("%s: got %s", format, want)
						}
						c.Want(fmt.Sprintf(format, index, dialect, 5, ""), servertest.Flat(want))
					}
				}
			}
		}
		compare()
		for _, index := range []string{"h", "j"} { // a deletion and a forced GC flush and merge the segments
			c.Do("DEL", index+":1")
			c.Want("_ft.debug gc_forceinvoke "+index, "DONE")
		}
		compare()

		// These changes do not affect the inverted index.
		c.Want("json.set j:0 $.n 5.0", "OK")
		c.Want("json.set k:0 $.t null", "OK")
		compare()
	})
}

func BenchmarkSum(b *testing.B) {
	c := servertest.Start(b, 1).Dial()
	createAccounts(c, 63_000)
	c.Want("_ft.debug gc_forceinvoke i", "DONE")
	for b.Loop() {
		c.Want("ft.aggregate i * groupby 0 reduce sum 1 @sum as s timeout 0", "*[:1 *[$s $6300000 ] ]")
	}
}
