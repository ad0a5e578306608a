package command

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// forZSetEncodings runs f once with listpack-encoded sorted sets and once with skiplist-encoded sorted sets.
func forZSetEncodings(t *testing.T, f func(r *runner)) {
	for _, entries := range []int{128, 0} {
		t.Run(fmt.Sprintf("zset-max-listpack-entries=%d", entries), func(t *testing.T) {
			r := newRunner(t)
			r.c.Cfg.ZsetMaxListpackEntries = entries
			f(r)
		})
	}
}

func TestZAdd(t *testing.T) {
	forZSetEncodings(t, func(r *runner) {
		r.want("ZADD z 1 a 2 b 1 a", ":2|")
		r.want("ZADD z CH 1 a 3 b 4 c", ":2|")
		r.want("ZADD z NX 9 a 5 d", ":1|")
		r.want("ZADD z XX CH 9 a 5 e", ":1|")
		r.want("ZADD z GT CH 1 a 10 b", ":1|")
		r.want("ZADD z LT CH 1 a 11 b", ":1|")
		r.want("ZRANGE z 0 -1 WITHSCORES", "*8|$1|a|$1|1|$1|c|$1|4|$1|d|$1|5|$1|b|$2|10|")
		r.want("ZADD z INCR 1.5 a", "$3|2.5|")
		r.want("ZADD z NX INCR 1 a", "$-1|")
		r.want("ZADD no XX INCR 1 a", "$-1|")
		r.want("ZADD no XX 1 a", ":0|")
		r.want("EXISTS no", ":0|")
		r.want("ZINCRBY z -1 new", "$2|-1|")
		r.want("ZADD z inf i", ":1|")
		r.want("ZINCRBY z -inf i", "-ERR resulting score is not a number (NaN)|")
		r.want("ZSCORE z i", "$3|inf|")
		r.c.Proto = 3
		r.want("ZSCORE z i", ",inf|")
		r.want("ZADD z INCR 0.1 c", ",4.1|")
		r.want("ZMSCORE z a no", "*2|,2.5|_|")
	})
}

func TestZAddErrors(t *testing.T) {
	r := newRunner(t)
	r.want("SET str 1", "+OK|")
	for line, want := range map[string]string{
		"ZADD z NX 1":              "-ERR syntax error|",
		"ZADD z NX XX":             "-ERR syntax error|",
		"ZADD z NX XX 1 a":         "-ERR XX and NX options at the same time are not compatible|",
		"ZADD z NX GT 1 a":         "-ERR GT, LT, and/or NX options at the same time are not compatible|",
		"ZADD z LT GT 1 a":         "-ERR GT, LT, and/or NX options at the same time are not compatible|",
		"ZADD z INCR 1 a 2 b":      "-ERR INCR option supports a single increment-element pair|",
		"ZADD z 1 a x b":           "-ERR value is not a valid float|",
		"ZADD str x a":             "-ERR value is not a valid float|",
		"ZADD str 1 a":             "-WRONGTYPE Operation against a key holding the wrong kind of value|",
		"ZRANGE z 0 -1 LIMIT 0 1":  "-ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX|",
		"ZRANGEBYSCORE str x 1":    "-ERR min or max is not a float|",
		"ZLEXCOUNT str x +":        "-ERR min or max not valid string range item|",
		"ZUNION 0 a":               "-ERR at least 1 input key is needed for 'zunion' command|",
		"ZUNIONSTORE d 0 a":        "-ERR at least 1 input key is needed for 'zunionstore' command|",
		"ZINTER 1 str WEIGHTS x":   "-WRONGTYPE Operation against a key holding the wrong kind of value|",
		"ZINTER 1 a WEIGHTS x":     "-ERR weight value is not a float|",
		"ZMPOP 0 a MIN":            "-ERR numkeys should be greater than 0|",
		"ZMPOP 1 a MIN COUNT 0":    "-ERR count should be greater than 0|",
		"ZMPOP 1 str MIN":          "-WRONGTYPE Operation against a key holding the wrong kind of value|",
		"ZMPOP 999999999999 a MIN": "-ERR syntax error|",
	} {
		r.want(line, want)
	}
	r.want("DBSIZE", ":1|") // no failed command has created a key
}

