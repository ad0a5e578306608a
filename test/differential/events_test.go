package differential

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"vermilion/test/oracle"
)

// sources are the keys that the commands of eventCases read.
const sources = `
SET a "some text"
SET n 5
PFADD p x y
RPUSH l 3 1 2
SADD s a b
SADD t b c
ZADD z 1 a 2 b
ZADD y 3 b 4 c
HSET h f 1 g 2
GEOADD g 13.36 38.11 Palermo 15.08 37.50 Catania
XADD x 1-1 f v
`

// destinations lists the initial values of the key d, to which the commands in eventCases write.
var destinations = []string{
	"", "SET d text", "SET d 7 EX 1000", "PFADD d z", "SETRANGE d 5000 x", "RPUSH d 1 2", "RPUSH d 1", "SADD d 1 2", "SADD d a", "ZADD d 1 a 2 b",
	"ZADD d 1 a", "HSET d f 1 g 2", "HSET d f 1", "XADD d 1-1 f v", "XGROUP CREATE d group 0 MKSTREAM",
}

// eventCases are commands that write to d, at least one for each family.
const eventCases = `
SET d v; SET d v EX 100; SET d v EXAT 33177117420; SET d v KEEPTTL; SET d v NX; SET d v XX; SET d v GET; SETEX d 100 v; PSETEX d 100000 v; SETNX d v; GETSET d v
MSET d v; MSET d v d w; MSET d v new w; MSETNX d v; MSETNX new v d w; GETDEL d; GETEX d; GETEX d EX 100; GETEX d EXAT 1; GETEX d PERSIST
APPEND d v; SETRANGE d 3 v; SETRANGE d 3 ""; INCR d; DECR d; INCRBY d 3; DECRBY d 3; INCRBYFLOAT d 1.5
SETBIT d 1 1; BITFIELD d GET u8 0; BITFIELD d SET u8 0 1; BITFIELD d INCRBY u8 0 1 SET u8 0 1; BITOP AND d a; BITOP NOT d a; BITOP OR d none; BITOP OR d d a
PFADD d; PFADD d x; PFADD d z; PFMERGE d; PFMERGE d p; PFMERGE d none; PFCOUNT d; PFDEBUG TODENSE d; PFDEBUG GETREG d
LPUSH d v; RPUSH d v w; LPUSHX d v; RPUSHX d v; LINSERT d BEFORE 1 v; LSET d 0 v; LTRIM d 0 0; LTRIM d 5 6; LREM d 0 1; LPOP d; RPOP d 5; LPOP d 0
RPOPLPUSH l d; RPOPLPUSH d d; RPOPLPUSH d l; LMOVE l d LEFT LEFT; LMOVE d l LEFT LEFT; LMPOP 1 d LEFT; LMPOP 2 d l RIGHT COUNT 5
BLPOP d l 1; BRPOP d l 1; BLMPOP 1 2 d l LEFT; BRPOPLPUSH l d 1; BLMOVE l d LEFT LEFT 1
SADD d a; SADD d x y; SREM d a; SREM d 1 2; SMOVE s d a; SMOVE d s 1; SPOP d; SPOP d 5; SPOP d 0
SINTERSTORE d s t; SINTERSTORE d s none; SUNIONSTORE d s t; SUNIONSTORE d none; SUNIONSTORE d d s; SDIFFSTORE d s t; SDIFFSTORE d s s
ZADD d 1 a; ZADD d 5 x; ZADD d XX 5 x; ZADD d INCR 1 a; ZINCRBY d 1 a; ZREM d a; ZREM d a b; ZPOPMIN d; ZPOPMAX d 5; ZMPOP 1 d MIN; ZMPOP 2 d z MAX COUNT 5
ZREMRANGEBYRANK d 0 0; ZREMRANGEBYRANK d 0 -1; ZREMRANGEBYSCORE d 0 9; ZREMRANGEBYLEX d - +; BZPOPMIN d z 1; BZPOPMAX d z 1; BZMPOP 1 2 d z MIN
ZRANGESTORE d z 0 -1; ZRANGESTORE d z 5 6; ZRANGESTORE d none 0 -1; ZRANGESTORE d z -inf +inf BYSCORE; ZRANGESTORE d z - + BYLEX; ZRANGESTORE d d 0 -1
ZUNIONSTORE d 2 z y; ZUNIONSTORE d 1 none; ZUNIONSTORE d 2 d z; ZINTERSTORE d 2 z y; ZINTERSTORE d 2 z none; ZDIFFSTORE d 2 z y; ZDIFFSTORE d 2 z z
GEOADD d 13.36 38.11 Palermo; GEOSEARCHSTORE d g FROMLONLAT 15 37 BYRADIUS 200 km; GEOSEARCHSTORE d g FROMLONLAT 15 37 BYRADIUS 1 m
GEOSEARCHSTORE d none FROMLONLAT 15 37 BYRADIUS 1 m; GEOSEARCHSTORE d g FROMLONLAT 15 37 BYBOX 400 400 km STOREDIST
GEORADIUS g 15 37 200 km STORE d; GEORADIUS g 15 37 1 m STORE d; GEORADIUS none 15 37 1 m STORE d; GEORADIUSBYMEMBER g Palermo 200 km STOREDIST d
HSET d f v; HSET d x v; HMSET d f v; HSETNX d f v; HSETNX d x v; HDEL d f; HDEL d f g; HINCRBY d f 1; HINCRBY d x 1; HINCRBYFLOAT d f 1.5
HEXPIRE d 100 FIELDS 1 f; HEXPIRE d 0 FIELDS 2 f g; HPEXPIRE d 100000 FIELDS 1 f; HEXPIREAT d 1 FIELDS 1 f; HPEXPIREAT d 1 FIELDS 1 f; HPERSIST d FIELDS 1 f
HGETDEL d FIELDS 1 f; HGETDEL d FIELDS 2 f g; HGETEX d EX 100 FIELDS 1 f; HGETEX d PERSIST FIELDS 1 f; HSETEX d EX 100 FIELDS 1 f v; HSETEX d FIELDS 1 x v
XADD d 5-1 f v; XADD d NOMKSTREAM 5-1 f v; XADD d MAXLEN 1 5-1 f v; XADD d MAXLEN 0 5-1 f v; XTRIM d MAXLEN 0; XTRIM d MAXLEN 5; XDEL d 1-1; XSETID d 9-1
XGROUP CREATE d group2 0; XGROUP CREATE d group2 0 MKSTREAM; XGROUP SETID d group 0; XGROUP DESTROY d group; XGROUP CREATECONSUMER d group c; XGROUP DELCONSUMER d group c
XREADGROUP GROUP group c STREAMS d >; XACK d group 1-1; XCLAIM d group c 0 1-1; XCLAIM d group c 0 1-1 FORCE; XAUTOCLAIM d group c 0 0; XREAD STREAMS d 0
SORT l STORE d; SORT l LIMIT 5 5 STORE d; SORT none STORE d; SORT l GET # GET n STORE d; SORT s ALPHA STORE d; SORT d ALPHA STORE d
RENAME a d; RENAME l d; RENAME none d; RENAME d d; RENAME d new; RENAMENX a d; RENAMENX d new; RENAMENX d d
COPY a d; COPY a d REPLACE; COPY l d REPLACE; COPY h d REPLACE; COPY none d REPLACE; COPY d new; COPY d d; COPY d d DB 1; COPY a d DB 1 REPLACE
MOVE d 1; DEL d; DEL d a; UNLINK d a none; EXPIRE d 100; EXPIRE d -1; PEXPIRE d 100000; EXPIREAT d 1; PEXPIREAT d 1; PERSIST d; EXPIRE d 100 NX; EXPIRE d 100 GT
RESTORE d 0 @text; RESTORE d 0 @text REPLACE; RESTORE d 100000 @text REPLACE; RESTORE d 1 @text REPLACE ABSTTL; RESTORE d 0 @list REPLACE; RESTORE d 0 bad REPLACE
RESTORE-ASKING d 0 @text REPLACE; EVAL "redis.call('set', KEYS[1], 'v') redis.call('del', KEYS[1]) return redis.call('rpush', KEYS[1], 1)" 1 d
TYPE d; GET d; EXISTS d; TOUCH d; TTL d; DUMP d; OBJECT ENCODING d; STRLEN d; GETRANGE d 0 1; LLEN d; SCARD d; ZCARD d; HLEN d; XLEN d; MGET d a; SINTERCARD 2 d s
`

