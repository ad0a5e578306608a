package command

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"vermilion/internal/testutil/campaign"
	"vermilion/internal/testutil/oracletest"
)

// keyCommands generates random commands on a few keys in a few databases. No key expires during the test.
type keyCommands struct{ *rand.Rand }

func (g keyCommands) pick(from ...string) string { return from[g.IntN(len(from))] }

func (g keyCommands) key() string { return g.pick("a", "b", "c", "d", "e", "another-key", "no") }

// span returns a TTL in seconds. Different TTLs are years apart.
func (g keyCommands) span() string {
	if g.IntN(10) == 0 {
		return g.pick("x", "0", "-1", "9223372036854775807", "-9223372036854775808", "9223372036854775")
	}
	return strconv.Itoa(100_000_000 * (1 + g.IntN(30)))
}

func (g keyCommands) options(from ...string) (words []string) {
	for n := g.IntN(3); n > 0 && g.IntN(2) == 0; n-- {
		words = append(words, strings.Fields(g.pick(from...))...)
	}
	return words
}

func (g keyCommands) fill() []string {
	k := g.key()
	switch g.IntN(6) {
	case 0:
		return []string{"SET", k, g.pick("1", "12345", "text", strings.Repeat("x", 45), strings.Repeat("y", 5000))}
	case 1:
		return []string{"SET", k, "v", "EX", g.pick("100000000", "200000000")}
	case 2:
		return []string{"APPEND", k, g.pick("ab", strings.Repeat("z", 4000))}
	case 3:
		line := []string{"HSET", k}
		for i := range g.IntN(150) + 1 {
			line = append(line, "f"+strconv.Itoa(i), "v")
		}
		return line
	case 4:
		return []string{"HSET", k, "f1", strings.Repeat("v", 65)}
	default:
		return []string{"MSET", k, "1", g.key(), "2"}
	}
}

func (g keyCommands) line() []string {
	with := func(more []string, words ...string) []string { return append(words, more...) }
	k := g.key()
	switch g.IntN(15) {
	case 0, 1, 2:
		return g.fill()
	case 3:
		return []string{g.pick("DEL", "EXISTS", "TOUCH"), k, g.key(), g.key()}
	case 4:
		return []string{g.pick("TYPE", "PERSIST", "HLEN", "STRLEN", "MEMORY-USAGE"), k}
	case 5, 6:
		return []string{g.pick("RENAME", "RENAMENX"), k, g.key()}
	case 7, 8:
		return with(g.options("REPLACE", "replace", "DB 1", "DB 2", "db 0", "DB 99", "DB x", "DB", "foo"), "COPY", k, g.key())
	case 9:
		return []string{"MOVE", k, g.pick("0", "1", "2", "3", "99", "x")}
	case 10, 11:
		return with(g.options("NX", "XX", "GT", "LT", "nx", "gt", "foo"), g.pick("EXPIRE", "PEXPIRE", "EXPIREAT", "PEXPIREAT"), k, g.span())
	case 12:
		return []string{g.pick("TTL", "PTTL", "EXPIRETIME", "PEXPIRETIME"), k}
	case 13:
		return [][]string{{"DBSIZE"}, {"KEYS", "*"}, {"KEYS", "[a-c]"}, {"SCAN", "0", "COUNT", "100", "TYPE", "hash"},
			{"SCAN", "0", "COUNT", "100", "MATCH", "?"}, {"OBJECT", "ENCODING", k}, {"OBJECT", "IDLETIME", "no"}}[g.IntN(7)]
	default:
		return g.rare()
	}
}

func (g keyCommands) rare() []string {
	switch g.IntN(8) {
	case 0:
		return []string{"FLUSHDB", g.pick("SYNC", "async", "foo")}
	case 1:
		return []string{g.pick("FLUSHALL", "FLUSHDB")}
	case 2, 3, 4:
		return []string{"SWAPDB", g.pick("0", "1", "2", "x"), g.pick("0", "1", "2", "99", "y")}
	default:
		return []string{"SELECT", g.pick("0", "1", "2")}
	}
}

