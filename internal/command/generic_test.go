package command

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"vermilion/internal/config"
)

// takeEvents returns the keyspace events since the last call, excluding keymiss events.
func (r *runner) takeEvents() string {
	events := slices.DeleteFunc(r.events, func(e string) bool { return strings.HasPrefix(e, "keymiss ") })
	r.events = nil
	return strings.Join(events, ", ")
}

func (r *runner) wantEvents(want string) {
	r.t.Helper()
	if got := r.takeEvents(); got != want {
		r.t.Errorf("events: %s, want %s", got, want)
	}
}

// wantLog checks the commands propagated since the last call.
func (r *runner) wantLog(want string) {
	r.t.Helper()
	if got := strings.Join(r.log, "; "); got != want {
		r.t.Errorf("log: %s, want %s", got, want)
	}
	r.log = nil
}

func (r *runner) selectDB(i int) { r.c.DB = r.c.W.Space().DB(i) }

// sleep advances the clock.
func (r *runner) sleep(ms int64) { r.c.W.Now += ms }

// fillBig creates a hashtable-encoded hash with n fields.
func (r *runner) fillBig(key string, n int) {
	args := []string{"HSET", key}
	for i := range n {
		args = append(args, fmt.Sprint("field", i), strings.Repeat("v", 70))
	}
	r.do(args...)
}

func TestDelete(t *testing.T) {
	r := newRunner(t).logged()
	r.do("MSET", "a", "1", "b", "2", "c", "3")
	r.fillBig("big", 200)
	r.events, r.log = nil, nil
	r.want("DEL a no a b", ":2|")
	r.want("UNLINK big c no", ":2|")
	r.wantEvents("del a, del b, del big, del c")
	r.want("DEL a b", ":0|")
	r.wantLog("DEL a no a b; UNLINK big c no")
	if n := r.c.W.Space().LazyFreePending(); n != 1 {
		t.Errorf("got %d values pending lazy free, want only the big hash", n)
	}
	r.c.Cfg.LazyfreeLazyUserDel = true
	r.fillBig("big", 200)
	r.want("DEL big", ":1|")
	if n := r.c.W.Space().LazyFreePending(); n != 2 {
		t.Errorf("got %d values pending lazy free, want 2", n)
	}
	r.takeEvents()
	r.do("SET", "a", "1", "PX", "5")
	r.log = nil
	r.sleep(6)
	r.want("DEL a", ":0|")
	r.wantEvents("set a, expire a, expired a")
	r.wantLog("DEL a")
}

func TestExistsTouchType(t *testing.T) {
	r := newRunner(t)
	r.do("SET", "s", "1")
	r.do("HSET", "h", "f", "v")
	r.want("EXISTS s h no s", ":3|")
	r.want("TYPE s", "+string|")
	r.want("TYPE h", "+hash|")
	r.sleep(10_000)
	r.want("EXISTS s", ":1|")
	r.want("TYPE s", "+string|")
	r.want("OBJECT IDLETIME s", ":10|")
	r.events = nil
	r.want("TOUCH s no s", ":2|")
	r.want("OBJECT IDLETIME s", ":0|")
	r.want("TYPE no", "+none|")
	r.want("EXISTS no", ":0|")
	if got, want := strings.Join(r.events, ", "), "keymiss no, keymiss no, keymiss no"; got != want {
		t.Errorf("events %s, want %s", got, want)
	}
}

func TestRename(t *testing.T) {
	r := newRunner(t).logged()
	r.want("RENAME no x", "-ERR no such key|")
	r.want("RENAME no no", "-ERR no such key|")
	r.want("RENAMENX no no", "-ERR no such key|")
	r.do("MSET", "a", "1", "b", "2")
	r.want("RENAME a a", "+OK|")
	r.want("RENAMENX a a", ":0|")
	r.want("RENAMENX a b", ":0|")
	r.events, r.log = nil, nil
	r.want("RENAME a b", "+OK|")
	r.wantEvents("rename_from a, rename_to b")
	r.wantLog("RENAME a b")
	r.want("GET b", "$1|1|")
	r.want("RENAMENX b a", ":1|")
	r.want("EXISTS a b", ":1|")
	r.do("SET", "b", "old", "PX", "5")
	r.sleep(6)
	r.events, r.log = nil, nil
	r.want("RENAMENX a b", ":1|")
	r.wantEvents("expired b, rename_from a, rename_to b")
	r.wantLog("DEL b; RENAMENX a b")
	r.want("PTTL b", ":-1|")
	r.do("SET", "b", "new", "PX", "5")
	r.sleep(6)
	r.want("RENAME b a", "-ERR no such key|")
	r.do("SET", "b", "new", "EX", "100")
	r.do("SET", "a", "other", "EX", "5")
	r.want("RENAME b a", "+OK|")
	r.want("TTL a", ":100|")
}

