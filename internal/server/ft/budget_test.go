package ft_test

import (
	"fmt"
	"strings"
	"testing"

	"vermilion/internal/base/budget"
	"vermilion/internal/net/resp"
	"vermilion/internal/server/servertest"
)

// numbered repeats words n times, with # replaced by a counter.
func numbered(n int, words string) string {
	var b strings.Builder
	for i := range n {
		b.WriteString(" " + strings.ReplaceAll(words, "#", fmt.Sprint(i)))
	}
	return b.String()
}

// Requests that amplify their input fail under limits of 32 MiB of memory and 1 MiB of output.
func TestSearchBudget(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		c.Want("FT.CREATE i PREFIX 1 h: SCHEMA t TEXT n NUMERIC SORTABLE", "OK")
		c.Want("FT.CREATE j ON JSON PREFIX 1 j: SCHEMA $.t AS t TEXT", "OK")
		text := strings.Repeat("word ", 20_000)
		c.Do("HSET", "h:big", "t", text, "n", "0")
		for i := range 200 {
			c.Do("HSET", fmt.Sprint("h:", i), "t", "short", "n", fmt.Sprint(i+1))
		}
		c.Do("JSON.SET", "j:1", "$", `{"t":"word","a":[[[["`+text+`"]]]]}`)
		found(c, "i", "*")
		found(c, "j", "*")
		c.Want("CONFIG SET proto-max-bulk-len 1mb", "OK")
		c.Do("CONFIG", "SET", "client-output-buffer-limit", "normal 1mb 0 0")

		union := "[" + strings.Repeat("0,", 49) + "0]"
		long := strings.Repeat("x", 50_000)
		reply, memory, steps := budget.ErrReply.Error(), budget.ErrMemory.Error(), budget.ErrSteps.Error()
		for _, test := range []struct{ line, want string }{
			{"FT.SEARCH i word HIGHLIGHT TAGS " + long + " x", reply},
			{"FT.SEARCH i word RETURN 60" + numbered(20, "t AS a#"), reply},
			{"FT.SEARCH i word RETURN 10001" + numbered(10_001, "a#"), "SEARCH_LIMIT_OVER RETURN can have at most 10000 fields"},
			{"FT.SEARCH i * LIMIT 0 200 RETURN 3 t AS " + long, reply},
			{"FT.SEARCH j * DIALECT 3 RETURN 1 $.a" + union, reply},
			{"FT.SEARCH j * RETURN 1 $.a" + strings.Repeat(union, 4), memory},
			{"FT.SEARCH i " + strings.Repeat("a|", 300_000) + "a", memory},
			{"FT.SEARCH i " + strings.Repeat("$p|", 1000) + "a DIALECT 2 PARAMS 2 p " + long,
				"SEARCH_LIMIT_OVER The query has too many parts"},
			{"FT.EXPLAIN i " + strings.Repeat("$p|", 30) + "a DIALECT 2 PARAMS 2 p " + long, reply},
			{"FT.SPELLCHECK i " + strings.Repeat("a|", 300_000) + "a", memory},
			{"FT.MGET i" + numbered(20, "h:big"), reply},
			{"FT.AGGREGATE i word LOAD 60" + numbered(20, "t AS a#"), reply},
			{"FT.AGGREGATE i word LOAD 1200" + numbered(400, "t AS a#"), memory},
			{"FT.AGGREGATE i word LOAD 1 t" + numbered(3000, "APPLY upper(@t) AS a#"), memory},
			{"FT.AGGREGATE i word LOAD 1 t" + numbered(3000, "FILTER strlen(@t)"), steps},
			{"FT.AGGREGATE i word LOAD 1 t APPLY contains(@t,substr(@t,0,50000)) AS a", steps},
			{"FT.AGGREGATE i *" + numbered(10_001, "APPLY 1 AS a"),
				"SEARCH_LIMIT_OVER An aggregation can have at most 10000 steps, fields and reducers"},
			{"FT.AGGREGATE i * APPLY '" + long + "' AS a" + numbered(5, "APPLY @a AS a#") + " SORTBY 1 @n MAX 200",
				memory},
			{"FT.AGGREGATE i * GROUPBY 1 @n" + numbered(3000, "REDUCE COUNT 0 AS a#"), memory},
			{"FT.AGGREGATE i * APPLY '" + long + "' AS a GROUPBY 0" +
				numbered(5, "REDUCE RANDOM_SAMPLE 2 @a 200 AS a#"),
				memory},
		} {
			if got := c.Do(strings.Fields(test.line)...); got.Type != resp.TypeError || got.Str != test.want {
				t.Errorf("%.70s: got %.100s, want %s", test.line, servertest.Flat(got), test.want)
			}
		}
		// The memory of rows that have been processed, or that SORTBY has discarded, is returned to the budget.
		for _, rest := range []string{"SORTBY 1 @n MAX 1", "GROUPBY 0 REDUCE COUNT 0"} {
			line := "FT.AGGREGATE i * APPLY '" + long + "' AS a" + numbered(5, "APPLY @a AS a#") + " " + rest
			if got := c.Do(strings.Fields(line)...); got.Type == resp.TypeError {
				t.Errorf("%s: %s", rest, got.Str)
			}
		}
	})
}

// A document fails to index if a field's JSONPath takes too many steps.
func TestIndexPathBudget(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		c.Want("FT.CREATE j ON JSON SCHEMA $"+strings.Repeat("..*", 9)+".t AS t TEXT", "OK")
		c.Want("JSON.SET deep $ "+strings.Repeat("[", 100)+strings.Repeat("]", 100), "OK")
		c.Want("JSON.SET flat $ [1]", "OK")
		if got := found(c, "j", "*"); got != "flat" {
			t.Errorf("the index has %s", got)
		}
	})
}