// withoutEvents lists the write commands that emit no keyspace notifications, such as those that affect whole
// databases.
var withoutEvents = []string{"flushall", "flushdb", "swapdb", "function", "migrate"}

// TestEvents compares the keyspace notifications of each write command, including new-key and key-miss events, for each
// type of existing value.
func TestEvents(t *testing.T) {
	w := NewHarness(t, 2)
	payloads := strings.NewReplacer("@text", Quote(dumped(t, w, "SET", "k", "v")), "@list", Quote(dumped(t, w, "RPUSH", "k", "1", "2")))
	if _, err := w.Play([]Step{{Argv: []string{"CONFIG", "SET", "notify-keyspace-events", "KEAmn"}}}); err != nil {
		t.Fatal(err)
	}
	var listeners [sides]*oracle.Client
	for i, side := range w.sides {
		c, err := side.Dial()
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		c.Must(t, "PSUBSCRIBE", "*")
		listeners[i] = c
	}
	tested := slices.Clone(withoutEvents)
	for family := range strings.Lines(strings.TrimSpace(eventCases)) {
		for command := range strings.SplitSeq(family, ";") {
			argv, err := SplitArgs(payloads.Replace(command))
			if err != nil {
				t.Fatal(err)
			}
			tested = append(tested, strings.ToLower(argv[0]))
			for _, destination := range destinations {
				if !sameEvents(t, w, listeners, destination, argv) {
					break // the remaining cases would probably show the same difference
				}
			}
		}
	}
	pair, err := w.conn("")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range pair[real].Must(t, "COMMAND", "LIST", "FILTERBY", "ACLCAT", "write").Elems {
		if command, _, _ := strings.Cut(string(name.Text), "|"); !slices.Contains(tested, command) {
			t.Errorf("no case has %s, which writes", command)
		}
	}
}

