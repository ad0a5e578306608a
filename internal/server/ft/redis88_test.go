package ft_test

import (
	"slices"
	"strings"
	"testing"

	"vermilion/internal/net/resp"
	"vermilion/internal/server/servertest"
)

// TestErrorCodes checks the codes that Redis 8.8 puts in front of search errors. Frameworks match on these texts.
func TestErrorCodes(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		want(t, c, "FT.CREATE i SCHEMA t TEXT n NUMERIC", "OK")
		for _, line := range []string{
			"FT.SEARCH x *", "FT.AGGREGATE x *", "FT.INFO x", "FT.DROPINDEX x", "FT.ALTER x SCHEMA ADD u TEXT",
			"FT.EXPLAIN x a", "FT.TAGVALS x t", "FT.ALIASADD a x", "FT.SYNDUMP x", "FT.CURSOR READ x 1",
		} {
			want(t, c, line, "-SEARCH_INDEX_NOT_FOUND Index not found: x")
		}
		for _, step := range [][2]string{
			{"FT.CREATE i SCHEMA t TEXT", "-SEARCH_INDEX_EXISTS Index already exists"},
			{"FT.CREATE j SCHEMA t TEXT t TAG", "-SEARCH_QUERY_BAD Duplicate field in schema - t"},
			{"FT.SEARCH i @u:a DIALECT 2", "-SEARCH_SYNTAX Unknown field at offset 0 near u"},
			{"FT.SEARCH i * LIMIT 1", "-SEARCH_PARSE_ARGS LIMIT requires two arguments"},
			{"FT.TAGVALS i t", "-SEARCH_ATTR_BAD Not a tag field"},
			{"FT.SUGGET s a MAX x", "-SEARCH_PARSE_ARGS MAX: Could not convert argument to expected type"},
		} {
			want(t, c, step[0], step[1])
		}
		if got := c.InfoField("errorstat_SEARCH_INDEX_NOT_FOUND"); got != "count=10" {
			t.Errorf("errorstat_SEARCH_INDEX_NOT_FOUND is %q", got)
		}
	})
}

// TestFilterWithMissingField checks that a document does not pass the FILTER of an index by lacking a field.
func TestFilterWithMissingField(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		for _, line := range []string{"HSET none t x", "HSET old t x age 70", "HSET young t x age 7", "HSET odd t x age z"} {
			c.Line(line)
		}
		for filter, keys := range map[string]string{
			"@age > 17":               "old",
			"@age != 7":               "odd old",
			"!(@age == 7)":            "none odd old",
			"@age == 7 || @t == 'x'":  "none odd old young",
			"@nosuch || @age == 7":    "young",
			"@age":                    "odd old young",
			"!@age":                   "",
			"!exists(@age)":           "none",
			"@age + 1 == 8":           "young",
			"startswith(@age, '7')":   "old young",
			"@nosuch == @nosuchother": "",
		} {
			c.Do("FT.CREATE", "i", "FILTER", filter, "SCHEMA", "t", "TEXT")
			if got := found(c, "i", "*"); got != keys {
				t.Errorf("FILTER %s indexes %q, want %q", filter, got, keys)
			}
			want(t, c, "FT.DROPINDEX i", "OK")
		}

		c.Do("FT.CREATE", "i", "ON", "JSON", "FILTER", `@state == "public"`, "SCHEMA", "$.state", "AS", "state", "TAG")
		c.Do("JSON.SET", "j", "$", `{"state":"public"}`)
		if got := found(c, "i", "*"); got != "j" {
			t.Errorf("the index has %q", got)
		}
		c.Do("JSON.DEL", "j", "$.state")
		if got := found(c, "i", "*"); got != "" {
			t.Errorf("after the field was deleted the index has %q", got)
		}
	})
}

