package command

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/testutil/campaign"
)

// session runs alternating command lines and expected replies.
func session(r *runner, pairs ...string) {
	r.t.Helper()
	for i := 0; i < len(pairs); i += 2 {
		r.want(pairs[i], pairs[i+1])
	}
}

const nowMs = 1_700_000_000_000 // the runner's clock

// deleteStrings deletes string keys.
func deleteStrings(r *runner, keys ...string) {
	for _, k := range keys {
		r.do("GETDEL", k)
	}
}

// TestWritesCountAsAccess sets a key repeatedly under an LFU policy.
func TestWritesCountAsAccess(t *testing.T) {
	r := newRunner(t)
	r.c.Cfg.MaxmemoryPolicy = config.AllKeysLFU
	r.c.W.Space().ConfigChanged()
	r.do("SET", "k", "0")
	k := r.c.W.Space().Key([]byte("k"))
	frequency := func() int {
		r.c.W.Lock(r.c.DB, []keyspace.Key{k})
		defer r.c.W.Unlock()
		return r.c.W.Frequency(r.c.DB.Peek(k))
	}
	before := frequency()
	for range 200 {
		r.do("SET", "k", "1")
	}
	if after := frequency(); after <= before {
		t.Errorf("frequency %d after 200 SETs, %d before", after, before)
	}
}

func TestSetOptions(t *testing.T) {
	r := newRunner(t)
	session(r,
		"SET a 1", "+OK|",
		"SET a 2 NX", "$-1|",
		"SET b 2 XX", "$-1|",
		"SET a 2 XX", "+OK|",
		"SET a 3 NX GET", "$1|2|",
		"SET c 1 NX GET", "$-1|",
		"SET c 2 XX GET", "$1|1|",
		"SET c 3 NX XX", "-ERR syntax error|",
		"SET c 3 EX", "-ERR syntax error|",
		"SET c 3 EX 10 PX 10", "-ERR syntax error|",
		"SET c 3 EX 10 KEEPTTL", "-ERR syntax error|",
		"SET c 3 PERSIST", "-ERR syntax error|",
		"SET c 3 EX 10 EX 20", "+OK|",
		"SET c 3 EX x", "-ERR value is not an integer or out of range|",
		"SET c 3 EX 0", "-ERR invalid expire time in 'set' command|",
		"SET c 3 PX 9223372036854775807", "-ERR invalid expire time in 'set' command|",
		"SET c 3 EXAT 9223372036854776", "-ERR invalid expire time in 'set' command|",
		"SETEX c 0 3", "-ERR invalid expire time in 'setex' command|",
		"PSETEX c -1 3", "-ERR invalid expire time in 'psetex' command|",
		"GETEX c PX 0", "-ERR invalid expire time in 'getex' command|",
		"GETEX none PX 0", "$-1|",
		"GETEX c KEEPTTL", "-ERR syntax error|",
		"GETEX c NX", "-ERR syntax error|",
	)
}

// TestExpiryOptions checks that a key still exists at its expiry time and is gone one millisecond later.
func TestExpiryOptions(t *testing.T) {
	r := newRunner(t)
	for line, ms := range map[string]int64{
		"SET k v EX 2":                      nowMs + 2000,
		"SET k v PX 2":                      nowMs + 2,
		"SET k v EXAT 1700000002":           nowMs + 2000,
		"SET k v PXAT 1700000000002":        nowMs + 2,
		"SETEX k 2 v":                       nowMs + 2000,
		"PSETEX k 2 v":                      nowMs + 2,
		"GETEX old EX 2":                    nowMs + 2000,
		"GETEX old PXAT " + "1700000000002": nowMs + 2,
	} {
		r.c.W.Now = nowMs
		deleteStrings(r, "k")
		r.do("SET", "old", "v")
		r.do(strings.Fields(line)...)
		key := strings.Fields(line)[1]
		r.c.W.Now = ms
		r.want("GET "+key, "$1|v|")
		r.c.W.Now++
		r.want("GET "+key, "$-1|")
	}
	r.c.W.Now = nowMs
	session(r, "SET k v EX 2", "+OK|", "SET k w KEEPTTL", "+OK|", "SET p v EX 2", "+OK|", "GETEX p PERSIST", "$1|v|",
		"SET q v EX 2", "+OK|", "SET q w", "+OK|", "SET n 5 EX 2", "+OK|", "INCR n", ":6|", "APPEND n 7", ":2|")
	r.c.W.Now += 2001
	session(r, "GET k", "$-1|", "GET p", "$1|v|", "GET q", "$1|w|", "GET n", "$-1|")
}

