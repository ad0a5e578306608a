package command

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"vermilion/internal/config"
)

// forSetEncodings runs f once with intset-encoded sets and once with hashtable-encoded sets.
func forSetEncodings(t *testing.T, f func(r *runner)) {
	for _, entries := range []int{512, 0} {
		t.Run(fmt.Sprintf("set-max-intset-entries=%d", entries), func(t *testing.T) {
			r := newRunner(t)
			r.c.Cfg.SetMaxIntsetEntries = entries
			f(r)
		})
	}
}

// wantMembers checks a reply of bulk strings, ignoring their order.
func (r *runner) wantMembers(line, want string) {
	r.t.Helper()
	if got := sorted(r.do(strings.Fields(line)...), 1); got != want {
		r.t.Errorf("%s: got %s, want %s", line, got, want)
	}
}

func (r *runner) encoding(key string) string {
	return strings.Join(words(r.do("OBJECT", "ENCODING", key)), "")
}

func TestSetMembers(t *testing.T) {
	forSetEncodings(t, func(r *runner) {
		r.want("SADD s 1 2 2 3", ":3|")
		r.want("SADD s 3 4", ":1|")
		r.want("SADD s 4", ":0|")
		r.want("SCARD s", ":4|")
		r.want("SCARD no", ":0|")
		r.want("SISMEMBER s 4", ":1|")
		r.want("SISMEMBER s 04", ":0|")
		r.want("SISMEMBER no 4", ":0|")
		r.want("SISMEMBER s 4 XX", ":1|")
		r.want("SISMEMBER s 5 xx", ":0|")
		r.want("SISMEMBER no 4 XX", ":-1|")
		r.want("SISMEMBER s 4 NX", "-ERR wrong number of arguments for 'sismember' command|")
		r.want("SISMEMBER s 4 XX XX", "-ERR wrong number of arguments for 'sismember' command|")
		r.want("SMISMEMBER s 1 x 2", "*3|:1|:0|:1|")
		r.want("SMISMEMBER no 1 x", "*2|:0|:0|")
		r.wantMembers("SMEMBERS s", "1 2 3 4")
		r.want("SMEMBERS no", "*0|")
		r.want("SADD s a", ":1|")
		r.want("SMISMEMBER s 1 a", "*2|:1|:1|")
		r.want("SREM s 1 9 1 a", ":2|")
		r.want("SREM no 1", ":0|")
		r.want("SREM s 2 3 4 5", ":3|")
		r.want("EXISTS s", ":0|")
		r.c.Proto = 3
		r.want("SADD t 1", ":1|")
		r.want("SMEMBERS t", "~1|$1|1|")
		r.want("SMEMBERS no", "~0|")
		r.want("SMISMEMBER t 1", "*1|:1|")
	})
}

func TestSetErrors(t *testing.T) {
	r := newRunner(t)
	r.want("SET str 1", "+OK|")
	r.want("SADD s a", ":1|")
	for _, command := range []string{
		"SADD str a", "SREM str a", "SMOVE str s a", "SMOVE s str a", "SMOVE s str no", "SISMEMBER str a", "SMISMEMBER str a", "SCARD str",
		"SMEMBERS str", "SPOP str", "SPOP str 0", "SRANDMEMBER str", "SRANDMEMBER str 0", "SSCAN str 0", "SSCAN str 0 nonsense",
		"SINTER s no str", "SINTERCARD 2 no str LIMIT 1", "SINTERSTORE d no str", "SUNION s str", "SUNIONSTORE d str", "SDIFF no str",
		"SDIFFSTORE d s s str",
	} {
		r.want(command, "-"+ErrWrongType+"|")
	}
	for command, err := range map[string]string{
		"SPOP str x":                               ErrNotPositive,
		"SPOP str -1":                              ErrNotPositive,
		"SPOP str 1 2":                             ErrSyntax,
		"SRANDMEMBER str x":                        ErrNotInteger,
		"SRANDMEMBER str -9223372036854775808":     errCountRange,
		"SRANDMEMBER str 1 2":                      ErrSyntax,
		"SINTERCARD 0 str":                         errNumkeys,
		"SINTERCARD x str":                         errNumkeys,
		"SINTERCARD 2 str":                         errNumkeysArgs,
		"SINTERCARD 9223372036854775807 str":       errNumkeysArgs,
		"SINTERCARD 1 str LIMIT":                   ErrSyntax,
		"SINTERCARD 1 str LIMIT -1":                errLimit,
		"SINTERCARD 1 str LIMIT x":                 errLimit,
		"SINTERCARD 1 str nonsense 1":              ErrSyntax,
		"SINTERCARD 1 str LIMIT 1 LIMIT x":         errLimit,
		"SSCAN str x":                              ErrInvalidCursor,
		"SSCAN s 0 COUNT 0":                        ErrSyntax,
		"SSCAN s 0 TYPE set":                       ErrSyntax,
		"SRANDMEMBER s 9223372036854775808":        ErrNotInteger,
		"SPOP s 9223372036854775808":               ErrNotPositive,
		"SINTERCARD 1 s LIMIT 9223372036854775808": errLimit,
	} {
		r.want(command, "-"+err+"|")
	}
	r.want("SMOVE no str a", ":0|")
	r.want("EXISTS d", ":0|")
}

