package differential

import (
	"testing"
)

// A document's score for a query does not depend on which documents were in the index earlier.
func TestDiffSearchScores(t *testing.T) {
	c := dialOurs(t)
	c.Must(t, "FT.CREATE", "idx", "PREFIX", "1", "d:", "SCHEMA", "body", "TEXT")
	defer c.Must(t, "FT.DROPINDEX", "idx", "DD")
	for _, d := range [][2]string{{"d:1", "one runs"}, {"d:2", "a fox"}, {"d:3", "fox runs run"}, {"d:4", "fox runs run"}} {
		c.Must(t, "HSET", d[0], "body", d[1])
	}
	before := c.Must(t, "FT.SEARCH", "idx", "fox runs", "NOCONTENT", "WITHSCORES")
	if len(before.Elems) != 5 || string(before.Elems[2].Text) != string(before.Elems[4].Text) {
		t.Errorf("two equal documents have different scores: %s", before)
	}
	c.Must(t, "HSET", "d:5", "body", "fox runs")
	c.Must(t, "DEL", "d:5")
	if r := c.Must(t, "FT.SEARCH", "idx", "fox runs", "NOCONTENT", "WITHSCORES"); r.String() != before.String() {
		t.Errorf("a document that is no more has changed the scores from %s to %s", before, r)
	}
}

func TestDiffChineseWords(t *testing.T) {
	c := dialOurs(t)
	c.Must(t, "FT.CREATE", "idx", "PREFIX", "1", "chinese:", "LANGUAGE", "chinese", "SCHEMA", "body", "TEXT")
	defer c.Must(t, "FT.DROPINDEX", "idx", "DD")
	c.Must(t, "HSET", "chinese:1", "body", "主从同步")
	if r := c.Must(t, "FT.SEARCH", "idx", "从同", "NOCONTENT"); len(r.Elems) != 2 {
		t.Errorf("characters of two words find %s", r)
	}
}