func TestStringEffects(t *testing.T) {
	r := newRunner(t).logged()
	for _, test := range []struct {
		line, events, log string
	}{
		{"SET a 1", "set a", "SET a 1"},
		{"SET a 1 EX 10", "set a; expire a", "SET a 1 PXAT 1700000010000"},
		{"SET a 1 get EX 10", "set a; expire a", "SET a 1 PXAT 1700000010000"},
		{"SET a get GET xx get", "set a", "SET a get xx"},
		{"SET a 1 NX", "", ""},
		{"SETNX a 1", "", ""},
		{"SETEX a 10 1", "set a; expire a", "SET a 1 PXAT 1700000010000"},
		{"PSETEX a 10 1", "set a; expire a", "SET a 1 PXAT 1700000000010"},
		{"GETSET a 2", "set a", "SET a 2"},
		{"GETDEL a", "del a", "DEL a"},
		{"GETDEL none", "keymiss none", ""},
		{"GETEX a", "", ""},
		{"GETEX a EX 1", "expire a", "PEXPIREAT a 1700000001000"},
		{"GETEX a PXAT 1", "del a", "DEL a"},
		{"GETEX a PERSIST", "", ""},
		{"GETEX ttl PERSIST", "persist ttl", "PERSIST ttl"},
		{"MSET b 1 c 2", "set b; set c", "MSET b 1 c 2"},
		{"MSETNX a 1 c 2", "", ""},
		{"MSETNX b 1 c 2", "set b; set c", "MSETNX b 1 c 2"},
		{"INCR a", "incrby a", "INCR a"},
		{"DECRBY b 3", "incrby b", "DECRBY b 3"},
		{"INCRBYFLOAT a 1.5", "incrbyfloat a", "SET a 6.5 KEEPTTL"},
		{"APPEND a x", "append a", "APPEND a x"},
		{"SETRANGE a 0 x", "setrange a", "SETRANGE a 0 x"},
		{"SETRANGE b 3 x", "setrange b", "SETRANGE b 3 x"},
		{"SETBIT a 7 1", "", ""},
		{"SETBIT a 7 0", "setbit a", "SETBIT a 7 0"},
		{"SETBIT a 8 0", "setbit a", "SETBIT a 8 0"},
		{"BITOP NOT b a", "set b", "BITOP NOT b a"},
		{"BITOP AND a none x", "keymiss none; keymiss x; del a", "BITOP AND a none x"},
		{"BITFIELD a SET u8 0 1 INCRBY u8 0 1 GET u8 0", "setbit a", "BITFIELD a SET u8 0 1 INCRBY u8 0 1 GET u8 0"},
		{"BITFIELD a GET u8 0", "", ""},
		{"BITFIELD a OVERFLOW FAIL INCRBY u2 0 4", "", ""},
	} {
		deleteStrings(r, "a", "b", "c")
		session(r, "SET a 5", "+OK|", "SET ttl 5 EX 100", "+OK|")
		r.log, r.events = nil, nil
		r.do(strings.Fields(test.line)...)
		if got := strings.Join(r.events, "; "); got != test.events {
			t.Errorf("%s: events %q, want %q", test.line, got, test.events)
		}
		if got := strings.Join(r.log, "; "); got != test.log {
			t.Errorf("%s: log %q, want %q", test.line, got, test.log)
		}
	}
}

// GETDEL is always propagated as DEL.
func TestLazyDeletionsAreLoggedAsUnlink(t *testing.T) {
	r := newRunner(t).logged()
	r.c.Cfg.LazyfreeLazyUserDel, r.c.Cfg.LazyfreeLazyExpire = true, true
	session(r, "SET a 1", "+OK|", "SET b 1", "+OK|", "GETDEL a", "$1|1|", "GETEX b PXAT 1", "$1|1|")
	if want := []string{"SET a 1", "SET b 1", "DEL a", "UNLINK b"}; !slices.Equal(r.log, want) {
		t.Errorf("log %q, want %q", r.log, want)
	}
}

