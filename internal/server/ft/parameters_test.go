package ft_test

import (
	"strings"
	"testing"

	"vermilion/internal/server/servertest"
)

// Configuration parameters apply to searches, and to indexes created afterwards.
func TestParameters(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		for _, step := range []struct{ line, want string }{
			{"FT.CREATE old SCHEMA t TEXT", "OK"},
			{"CONFIG SET search-min-stem-len 5 search-default-scorer DOCSCORE", "OK"},
			{"FT.CREATE new SCHEMA t TEXT", "OK"},
			{"HSET d t runs", "1"},
			{"FT.SEARCH old run NOCONTENT", "1 d"},
			{"FT.SEARCH new run NOCONTENT", "0"},
			{"FT.SEARCH new runs NOCONTENT WITHSCORES", "1 d 1"},
			{"FT.AGGREGATE old * WITHCURSOR COUNT 1 LIMIT 0 0", "1 0"},
			{"CONFIG SET search-index-cursor-limit 0", "OK"},
			{"FT.AGGREGATE old * WITHCURSOR",
				"-SEARCH_LIMIT_OVER INDEX_CURSOR_LIMIT of 0 has been reached for an index"},

			{"FT.CONFIG GET MINSTEMLEN", "MINSTEMLEN 5"},
			{"FT.CONFIG SET MINSTEMLEN 1", "-SEARCH_PARSE_ARGS Minimum stem length cannot be lower than 2"},
			{"FT.CONFIG SET MINSTEMLEN x", "-SEARCH_PARSE_ARGS Could not convert argument to expected type"},
			{"FT.CONFIG SET MINSTEMLEN -5", "-SEARCH_PARSE_ARGS Value is outside acceptable bounds"},
			{"FT.CONFIG SET DEFAULT_DIALECT -5", "-SEARCH_VALUE_BAD Default dialect version cannot be higher than 4"},
			{"FT.CONFIG SET MAXSEARCHRESULTS -1", "OK"},
			{"FT.CONFIG GET MAXSEARCHRESULTS", "MAXSEARCHRESULTS unlimited"},
			{"FT.CONFIG SET ON_TIMEOUT nothing", "-SEARCH_VALUE_BAD Invalid ON_TIMEOUT value"},
			{"FT.CONFIG SET MULTI_TEXT_SLOP 5", "-SEARCH_OPTION_BAD Not modifiable at runtime"},
			{"FT.CONFIG GET NOGC", "NOGC false"},
			{"FT.CONFIG SET NOGC", "-SEARCH_OPTION_BAD Not modifiable at runtime"},
			{"FT.CONFIG GET GC_POLICY", "GC_POLICY fork"},
			{"FT.CONFIG GET EXTLOAD", "EXTLOAD null"},
			{"FT.CONFIG SET EXTLOAD x", "-SEARCH_OPTION_BAD Not modifiable at runtime"},
		} {
			want(t, c, step.line, step.want)
		}
		if all := c.Do("FT.CONFIG", "GET", "*"); len(all.Elems) < 40 {
			t.Errorf("FT.CONFIG returned %d parameters", len(all.Elems))
		}
	})
}

// search-on-oom determines whether searches are answered while memory use exceeds maxmemory.
func TestOnOOMPolicy(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		for _, step := range []struct{ line, want string }{
			{"FT.CREATE i SCHEMA n NUMERIC", "OK"},
			{"HSET d n 1", "1"},
			{"CONFIG SET maxmemory 1", "OK"},
			{"FT.SEARCH i * NOCONTENT", "1 d"},
			{"CONFIG SET search-on-oom return", "OK"},
			{"FT.SEARCH i * NOCONTENT", "0"},
			{"FT.AGGREGATE i * WITHCURSOR", "0 0"},
			{"FT.CONFIG SET ON_OOM fail", "OK"},
			{"FT.SEARCH i * NOCONTENT", "-SEARCH_OOM Not enough memory available to execute the query"},
			{"FT.PROFILE i AGGREGATE QUERY *", "-SEARCH_OOM Not enough memory available to execute the query"},
			{"FT.CONFIG SET ON_OOM nothing", "-SEARCH_VALUE_BAD Invalid ON_OOM value"},
			{"CONFIG SET maxmemory 0", "OK"},
			{"FT.SEARCH i * NOCONTENT", "1 d"},
		} {
			want(t, c, step.line, step.want)
		}
		for name, want := range map[string]string{
			"search_coord_total_query_warnings_oom": "2", "search_coord_total_query_errors_oom": "2",
		} {
			if got := c.InfoField(name); got != want {
				t.Errorf("%s = %q, want %q", name, got, want)
			}
		}
	})
}

// WITHSORTKEYS returns the sort key of each row.
func TestSortKeys(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		for _, step := range []struct{ line, want string }{
			{"FT.CREATE i SCHEMA n NUMERIC g TAG SORTABLE", "OK"},
			{"HSET 1 n 1 g One", "2"},
			{"HSET 2 g two", "1"},
			{"FT.AGGREGATE i * WITHSORTKEYS SORTBY 2 @n DESC", "2 #1 n 1 null"},
			{"FT.AGGREGATE i * WITHSORTKEYS NOCONTENT SORTBY 1 @g", "2 $one $two"},
			{"FT.AGGREGATE i * WITHSORTKEYS SORTBY 1 @g GROUPBY 0 REDUCE COUNT 0 AS c", "1 null c 2"},
		} {
			want(t, c, step.line, step.want)
		}
	})
}

