package command

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// forHashEncodings runs f once with listpack-encoded hashes and once with hashtable-encoded hashes.
func forHashEncodings(t *testing.T, f func(r *runner)) {
	for _, entries := range []int{512, 0} {
		t.Run(fmt.Sprintf("hash-max-listpack-entries=%d", entries), func(t *testing.T) {
			r := newRunner(t)
			r.c.Cfg.HashMaxListpackEntries = entries
			f(r)
		})
	}
}

func TestHashFields(t *testing.T) {
	forHashEncodings(t, func(r *runner) {
		r.want("HSET h a 1", ":1|")
		r.want("HSET h a 2 b text c 3", ":2|")
		r.want("HSET h a x a y", ":0|")
		r.want("HMSET h d 4 a 5", "+OK|")
		r.want("HSETNX h a 9", ":0|")
		r.want("HSETNX h e -6", ":1|")
		r.want("HSETNX new e 1", ":1|")
		r.want("HGET h a", "$1|5|")
		r.want("HGET h b", "$4|text|")
		r.want("HGET h no", "$-1|")
		r.want("HGET nokey a", "$-1|")
		r.want("HMGET h a no e", "*3|$1|5|$-1|$2|-6|")
		r.want("HMGET nokey a b", "*2|$-1|$-1|")
		r.want("HLEN h", ":5|")
		r.want("HLEN nokey", ":0|")
		r.want("HSTRLEN h b", ":4|")
		r.want("HSTRLEN h e", ":2|")
		r.want("HSTRLEN h no", ":0|")
		r.want("HSTRLEN nokey a", ":0|")
		r.want("HEXISTS h a", ":1|")
		r.want("HEXISTS h no", ":0|")
		r.want("HEXISTS nokey a", ":0|")
		r.want("HDEL h a no b", ":2|")
		r.want("HDEL h a", ":0|")
		r.want("HDEL nokey a", ":0|")
		r.want("HDEL h c d e f", ":3|")
		r.want("HLEN h", ":0|")
	})
}

func TestHashWhole(t *testing.T) {
	r := newRunner(t)
	r.want("HSET h b 1 a x", ":2|")
	r.want("HGETALL h", "*4|$1|b|$1|1|$1|a|$1|x|")
	r.want("HKEYS h", "*2|$1|b|$1|a|")
	r.want("HVALS h", "*2|$1|1|$1|x|")
	r.want("HGETALL no", "*0|")
	r.want("HKEYS no", "*0|")
	r.want("HVALS no", "*0|")
	r.c.Proto = 3
	r.want("HGETALL h", "%2|$1|b|$1|1|$1|a|$1|x|")
	r.want("HKEYS h", "*2|$1|b|$1|a|")
	r.want("HGETALL no", "%0|")
	r.want("HVALS no", "*0|")
	r.want("HGET no a", "_|")
	r.want("HMGET h a c", "*2|$1|x|_|")
	r.c.Proto = 2
	r.c.Cfg.HashMaxListpackEntries = 0
	r.want("HSET one f v", ":1|")
	r.want("HGETALL one", "*2|$1|f|$1|v|")
	r.want("HKEYS one", "*1|$1|f|")
	r.want("HVALS one", "*1|$1|v|")
}

func TestHashErrors(t *testing.T) {
	r := newRunner(t)
	r.want("SET str 1", "+OK|")
	for _, command := range []string{
		"HSET str a 1", "HMSET str a 1", "HSETNX str a 1", "HGET str a", "HMGET str a", "HGETALL str", "HKEYS str",
		"HVALS str", "HLEN str", "HSTRLEN str a", "HEXISTS str a", "HDEL str a", "HINCRBY str a 1",
		"HINCRBYFLOAT str a 1", "HRANDFIELD str", "HRANDFIELD str 2", "HSCAN str 0", "HSCAN str 0 nonsense",
	} {
		r.want(command, "-"+ErrWrongType+"|")
	}
	r.want("HSET h a 1 b", "-ERR wrong number of arguments for 'hset' command|")
	r.want("HMSET str a 1 b", "-ERR wrong number of arguments for 'hmset' command|")
	r.want("HINCRBY str a x", "-ERR value is not an integer or out of range|")
	r.want("HINCRBYFLOAT str a x", "-ERR value is not a valid float|")
	r.want("HRANDFIELD str x", "-ERR value is not an integer or out of range|")
	r.want("HSCAN str x", "-ERR invalid cursor|")
	r.want("GET h", "$-1|") // nothing was created
}

