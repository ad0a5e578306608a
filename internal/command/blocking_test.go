package command

import (
	"strings"
	"testing"

	"vermilion/internal/keyspace"
	"vermilion/internal/storage/entry"
)

// blocks runs a command as a client that may block, and returns the reply.
func (r *runner) blocks(line string) string {
	r.c.SetMayBlock(true)
	defer r.c.SetMayBlock(false)
	return strings.ReplaceAll(r.do(strings.Fields(line)...), "\r\n", "|")
}

// A blocking command returns available data immediately.
func TestBlockingCommandsReturnAvailableData(t *testing.T) {
	for _, test := range []struct{ setup, line, want, log string }{
		{"rpush l 1 2 3", "blpop none l 0", "*2|$1|l|$1|1|", "LPOP l"},
		{"rpush l 1 2 3", "brpop l none 0", "*2|$1|l|$1|3|", "RPOP l"},
		{"rpush l 1 2 3", "blmove l m left right 0", "$1|1|", "LMOVE l m left right"},
		{"rpush l 1 2 3", "blmovem l m left right 0", "*1|$1|1|", "LMOVEM l m left right"},
		{"rpush l 1 2 3", "blmovem l m left left 0 exactly 2 obo", "*2|$1|2|$1|1|",
			"LMOVEM l m left left exactly 2 obo"},
		{"rpush l 1 2 3", "brpoplpush l l 0", "$1|3|", "RPOPLPUSH l l"},
		{"rpush l 1 2 3", "blmpop 0 2 none l left count 2", "*2|$1|l|*2|$1|1|$1|2|", "LPOP l 2"},
		{"rpush l 1 2 3", "blmpop 0 1 l right count 9", "*2|$1|l|*3|$1|3|$1|2|$1|1|", "RPOP l 3"},
		{"zadd z 1 a 2 b", "bzpopmin none z 0", "*3|$1|z|$1|a|$1|1|", "ZPOPMIN z"},
		{"zadd z 1 a 2 b", "bzpopmax z 0", "*3|$1|z|$1|b|$1|2|", "ZPOPMAX z"},
		{"zadd z 1 a 2 b", "bzmpop 0 1 z max count 5", "*2|$1|z|*2|*2|$1|b|$1|2|*2|$1|a|$1|1|", "ZPOPMAX z 2"},
		{"zadd z 1 a 2 b", "bzmove z y max 0", "*1|*2|$1|b|$1|2|", "ZMOVE z y max"},
		{"zadd z 1 a 2 b", "bzmove z y min 0 count 5", "*2|*2|$1|a|$1|1|*2|$1|b|$1|2|", "ZMOVE z y min count 5"},
		{"set s x", "blpop none s 0", "-WRONGTYPE Operation against a key holding the wrong kind of value|", ""},
		{"set s x", "bzmpop 0 2 none s min", "-WRONGTYPE Operation against a key holding the wrong kind of value|", ""},
	} {
		r := newRunner(t).logged()
		r.do(strings.Fields(test.setup)...)
		r.log = nil
		if got := r.blocks(test.line); got != test.want || r.c.Suspension.For == ForKeys {
			t.Errorf("%s: got %s, want %s", test.line, got, test.want)
		}
		if log := strings.Join(r.log, "; "); log != test.log {
			t.Errorf("%s: the log has %q, want %q", test.line, log, test.log)
		}
	}
}

// Without data, a client that may block is suspended, and any other client gets the timeout reply.
func TestBlockingCommandsSuspend(t *testing.T) {
	for _, test := range []struct {
		line, null, keys, also string
		t                      entry.Type
	}{
		{"blpop a b 0", "*-1|", "a b", "", entry.List},
		{"brpop a 0", "*-1|", "a", "", entry.List},
		{"blmove a b left right 0", "$-1|", "a", "b", entry.List},
		{"blmovem a b left right 0 count 3 bulk", "*-1|", "a", "b", entry.List},
		{"brpoplpush a b 0", "$-1|", "a", "b", entry.List},
		{"blmpop 0 2 a b left", "*-1|", "a b", "", entry.List},
		{"bzpopmin a b 0", "*-1|", "a b", "", entry.ZSet},
		{"bzpopmax a 0", "*-1|", "a", "", entry.ZSet},
		{"bzmpop 0 1 a min", "*-1|", "a", "", entry.ZSet},
		{"bzmove a b min 0", "*-1|", "a", "b", entry.ZSet},
	} {
		r := newRunner(t)
		r.want(test.line, test.null)
		if r.c.Suspension.For == ForKeys {
			t.Errorf("%s blocked unexpectedly", test.line)
		}
		got := r.blocks(test.line)
		w := r.c.Suspension
		if got != "" || w.Serve == nil || w.Type != test.t || w.Deadline != 0 || names(w.Keys) != test.keys || names(w.ExtraKeys) != test.also {
			t.Errorf("%s: reply %q, waits for %q (and %q) of type %d until %d", test.line, got, names(w.Keys), names(w.ExtraKeys), w.Type, w.Deadline)
		}
	}
}

func names(keys []keyspace.Key) string {
	var list []string
	for _, k := range keys {
		list = append(list, string(k.Name))
	}
	return strings.Join(list, " ")
}

// Timeouts are rounded up to milliseconds, and timeouts that overflow are rejected.
func TestBlockingTimeouts(t *testing.T) {
	r := newRunner(t)
	for _, test := range []struct {
		timeout string
		ms      int64 // 0 means no timeout
	}{
		{"0", 0}, {"-0", 0}, {"-0.0001", 0}, {"0.0001", 1}, {"0.001", 1}, {"0.0011", 2}, {"1", 1000}, {"1.5", 1500}, {"1e2", 100_000},
		{"0x10", 16_000}, {"9007199254740", 9_007_199_254_740_000},
	} {
		if got := r.blocks("blpop nosuch " + test.timeout); got != "" {
			t.Errorf("%s: %s", test.timeout, got)
		}
		want := test.ms
		if want != 0 {
			want += r.c.Now()
		}
		if until := r.c.Suspension.Deadline; until != want {
			t.Errorf("%s: until %d, want %d", test.timeout, until, want)
		}
	}
	for timeout, text := range map[string]string{
		"-1": "timeout is negative", "-0.002": "timeout is negative", "inf": "timeout is out of range",
		"1e300": "timeout is out of range", "9223372036854774": "timeout is out of range",
		"nan": "timeout is not a float or out of range", "1s": "timeout is not a float or out of range", "x": "timeout is not a float or out of range",
	} {
		for _, line := range []string{"blpop k ", "blmove k l left right ", "brpoplpush k l ", "bzpopmax k "} {
			if got := r.blocks(line + timeout); got != "-ERR "+text+"|" || r.c.Suspension.For == ForKeys {
				t.Errorf("%s%s: %s", line, timeout, got)
			}
		}
	}
}