// INFO has the fields that clients expect from RediSearch.
func TestInfoSections(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		c.Line("FT.CREATE a SCHEMA t TEXT SORTABLE n NUMERIC g TAG CASESENSITIVE")
		c.Line("FT.CREATE b SCHEMA n NUMERIC")
		c.Line("HSET 1 t one n x")
		c.Line("FT.SEARCH a one DIALECT 2")
		c.Line("FT.AGGREGATE b * DIALECT 4")
		for name, want := range map[string]string{
			"search_number_of_indexes": "2", "search_fields_text": "Text=1,Sortable=1,IndexErrors=0",
			"search_fields_numeric":           "Numeric=2,IndexErrors=2",
			"search_fields_tag":               "Tag=1,CaseSensitive=1,IndexErrors=0",
			"search_errors_indexing_failures": "2", "search_errors_for_index_with_max_failures": "1",
			"search_total_queries_processed": "2", "search_global_total_user": "0", "search_total_active_queries": "0",
			"search_number_of_active_indexes_running_queries": "0",
			"search_dialect_1": "0", "search_dialect_2": "1", "search_dialect_4": "1",
			"search_minimal_stem_length": "4",
			"search_gc_bytes_collected":  "0",
		} {
			if got := c.InfoField(name); got != want {
				t.Errorf("%s = %q, want %q", name, got, want)
			}
		}
	})
}

// A JSON array matched by a path is returned as an array, and rows can report their matched terms.
func TestRepliesOfFields(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		c.Do("JSON.SET", "d", "$", `{"t":"one","g":["big"]}`)
		want(t, c, "FT.CREATE j ON JSON SCHEMA $.t AS t TEXT", "OK")
		found(c, "j", "*") // waits until the document is indexed
		for _, step := range []struct{ line, want string }{
			{"FT.SEARCH j one RETURN 1 $.g DIALECT 2", `1 d $.g ["big"]`},
			{"FT.SEARCH j one NOCONTENT WITHRAWIDS", "1 d 1"},
			{"FT.SEARCH j one SORTBY t MAX 1", "-SEARCH_PARSE_ARGS SORTBY MAX is not supported by FT.SEARCH"},
			{"FT.AGGREGATE j one APPLY matched_terms() AS words", "1 words one"},
			{"FT.AGGREGATE j * APPLY matched_terms() AS words", "1 words null"},
		} {
			want(t, c, step.line, step.want)
		}
	})
}

// Line breaks in names are escaped in replies.
func TestNamesWithLineBreaks(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		c.Do("FT.CREATE", "a\r\nb", "SCHEMA", "t", "TEXT")
		want(t, c, "FT._LIST", `a\r\nb`)
		if got := c.Do("FT.INFO", "a\r\nb").Elems[1].Str; got != `a\r\nb` {
			t.Errorf("the name is %q", got)
		}
	})
}

// FT.INFO breaks down the memory of an index.
func TestInfoMemorySizes(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		c.Line("FT.CREATE i SCHEMA t TEXT SORTABLE")
		c.Line("HSET a t one")
		for _, name := range []string{
			"inverted_sz_mb", "offset_vectors_sz_mb", "doc_table_size_mb", "sortable_values_size_mb",
			"key_table_size_mb",
		} {
			if size := infoOf(c, "i", name); size == "0" || size == "" {
				t.Errorf("%s is %q", name, size)
			}
		}
	})
}

// An empty array is not a vector, so its document cannot be indexed.
func TestEmptyVector(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		want(t, c, "FT.CREATE i ON JSON SCHEMA $.v AS v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2", "OK")
		c.Do("JSON.SET", "a", "$", `{"v":[]}`)
		c.Do("JSON.SET", "b", "$", `{"v":[1,2]}`)
		want(t, c, "FT.SEARCH i * NOCONTENT", "1 b")
		if got := infoOf(c, "i", "hash_indexing_failures"); got != "1" {
			t.Errorf("%s documents could not be indexed", got)
		}
	})
}

// FORMAT EXPAND returns distances and computed values as numbers.
func TestExpandedNumbers(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		c.Do("HELLO", "3")
		want(t, c, "FT.CREATE i ON JSON SCHEMA $.v AS v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2", "OK")
		c.Do("JSON.SET", "a", "$", `{"v":[1]}`)
		query := []string{"*=>[KNN 1 @v $b AS near]", "PARAMS", "2", "b", "\x00\x00\x20\x40", "FORMAT", "EXPAND"} // 2.5
		for _, command := range [][]string{
			append([]string{"FT.SEARCH", "i"}, append(query, "RETURN", "1", "near", "DIALECT", "3")...),
			append([]string{"FT.AGGREGATE", "i"}, append(query, "APPLY", "@near*4", "AS", "four", "DIALECT", "3")...),
		} {
			r := c.Do(command...).String()
			if !strings.Contains(r, ",2.25") || (command[0] == "FT.AGGREGATE" && !strings.Contains(r, `"four" => :9`)) {
				t.Errorf("%s: got %s", command[0], r)
			}
		}
	})
}