// TestZSetEvents checks the keyspace events of sorted set commands.
func TestZSetEvents(t *testing.T) {
	forZSetEncodings(t, func(r *runner) {
		for _, c := range []struct {
			line   string
			events []string
			dirty  int64
		}{
			{"ZADD z 1 a 2 b 3 c", []string{"zadd z"}, 3},
			{"ZADD z 1 a", nil, 0},
			{"ZADD z 5 a 6 d", []string{"zadd z"}, 2},
			{"ZINCRBY z 1 a", []string{"zincr z"}, 1},
			{"ZINCRBY z 0 a", nil, 0},
			{"ZADD z INCR 1 a", []string{"zincr z"}, 1},
			{"ZADD z XX 1 no", nil, 0},
			{"ZREM z a no", []string{"zrem z"}, 1},
			{"ZREM z no", nil, 0},
			{"ZPOPMIN z", []string{"zpopmin z"}, 1},
			{"ZPOPMAX z 5", []string{"zpopmax z", "del z"}, 2},
			{"ZPOPMAX z 5", nil, 0},
			{"ZADD z 1 a 2 b 3 c 4 d 5 e", []string{"zadd z"}, 5},
			{"ZREMRANGEBYRANK z 0 1", []string{"zremrangebyrank z"}, 2},
			{"ZREMRANGEBYRANK z 7 9", nil, 0},
			{"ZREMRANGEBYSCORE z 3 3", []string{"zremrangebyscore z"}, 1},
			{"ZUNIONSTORE d 1 z", []string{"zunionstore d"}, 1},
			{"ZINTERSTORE d 1 z", []string{"zinterstore d"}, 1},
			{"ZDIFFSTORE d 1 z", []string{"zdiffstore d"}, 1},
			{"ZRANGESTORE d z 0 -1", []string{"zrangestore d"}, 1},
			{"ZRANGESTORE d z 9 9", []string{"del d"}, 1},
			{"ZINTERSTORE d 1 no", nil, 0},
			{"ZMPOP 2 no z MAX", []string{"zpopmax z"}, 1},
			{"ZREMRANGEBYLEX z - +", []string{"zremrangebylex z", "del z"}, 1},
			{"ZADD z 1 a", []string{"zadd z"}, 1},
			{"ZREM z a", []string{"zrem z", "del z"}, 1},
		} {
			r.events = nil
			dirty := r.c.W.Dirty
			reply := r.do(strings.Fields(c.line)...)
			r.events = slices.DeleteFunc(r.events, func(e string) bool { return strings.HasPrefix(e, "keymiss") })
			if !slices.Equal(r.events, c.events) || r.c.W.Dirty-dirty != c.dirty {
				r.t.Errorf("%s (%q): events %q, %d changes, want %q and %d", c.line, reply, r.events, r.c.W.Dirty-dirty, c.events, c.dirty)
			}
		}
	})
}

func TestZSetLog(t *testing.T) {
	r := newRunner(t).logged()
	for _, line := range []string{"ZADD z 1 a 2 b 3 c", "ZADD z 1 a", "ZINCRBY z 1 a", "ZMPOP 2 no z MIN", "ZMPOP 1 z MAX COUNT 7",
		"ZMPOP 1 z MIN", "ZADD z 1 a", "ZPOPMIN z", "ZUNIONSTORE d 1 z", "ZRANGE z 0 -1"} {
		r.do(strings.Fields(line)...)
	}
	r.do("ZADD", "z", "1", "a", "2", "b", "3", "c")
	r.do("ZREMRANGEBYSCORE", "z", " 1", "(0x2") // Valkey rejects these forms
	r.do("ZRANGESTORE", "d", "z", "+inf", "\t2.5", "BYSCORE", "REV")
	want := []string{"ZADD z 1 a 2 b 3 c", "ZINCRBY z 1 a", "ZPOPMIN z 1", "ZPOPMAX z 2", "ZADD z 1 a", "ZPOPMIN z",
		"ZADD z 1 a 2 b 3 c", "ZREMRANGEBYSCORE z 1 (2", "ZRANGESTORE d z inf 2.5 BYSCORE REV"}
	if !slices.Equal(r.log, want) {
		t.Errorf("the log is %q, want %q", r.log, want)
	}
}