func TestSetEncodings(t *testing.T) {
	r := newRunner(t)
	r.c.Cfg.SetMaxIntsetEntries, r.c.Cfg.SetMaxListpackEntries, r.c.Cfg.SetMaxListpackValue = 3, 8, 10
	for _, c := range []struct{ commands, key, want string }{
		{"SADD a 1 2 3", "a", "intset"},
		{"SADD a 3", "a", "intset"},
		{"SADD a 4", "a", "hashtable"},
		{"SREM a 4 3", "a", "hashtable"},
		{"SADD b x 1", "b", "listpack"},
		{"SADD c 1 x", "c", "listpack"},
		{"SADD d 01", "d", "listpack"},
		{"SUNIONSTORE e a", "e", "intset"}, // rebuilt
		{"SUNIONSTORE e a c", "e", "listpack"},
		{"SINTERSTORE e c b", "e", "listpack"},
		{"SREM c x;SADD f 1 7;SINTERSTORE e c f", "e", "intset"},
		// The difference is computed by probing the other sets.
		{"SADD g x 1;SADD h x y z;SDIFFSTORE e g h", "e", "intset"},
		// The difference is computed by removing the last string member from a copy.
		{"SADD i x 1 2 3 4 5 6;SADD j x;SADD k x;SADD l x;SREM i 3 4 5;SDIFFSTORE e i j k l", "e", "listpack"},
		{"SADD m 1 2;SMOVE b n 1", "n", "intset"},
		{"SMOVE b n x", "n", "listpack"},
		{"SADD o 1234567890 x", "o", "listpack"},
		{"SADD p 12345678901;SADD p x", "p", "hashtable"},
		{"SADD q a b c d e f g h", "q", "listpack"},
		{"SADD q i", "q", "hashtable"},
		// The encoding depends on the number of arguments, not of distinct members.
		{"SADD r a a a a a a a a a", "r", "hashtable"},
		{"SADD s 1 1 1 1", "s", "listpack"},
		{"SADD t 1;SADD t 1 1 1 1", "t", "hashtable"},
		{"SADD u a;SADD u a a a a a a a a a", "u", "hashtable"},
	} {
		for _, command := range strings.Split(c.commands, ";") {
			r.do(strings.Fields(command)...)
		}
		if got := r.encoding(c.key); got != c.want {
			t.Errorf("%s: %s is %s, want %s", c.commands, c.key, got, c.want)
		}
	}
}

