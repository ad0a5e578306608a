package ft_test

import (
	"strings"
	"testing"

	"vermilion/internal/server/servertest"
)

// wantContains checks that the reply to a command contains the given strings.
func wantContains(t *testing.T, c *servertest.Client, line string, substrings ...string) {
	t.Helper()
	got := flat(c.Line(line))
	for _, partial := range substrings {
		if !strings.Contains(got, partial) {
			t.Errorf("%s: %q lacks %q", line, got, partial)
		}
	}
}

func TestInfoCountsIndexingOperations(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		want(t, c, "FT.CREATE i SCHEMA t TEXT g TAG n NUMERIC m NUMERIC s GEOSHAPE", "OK")
		c.Do("HSET", "a", "t", "red fox red", "g", "x,y", "n", "1", "m", "2")
		c.Do("HSET", "b", "t", "old fox", "n", "1", "s", "POINT(")
		c.Do("HSET", "refused", "g", "x", "n", "one")
		want(t, c, "FT.DROPINDEX i", "OK")
		wantContains(t, c, "INFO search", "ops_text_fields:3\r", "ops_tag_fields:1\r", "ops_numeric_fields:3\r",
			"ops_geo_fields:0\r", "ops_geoshape_fields:0\r", "search_total_indexing_ops_vector_fields:0\r")
	})
}

func TestCommandInfoOfCursorSubcommands(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		wantContains(t, c, "COMMAND INFO ft.cursor|read", "FT.CURSOR|READ", "request_policy:special")
		wantContains(t, c, "COMMAND INFO FT.CURSOR|DEL", "FT.CURSOR|DEL", "request_policy:special")
	})
}

func TestErrorInFilterComesBeforeLaterOnes(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		want(t, c, "FT.CREATE i FILTER aSCHEMA t TEXT", "-SEARCH_EXPR Unknown symbol 'aSCHEMA'")
		wantContains(t, c, "FT.CREATE i FILTER 1 t TEXT", "Unknown argument `t`")
	})
}

func TestUnknownDefaultScorer(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		wantContains(t, c, "CONFIG SET search-default-scorer none", "Invalid default scorer value")
	})
}

func TestKeepDocsOfATemporaryIndex(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		want(t, c, "FT.CREATE i TEMPORARY 3600 SCHEMA t TEXT", "OK")
		want(t, c, "HSET d t fox", "1")
		want(t, c, "FT.DROP i KEEPDOCS", "OK")
		want(t, c, "EXISTS d", "1")
	})
}

// Latitude 100 is beyond the pole, so two sides of this square cross at the pole.
func TestPolygonThatCrossesItselfAtAPole(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		want(t, c, "FT.CREATE sphere SCHEMA s GEOSHAPE", "OK")
		want(t, c, "FT.CREATE plane SCHEMA s GEOSHAPE FLAT", "OK")
		c.Do("HSET", "d", "s", "POLYGON((1 1, 1 100, 100 100, 100 1, 1 1))")
		wantContains(t, c, "FT.INFO sphere", "self-intersections")
		wantContains(t, c, "FT.INFO plane", "hash_indexing_failures 0")
	})
}