// TestRenameValues renames values of every encoding to keys in other stripes and back.
func TestRenameValues(t *testing.T) {
	r := newRunner(t)
	long := strings.Repeat("x", 10_000)
	for i := range 40 {
		from, to := fmt.Sprint("from", i), fmt.Sprint("a-much-longer-name-than-from", i)
		r.do("SET", from, long, "PX", "100000")
		r.want("RENAME "+from+" "+to, "+OK|")
		r.want("GET "+to, "$10000|"+long+"|")
		r.want("PTTL "+to, ":100000|")
		r.do("DEL", to)
		r.fillBig(from, 200)
		r.want("RENAME "+from+" "+to, "+OK|")
		r.want("HLEN "+to, ":200|")
		r.want("HSTRLEN "+to+" field7", ":70|")
		r.want("OBJECT ENCODING "+to, "$9|hashtable|")
		r.want("RENAME "+to+" "+from, "+OK|")
		r.do("HSET", to, "one", "1")
		r.want("RENAME "+to+" "+from, "+OK|")
		r.want("HGETALL "+from, "*2|$3|one|$1|1|")
	}
	r.want("DBSIZE", ":40|")
	r.do("FLUSHALL")
	if n := r.c.W.Space().UsedMemory(); n != 0 {
		t.Errorf("%d bytes are still in use after everything was deleted", n)
	}
}

// TestRenameMediumValue checks when a value that is not large stays in its stripe instead of being copied.
func TestRenameMediumValue(t *testing.T) {
	for _, tc := range []struct {
		fields                          int
		soleLoop, overwrites, wantStays bool
	}{{100, true, false, true}, {100, false, false, false}, {100, true, true, false}, {5, true, false, false}} {
		r := newRunner(t)
		s := r.c.W.Space()
		src, dst := s.Key([]byte("from")), s.Key([]byte("from"))
		for i := 0; s.StripeOf(dst) == s.StripeOf(src); i++ {
			dst = s.Key(fmt.Append(nil, "to", i))
		}
		r.fillBig("from", tc.fields)
		if tc.overwrites {
			r.do("SET", string(dst.Name), "old")
		}
		if got := r.c.DB.CostlyToMove(src, dst, tc.soleLoop); got != tc.wantStays {
			t.Errorf("%+v: CostlyToMove = %v", tc, got)
		}
	}
}

func TestMove(t *testing.T) {
	r := newRunner(t).logged()
	r.do("SET", "a", "1", "EX", "100")
	for index, want := range map[string]string{
		"x":           "-ERR value is not an integer or out of range|",
		"99999999999": "-ERR value is out of range, value must between -2147483648 and 2147483647|",
		"16":          "-ERR DB index is out of range|",
		"-1":          "-ERR DB index is out of range|",
		"0":           "-ERR source and destination objects are the same|",
	} {
		r.want("MOVE a "+index, want)
		r.want("MOVE no "+index, want)
	}
	r.want("MOVE no 1", ":0|")
	r.events, r.log = nil, nil
	r.want("MOVE a 1", ":1|")
	r.wantEvents("move_from a, move_to a")
	r.wantLog("MOVE a 1")
	r.want("EXISTS a", ":0|")
	r.do("SET", "a", "2")
	r.want("MOVE a 1", ":0|")
	r.selectDB(1)
	r.want("GET a", "$1|1|")
	r.want("TTL a", ":100|")
	r.sleep(100_001)
	r.selectDB(0)
	r.want("MOVE a 1", ":1|")
	r.log = nil
	r.want("SET a new", "+OK|")
	r.want("MOVE a 1", ":0|")
	r.want("MOVE a 1 x", "-ERR wrong number of arguments for 'move' command|")
	r.want("MOVE a 1 REPLACE", ":1|")
	r.want("EXISTS a", ":0|")
	r.wantLog("SET a new; DEL a; MOVE a 1")
	r.c.Cfg.ClusterEnabled = true
	r.want("MOVE a x", "-ERR MOVE is not allowed in cluster mode|")
}

