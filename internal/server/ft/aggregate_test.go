package ft_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/net/resp"
	"vermilion/internal/server/servertest"
)

// fiveDocuments starts a server whose index i has the documents d0 to d4. The fields n, s and v hold the number in the
// key, and g holds its parity.
func fiveDocuments(t *testing.T) *servertest.Client {
	c := servertest.Start(t, 1).Dial()
	want(t, c, "FT.CREATE i SCHEMA t TEXT n NUMERIC s NUMERIC SORTABLE g TAG "+
		"v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2", "OK")
	for i := range 5 {
		n := strconv.Itoa(i)
		c.Do("HSET", "d"+n, "t", "oak oak"+n, "n", n, "s", n, "g", strconv.Itoa(i%2), "v", vector(float32(i)))
	}
	return c
}

func TestAggregateTotals(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := fiveDocuments(t)
		const noCursor = "-SEARCH_PARSE_ARGS FT.AGGREGATE does not support using WITHCOUNT and WITHCURSOR together"
		for _, step := range [][2]string{
			{"WITHCOUNT", "5"},
			{"WITHCOUNT LOAD 1 @n LIMIT 1 2", "5 n 1 n 2"},
			{"WITHCOUNT LOAD 1 @n LIMIT 7 2", "5"},
			{"WITHCOUNT LOAD 1 @n FILTER @n>1 LIMIT 0 1", "3 n 2"},
			{"WITHCOUNT LOAD 1 @n LIMIT 0 2 FILTER @n>0", "4 n 1"},
			{"WITHCOUNT LOAD 1 @n FILTER @n>1 LIMIT 0 0", "3"},
			{"WITHCOUNT LIMIT 0 3 GROUPBY 1 @g LIMIT 0 1", "2 g 0"},
			{"WITHCOUNT GROUPBY 1 @n FILTER @n<3 LIMIT 0 1", "3 n 0"},
			{"WITHCOUNT WITHOUTCOUNT LOAD 1 @n LIMIT 0 2", "2 n 0 n 1"},
			{"WITHCOUNT WITHCURSOR", noCursor},
			{"WITHCURSOR WITHCOUNT", noCursor},
			{"LOAD 1 @n", "5 n 0 n 1 n 2 n 3 n 4"},
			{"FILTER @s>2 SORTBY 2 @s DESC", "2 s 4 s 3"},
			{"LOAD 1 @n SORTBY 0 MAX 2", "2 n 0 n 1"},
			{"SORTBY 0 SORTBY 2 @s DESC MAX 1", "5 s 4"},
			{"LIMIT 0 1 SORTBY 2 @s DESC MAX 0", "5 s 4 s 3 s 2 s 1 s 0"},
		} {
			want(t, c, "FT.AGGREGATE i * "+step[0], step[1])
		}
		want(t, c, "CONFIG SET search-workers 0", "OK")
		want(t, c, "FT.AGGREGATE i * LOAD 1 @n FILTER @n>2", "1 n 3 n 4")
		c.Do("HELLO", "3")
		if reply := c.Line("FT.AGGREGATE i * WITHCOUNT LIMIT 0 1"); !strings.Contains(reply.String(), `"total_results" => :5`) {
			t.Errorf("WITHCOUNT in RESP3: %s", reply)
		}
	})
}

func TestCollectReply(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := fiveDocuments(t)
		const line = "FT.AGGREGATE i @g:{1} GROUPBY 0 REDUCE COLLECT 7 FIELDS 1 @n SORTBY 2 @s DESC AS c"
		c.Want(line, "*[:1 *[$c *[*[$n $3 ] *[$n $1 ] ] ] ]")
		c.Do("HELLO", "3")
		if reply := c.Line(line).String(); !strings.Contains(reply, `"n" => "3"`) {
			t.Errorf("COLLECT in RESP3 has no maps: %s", reply)
		}
	})
}

// doHybrid sends a command that ends with the arguments of FT.HYBRID, and passes the vector of d0 as $q.
func doHybrid(c *servertest.Client, line string) resp.Value {
	return c.Do(append(strings.Fields(line), "PARAMS", "2", "q", vector(0))...)
}