func TestHashIncr(t *testing.T) {
	forHashEncodings(t, func(r *runner) {
		r.want("HINCRBY h n 5", ":5|")
		r.want("HINCRBY h n -12", ":-7|")
		r.want("HSET h text abc spaced 1x max 9223372036854775807 min -9223372036854775808", ":4|")
		r.want("HINCRBY h max 0", ":9223372036854775807|")
		r.want("HINCRBY h max 1", "-ERR increment or decrement would overflow|")
		r.want("HINCRBY h min -1", "-ERR increment or decrement would overflow|")
		r.want("HINCRBY h min 9223372036854775807", ":-1|")
		r.want("HINCRBY h text 1", "-ERR hash value is not an integer|")
		r.want("HINCRBY h spaced 1", "-ERR hash value is not an integer|")
		r.want("HINCRBYFLOAT h n 0.1", "$4|-6.9|")
		r.want("HINCRBYFLOAT h n 6.9", "$1|0|")
		r.want("HINCRBYFLOAT h f 3.0e3", "$4|3000|")
		r.want("HINCRBYFLOAT h text 1", "-ERR hash value is not a float|")
		r.want("HINCRBYFLOAT h n inf", "-ERR value is NaN or Infinity|")
		r.want("HINCRBYFLOAT h n nan", "-ERR value is not a valid float|")
		r.want("HSET h big 1.18973149535723176502e4932", ":1|")
		r.want("HINCRBYFLOAT h big 1.18973149535723176502e4932", "-ERR increment would produce NaN or Infinity|")
		r.want("HSET h inf inf", ":1|")
		r.want("HINCRBYFLOAT h inf 1", "-ERR increment would produce NaN or Infinity|")
	})
}

// A result that is too long for a listpack converts the hash.
func TestHashIncrConverts(t *testing.T) {
	r := newRunner(t)
	r.want("HSET h f 1e70", ":1|")
	if got := r.do("HINCRBYFLOAT", "h", "f", "1"); !strings.HasPrefix(got, "$71\r\n") {
		t.Fatalf("got %q", got)
	}
	k := r.c.W.Space().Key([]byte("h"))
	if got := r.c.DB.Peek(k).Encoding().String(); got != "hashtable" {
		t.Errorf("encoding %s, want hashtable", got)
	}
}