// dumped runs a command that creates the key k, and returns the key's DUMP payload.
func dumped(t *testing.T, w *Harness, argv ...string) string {
	t.Helper()
	pair, err := w.conn("")
	if err != nil {
		t.Fatal(err)
	}
	pair[real].Must(t, "DEL", "k")
	pair[real].Must(t, argv...)
	return string(pair[real].Must(t, "DUMP", "k").Text)
}

// sameEvents sets up the source keys and one destination, runs a command on both servers, and reports whether the
// replies and notifications match.
func sameEvents(t *testing.T, w *Harness, listeners [sides]*oracle.Client, destination string, argv []string) bool {
	t.Helper()
	pair, err := w.conn("")
	if err != nil {
		t.Fatal(err)
	}
	before, err := ParseScript("FLUSHALL\n" + sources + destination + "\nPUBLISH end of-the-way-to-it")
	if err != nil {
		t.Fatal(err)
	}
	var replies [sides]oracle.Reply
	var events [sides]string
	for i, c := range pair {
		var pipeline []byte
		for _, s := range before.Steps {
			pipeline = oracle.AppendCommand(pipeline, s.Argv...)
		}
		if err := c.Write(pipeline); err != nil {
			t.Fatal(err)
		}
		for range before.Steps {
			if r, err := c.Read(); err != nil || r.IsError() {
				t.Fatalf("%s: %s, %v", destination, r, err)
			}
		}
		readEvents(t, listeners[i])
		if replies[i], err = c.Do(argv...); err != nil {
			t.Fatal(err)
		}
		c.Must(t, "PUBLISH", "end", "")
		events[i] = readEvents(t, listeners[i])
	}
	if modeOf(argv).Same(replies[ours], replies[real]) && events[ours] == events[real] {
		return true
	}
	t.Errorf("%s, then %s:\n#   ours: %s%s\n#   real: %s%s", destination, Step{Argv: argv},
		replies[ours], events[ours], replies[real], events[real])
	return false
}

// readEvents returns the notifications that a listener receives up to the next end marker.
func readEvents(t *testing.T, c *oracle.Client) string {
	t.Helper()
	var events strings.Builder
	for {
		r, err := c.Read()
		if err != nil {
			t.Fatal(err)
		}
		channel, text := r.Elems[2].Text, r.Elems[3].Text
		if string(channel) == "end" {
			return events.String()
		}
		if bytes.HasPrefix(channel, []byte("__keyevent")) {
			fmt.Fprintf(&events, ", %s %s", channel[len("__keyevent@"):], text)
		}
	}
}
