package ft_test

import (
	"strings"
	"testing"

	"vermilion/internal/server/servertest"
)

// TestRediSearchCases checks behavior that RediSearch's own test suite expects.
func TestRediSearchCases(t *testing.T) {
	for _, test := range []struct {
		name  string
		steps [][2]string
	}{
		{"calculations take the first of the values in a JSON document", [][2]string{
			{"FT.CREATE i ON JSON SCHEMA $.n AS n NUMERIC $.g[*] AS g TAG", "OK"},
			{"JSON.SET\ta\t$\t" + `{"n":7,"g":["x","y"]}`, "OK"},
			{"FT.AGGREGATE i * LOAD 2 @n @g APPLY @n*2 AS m APPLY upper(@g) AS u DIALECT 3",
				`1 n [7] g ["x","y"] m 14 u X`},
			{"FT.AGGREGATE i * LOAD 1 @n GROUPBY 0 REDUCE SUM 1 @n AS s DIALECT 3", "1 s 7"},
		}},
		{"RETURN has all values of a sortable field", [][2]string{
			{"FT.CREATE i ON JSON SCHEMA $.g[*] AS g TAG SORTABLE $.h AS h TAG SORTABLE", "OK"},
			{"JSON.SET\ta\t$\t" + `{"g":["x","y"],"h":["z"]}`, "OK"},
			{"FT.SEARCH i * RETURN 2 g h DIALECT 3", `1 a g ["x","y"] h [["z"]]`},
			{"FT.SEARCH i * RETURN 2 g h DIALECT 2", `1 a g x h ["z"]`},
			{"FT.SEARCH i * SORTBY g NOCONTENT WITHSORTKEYS", "1 a $x"},
		}},
		{"numbers are shown as they are stored", [][2]string{
			{"FT.CREATE i SCHEMA n NUMERIC", "OK"}, {"HSET a n 1.0", "1"},
			{"FT.SEARCH i * RETURN 1 n", "1 a n 1.0"}, {"FT.SEARCH i *", "1 a n 1.0"},
		}},
		{"what is sorted by is shown as the index has it, under a name of its own", [][2]string{
			{"FT.CREATE i SCHEMA t AS u TEXT SORTABLE", "OK"}, {"HSET a t Big", "1"},
			{"FT.SEARCH i * SORTBY u", "1 a u big t Big"}, {"FT.SEARCH i * SORTBY u RETURN 1 u", "1 a u Big"},
		}},
		{"an empty text is not null", [][2]string{
			{"FT.CREATE i SCHEMA t TEXT SORTABLE", "OK"}, {"HSET\ta\tt\t", "1"},
			{"FT.AGGREGATE i * APPLY split(@t) AS s", "1 t s"},
		}},
		{"escapes in patterns and quoted tags", [][2]string{
			{"FT.CREATE i SCHEMA g TAG", "OK"}, {"HSET\ta\tg\tw'a'", "1"},
			{`FT.SEARCH i @g:{w'w\'?\''} NOCONTENT DIALECT 2`, "1 a"},
			{"FT.EXPLAIN\ti\t" + `@g:{"w\'a\'"}` + "\tDIALECT\t2", "TAG:@g {\n  w'a'\n}\n"},
		}},
		{"capitals in patterns for texts", [][2]string{
			{"FT.CREATE i SCHEMA t TEXT", "OK"}, {"HSET a t Hello", "1"},
			{"FT.SEARCH i w'*ELL*' NOCONTENT DIALECT 2", "1 a"},
		}},
		{"paths without the first dot", [][2]string{
			{"FT.CREATE i ON JSON SCHEMA $t AS t TAG", "OK"}, {"JSON.SET\ta\t$\t" + `{"t":"x"}`, "OK"},
			{"FT.SEARCH i @t:{x} RETURN 1 $t", "1 a $t x"},
		}},
		{"why JSON has no place in an index", [][2]string{
			{"FT.CREATE i ON JSON SCHEMA $.s AS s GEOSHAPE", "OK"}, {"JSON.SET\ta\t$\t" + `{"s":["POINT (1 1)"]}`, "OK"},
			{"FT.SEARCH i *", "0"},
		}},
		{"cursors", [][2]string{
			{"FT.CREATE i SCHEMA t TEXT", "OK"}, {"HSET a t x", "1"}, {"HSET b t x", "1"},
			{"CONFIG SET search-index-cursor-limit 1", "OK"},
			{"FT.CURSOR READ i 1 COUNTS 1", "-Unknown argument `COUNTS`"},
			{"FT.CURSOR READ i 1 COUNT x", "-Bad value for COUNT: `x`"},
		}},
		{"the nearest comes first", [][2]string{
			{"FT.CREATE i SCHEMA v VECTOR FLAT 6 TYPE INT8 DIM 1 DISTANCE_METRIC L2", "OK"},
			{"HSET a v c", "1"}, {"HSET b v a", "1"}, {"HSET c v b", "1"},
			{"FT.AGGREGATE\ti\t*=>[KNN 3 @v $q AS d]\tPARAMS\t2\tq\ta\tLIMIT\t0\t2\tDIALECT\t2", "1 d 0 d 1"},
			{"FT.SEARCH\ti\t@v:[VECTOR_RANGE 1 $q]=>{$YIELD_DISTANCE_AS: d} @v:[VECTOR_RANGE 2 $q]=>" +
				"{$YIELD_DISTANCE_AS: d}\tPARAMS\t2\tq\ta\tDIALECT\t2", "-SEARCH_FIELD_DUP Property `d` specified " +
				"more than once"},
		}},
		{"an empty text with HIGHLIGHT is not null", [][2]string{
			{"FT.CREATE i SCHEMA t TEXT u TEXT", "OK"}, {"HSET\ta\tt\tx\tu\t", "2"},
			{"FT.SEARCH i x HIGHLIGHT", "1 a t <b>x</b> u"},
		}},
		{"NOSTOPWORDS", [][2]string{
			{"FT.CREATE i SCHEMA t TEXT", "OK"}, {`HSET a t "a dog"`, "1"},
			{`FT.SEARCH i "a dog" NOCONTENT`, "1 a"}, {`FT.SEARCH i "a dog" NOCONTENT NOSTOPWORDS`, "0"},
		}},
		{"with WITHSUFFIXTRIE no stem has a suffix", [][2]string{
			{"FT.CREATE i SCHEMA t TEXT WITHSUFFIXTRIE", "OK"}, {"FT.CREATE j SCHEMA t TEXT", "OK"},
			{"HSET a t colorlessness", "1"},
			{"FT.SEARCH i *less NOCONTENT", "0"}, {"FT.SEARCH j *less NOCONTENT", "1 a"},
		}},
		{"the largest replies", [][2]string{
			{"FT.CREATE i SCHEMA t TEXT", "OK"}, {"HSET a t x", "1"}, {"HSET b t x", "1"}, {"HSET c t x", "1"},
			{"CONFIG SET search-max-search-results 2 search-max-aggregate-results 2", "OK"},
			{"CONFIG SET search-on-timeout return", "OK"}, {"FT.SEARCH i * NOCONTENT LIMIT 1 2", "3 b"},
			{"FT.AGGREGATE i * LIMIT 0 3", "-SEARCH_LIMIT_OVER LIMIT exceeds maximum of 2"},
		}},
		{"BM25STD.NORM and BM25STD_TANH_FACTOR", [][2]string{
			{"FT.CREATE i SCHEMA t TEXT", "OK"}, {"HSET a t dog", "1"}, {`HSET b t "dog cat"`, "1"},
			{"FT.SEARCH i dog NOCONTENT WITHSCORES SCORER BM25STD.NORM LIMIT 0 1", "2 a 1"},
			{"FT.SEARCH i dog SCORER BM25STD.TANH BM25STD_TANH_FACTOR 0",
				"-SEARCH_PARSE_ARGS BM25STD_TANH_FACTOR must be between 1 and 10000 inclusive"},
			{"FT.SEARCH i dog ADDSCORES", "-SEARCH_PARSE_ARGS ADDSCORES is not supported on FT.SEARCH"},
		}},
		{"a field without an index can't tell who lacks it", [][2]string{
			{"FT.CREATE i SCHEMA t TEXT INDEXMISSING NOINDEX",
				"-SEARCH_PARSE_ARGS 'Field cannot be defined with both `NOINDEX` and `INDEXMISSING` `t` '"},
		}},
		{"FULLSCOREINFO", [][2]string{
			{"FT.CREATE i SCHEMA t TEXT", "OK"}, {"HSET a t dog", "1"}, {"HSET b t dog", "1"},
			{"FT.SPELLCHECK i dogg|dog FULLSCOREINFO", "2 TERM dogg 2 dog TERM dog term exists in index"},
		}},
		{"FLUSHALL removes dictionaries", [][2]string{
			{"FT.DICTADD d a", "1"}, {"FLUSHALL", "OK"}, {"FT.DICTDUMP d", ""},
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			servertest.Run(t, func(t *testing.T) {
				c := servertest.Start(t, 1).Dial()
				for _, step := range test.steps {
					got := ""
					// tabs separate arguments that are empty or contain quotes
					if words := strings.Split(step[0], "\t"); len(words) > 1 {
						got = flat(c.Do(words...))
					} else {
						got = flat(c.Line(step[0]))
					}
					if got != step[1] {
						t.Errorf("%s: %q, want %q", step[0], got, step[1])
					}
				}
			})
		})
	}
}

