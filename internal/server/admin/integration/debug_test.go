package integration_test

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/net/resp"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/oracletest"
)

func TestDebugProtocolRESP3(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		c.Do("HELLO", "3")
		for name, want := range map[string]resp.Type{
			"string": resp.TypeBulk, "integer": resp.TypeInt, "double": resp.TypeDouble, "bignum": resp.TypeBigNumber,
			"null": resp.TypeNull, "array": resp.TypeArray, "set": resp.TypeSet, "map": resp.TypeMap, "attrib": resp.TypeBulk,
			"verbatim": resp.TypeVerbatim, "true": resp.TypeBool, "false": resp.TypeBool, "push": resp.TypeBulk,
			"nosuch": resp.TypeError,
		} {
			v := c.Do("DEBUG", "PROTOCOL", name)
			if v.Type != want {
				t.Errorf("%s: type %c, want %c", name, v.Type, want)
			}
			if name == "push" {
				c.Receive() // the push follows the reply
			}
		}
	})
}

// TestDebugProtocolWire pins what goes over the wire, as Redis was seen to send it.
func TestDebugProtocolWire(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		c := ts.Dial()
		c.Do("HELLO", "3")
		for name, want := range map[string]string{
			"attrib": "|1\r\n$14\r\nkey-popularity\r\n*2\r\n$7\r\nkey:123\r\n:90\r\n$39\r\nSome real reply following the attribute\r\n",
			"push":   "$40\r\nSome real reply following the push reply\r\n>2\r\n$16\r\nserver-cpu-usage\r\n:42\r\n",
			"map":    "%3\r\n:0\r\n#f\r\n:1\r\n#t\r\n:2\r\n#f\r\n",
		} {
			c.Send("DEBUG", "PROTOCOL", name)
			got := make([]byte, len(want))
			for n := 0; n < len(got); {
				k, err := c.Conn.Read(got[n:])
				if err != nil {
					t.Fatal(err)
				}
				n += k
			}
			if string(got) != want {
				t.Errorf("%s: got %q, want %q", name, got, want)
			}
		}
	})
}

func TestDebugObjectAgainstRedis(t *testing.T) {
	oracle := servertest.DialOracle(t, oracletest.Start(t, "--enable-debug-command", "yes"))
	c := servertest.Start(t, 2).Dial()
	many := func(words ...string) []string {
		for i := range 600 {
			words = append(words, strconv.Itoa(i), "value")
		}
		return words
	}
	changing := regexp.MustCompile(`at:0x[0-9a-f]+|refcount:\d+|lru:\d+|lru_seconds_idle:\d+`) // 7.0 shares integers
	serialized := regexp.MustCompile(`serializedlength:(\d+)`)
	for _, args := range [][]string{
		{"SET", "k", "1"}, {"SET", "k", "1000"}, {"SET", "k", "100000"}, {"SET", "k", "12345678901"}, {"SET", "k", "hello"}, {"APPEND", "k", "world"},
		{"SET", "k", strings.Repeat("x", 21)}, {"SET", "k", strings.Repeat("x", 10_000)}, {"SET", "k", strings.Repeat("many words ", 5000)},
		{"HSET", "h", "a", "1", "b", "2"}, many("HSET", "big"), {"SADD", "i", "1", "2", "3"}, {"SADD", "s", "a", "b", "c"}, many("SADD", "many"),
		{"RPUSH", "l", "a", "b", "c"}, many("RPUSH", "long"), many("RPUSH", "longer", strings.Repeat("x", 5000)), {"ZADD", "z", "1", "a"}, {"XADD", "x", "1-1", "field", strings.Repeat("value", 100)},
	} {
		for _, compress := range []string{"yes", "no"} {
			seen := func(c *servertest.Client) string {
				c.Do("CONFIG", "SET", "rdbcompression", compress)
				text := changing.ReplaceAllString(c.Do("DEBUG", "OBJECT", args[1]).Str, "")
				if args[1] == "s" { // we serialize it in the oldest possible format, which is not a listpack
					text, _, _ = strings.Cut(text, " serializedlength")
				}
				return text
			}
			if compress == "yes" {
				oracle.Do(args...)
				c.Do(args...)
			}
			want, got := seen(oracle), seen(c)
			if theirs := serialized.FindStringSubmatch(want); compress == "yes" && theirs != nil {
				got = serialized.ReplaceAllStringFunc(got, func(field string) string { // our LZF finds other matches
					ours, _ := strconv.Atoi(strings.TrimPrefix(field, "serializedlength:"))
					if n, _ := strconv.Atoi(theirs[1]); ours >= n*9/10 && ours <= n*11/10+16 {
						return theirs[0]
					}
					return field
				})
			}
			if got != want {
				t.Errorf("%.60q, rdbcompression %s:\n got %s\nwant %s", args, compress, got, want)
			}
		}
	}
}

func TestIncrementStaysInPlace(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 2).Dial()
		c.Do("SET", "n", "20000")
		before := strings.Fields(c.Do("DEBUG", "OBJECT", "n").Str)[1]
		c.Do("INCR", "n")
		if after := strings.Fields(c.Do("DEBUG", "OBJECT", "n").Str)[1]; after != before {
			t.Errorf("INCR moved the value from %s to %s", before, after)
		}
	})
}