// TestConfigPatternsFindSearch checks that CONFIG GET * lists the search parameters as Redis 8.8 does, and that CONFIG
// SET accepts each listed value.
func TestConfigPatternsFindSearch(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		all := strings.Fields(flat(c.Line("CONFIG GET *")))
		search := c.Line("CONFIG GET search-*").Elems
		if len(search) < 2*40 {
			t.Errorf("search-* finds %d parameters", len(search)/2)
		}
		for pair := range slices.Chunk(search, 2) {
			if !slices.Contains(all, pair[0].Str) {
				t.Errorf("CONFIG GET * lacks %s", pair[0].Str)
			}
			want(t, c, "CONFIG SET "+pair[0].Str+" "+pair[1].Str, "OK")
		}
	})
}

// TestInfoHasNoNegativeNaN checks the averages of an empty index: some clients cannot parse "-nan".
func TestInfoHasNoNegativeNaN(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		want(t, c, "FT.CREATE i SCHEMA t TEXT", "OK")
		info := c.Line("FT.INFO i").Elems
		at := slices.IndexFunc(info, func(v resp.Value) bool { return v.Str == "records_per_doc_avg" })
		if got := info[at+1].Str; got != "nan" {
			t.Errorf("records_per_doc_avg is %q", got)
		}
	})
}

// TestRedis88Behavior checks minor search behavior that changed between Redis 8.0 and 8.8.
func TestRedis88Behavior(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		for _, step := range [][2]string{
			{"FT.CREATE i PREFIX 1 d SCHEMA t TEXT", "OK"},
			{"FT.CREATE tl PREFIX 1 w LANGUAGE tagalog SCHEMA t TEXT", "OK"},
			{"HSET d t word", "1"},
			{"FT.SEARCH i word VERBATIM NOCONTENT WITHSCORES", "1 d 0.28768207245178085"},
			{"FT.SPELLCHECK i $distance PARAMS 2 distance ward DIALECT 2", "TERM ward 1 word"},
			{"HSET w1 t kumakain", "1"}, {"HSET w2 t pagkain", "1"}, {"HSET w3 t kanin", "1"},
			{"FT.SEARCH tl kumain NOCONTENT", "2 w1 w2"},
			{"FT.CREATE j NOFIELDS MAXTEXTFIELDS SCHEMA t TEXT",
				"-SEARCH_QUERY_BAD MAXTEXTFIELDS cannot be used with NOFIELDS"},
			{"FT.CONFIG nosuch", "-ERR unknown subcommand 'nosuch'. Try FT.CONFIG HELP."},
			{"FT.CONFIG SET DEFAULT_SCORER BM25STD.NORM", "OK"},
			{"FT.SEARCH i word NOCONTENT WITHSCORES", "1 d 1"},
		} {
			want(t, c, step[0], step[1])
		}
	})
}

// TestQueryErrorsAreCounted checks the error counters of INFO. Outside a cluster, errors count as the coordinator's.
func TestQueryErrorsAreCounted(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		for _, line := range []string{
			"FT.CREATE i SCHEMA t TEXT", "HSET a t late", "HSET b t lane",
			"CONFIG SET search-max-prefix-expansions 1 search-on-timeout return",
			"FT.SEARCH i (", "FT.AGGREGATE i (", "FT.SEARCH i * NOSUCH", "FT.SEARCH i la*", "FT.SEARCH nosuch *",
		} {
			c.Line(line)
		}
		for name, count := range map[string]string{
			"coord_total_query_errors_syntax": "2", "coord_total_query_errors_arguments": "1",
			"coord_total_query_warnings_max_prefix_expansions": "1", "shard_total_query_errors_syntax": "0",
		} {
			if got := c.InfoField("search_" + name); got != count {
				t.Errorf("search_%s is %q, want %s", name, got, count)
			}
		}
	})
}

// TestCursorErrorIsWholeReply checks that an error in a cursor's rows is not wrapped in the array with the cursor's ID.
func TestCursorErrorIsWholeReply(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		want(t, c, "FT.CREATE i SCHEMA t TEXT", "OK")
		want(t, c, "HSET d t word", "1")
		if reply := c.Line("FT.AGGREGATE i * LOAD 1 @t APPLY to_number(@t) AS n WITHCURSOR"); !reply.IsError() {
			t.Errorf("got %s", reply)
		}
	})
}