// The reply has a warning if a prefix expands to more terms than the limit.
func TestPrefixExpansionLimit(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		for _, line := range []string{
			"HELLO 3", "FT.CREATE i SCHEMA t TEXT", "HSET a t late", "HSET b t lane",
			"CONFIG SET search-max-prefix-expansions 1 search-on-timeout return",
		} {
			c.Line(line)
		}
		const truncated = "Max prefix expansions limit was reached"
		for query, warning := range map[string]string{"la*": truncated, "lat*": ""} {
			for _, command := range []string{"FT.SEARCH", "FT.AGGREGATE"} {
				reply := c.Do(command, "i", query)
				if got := flat(reply.Elems[len(reply.Elems)-1]); got != warning {
					t.Errorf("%s %s: got warning %q, want %q", command, query, got, warning)
				}
			}
		}
	})
}

// FT.AGGREGATE with LIMIT may stop early, but still returns enough rows if the first documents have expired.
func TestAggregateStopsEarly(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		for _, step := range [][2]string{
			{"DEBUG SET-ACTIVE-EXPIRE 0", "OK"}, {"FT.CREATE i SCHEMA n NUMERIC", "OK"},
			{"HSET a n 1", "1"}, {"HSET b n 2", "1"}, {"HSET c n 3", "1"}, {"HSET d n 4", "1"},
			{"FT.AGGREGATE i * LOAD 1 @n LIMIT 1 2", "3 n 2 n 3"},
			{"PEXPIRE a 1", "1"}, {"PEXPIRE b 1", "1"}, {"DEBUG SLEEP 0.01", "OK"},
			{"FT.AGGREGATE i * LOAD 1 @n LIMIT 0 2", "2 n 3 n 4"},
		} {
			want(t, c, step[0], step[1])
		}
	})
}
