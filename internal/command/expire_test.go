package command

import (
	"fmt"
	"strings"
	"testing"

	"vermilion/internal/keyspace"
)

func TestExpireErrors(t *testing.T) {
	const (
		notInt  = "-ERR value is not an integer or out of range|"
		invalid = "-ERR invalid expire time in '%s' command|"
	)
	r := newRunner(t)
	for _, key := range []string{"k", "no"} {
		for _, test := range []struct{ line, want string }{
			{"EXPIRE %s x", notInt},
			{"EXPIRE %s x NX", notInt},
			{"EXPIRE %s x FOO", "-ERR Unsupported option FOO|"},
			{"EXPIRE %s 10 NX foo", "-ERR Unsupported option foo|"},
			{"EXPIRE %s x NX XX", "-ERR NX and XX, GT or LT options at the same time are not compatible|"},
			{"EXPIRE %s 10 GT NX", "-ERR NX and XX, GT or LT options at the same time are not compatible|"},
			{"EXPIRE %s 10 NX GT LT", "-ERR NX and XX, GT or LT options at the same time are not compatible|"},
			{"EXPIRE %s 10 XX GT LT", "-ERR GT and LT options at the same time are not compatible|"},
			{"EXPIRE %s 9223372036854775", fmt.Sprintf(invalid, "expire")},
			{"EXPIRE %s 9223372036854775807", fmt.Sprintf(invalid, "expire")},
			{"EXPIRE %s -9223372036854775808", fmt.Sprintf(invalid, "expire")},
			{"EXPIREAT %s 9223372036854776", fmt.Sprintf(invalid, "expireat")},
			{"PEXPIRE %s 9223372036854775807", fmt.Sprintf(invalid, "pexpire")},
		} {
			r.want(fmt.Sprintf(test.line, key), test.want)
		}
		r.do("SET", "k", "v")
	}
	r.want("TTL k", ":-1|")
}

func TestExpireAndTTL(t *testing.T) {
	r := newRunner(t)
	r.want("TTL k", ":-2|")
	r.want("EXPIRE k 10", ":0|")
	r.do("SET", "k", "v")
	r.want("PEXPIRETIME k", ":-1|")
	r.want("EXPIRE k 10", ":1|")
	r.sleep(4499)
	for line, want := range map[string]string{
		"TTL k": ":6|", "PTTL k": ":5501|", "EXPIRETIME k": ":1700000010|", "PEXPIRETIME k": ":1700000010000|",
	} {
		r.want(line, want)
	}
	r.sleep(2)
	r.want("TTL k", ":5|")
	r.sleep(5499)
	r.want("PTTL k", ":0|") // not expired yet
	r.want("EXISTS k", ":1|")
	r.sleep(1)
	r.want("PTTL k", ":-2|")
	r.do("SET", "k", "v")
	r.want("PEXPIREAT k 9223372036854775807", ":1|")
	r.want("PEXPIRETIME k", ":9223372036854775807|")
	r.want("EXPIRETIME k", ":9223372036854776|")
	r.want("TTL k", ":9223370336854766|")
	r.want("PERSIST k", ":1|")
	r.want("PERSIST k", ":0|")
	r.want("PERSIST no", ":0|")
	r.want("TTL k", ":-1|")
}

func TestExpireConditions(t *testing.T) {
	r := newRunner(t)
	for _, test := range []struct {
		old, option string // old expiry in seconds, if any
		want        string
	}{
		{"", "NX", ":1|"}, {"100", "NX", ":0|"},
		{"", "XX", ":0|"}, {"100", "XX", ":1|"},
		{"", "GT", ":0|"}, {"99", "GT", ":1|"}, {"100", "GT", ":0|"}, {"101", "GT", ":0|"},
		{"", "LT", ":1|"}, {"99", "LT", ":0|"}, {"100", "LT", ":0|"}, {"101", "lt", ":1|"},
		{"", "XX LT", ":0|"}, {"101", "LT XX", ":1|"}, {"99", "XX GT", ":1|"}, {"", "xx gt", ":0|"},
		{"", "NX NX", ":1|"},
	} {
		r.do("SET", "k", "v")
		ttl := ":-1|"
		if test.old != "" {
			r.want("EXPIRE k "+test.old, ":1|")
			ttl = ":" + test.old + "|"
		}
		r.want("EXPIRE k 100 "+test.option, test.want)
		if test.want == ":1|" {
			ttl = ":100|"
		}
		r.want("TTL k", ttl)
	}
}

func TestExpireLog(t *testing.T) {
	r := newRunner(t).logged()
	r.do("SET", "k", "v")
	r.log, r.events = nil, nil
	for _, test := range []struct{ line, log, events string }{
		{"EXPIRE k 10", "PEXPIREAT k 1700000010000", "expire k"},
		{"expire k 20 gt XX", "PEXPIREAT k 1700000020000 gt XX", "expire k"},
		{"PEXPIRE k 5", "PEXPIREAT k 1700000000005", "expire k"},
		{"EXPIREAT k 1700000011", "PEXPIREAT k 1700000011000", "expire k"},
		{"pexpireat k 1700000000007 LT", "pexpireat k 1700000000007 LT", "expire k"},
		{"EXPIRE k 100 LT", "", ""},
		{"PERSIST k", "PERSIST k", "persist k"},
		{"PERSIST k", "", ""},
		{"EXPIRE k 0", "DEL k", "del k"},
		{"EXPIRE k 10", "", ""},
		{"SET k v", "SET k v", "set k"},
		{"PEXPIRE k -9223372036854775808 LT", "DEL k", "del k"},
		{"SET k v", "SET k v", "set k"},
		{"EXPIREAT k 1700000000", "DEL k", "del k"},
	} {
		dirty := r.c.W.Dirty
		r.do(strings.Fields(test.line)...)
		r.wantLog(test.log)
		r.wantEvents(test.events)
		if changed := r.c.W.Dirty - dirty; changed != 0 != (test.log != "") || changed > 1 {
			t.Errorf("%s: %d changes", test.line, changed)
		}
	}
	r.do("SET", "k", "v")
	r.c.Cfg.LazyfreeLazyExpire = true
	r.log = nil
	r.want("PEXPIREAT k -5", ":1|")
	r.wantLog("UNLINK k")
}

// TestExpireInThePast checks that a replica or a loading server keeps the key until the propagated deletion arrives.
func TestExpireInThePast(t *testing.T) {
	for _, mode := range []keyspace.ExpiryMode{keyspace.ExpireHide, keyspace.ExpireKeep} {
		r := newRunner(t).logged()
		r.c.W.CloseGate()
		r.c.W.Space().SetExpiryMode(mode)
		r.c.W.OpenGate()
		r.do("SET", "k", "v")
		r.log = nil
		r.want("PEXPIREAT k 5", ":1|")
		r.wantLog("PEXPIREAT k 5")
		r.want("DBSIZE", ":1|")
		if mode == keyspace.ExpireHide {
			r.want("GET k", "$-1|")
			r.want("TTL k", ":-2|")
			r.want("KEYS *", "*0|")
			r.want("SCAN 0", "*2|$1|0|*0|")
			r.want("DBSIZE", ":1|")
		} else {
			r.want("GET k", "$1|v|")
			r.want("TTL k", ":0|")
			r.want("PEXPIRETIME k", ":5|")
			r.want("KEYS *", "*1|$1|k|")
		}
	}
}