func TestDebugPopulate(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 2).Dial()
		c.Do("SET", "key:1", "mine")
		c.Want("debug populate 3", "OK")
		c.Want("mget key:0 key:1 key:2 key:3", "*[$value:0 $mine $value:2 null ]")
		c.Want("debug populate 2 p 3", "OK")
		c.Want("get p:1", "val")
		c.Want("debug populate 1 q 10", "OK")
		if got := c.Do("GET", "q:0").Str; got != "value:0\x00\x00\x00" {
			t.Errorf("padded value %q", got)
		}
		if got := c.InfoField("rdb_changes_since_last_save"); got != "1" {
			t.Errorf("got rdb_changes_since_last_save %s, want 1", got)
		}
		c.Want("debug populate 1 "+strings.Repeat("x", 300), "OK")
		c.Want("exists "+strings.Repeat("x", 127), "1")
	})
}

// TestDigestIgnoresEncodingAndOrder also checks what the digest must notice.
func TestDigestIgnoresEncodingAndOrder(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		one, two := servertest.Start(t, 1).Dial(), servertest.Start(t, 3).Dial()
		two.Want("config set hash-max-listpack-entries 1", "OK")
		zero := strings.Repeat("0", 40)
		one.Want("debug digest", zero)
		lines := []string{"set a 1", "set b 22", "hset h f 1 g 2 i 3", "set c x px 100000"}
		for i := range lines {
			one.Line(lines[i])
			two.Line(lines[len(lines)-1-i])
		}
		if two.Line("object encoding h").Str != "hashtable" {
			t.Fatal("the hash does not have the hashtable encoding")
		}
		last := one.Line("debug digest").Str
		if got := two.Line("debug digest").Str; got != last || got == zero {
			t.Errorf("got %s, want %s", got, last)
		}
		for _, line := range []string{"hset h f 2", "persist c", "expire a 100", "rename a d", "select 1", "set z 1", "move z 2"} {
			one.Line(line)
			got := one.Line("debug digest").Str
			if got == last && line != "select 1" {
				t.Errorf("%s does not change the digest", line)
			}
			last = got
		}
	})
}

func TestDebugHTStats(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 2).Dial()
		c.Want("debug populate 5000", "OK")
		c.Do("SET", "v", "1", "EX", "100")
		text := c.Line("debug htstats 0").Str
		for _, want := range []string{"[Dictionary HT]\nHash table 0 stats (main hash table):\n table size: ", " number of elements: 5001\n",
			"[Expires HT]\n", " number of elements: 1\n", " max chain length: 1\n"} {
			if !strings.Contains(text, want) {
				t.Errorf("no %q in %s", want, text)
			}
		}
		total := 0
		keys, _, _ := strings.Cut(text, "[Expires HT]")
		for _, m := range regexp.MustCompile(`(?m)^   (\d+): (\d+) \(`).FindAllStringSubmatch(keys, -1) {
			length, _ := strconv.Atoi(m[1])
			n, _ := strconv.Atoi(m[2])
			total += length * n
		}
		if total != 5001 {
			t.Errorf("the distribution covers %d entries, want 5001: %s", total, text)
		}
		args := []string{"HSET", "h"}
		for i := range 1000 {
			args = append(args, strconv.Itoa(i), "v")
		}
		c.Do(args...)
		if text := c.Line("debug htstats-key h").Str; !strings.Contains(text, "number of elements: 1000\n") {
			t.Error(text)
		}
	})
}

func TestDebugSleepCountsItsTime(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 2).Dial()
		c.Want("debug sleep 0.05", "OK")
		m := regexp.MustCompile(`usec=(\d+)`).FindStringSubmatch(c.InfoField("cmdstat_debug"))
		if usec, _ := strconv.Atoi(m[1]); usec < 50_000 {
			t.Errorf("got %d us, want at least 50000", usec)
		}
	})
}

func TestDebugLog(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		ts.Dial().Want(`debug log "hello log"`, "OK")
		text, err := os.ReadFile(ts.LogFile)
		if err != nil || !strings.Contains(string(text), " # DEBUG LOG: hello log\n") {
			t.Errorf("%s %v", text, err)
		}
	})
}

// TestDigestAgainstRedis gives both servers the same data, where it is encoded differently and arrives in another
// order.
func TestDigestAgainstRedis(t *testing.T) {
	oracle := oracletest.Start(t, "--enable-debug-command", "yes", "--hash-max-listpack-entries", "3",
		"--set-max-intset-entries", "20")
	ours := servertest.Start(t, 2).Dial()
	var data [][]string
	for i := range 50 {
		data = append(data, []string{"SET", fmt.Sprint("s", i), strings.Repeat("x", i*i*3)}, []string{"SET", fmt.Sprint("n", i), fmt.Sprint(i * i)},
			[]string{"HSET", "big", fmt.Sprint("f", i), fmt.Sprint(i)}, []string{"HSET", fmt.Sprint("h", i), "f", "v", "g", "7"},
			[]string{"SADD", "ints", fmt.Sprint(i * 1000)}, []string{"SADD", "words", fmt.Sprint("w", i), fmt.Sprint(i)})
	}
	data = append(data, []string{"EXPIRE", "s1", "1000"}, []string{"EXPIRE", "big", "1000"})
	for _, args := range data {
		oracle.Do(args...)
	}
	slices.Reverse(data[:len(data)-2])
	for _, args := range data {
		ours.Do(args...)
	}
	for _, line := range []string{"debug digest", "debug digest-value big s1 s2 n3 h4 ints words"} {
		want, got := servertest.FlatOracle(oracle.Do(servertest.Words(line)...)), servertest.Flat(ours.Line(line))
		if got != want {
			t.Errorf("%s: got %s, want %s", line, got, want)
		}
	}
	ours.Do("HSET", "h4", "g", "8")
	if a, b := servertest.FlatOracle(oracle.Do("DEBUG", "DIGEST")), servertest.Flat(ours.Line("debug digest")); a == b {
		t.Error("the digest did not change when a field changed")
	}
}