func TestCopy(t *testing.T) {
	r := newRunner(t).logged()
	r.do("SET", "a", "1", "EX", "100")
	for line, want := range map[string]string{
		"COPY a a":                      "-ERR source and destination objects are the same|",
		"COPY no no":                    "-ERR source and destination objects are the same|",
		"COPY a a DB 0 REPLACE":         "-ERR source and destination objects are the same|",
		"COPY a b DB":                   "-ERR syntax error|",
		"COPY a b FOO DB x":             "-ERR syntax error|",
		"COPY a b DB x FOO":             "-ERR value is not an integer or out of range|",
		"COPY a b DB 99":                "-ERR DB index is out of range|",
		"COPY a b DB 99999999999":       "-ERR value is out of range, value must between -2147483648 and 2147483647|",
		"COPY no b":                     ":0|",
		"COPY a c DB 2 REPLACE replace": ":1|",
	} {
		r.want(line, want)
	}
	r.events, r.log = nil, nil
	r.want("COPY a b", ":1|")
	r.want("COPY a b", ":0|")
	r.want("COPY a b REPLACE", ":1|")
	r.wantEvents("copy_to b, copy_to b")
	r.wantLog("COPY a b; COPY a b REPLACE")
	r.want("TTL b", ":100|")
	r.want("INCR b", ":2|")
	r.want("GET a", "$1|1|")
	r.want("COPY a a DB 3", ":1|")
	r.selectDB(3)
	r.want("TTL a", ":100|")
	r.selectDB(0)
	r.c.Cfg.ClusterEnabled = true
	r.want("COPY a b DB 1", "-ERR DB index is out of range|")
	r.want("COPY a b DB 0 REPLACE", ":1|")
}

// TestCopyIsDeep modifies copies of values of every encoding and checks that the originals are unchanged.
func TestCopyIsDeep(t *testing.T) {
	r := newRunner(t)
	long := strings.Repeat("x", 10_000)
	r.do("SET", "long", long)
	r.do("HSET", "small", "field0", "1")
	r.fillBig("big", 200)
	r.do("APPEND", "raw", "ab")
	r.do("APPEND", "raw", "c")
	for i := range 20 {
		for _, key := range []string{"long", "small", "big", "raw"} {
			to := fmt.Sprint(key, i)
			r.want("COPY "+key+" "+to, ":1|")
			if got, want := r.do("OBJECT", "ENCODING", to), r.do("OBJECT", "ENCODING", key); got != want {
				t.Errorf("%s: encoding %q of the copy of %q", key, got, want)
			}
		}
		n := fmt.Sprint(i)
		r.want("SETRANGE long"+n+" 5 changed", ":10000|")
		r.want("HSET small"+n+" field0 changed", ":0|")
		r.want("HSET big"+n+" field0 changed", ":0|")
		r.want("APPEND raw"+n+" d", ":4|")
	}
	r.want("GET long", "$10000|"+long+"|")
	r.want("HGET small field0", "$1|1|")
	r.want("HSTRLEN big field0", ":70|")
	r.want("GET raw", "$3|abc|")
}

func TestCopyStartsUnused(t *testing.T) {
	r := newRunner(t)
	r.c.Cfg.MaxmemoryPolicy = config.AllKeysLFU
	r.c.W.Space().ConfigChanged()
	r.do("SET", "a", "1")
	for range 20 {
		r.do("GET", "a")
	}
	r.want("COPY a b", ":1|")
	r.want("OBJECT FREQ b", ":5|")
	freq := r.do("OBJECT", "FREQ", "a")
	if freq == ":5\r\n" {
		t.Error("20 accesses did not raise the frequency")
	}
	r.want("RENAME a c", "+OK|")
	if got := r.do("OBJECT", "FREQ", "c"); got == ":5\r\n" {
		t.Error("a key loses its frequency when it is renamed")
	}
}

// TestModifiedKeys checks which keys are reported as modified.
func TestModifiedKeys(t *testing.T) {
	r := newRunner(t)
	r.do("MSET", "a", "1", "b", "2")
	for _, test := range []struct{ line, want string }{
		{"RENAME a b", "0:a 0:b"}, {"COPY b c", "0:c"}, {"COPY b c", ""}, {"COPY b d DB 2", "2:d"}, {"MOVE b 1", "0:b 1:b"},
		{"EXPIRE c 10", "0:c"}, {"EXPIRE c 10 NX", ""}, {"PERSIST c", "0:c"}, {"PERSIST c", ""}, {"EXPIRE c -1", "0:c"},
		{"DEL c", ""}, {"TOUCH b", ""},
	} {
		r.do(strings.Fields(test.line)...)
		if got := strings.Join(r.changed.names, " "); got != test.want {
			t.Errorf("%s: notified listeners of %q, want %q", test.line, got, test.want)
		}
	}
}