func TestHashEffects(t *testing.T) {
	forHashEncodings(t, func(r *runner) {
		r.logged()
		for _, step := range []struct {
			command string
			dirty   int64
			events  string
			log     string // empty if the command is propagated verbatim
		}{
			{"HSET h a 1 b 2", 2, "hset h", ""},
			{"HSET h a 1 a 2", 2, "hset h", ""},
			{"HMSET h c 1", 1, "hset h", ""},
			{"HSETNX h d 1", 1, "hset h", ""},
			{"HSETNX h d 1", 0, "", "none"},
			{"HINCRBY h a 0", 1, "hincrby h", ""},
			{"HINCRBYFLOAT h a 1.50", 1, "hincrbyfloat h", "HSET h a 3.5"},
			{"HINCRBY h a 0", 0, "", "none"}, // an error
			{"HDEL h no", 0, "", "none"},
			{"HDEL h a b", 2, "hdel h", ""},
			{"HGET h c", 0, "", "none"},
			{"HDEL h c d e", 2, "hdel h,del h", ""},
			{"HDEL h c", 0, "", "none"},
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
func TestHashMiss(t *testing.T) {
	r := newRunner(t)
	for _, c := range []struct{ command, events string }{
		{"HGET no a", "keymiss no"}, {"HGETALL no", "keymiss no"}, {"HLEN no", "keymiss no"}, {"HSCAN no 0", "keymiss no"},
		{"HRANDFIELD no 1", "keymiss no"}, {"HDEL no a", ""}, {"HSCAN no x", ""},
	} {
		r.events = nil
		r.do(strings.Fields(c.command)...)
		if got := strings.Join(r.events, ","); got != c.events {
			t.Errorf("%s: events %q, want %q", c.command, got, c.events)
		}
	}
}

// words returns the bulk strings of a RESP2 reply, with arrays flattened.
func words(reply string) (list []string) {
	lines := strings.Split(reply, "\r\n")
	for i := 0; i+1 < len(lines); i++ {
		if strings.HasPrefix(lines[i], "$") {
			i++
			list = append(list, lines[i])
		}
	}
	return list
}

func TestHscan(t *testing.T) {
	r := newRunner(t)
	r.want("HSET small one 1 two 2 three 3", ":3|")
	r.want("HSCAN small 0", "*2|$1|0|*6|$3|one|$1|1|$3|two|$1|2|$5|three|$1|3|")
	r.want("HSCAN small 17 COUNT 1", "*2|$1|0|*6|$3|one|$1|1|$3|two|$1|2|$5|three|$1|3|")
	r.want("HSCAN small 0 match t* count 10", "*2|$1|0|*4|$3|two|$1|2|$5|three|$1|3|")
	r.want("HSCAN small 0 MATCH * ", "*2|$1|0|*6|$3|one|$1|1|$3|two|$1|2|$5|three|$1|3|")
	r.want("HSCAN small 0 MATCH [", "*2|$1|0|*0|")
	r.want("HSCAN no 0", "*2|$1|0|*0|")
	r.want("HSCAN no 0 nonsense", "*2|$1|0|*0|")
	want := []string{}
	for i := range 1000 {
		field, value := fmt.Sprintf("field:%d", i), fmt.Sprint(i)
		r.do("HSET", "large", field, value)
		want = append(want, field+"="+value)
	}
	got, calls := []string{}, 0
	for cursor := "0"; ; calls++ {
		list := words(r.do("HSCAN", "large", cursor, "COUNT", "20"))
		cursor = list[0]
		if n := (len(list) - 1) / 2; n > 100 {
			t.Errorf("%d fields in one call with COUNT 20", n)
		}
		for i := 1; i < len(list); i += 2 {
			got = append(got, list[i]+"="+list[i+1])
		}
		if cursor == "0" {
			break
		}
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(slices.Compact(got), want) {
		t.Errorf("%d of %d fields returned", len(got), len(want))
	}
	if calls < 10 || calls > 50 {
		t.Errorf("%d calls with COUNT 20 for 1000 fields", calls)
	}
	if list := words(r.do("HSCAN", "large", "0", "COUNT", "9223372036854775807", "MATCH", "*:99?")); len(list) != 21 {
		t.Errorf("all at once with MATCH: %q", list)
	}
}

func TestHrandfieldForms(t *testing.T) {
	r := newRunner(t)
	r.want("HSET h f v", ":1|")
	r.want("HRANDFIELD h", "$1|f|")
	r.want("HRANDFIELD h 1", "*1|$1|f|")
	r.want("HRANDFIELD h 9223372036854775807", "*1|$1|f|")
	r.want("HRANDFIELD h 2 WITHVALUES", "*2|$1|f|$1|v|")
	r.want("HRANDFIELD h -2 withvalues", "*4|$1|f|$1|v|$1|f|$1|v|")
	r.want("HRANDFIELD h -2", "*2|$1|f|$1|f|")
	r.want("HRANDFIELD h 0", "*0|")
	r.want("HRANDFIELD no", "$-1|")
	r.want("HRANDFIELD no 3", "*0|")
	r.want("HRANDFIELD no 3 withvalues", "*0|")
	r.c.Proto = 3
	r.want("HRANDFIELD h 2 WITHVALUES", "*1|*2|$1|f|$1|v|")
	r.want("HRANDFIELD h -2 WITHVALUES", "*2|*2|$1|f|$1|v|*2|$1|f|$1|v|")
	r.want("HRANDFIELD h -2", "*2|$1|f|$1|f|")
	r.want("HRANDFIELD no", "_|")
	r.want("HRANDFIELD no 3 withvalues", "*0|")
	r.c.Proto = 2
	r.want("HRANDFIELD h -9223372036854775808 nonsense", "-"+errCountRange+"|")
	r.want("HRANDFIELD h -9223372036854775807 withvalues", "-ERR value is out of range|")
	r.want("HRANDFIELD no 4611686018427387904 withvalues", "-ERR value is out of range|")
	r.want("HRANDFIELD h 9223372036854775808", "-ERR value is not an integer or out of range|")
	r.want("HRANDFIELD no 1 nonsense", "-ERR syntax error|")
	r.want("HRANDFIELD h 1 withvalues withvalues", "-ERR syntax error|")
}

func TestHrandfieldCounts(t *testing.T) {
	forHashEncodings(t, func(r *runner) {
		for i := range 100 {
			r.do("HSET", "h", fmt.Sprintf("f%d", i), fmt.Sprint(i))
		}
		for _, count := range []int{1, 2, 10, 25, 26, 50, 99, 100, 1000, -1, -10, -500} {
			list := words(r.do("HRANDFIELD", "h", fmt.Sprint(count), "WITHVALUES"))
			fields := []string{}
			for i := 0; i < len(list); i += 2 {
				if list[i] != "f"+list[i+1] {
					r.t.Fatalf("count %d: field %s with value %s", count, list[i], list[i+1])
				}
				fields = append(fields, list[i])
			}
			want := max(-count, min(count, 100))
			if len(fields) != want {
				r.t.Errorf("count %d: %d fields", count, len(fields))
			}
			slices.Sort(fields)
			if n := len(slices.Compact(fields)); count > 0 && n != want {
				r.t.Errorf("count %d: %d different fields", count, n)
			}
		}
	})
}

// TestKeepExpiredTTL checks KEEPTTL on an expired field. A replica never expires fields itself and would keep the past
// expiry.
func TestKeepExpiredTTL(t *testing.T) {
	r := newRunner(t).logged()
	r.want("HSETEX h PX 5 FIELDS 1 f v", ":1|")
	r.want("HSET h stays v", ":1|")
	r.sleep(10)
	r.log = nil
	r.want("HSETEX h KEEPTTL FIELDS 1 f w", ":1|")
	r.wantLog("HDEL h f; HSETEX h KEEPTTL FIELDS 1 f w")
	r.want("HTTL h FIELDS 1 f", "*1|:-1|")
}

// Valkey has no upper limit for field expiries, so a replica of a Valkey master clamps them to the maximum.
func TestFieldExpiryFromMasterIsClamped(t *testing.T) {
	r := newRunner(t)
	session(r, "HSET h a 1", ":1|", "HPEXPIREAT h 281474976710655 FIELDS 1 a", "-ERR invalid expire time in 'hpexpireat' command|")
	r.c.MustObey = true
	session(r, "HPEXPIREAT h 9223372036854775807 FIELDS 1 a", "*1|:1|", "HPEXPIRETIME h FIELDS 1 a", "*1|:70368744177663|")
}