// normalized removes the details in which two servers may differ from a reply: key order, memory usage, and values that
// depend on the clock.
func normalized(line []string, reply string) string {
	switch line[0] {
	case "KEYS", "SCAN":
		list := elements(reply)
		slices.Sort(list)
		return strings.Join(list, " ")
	case "TTL", "PTTL", "EXPIRETIME", "PEXPIRETIME":
		if !strings.HasPrefix(reply, ":-") {
			return "an expiry"
		}
	case "OBJECT":
		if line[1] == "IDLETIME" && strings.HasPrefix(reply, ":") {
			return "seconds"
		}
	case "MEMORY":
		if strings.HasPrefix(reply, ":") {
			return "bytes"
		}
	}
	return reply
}

// withoutTimes returns the log without the times of PEXPIREAT and SET PXAT, and without the commands that readAOF
// omits.
func withoutTimes(log []string) (out []string) {
	for _, line := range log {
		words := strings.Fields(line)
		switch {
		case strings.EqualFold(words[0], "pexpireat"):
			words[2] = "time"
		case words[0] == "SET" && len(words) == 5:
			words[4] = "time"
		}
		out = append(out, strings.Join(words, " "))
	}
	return out
}

// TestKeysAgainstRedis sends random generic commands to Redis and to the handlers. It compares replies, dirty counts
// and expiries, and finally the propagated commands and the keyspace hits.
func TestKeysAgainstRedis(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	oracle := oracletest.Start(t, "--appendonly", "yes", "--appendfsync", "no", "--aof-use-rdb-preamble", "no", "--dir", dir,
		"--hash-max-listpack-entries", "128")
	r := newRunner(t).logged()
	r.c.Cfg.HashMaxListpackEntries = 128
	seed := campaign.Seed(t)
	g := keyCommands{rand.New(rand.NewPCG(seed, 0))}
	for range 4000 {
		line := g.line()
		if line[0] == "MEMORY-USAGE" {
			line = []string{"MEMORY", "USAGE", line[1]}
		}
		if line[0] == "EXPIREAT" || line[0] == "PEXPIREAT" {
			// years later than the times used with EXPIRE
			if n, err := strconv.Atoi(line[2]); err == nil && n > 0 && n < 1<<40 {
				n += 10_000_000_000 + n/2
				if line[0] == "PEXPIREAT" {
					n *= 1000
				}
				line[2] = strconv.Itoa(n)
			}
		}
		want := wire(oracle.Do(line...))
		if line[0] == "SELECT" {
			n, _ := strconv.Atoi(line[1])
			r.selectDB(n)
			continue
		}
		r.c.W.Now = time.Now().UnixMilli()
		if got, want := normalized(line, r.do(line...)), normalized(line, want); got != want {
			t.Fatalf("seed %d: %q: got %q, Redis %q", seed, line, got, want)
		}
		if got, want := r.c.W.Dirty, redisDirty(t, oracle); got != want {
			t.Fatalf("seed %d: %q: dirty %d, Redis %d", seed, line, got, want)
		}
	}
	got, want := withoutTimes(r.log), withoutTimes(readAOF(t, dir))
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			t.Fatalf("seed %d: log entry %d: got %q, Redis %q", seed, i, got[i], want[i])
		}
	}
	if len(got) != len(want) {
		t.Errorf("seed %d: %d log entries, Redis has %d", seed, len(got), len(want))
	}
	for field, got := range map[string]int64{"keyspace_hits": r.c.W.Stats.Hits, "keyspace_misses": r.c.W.Stats.Misses} {
		_, rest, _ := strings.Cut(oracle.Do("INFO", "stats").Text, field+":")
		if want, _, _ := strings.Cut(rest, "\r"); strconv.FormatInt(got, 10) != want {
			t.Errorf("seed %d: %s %d, Redis %s", seed, field, got, want)
		}
	}
}