func TestSetEffects(t *testing.T) {
	forSetEncodings(t, func(r *runner) {
		r.logged()
		for _, step := range []struct {
			command string
			dirty   int64
			events  string
			log     string // empty if the command is propagated verbatim
		}{
			{"SADD s 1 2 2", 2, "sadd s", ""},
			{"SADD s 1", 0, "", "none"},
			{"SADD one 1", 1, "sadd one", ""},
			{"SREM s 9", 0, "", "none"},
			{"SMOVE s t 9", 0, "", "none"},
			{"SMOVE no t 9", 0, "", "none"},
			{"SMOVE s s 1", 0, "", "none"},
			{"SMOVE s t 1", 2, "srem s,sadd t", ""},
			{"SMOVE one t 1", 1, "srem one,del one", ""},
			{"SMOVE t s 1", 2, "srem t,del t,sadd s", ""},
			{"SINTERSTORE d s", 1, "sinterstore d", ""},
			{"SINTERSTORE d s no", 1, "keymiss no,del d", ""},
			{"SINTERSTORE d s no", 0, "keymiss no", "none"},
			{"SUNIONSTORE d s no", 1, "keymiss no,sunionstore d", ""},
			{"SDIFFSTORE d s no", 1, "keymiss no,sdiffstore d", ""},
			{"SDIFFSTORE d s s", 1, "del d", ""},
			{"SDIFFSTORE d no s", 0, "keymiss no", "none"},
			{"SUNIONSTORE d no", 0, "keymiss no", "none"},
			{"SUNIONSTORE s s no", 1, "keymiss no,sunionstore s", ""}, // the destination is a source
			{"SREM s 2", 1, "srem s", ""},
			{"SPOP s 0", 0, "", "none"},
			{"SPOP s", 1, "spop s,del s", "SREM s 1"},
			{"SPOP s", 0, "", "none"},
			{"SPOP s 3", 0, "", "none"},
			{"SADD s 1 2", 2, "sadd s", ""},
			{"SPOP s 2", 2, "spop s,del s", "DEL s"},
			{"SADD s 7", 1, "sadd s", ""},
			{"SPOP s 9", 1, "spop s,del s", "DEL s"},
			{"SADD s 7", 1, "sadd s", ""},
			{"SREM s 8 7 6", 1, "srem s,del s", ""},
		} {
			r.events, r.log = nil, nil
			before := r.c.W.Dirty
			r.do(strings.Fields(step.command)...)
			want := step.log
			switch want {
			case "":
				want = step.command
			case "none":
				want = ""
			}
			if got := r.c.W.Dirty - before; got != step.dirty {
				r.t.Errorf("%s: dirty %d, want %d", step.command, got, step.dirty)
			}
			if got := strings.Join(r.events, ","); got != step.events {
				r.t.Errorf("%s: events %q, want %q", step.command, got, step.events)
			}
			if got := strings.Join(r.log, ","); got != want {
				r.t.Errorf("%s: log %q, want %q", step.command, got, want)
			}
		}
	})
}

// Only read commands publish keymiss events.
func TestSetMiss(t *testing.T) {
	r := newRunner(t)
	r.want("SADD s a", ":1|")
	for _, c := range []struct{ command, events string }{
		{"SISMEMBER no a", "keymiss no"}, {"SMISMEMBER no a", "keymiss no"}, {"SCARD no", "keymiss no"}, {"SMEMBERS no", "keymiss no"},
		{"SRANDMEMBER no", "keymiss no"}, {"SRANDMEMBER no 1", "keymiss no"}, {"SSCAN no 0", "keymiss no"}, {"SINTER no na", "keymiss no,keymiss na"},
		{"SUNION no na", "keymiss no,keymiss na"}, {"SDIFF no na", "keymiss no,keymiss na"}, {"SINTERCARD 2 no na", "keymiss no,keymiss na"},
		{"SREM no a", ""}, {"SPOP no", ""}, {"SPOP no 1", ""}, {"SMOVE no s a", ""}, {"SRANDMEMBER no x", ""},
	} {
		r.events = nil
		r.do(strings.Fields(c.command)...)
		if got := strings.Join(r.events, ","); got != c.events {
			t.Errorf("%s: events %q, want %q", c.command, got, c.events)
		}
	}
}

func TestSetOperations(t *testing.T) {
	forSetEncodings(t, func(r *runner) {
		for _, command := range []string{"SADD a 1 2 3 4", "SADD b 3 4 5", "SADD c 4 5 6 x", "SADD e 9"} {
			r.do(strings.Fields(command)...)
		}
		for command, want := range map[string]string{
			"SINTER a": "1 2 3 4", "SINTER a b": "3 4", "SINTER c b a": "4", "SINTER a a": "1 2 3 4", "SINTER a e": "", "SINTER a no": "",
			"SUNION a": "1 2 3 4", "SUNION a b no": "1 2 3 4 5", "SUNION a b c a": "1 2 3 4 5 6 x", "SUNION no na": "", "SUNION no c": "4 5 6 x",
			"SUNION a b c e a b c e a": "1 2 3 4 5 6 9 x", // too many sets for probing
			"SDIFF a":                  "1 2 3 4", "SDIFF a b": "1 2", "SDIFF c a": "5 6 x", "SDIFF a a": "", "SDIFF no a": "", "SDIFF a no b": "1 2",
			"SDIFF a e e e": "1 2 3 4", "SDIFF a b b b b b": "1 2", "SDIFF c e no e e e": "4 5 6 x",
		} {
			r.wantMembers(command, want)
			args := strings.Fields(command)
			store := append([]string{args[0] + "STORE", "d"}, args[1:]...)
			if got := r.do(store...); got != fmt.Sprintf(":%d\r\n", len(strings.Fields(want))) {
				r.t.Errorf("%q: %q, want the number of %q", store, got, want)
			}
			r.wantMembers("SMEMBERS d", want)
		}
		for command, want := range map[string]string{
			"SINTERCARD 1 a": ":4|", "SINTERCARD 2 a b": ":2|", "SINTERCARD 2 a b LIMIT 1": ":1|", "SINTERCARD 2 a b limit 0": ":2|",
			"SINTERCARD 2 a b LIMIT 1 LIMIT 9": ":2|", "SINTERCARD 2 a no": ":0|", "SINTERCARD 3 a b c LIMIT 2": ":1|",
		} {
			r.want(command, want)
		}
		// The destination is one of the sources.
		r.want("SINTERSTORE b a b", ":2|")
		r.wantMembers("SMEMBERS b", "3 4")
		r.want("SUNIONSTORE b a b c", ":7|")
		r.wantMembers("SMEMBERS b", "1 2 3 4 5 6 x")
		r.want("SDIFFSTORE b b c", ":3|")
		r.wantMembers("SMEMBERS b", "1 2 3")
		r.c.Proto = 3
		r.want("SINTER e e", "~1|$1|9|")
		r.want("SUNION e no", "~1|$1|9|")
		r.want("SDIFF e a", "~1|$1|9|")
		r.want("SINTER e no", "~0|")
		r.want("SUNION no", "~0|")
		r.want("SDIFF no", "~0|")
	})
}

