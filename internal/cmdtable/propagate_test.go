package cmdtable

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"vermilion/internal/net/resp"
)

// effects maps each row with a propagation rule to setup commands followed by the command under test. The entries use
// disjoint keys. @dump stands for a serialized value, @functions for serialized libraries, and @lib for a library's
// source.
var effects = map[string]string{
	"append": "append a1 x", "bitfield": "bitfield a2 set u8 0 1", "bitop": "set a3 x;bitop not a4 a3",
	"blmove":     "rpush b1 x;blmove b1 b2 left right 0",
	"blmpop":     "rpush b3 x;blmpop 0 1 b3 left",
	"blpop":      "rpush b4 x;blpop b4 0",
	"brpop":      "rpush b5 x;brpop b5 0",
	"brpoplpush": "rpush b6 x;brpoplpush b6 b7 0",
	"bzmpop":     "zadd b8 1 x;bzmpop 0 1 b8 min",
	"bzpopmax":   "zadd b9 1 x;bzpopmax b9 0",
	"bzpopmin":   "zadd b10 1 x;bzpopmin b10 0",
	"copy":       "set c1 x;copy c1 c2", "decr": "decr d1", "decrby": "decrby d2 3", "del": "set d3 x;del d3",
	"expire": "set e1 x;expire e1 100", "expireat": "set e2 x;expireat e2 4000000000",
	"flushall": "flushall", "flushdb": "set f1 x;flushdb",
	"function|delete": "function load @lib;function delete lib", "function|flush": "function flush",
	"function|load": "function flush;function load @lib", "function|restore": "function restore @functions flush",
	"geoadd": "geoadd g1 13 38 x", "georadius": "geoadd g2 13 38 x;georadius g2 13 38 9 km store g3",
	"georadiusbymember": "geoadd g4 13 38 x;georadiusbymember g4 x 9 km store g5",
	"geosearchstore":    "geoadd g6 13 38 x;geosearchstore g7 g6 frommember x byradius 9 km",
	"getdel":            "set g8 x;getdel g8", "getex": "set g9 x;getex g9 ex 100", "getset": "getset g10 x",
	"hdel": "hset h1 f x;hdel h1 f", "hincrby": "hincrby h2 f 1", "hincrbyfloat": "hincrbyfloat h3 f 1.5",
	"hmset": "hmset h4 f x", "hset": "hset h5 f x", "hsetnx": "hsetnx h6 f x",
	"incr": "incr i1", "incrby": "incrby i2 2", "incrbyfloat": "incrbyfloat i3 1.5",
	"linsert": "rpush l1 x;linsert l1 before x y", "lmove": "rpush l2 x;lmove l2 l3 left right",
	"lmpop": "rpush l4 x;lmpop 1 l4 left", "lpop": "rpush l5 x;lpop l5", "lpush": "lpush l6 x",
	"lpushx": "lpush l7 x;lpushx l7 y", "lrem": "lpush l8 x y;lrem l8 0 x", "lset": "lpush l9 x;lset l9 0 y",
	"ltrim": "lpush l10 x y;ltrim l10 0 0", "move": "set m1 x;move m1 1", "mset": "mset m2 x", "msetnx": "msetnx m3 x",
	"persist": "set p1 x ex 100;persist p1", "pexpire": "set p2 x;pexpire p2 100000",
	"pexpireat": "set p3 x;pexpireat p3 1", "pfadd": "pfadd p4 x", "pfcount": "pfadd p5 x;pfcount p5",
	"pfdebug": "pfadd p6 x;pfdebug todense p6", "pfmerge": "pfadd p7 x;pfmerge p8 p7", "psetex": "psetex p9 100000 x",
	"rename": "set r1 x;rename r1 r2", "renamenx": "set r3 x;renamenx r3 r4",
	"restore": "restore r5 100000 @dump", "restore-asking": "restore-asking r6 100000 @dump",
	"rpop": "rpush r7 x;rpop r7", "rpoplpush": "rpush r8 x;rpoplpush r8 r9", "rpush": "rpush r10 x",
	"rpushx": "rpush r11 x;rpushx r11 y",
	"sadd":   "sadd s1 x", "sdiffstore": "sadd s2 x;sdiffstore s3 s2", "set": "set s4 x ex 100", "setbit": "setbit s5 1 1",
	"setex": "setex s6 100 x", "setnx": "setnx s7 x", "setrange": "setrange s8 1 x", "sinterstore": "sadd s9 x;sinterstore s10 s9",
	"smove": "sadd s11 x;smove s11 s12 x", "sort": "rpush s13 1;sort s13 store s14", "spop": "sadd s15 x y z;spop s15 2",
	"srem": "sadd s16 x;srem s16 x", "sunionstore": "sadd s17 x;sunionstore s18 s17", "swapdb": "swapdb 0 1",
	"unlink": "set u1 x;unlink u1",
	"xack":   "xadd x1 1-1 f x;xgroup create x1 g 0;xreadgroup group g c streams x1 >;xack x1 g 1-1",
	"xadd":   "xadd x2 * f x",
	"xautoclaim": "xadd x3 1-1 f x;xgroup create x3 g 0;xreadgroup group g c streams x3 >;" +
		"xautoclaim x3 g d 0 0",
	"xclaim":                "xadd x4 1-1 f x;xgroup create x4 g 0;xreadgroup group g c streams x4 >;xclaim x4 g d 0 1-1",
	"xdel":                  "xadd x5 1-1 f x;xdel x5 1-1",
	"xgroup|create":         "xadd x6 1-1 f x;xgroup create x6 g $",
	"xgroup|createconsumer": "xadd x7 1-1 f x;xgroup create x7 g 0;xgroup createconsumer x7 g c",
	"xgroup|delconsumer":    "xadd x8 1-1 f x;xgroup create x8 g 0;xgroup createconsumer x8 g c;xgroup delconsumer x8 g c",
	"xgroup|destroy":        "xadd x9 1-1 f x;xgroup create x9 g 0;xgroup destroy x9 g",
	"xgroup|setid":          "xadd x10 1-1 f x;xgroup create x10 g 0;xgroup setid x10 g $",
	"xreadgroup":            "xadd x11 1-1 f x;xgroup create x11 g 0;xreadgroup group g c streams x11 >",
	"xsetid":                "xadd x12 1-1 f x;xsetid x12 5-1",
	"xtrim":                 "xadd x13 1-1 f x;xadd x13 2-1 f x;xtrim x13 maxlen ~ 0",
	"zadd":                  "zadd z1 1 x", "zdiffstore": "zadd z2 1 x;zdiffstore z3 1 z2", "zincrby": "zincrby z4 1 x",
	"zinterstore": "zadd z5 1 x;zinterstore z6 1 z5", "zmpop": "zadd z7 1 x;zmpop 1 z7 min",
	"zpopmax": "zadd z8 1 x;zpopmax z8", "zpopmin": "zadd z9 1 x;zpopmin z9", "zrangestore": "zadd z10 1 x;zrangestore z11 z10 0 -1",
	"zrem": "zadd z12 1 x;zrem z12 x", "zremrangebylex": "zadd z13 1 x;zremrangebylex z13 - +",
	"zremrangebyrank": "zadd z14 1 x;zremrangebyrank z14 0 -1", "zremrangebyscore": "zadd z15 1 x;zremrangebyscore z15 0 9",
	"zunionstore": "zadd z16 1 x;zunionstore z17 1 z16",
}