func TestZSetReplies(t *testing.T) {
	forZSetEncodings(t, func(r *runner) {
		r.want("ZADD z 1 a 2 b 3 c", ":3|")
		r.want("ZPOPMIN z 0", "*0|")
		r.c.Proto = 3
		r.want("ZRANGE z 0 1 WITHSCORES", "*2|*2|$1|a|,1|*2|$1|b|,2|")
		r.want("ZRANDMEMBER z 9 WITHSCORES", "*3|*2|$1|c|,3|*2|$1|b|,2|*2|$1|a|,1|")
		r.want("ZUNION 1 z WITHSCORES", "*3|*2|$1|a|,1|*2|$1|b|,2|*2|$1|c|,3|")
		r.want("ZDIFF 1 z", "*3|$1|a|$1|b|$1|c|")
		r.want("ZINTERCARD 2 z z LIMIT 2", ":2|")
		r.want("ZRANK z c", ":2|")
		r.want("ZREVRANK z c", ":0|")
		r.want("ZRANK z no", "_|")
		r.want("ZPOPMIN z", "*2|$1|a|,1|")
		r.want("ZPOPMIN z 1", "*1|*2|$1|b|,2|")
		r.want("ZMPOP 1 z MAX", "*2|$1|z|*1|*2|$1|c|,3|")
		r.want("ZMPOP 1 z MAX", "_|")
		r.want("EXISTS z", ":0|")
	})
}

// A destination may be one of the sources, be in another stripe, or hold another type.
func TestZStoreDestinations(t *testing.T) {
	forZSetEncodings(t, func(r *runner) {
		for i := range 20 {
			r.want(fmt.Sprintf("ZADD k%d 1 a %d b", i, i), ":2|")
			r.want(fmt.Sprintf("ZUNIONSTORE k%d 2 k%d k0", i, i), ":2|")
			r.want(fmt.Sprintf("SET s%d x", i), "+OK|")
			r.want(fmt.Sprintf("ZRANGESTORE s%d k%d 0 0", i, i), ":1|")
			r.want(fmt.Sprintf("ZDIFFSTORE s%d 2 k%d s%d", i, i, i), ":1|")
			r.want(fmt.Sprintf("COPY k%d c%d", i, i), ":1|")
			r.want(fmt.Sprintf("ZINTERCARD 2 k%d c%d", i, i), ":2|")
		}
		used := r.c.W.Space().UsedMemory()
		for range 3 {
			for i := range 20 {
				r.do("ZINTERSTORE", fmt.Sprint("s", i), "2", fmt.Sprint("k", i), fmt.Sprint("c", i))
				r.do("ZUNION", "2", fmt.Sprint("k", i), fmt.Sprint("c", i))
				r.do("ZRANGESTORE", fmt.Sprint("s", i), fmt.Sprint("s", i), "0", "0")
			}
		}
		if now := r.c.W.Space().UsedMemory(); now > used {
			r.t.Errorf("%d bytes in use after storing the same data again, %d before", now, used)
		}
	})
}

func TestZScan(t *testing.T) {
	forZSetEncodings(t, func(r *runner) {
		want := map[string]bool{}
		for i := range 100 {
			r.do("ZADD", "z", fmt.Sprint(i), fmt.Sprint("m", i))
			want[fmt.Sprint("m", i, " ", i)] = true
		}
		for cursor, first := "0", true; first || cursor != "0"; first = false {
			list := words(r.do("ZSCAN", "z", cursor, "COUNT", "5"))
			cursor = list[0]
			for i := 1; i+1 < len(list); i += 2 {
				delete(want, list[i]+" "+list[i+1])
			}
		}
		if len(want) > 0 {
			r.t.Errorf("not seen: %v", want)
		}
	})
}

// XX distinguishes a missing key from an empty range.
func TestZrangeExists(t *testing.T) {
	r := newRunner(t)
	r.want("ZADD z 1 a", ":1|")
	for command, options := range map[string]string{
		"ZRANGE": "5 6 XX", "ZREVRANGE": "5 6 WITHSCORES XX", "ZRANGEBYSCORE": "5 6 XX",
		"ZREVRANGEBYSCORE": "6 5 LIMIT 0 1 XX",
		"ZRANGEBYLEX":      "[b + XX", "ZREVRANGEBYLEX": "+ [b XX",
	} {
		r.want(command+" z "+options, "*0|")
		r.want(command+" no "+options, "*-1|")
	}
	r.want("ZRANGE z 0 -1 XX", "*1|$1|a|")
	r.want("ZRANGESTORE d no 0 -1 XX", "-"+ErrSyntax+"|")
}