func TestHybridSteps(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := fiveDocuments(t)
		want(t, c, "CONFIG SET search-max-prefix-expansions 1 search-on-timeout return", "OK")
		const truncated = "Max prefix expansions limit was reached"
		const noPrefix = "-SEARCH_PARSE_ARGS Missing prefix: name requires '@' prefix, " +
			"JSON path require '$' prefix, got: "
		for _, step := range [][2]string{
			{"oak VSIM @v $q LOAD 1 @n FILTER @n>2 LIMIT 0 1", "total_results 2 results n 3 warnings"},
			{"oak VSIM @v $q LOAD 1 @__key SORTBY 2 @s DESC LIMIT 0 1", "total_results 5 results __key d4 warnings"},
			{"oak VSIM @v $q LOAD 1 @s SORTBY 2 @s DESC LIMIT 0 1", "total_results 5 results s 4 warnings"},
			{"oa* VSIM @v $q LIMIT 0 0", "total_results 5 results warnings " + truncated + " (SEARCH)"},
			{"oak VSIM @v $q FILTER oa* LIMIT 0 0", "total_results 5 results warnings " + truncated + " (VSIM)"},
			{"oak VSIM @v $q LOAD 1 n", noPrefix + "n in LOAD"},
			{"oak VSIM @v $q SORTBY 2 n ASC", noPrefix + "n in SORTBY"},
			{"oak VSIM @v $q GROUPBY 1 @g REDUCE SUM 1 n", noPrefix + "n in SUM"},
			{"oak VSIM @v $q FILTER 3 oak POLICY ADHOC_BF", "-SEARCH_PARSE_ARGS POLICY: Invalid value for argument"},
			{"oak VSIM @v $q FILTER oak=>{$weight:1}",
				"-SEARCH_WEIGHT_NOT_ALLOWED Weight attributes are not allowed in FT.HYBRID VSIM FILTER"},
			{"oak VSIM @v $q LOAD 1 @n APPLY @__score",
				"-SEARCH_PROP_NOT_FOUND Property not loaded nor in pipeline: `__score`"},
			{"oak VSIM @v $q NOSUCH", "-SEARCH_PARSE_ARGS NOSUCH: Unknown argument"},
		} {
			got, _, _ := strings.Cut(flat(doHybrid(c, "FT.HYBRID i SEARCH "+step[0])), " execution_time")
			if got != step[1] {
				t.Errorf("%s: %q, want %q", step[0], got, step[1])
			}
		}
		reply := c.Do("FT.HYBRID", "i", "SEARCH", "*=>[KNN 1 @v $q]", "VSIM", "@v", "$q", "PARAMS", "2", "q", vector(0))
		if !strings.HasPrefix(reply.Str, "SEARCH_VECTOR_NOT_ALLOWED") {
			t.Errorf("KNN after SEARCH: %s", reply)
		}
		for i := range 10 {
			c.Do("HSET", fmt.Sprint("more", i), "t", "oak")
		}
		for option, rows := range map[string]int{"": 10, "NOSORT": 15} {
			if got := len(doHybrid(c, "FT.HYBRID i SEARCH oak VSIM @v $q "+option).Elems[3].Elems); got != rows {
				t.Errorf("%q: %d rows, want %d", option, got, rows)
			}
		}
	})
}

func TestHybridCursors(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := fiveDocuments(t)
		const line = "FT.HYBRID i SEARCH oak3 VSIM @v $q KNN 2 K 3 YIELD_SCORE_AS near WITHCURSOR COUNT 2"
		reply := doHybrid(c, line)
		if len(reply.Elems) != 6 || reply.Elems[0].Str != "SEARCH" || reply.Elems[2].Str != "VSIM" {
			t.Fatalf("the reply is %s", reply)
		}
		text, knn := fmt.Sprint(reply.Elems[1].Int), fmt.Sprint(reply.Elems[3].Int)
		want(t, c, "FT.CURSOR READ i "+knn, "2 __key d0 near 1 __key d1 near 0.5 "+knn)
		want(t, c, "FT.CURSOR READ i "+text, "1 __key d3 0")
		want(t, c, "FT.CURSOR READ i "+knn, "1 __key d2 near 0.2 0")

		want(t, c, "CONFIG SET search-index-cursor-limit 1", "OK")
		if reply := doHybrid(c, line); !strings.Contains(reply.Str, "INDEX_CURSOR_LIMIT") {
			t.Errorf("with memory for one cursor: got %s", reply)
		}
		if info := flat(c.Do("FT.INFO", "i")); !strings.Contains(info, "global_total 0") {
			t.Errorf("a cursor is left: %s", info)
		}
		want(t, c, "FT.CURSOR READS i 1", "-ERR unknown subcommand 'READS'. Try FT.CURSOR HELP.")
		want(t, c, "FT.CURSOR read", "-ERR wrong number of arguments for 'FT.CURSOR|READ' command")
	})
}

func TestProfileHybrid(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := fiveDocuments(t)
		want(t, c, "CONFIG SET search-_print-profile-clock no", "OK")
		const line = "FT.PROFILE i HYBRID QUERY SEARCH oak3 VSIM @v $q KNN 2 K 2 LIMIT 0 1"
		reply := doHybrid(c, line)
		if len(reply.Elems) != 9 || reply.Elems[1].Int != 3 {
			t.Fatalf("the reply is %s", reply)
		}
		for _, partial := range []string{
			"Shards SEARCH Warning None Iterators profile Type TEXT Term oak3 Number of reading operations 1",
			"VSIM Warning None Iterators profile Type VECTOR Number of reading operations 2 Vector search mode STANDARD_KNN",
			"Coordinator Warning None Result processors profile Type Hybrid Merger",
			"Type Sorter Results processed 1",
		} {
			if got := flat(reply.Elems[8]); !strings.Contains(got, partial) {
				t.Errorf("the profile lacks %q: %s", partial, got)
			}
		}
		if got := flat(c.Line("FT.PROFILE i SEARCH QUERY oak3*")); strings.Contains(got, "UNION") {
			t.Errorf("a prefix of one term is a union: %s", got)
		}
		if got := flat(doHybrid(c, line+" WITHCURSOR")); got != "-FT.PROFILE does not support cursor" {
			t.Errorf("with a cursor: %s", got)
		}
		c.Do("HELLO", "3")
		if reply := doHybrid(c, line); len(reply.Elems) != 10 || reply.Elems[8].Str != "Profile" {
			t.Errorf("in RESP3 the reply is %s", reply)
		}
	})
}