func TestStringEncodings(t *testing.T) {
	long := strings.Repeat("x", 45)
	r := newRunner(t)
	for _, test := range []struct{ lines, want string }{
		{"SET a 12", "int"},
		{"SET a 012", "embstr"},
		{"SET a " + long[1:], "embstr"},
		{"SET a " + long, "raw"},
		{"SET a 1|APPEND a 2", "raw"},
		{"APPEND a 12", "int"},
		{"SET a x|APPEND a 2", "raw"},
		{"SET a 1|APPEND a 2|INCR a", "int"},
		{"SET a 1|SETRANGE a 0 1", "raw"},
		{"SETRANGE a 0 1", "raw"},
		{"SET a 1|SETBIT a 7 1", "raw"},
		{"INCRBYFLOAT a 1", "embstr"},
		{"SET a 1|INCRBYFLOAT a 1", "embstr"},
		{"SET a 1|BITOP OR a a", "raw"},
		{"SET a 1|BITFIELD a GET u8 0", "int"},
		{"SET a 1|GETEX a EX 10", "int"},
	} {
		deleteStrings(r, "a")
		for _, line := range strings.Split(test.lines, "|") {
			r.do(strings.Fields(line)...)
		}
		k := r.c.W.Space().Key([]byte("a"))
		r.c.W.Lock(r.c.DB, []keyspace.Key{k})
		if got := r.c.DB.Peek(k).Encoding().String(); got != test.want {
			t.Errorf("%s: encoding %s, want %s", test.lines, got, test.want)
		}
		r.c.W.Unlock()
	}
}

func TestNumbers(t *testing.T) {
	session(newRunner(t),
		"INCR a", ":1|", "INCRBY a 9223372036854775806", ":9223372036854775807|",
		"INCR a", "-ERR increment or decrement would overflow|",
		"DECRBY a -9223372036854775808", "-ERR decrement would overflow|",
		"INCRBY a x", "-ERR value is not an integer or out of range|",
		"SET a -9223372036854775808", "+OK|", "DECR a", "-ERR increment or decrement would overflow|",
		"INCRBY a 9223372036854775807", ":-1|",
		"SET a x", "+OK|", "INCR a", "-ERR value is not an integer or out of range|",
		"INCRBYFLOAT a 1", "-ERR value is not a valid float|",
		"SET a 0.1", "+OK|", "INCRBYFLOAT a 0.2", "$3|0.3|", "INCRBYFLOAT a x", "-ERR value is not a valid float|",
		"INCRBYFLOAT a inf", "-ERR increment would produce NaN or Infinity|", "INCRBYFLOAT a 1e20", "$21|100000000000000000000|",
	)
}

// TestIncrexConditions covers the Valkey-only options. The other options are compared with Redis elsewhere.
func TestIncrexConditions(t *testing.T) {
	session(newRunner(t),
		"INCREX n XX", "*2|:0|:0|", "EXISTS n", ":0|", "INCREX n NX BYINT 5", "*2|:5|:5|", "INCREX n NX", "*2|:5|:0|",
		"INCREX n XX", "*2|:6|:1|", "INCREX n NX BYFLOAT 1", "*2|$1|6|$1|0|", "INCREX f XX BYFLOAT 1", "*2|$1|0|$1|0|",
		"INCREX n NX XX", "-ERR syntax error|", "INCREX n NX EX 5", "*2|:6|:0|", "TTL n", ":-1|",
	)
}

func TestStringSizeLimit(t *testing.T) {
	r := newRunner(t)
	r.c.Cfg.ProtoMaxBulkLen = 16
	tooLong := "-" + ErrStringTooLong + "|"
	session(r, "SET a 12345678", "+OK|", "APPEND a 12345678", ":16|", "APPEND a 1", tooLong,
		"SETRANGE a 15 x", ":16|", "SETRANGE a 16 x", tooLong, "SETRANGE new 16 x", tooLong,
		"SETRANGE a 9223372036854775807 x", tooLong, "STRLEN new", ":0|",
		"SETBIT a 127 1", ":0|", "SETBIT a 128 1", "-"+errBitOffset+"|", "GETBIT a 128", "-"+errBitOffset+"|",
		"BITFIELD a SET u8 #15 1", "*1|:121|", "BITFIELD a SET u8 #16 1", "-"+errBitOffset+"|")
	r.c.MustObey = true
	session(r, "APPEND a 1", ":17|", "SETBIT a 135 1", ":1|", "SETRANGE a 16 xy", ":18|")
}

