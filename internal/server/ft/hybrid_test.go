package ft_test

import (
	"encoding/binary"
	"math"
	"strings"
	"testing"

	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/testclock"
)

// vector encodes numbers as a FLOAT32 vector.
func vector(numbers ...float32) string {
	var b []byte
	for _, x := range numbers {
		b = binary.LittleEndian.AppendUint32(b, math.Float32bits(x))
	}
	return string(b)
}

// Documents are ordered by a score that combines the text score and the vector score.
func TestHybrid(t *testing.T) {
	testclock.Real(t) // computing must take time
	c := servertest.Start(t, 1).Dial()
	want(t, c, "FT.CREATE idx SCHEMA text TEXT kind TAG v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2", "OK")
	for _, d := range [][4]string{
		{"1", "red shoes", "shoes", vector(0, 0)}, {"2", "red running shoes", "shoes", vector(1, 0)},
		{"3", "running gear", "gear", vector(0, 1)}, {"4", "blue shoes", "shoes", vector(1, 1)},
	} {
		c.Do("HSET", d[0], "text", d[1], "kind", d[2], "v", d[3])
	}
	for _, step := range []struct{ line, want string }{
		{"SEARCH red VSIM @v $q LOAD 1 @__key", "1 2 4 3"},
		{"SEARCH red VSIM @v $q KNN 2 K 1 LOAD 1 @__key", "2 1"},
		{"SEARCH nothing VSIM @v $q RANGE 2 RADIUS 1 LOAD 1 @__key", "2 1 4"},
		{"SEARCH nothing VSIM @v $q FILTER @kind:{gear} LOAD 1 @__key", "3"},
		{"SEARCH nothing VSIM @v $q KNN 2 K 1 COMBINE LINEAR 4 ALPHA 0 BETA 2", "__key 2 __score 2"},
		{"SEARCH @kind:{gear} VSIM @v $q KNN 2 K 1 COMBINE LINEAR 4 ALPHA 1 BETA 1", "__key 2 __score 1 __key 3 __score 0"},
		{"SEARCH gear VSIM @v $q KNN 2 K 1 COMBINE RRF 2 CONSTANT 1 YIELD_SCORE_AS s LIMIT 0 1", "__key 2 s 0.5"},
		{"SEARCH * VSIM @v $q GROUPBY 1 @kind REDUCE COUNT 0 AS n SORTBY 2 @n DESC", "kind shoes n 3 kind gear n 1"},
		{"SEARCH * VSIM @v $q LIMIT 0 0", ""},
		{"SEARCH * VSIM @text $q", "-SEARCH_SYNTAX Expected a VECTOR field `text`"},
		{"SEARCH * VSIM @v $none", "-SEARCH_PARAM_NOT_FOUND Parameter not found `none`"},
		{"SEARCH * VSIM @v $q KNN 4 K 1 COMBINE RRF", "-SEARCH_ARG_UNRECOGNIZED Unknown argument `COMBINE` in KNN"},
		{"SEARCH * VSIM @v $q COMBINE LINEAR 2 ALPHA 1", "-SEARCH_SYNTAX Missing value for BETA"},
		{"SEARCH *", "-SEARCH_ARG_UNRECOGNIZED Unknown argument `PARAMS` in SEARCH"},
	} {
		args := append([]string{"FT.HYBRID", "idx"}, strings.Fields(step.line)...)
		reply := c.Do(append(args, "PARAMS", "2", "q", vector(1, 0))...)
		if len(reply.Elems) > 3 {
			reply = reply.Elems[3]
		}
		if got := strings.ReplaceAll(flat(reply), "__key ", ""); got != strings.ReplaceAll(step.want, "__key ", "") {
			t.Errorf("%s: %q, want %q", step.line, got, step.want)
		}
	}
	want(t, c, "CONFIG SET search-on-timeout return", "OK")
	long := strings.Repeat("red|", 100_000) + "red" // takes longer than one millisecond
	timedOut := c.Do("FT.HYBRID", "idx", "SEARCH", long, "VSIM", "@v", "$q", "TIMEOUT", "1", "PARAMS", "2", "q", vector(1, 0))
	if !strings.Contains(timedOut.String(), "Timeout limit was reached (SEARCH)") {
		t.Errorf("slow search: got %s, want a timeout warning", timedOut)
	}
}

// Clients reconstruct schemas from FT.INFO, so it also reports vector options that have no effect here.
func TestInfoOfVectors(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		want(t, c, "FT.CREATE idx SCHEMA v VECTOR SVS-VAMANA 12 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2 "+
			"COMPRESSION leanvec4x8 REDUCE 1 GRAPH_MAX_DEGREE 40", "OK")
		const compressed = "graph_max_degree 40 construction_window_size 200 compression LeanVec4x8 training_threshold 10240 reduced_dim 1"
		if info := flat(c.Do("FT.INFO", "idx")); !strings.Contains(info, compressed) {
			t.Errorf("FT.INFO: %s, want %s", info, compressed)
		}
		if info := flat(c.Do("FT.INFO", "idx")); !strings.Contains(info, "gc_stats bytes_collected 0 total_ms_run 0") {
			t.Errorf("FT.INFO: got %s, want garbage collection statistics", info)
		}
		c.Do("HSET", "d", "v", vector(1, 0))
		for field, want := range map[string]string{"number_of_indexes": "1", "total_num_docs_in_indexes": "1"} {
			if got := c.Do("INFO", "search").Str; !strings.Contains(got, "search_"+field+":"+want+"\r\n") {
				t.Errorf("INFO search: %s, want %s %s", got, field, want)
			}
		}
	})
}
