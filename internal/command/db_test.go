package command

import (
	"testing"
)

func TestFlush(t *testing.T) {
	r := newRunner(t).logged()
	r.want("FLUSHDB FOO", "-ERR syntax error|")
	r.want("FLUSHALL SYNC ASYNC", "-ERR syntax error|")
	r.wantLog("")
	r.want("FLUSHDB", "+OK|") // propagated even though the database is empty
	r.want("FLUSHALL async", "+OK|")
	r.wantLog("FLUSHDB; FLUSHALL async")
	for db := range 3 {
		r.selectDB(db)
		r.do("MSET", "a", "1", "b", "2")
		r.fillBig("big", 200)
	}
	r.log = nil
	dirty := r.c.W.Dirty
	r.want("FLUSHDB", "+OK|")
	r.want("DBSIZE", ":0|")
	r.wantLog("FLUSHDB")
	if got := r.c.W.Dirty - dirty; got != 3 {
		t.Errorf("FLUSHDB of 3 keys counts %d changes", got)
	}
	r.selectDB(1)
	r.want("DBSIZE", ":3|")
	r.want("FLUSHDB ASYNC", "+OK|")
	r.want("DBSIZE", ":0|")
	if n := r.c.W.Space().LazyFreePending(); n != 3 {
		t.Errorf("got %d objects pending lazy free, want 3", n)
	}
	r.c.Cfg.LazyfreeLazyUserFlush = true
	r.do("SET", "a", "1")
	r.want("FLUSHDB", "+OK|")
	if n := r.c.W.Space().LazyFreePending(); n != 4 {
		t.Errorf("got %d objects pending lazy free, want 4", n)
	}
	r.do("SET", "a", "1")
	r.want("FLUSHDB sync", "+OK|")
	r.selectDB(0)
	r.want("GET a", "$1|1|")
	dirty = r.c.W.Dirty
	r.want("FLUSHALL SYNC", "+OK|")
	if got := r.c.W.Dirty - dirty; got != 3 {
		t.Errorf("FLUSHALL of 3 keys counts %d changes", got)
	}
	r.want("DBSIZE", ":0|")
	if n := r.c.W.Space().UsedMemory(); n != 0 {
		t.Errorf("%d bytes are still in use after everything was deleted", n)
	}
	r.do("SET", "a", "1")
	r.want("GET a", "$1|1|")
}

func TestSwapDB(t *testing.T) {
	r := newRunner(t).logged()
	for line, want := range map[string]string{
		"SWAPDB x y":           "-ERR invalid first DB index|",
		"SWAPDB 0 y":           "-ERR invalid second DB index|",
		"SWAPDB 99 y":          "-ERR invalid second DB index|",
		"SWAPDB 99999999999 y": "-ERR invalid first DB index|",
		"SWAPDB 0 99999999999": "-ERR invalid second DB index|",
		"SWAPDB 0 16":          "-ERR DB index is out of range|",
		"SWAPDB -1 0":          "-ERR DB index is out of range|",
	} {
		r.want(line, want)
	}
	r.do("SET", "a", "1", "EX", "100")
	r.wantLog("SET a 1 PXAT 1700000100000")
	r.want("SWAPDB 0 5", "+OK|")
	r.want("SWAPDB 2 2", "+OK|")
	r.wantLog("SWAPDB 0 5; SWAPDB 2 2")
	r.want("DBSIZE", ":0|")
	r.do("SET", "b", "2")
	r.selectDB(5)
	r.want("GET a", "$1|1|")
	r.want("TTL a", ":100|")
	r.want("SWAPDB 5 0", "+OK|")
	r.want("GET b", "$1|2|")
	r.want("GET a", "$-1|")
	r.c.W.Space().InCluster = true
	r.want("SWAPDB x y", "-ERR SWAPDB is not allowed in cluster mode|")
}