// TestGrowingStrings appends to and overwrites strings of every encoding and compares them with reference slices.
func TestGrowingStrings(t *testing.T) {
	rng := rand.New(rand.NewPCG(campaign.Seed(t)+1, 2))
	r := newRunner(t)
	for range 20 {
		model := []byte("17")
		r.do("SET", "k", "17", "EX", "1000")
		for len(model) < 9000 {
			piece := strings.Repeat(string(rune('a'+rng.IntN(26))), 1+rng.IntN(1+len(model)/2))
			if rng.IntN(2) == 0 {
				model = append(model, piece...)
				r.do("APPEND", "k", piece)
			} else {
				at := rng.IntN(len(model) + 20)
				if n := at + len(piece); n > len(model) {
					model = append(model, make([]byte, n-len(model))...)
				}
				copy(model[at:], piece)
				r.do("SETRANGE", "k", string(intText(int64(at))), piece)
			}
			if got := r.do("GETRANGE", "k", "0", "-1"); got != wireBulk(string(model)) {
				t.Fatalf("after %d bytes: got %.80q, want %.80q", len(model), got, model)
			}
		}
		r.c.W.Now += 1_000_001
		r.want("GET k", "$-1|") // the expiry was kept
	}
}

func wireBulk(s string) string { return "$" + string(intText(int64(len(s)))) + "\r\n" + s + "\r\n" }

func TestGetrange(t *testing.T) {
	session(newRunner(t), "SET s 0123456789", "+OK|", "GETRANGE s 2 4", "$3|234|", "GETRANGE s -3 -1", "$3|789|",
		"GETRANGE s -100 0", "$1|0|", "GETRANGE s -1 -100", "$0||", "GETRANGE s 5 4", "$0||", "SUBSTR s 8 100", "$2|89|",
		"GETRANGE none 0 -1", "$0||", "GETRANGE s 0 x", "-ERR value is not an integer or out of range|",
		"SET n 1234", "+OK|", "GETRANGE n 1 2", "$2|23|")
}

func TestMultipleKeys(t *testing.T) {
	session(newRunner(t), "MSET a 1 b two a 3", "+OK|", "MGET a none b", "*3|$1|3|$-1|$3|two|",
		"MSET a 1 b", "-ERR wrong number of arguments for 'mset' command|",
		"MSETNX c 1 d", "-ERR wrong number of arguments for 'msetnx' command|",
		"MSETNX c 1 c 2", ":1|", "GET c", "$1|2|", "MSETNX d 1 a 2", ":0|", "GET d", "$-1|")
}

func TestLCS(t *testing.T) {
	r := newRunner(t)
	r.c.Cfg.ProtoMaxBulkLen = 1 << 10
	session(r, "MSET a ohmytext b mynewtext n 12", "+OK|", "LCS a b", "$6|mytext|", "LCS a b LEN", ":6|", "LCS a none", "$0||",
		"LCS a b IDX", "*4|$7|matches|*2|*2|*2|:4|:7|*2|:5|:8|*2|*2|:2|:3|*2|:0|:1|$3|len|:6|",
		"LCS a b IDX MINMATCHLEN 4 WITHMATCHLEN", "*4|$7|matches|*1|*3|*2|:4|:7|*2|:5|:8|:4|$3|len|:6|",
		"LCS n n", "$2|12|",
		"LCS a b LEN IDX", "-ERR If you want both the length and indexes, please just use IDX.|",
		"LCS a b MINMATCHLEN", "-ERR syntax error|", "SETRANGE a 30 x", ":31|",
		"LCS a b", "-ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len|")
	r.c.Proto = 3
	r.want("LCS n n IDX", "%2|$7|matches|*1|*2|*2|:0|:1|*2|:0|:1|$3|len|:2|")
}

// Removing the GET option from a propagated SET must not remove an operand that is spelled "get".
func TestSetGetKeepsConditionOperand(t *testing.T) {
	r := newRunner(t)
	r.want("SET k get", "+OK|")
	r.logged().want("SET k v IFEQ get GET", "$3|get|")
	r.wantLog("SET k v IFEQ get")
}