// A STORE command replaces the destination's type and expiry but keeps its LFU counter.
func TestSetStoreReplaces(t *testing.T) {
	r := newRunner(t)
	r.do("SADD", "s", "a", "b")
	r.want("SET d text EX 100", "+OK|")
	r.want("SUNIONSTORE d s", ":2|")
	r.want("TTL d", ":-1|")
	r.want("TYPE d", "+set|")
	r.want("EXPIRE d 100", ":1|")
	r.want("SINTERSTORE d s s", ":2|")
	r.want("TTL d", ":-1|")
	r.want("SET d text", "+OK|")
	r.want("SDIFFSTORE d s s", ":0|")
	r.want("EXISTS d", ":0|")
	r.c.Cfg.MaxmemoryPolicy = config.EvictLFU
	r.c.W.Space().ConfigChanged()
	r.want("SUNIONSTORE d s", ":2|")
	e := r.c.DB.Peek(r.c.W.Space().Key([]byte("d")))
	e.SetClock(e.Clock() | 0xFF) // maximum counter
	r.want("SUNIONSTORE d s", ":2|")
	r.want("OBJECT FREQ d", ":255|")
}

// Expired sources and destinations count as missing.
func TestSetStoreExpired(t *testing.T) {
	r := newRunner(t).logged()
	for _, command := range []string{"SADD s a", "SADD d b", "PEXPIRE d 10", "SADD old c", "PEXPIRE old 10"} {
		r.do(strings.Fields(command)...)
	}
	r.c.W.Now += 11
	r.log, r.events = nil, nil
	r.want("SDIFFSTORE d s old d", ":1|")
	if got := strings.Join(r.log, ","); got != "DEL old,DEL d,SDIFFSTORE d s old d" {
		t.Errorf("log %q", got)
	}
	r.wantMembers("SMEMBERS d", "a")
	r.want("PTTL d", ":-1|")
}

func TestSscan(t *testing.T) {
	r := newRunner(t)
	r.want("SADD small 3 1 2 11", ":4|")
	r.want("SSCAN small 0", "*2|$1|0|*4|$1|1|$1|2|$1|3|$2|11|")
	r.want("SSCAN small 17 COUNT 1", "*2|$1|0|*4|$1|1|$1|2|$1|3|$2|11|")
	r.want("SSCAN small 0 match 1* count 10", "*2|$1|0|*2|$1|1|$2|11|")
	r.want("SSCAN no 0 nonsense", "*2|$1|0|*0|")
	want := []string{}
	for i := range 1000 {
		want = append(want, fmt.Sprintf("member:%d", i))
		r.do("SADD", "large", want[i])
	}
	got, calls := []string{}, 0
	for cursor := "0"; ; calls++ {
		list := words(r.do("SSCAN", "large", cursor, "COUNT", "20"))
		cursor = list[0]
		got = append(got, list[1:]...)
		if cursor == "0" {
			break
		}
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(slices.Compact(got), want) {
		t.Errorf("%d of %d members returned", len(got), len(want))
	}
	if calls < 10 || calls > 50 {
		t.Errorf("%d calls with COUNT 20 for 1000 members", calls)
	}
	if list := words(r.do("SSCAN", "large", "0", "COUNT", "9223372036854775807", "MATCH", "*:99?")); len(list) != 11 {
		t.Errorf("all at once with MATCH: %q", list)
	}
}
