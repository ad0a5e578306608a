package ft_test

import (
	"testing"

	"vermilion/internal/server/servertest"
)

// _FT.DEBUG dumps the contents of an index, and expunges deleted documents.
func TestDebug(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		for _, step := range [][2]string{
			{"FT.CREATE i SCHEMA t TEXT g TAG n NUMERIC s GEOSHAPE FLAT", "OK"},
			{"HSET a t running g x n 1", "3"},
			{"HSET b t running g y n 2", "3"},
			{`HSET c s "POINT (1 1)"`, "1"},
			{"_FT.DEBUG DUMP_TERMS i", "+run running"},
			{"_FT.DEBUG DUMP_TAGIDX i g", "x 1 y 2"},
			{"_FT.DEBUG NUMIDX_SUMMARY i n", "numEntries 2 lastDocId 2"},
			{"_FT.DEBUG DUMP_GEOMIDX i s", "num_docs 1"},
			{"_FT.DEBUG DOCIDTOID i b", "2"},
			{"_FT.DEBUG DOCIDTOID i nosuch", "0"},
			{"_FT.DEBUG IDTODOCID i 2", "b"},
			{"DEL a", "1"},
			{"_FT.DEBUG IDTODOCID i 1", "-document was removed"},
			{"_FT.DEBUG DUMP_INVIDX i running", "1 2"},
			{"_FT.DEBUG GC_FORCEINVOKE i", "DONE"},
			{"_FT.DEBUG DUMP_INVIDX i running", "2"},
			{"_FT.DEBUG DUMP_TAGIDX i g", "y 2"},
			{"_FT.DEBUG DUMP_NUMIDX i n", "2"},
			{"FT.SEARCH i running NOCONTENT", "1 b"},
			{"DEL b c", "2"},
			{"_FT.DEBUG GC_FORCEINVOKE i", "DONE"},
			{"_FT.DEBUG DUMP_TERMS i", ""},
			{"_FT.DEBUG DUMP_INVIDX i running", "-Can not find the inverted index"},
			{"HSET d t running", "1"},
			{"_FT.DEBUG GC_FORCEBGINVOKE i", "OK"},
			{"FT.SEARCH i running NOCONTENT", "1 d"},
			{"_FT.DEBUG DUMP_TAGIDX i n", "-Could not find given field in index spec"},
			{"_FT.DEBUG DUMP_TERMS nosuch", "-SEARCH_INDEX_NOT_FOUND Index not found: nosuch"},
			{"_FT.DEBUG DUMP_TERMS", "-ERR wrong number of arguments for '_FT.DEBUG|DUMP_TERMS' command"},
			{"_FT.DEBUG nosuch i", "-ERR unknown subcommand 'nosuch'. Try _FT.DEBUG HELP."},
			{"_FT.DEBUG TTL i", "-Index is not temporary"},
			{"FT.CREATE j TEMPORARY 1000000 SCHEMA t TEXT", "OK"},
		} {
			want(t, c, step[0], step[1])
		}
		if left := c.Line("_FT.DEBUG TTL j").Int; left < 900000 || left > 1000000 {
			t.Errorf("the index expires in %d seconds", left)
		}
		want(t, c, "FT.CREATE k SCHEMA t TEXT", "OK")
		want(t, c, "FT.CREATE k REPLACE TEMPORARY 1000000 SCHEMA t TEXT", "OK")
		if left := c.Line("_FT.DEBUG TTL k").Int; left < 900000 {
			t.Errorf("the index that became temporary expires in %d seconds", left)
		}
	})
}