// noEffectInAOF are the rows whose rule this test cannot see: MIGRATE needs a second server, and published
// messages go to replicas only.
var noEffectInAOF = []string{"migrate", "publish", "spublish"}

// TestOraclePropagation runs each command that has a propagation rule on Redis, and checks whether the AOF has it
// verbatim or rewritten.
func TestOraclePropagation(t *testing.T) {
	o := startOracle(t, "appendonly yes", "appendfsync no", "enable-debug-command yes")
	aof := filepath.Join(o.do("CONFIG", "GET", "dir").Elems[1].Str, "appendonlydir", "appendonly.aof.1.incr.aof")
	o.do("SET", "d", "x")
	placeholders := map[string]string{
		"@dump":      o.do("DUMP", "d").Str,
		"@functions": o.do("FUNCTION", "DUMP").Str,
		"@lib":       "#!lua name=lib\nredis.register_function('f', function() return 1 end)",
	}
	everyRow(func(r *Row) {
		lines, ok := effects[r.FullName()]
		if slices.Contains(noEffectInAOF, r.FullName()) || slices.Contains(unfinished, r.Name) || o.lacks(r) {
			return
		}
		if ok != (r.Propagate != PropagateNone) {
			t.Errorf("%s: has a sample command line: %t, which does not match propagation rule %d", r.FullName(), ok, r.Propagate)
		}
		if !ok {
			return
		}
		for line := range strings.SplitSeq(lines, ";") {
			argv := words(line)
			for i, w := range argv {
				if text, ok := placeholders[w]; ok {
					argv[i] = text
				}
			}
			before := readAOF(t, aof)
			if v := o.do(argv...); v.IsError() {
				t.Errorf("%s: %q fails: %v", r.FullName(), line, v)
			}
			if ServerTable().Resolve(toArgv(line)) == r {
				checkPropagation(t, r, argv, readAOF(t, aof)[len(before):])
			}
		}
	})
}

// checkPropagation compares a command that had an effect with what the AOF got.
func checkPropagation(t *testing.T, r *Row, argv []string, logged [][]string) {
	t.Helper()
	logged = slices.DeleteFunc(logged, func(c []string) bool { return strings.EqualFold(c[0], "select") })
	verbatim := len(logged) == 1 && slices.Equal(logged[0], argv)
	switch {
	case len(logged) == 0:
		t.Errorf("%q wrote nothing to the AOF", argv)
	case verbatim != (r.Propagate == PropagateVerbatim):
		t.Errorf("%q is logged as %q, but the rule is %d", argv, logged, r.Propagate)
	}
}

// readAOF returns the commands of an incremental AOF.
func readAOF(t *testing.T, name string) [][]string {
	t.Helper()
	data, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	var list [][]string
	rd := resp.NewReader(bytes.NewReader(data))
	for {
		v, err := rd.Read()
		if err != nil {
			return list
		}
		var argv []string
		for _, e := range v.Elems {
			argv = append(argv, e.Str)
		}
		list = append(list, argv)
	}
}
