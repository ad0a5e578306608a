package command

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"vermilion/internal/testutil/campaign"
	"vermilion/internal/testutil/oracletest"
)

// setCommands generates random commands on a few keys and members, so that the commands interact.
type setCommands struct{ rng *rand.Rand }

func (g setCommands) pick(from ...string) string { return from[g.rng.IntN(len(from))] }

var setKeys = []string{"s1", "s2", "s3", "i1", "i2", "str", "no"}

func (g setCommands) key() string { return setKeys[g.rng.IntN(len(setKeys)-g.rng.IntN(3))] }

// member returns a member for key. Members of i1 and i2 are usually integers.
func (g setCommands) member(key string) string {
	if n := g.rng.IntN(20); (key[0] == 'i' && n < 19) || n < 7 {
		return fmt.Sprint(g.rng.IntN(14) - 2)
	}
	return g.pick("a", "b", "c", "", "01", "+1", "-0", " 1", "9223372036854775807", "9223372036854775808", "-70000",
		strings.Repeat("m", 254), strings.Repeat("m", 255))
}

func (g setCommands) with(name, key string, least int) []string {
	args := []string{name, key}
	for range least + g.rng.IntN(4) {
		args = append(args, g.member(key))
	}
	return args
}

func (g setCommands) keys(args ...string) []string {
	for range 1 + g.rng.IntN(4) {
		args = append(args, g.key())
	}
	if g.rng.IntN(20) == 0 {
		for range 10 {
			args = append(args, args[1:]...)
		}
	}
	return args
}

func (g setCommands) next() []string {
	key := g.key()
	switch g.rng.IntN(16) {
	case 0, 1, 2:
		return g.with("SADD", key, 1)
	case 3:
		return g.with("SREM", key, 1)
	case 4:
		return g.with("SMISMEMBER", key, 1)
	case 5:
		return []string{g.pick("SISMEMBER", "SCARD", "SMEMBERS"), key, g.member(key)}[:2+g.rng.IntN(2)]
	case 6, 7:
		return []string{"SMOVE", key, g.key(), g.member(key)}
	case 8:
		return []string{"SPOP", key, g.pick("0", "100", "-1", "x", "9223372036854775807")}
	case 9:
		return []string{"SRANDMEMBER", key, g.pick("0", "100", "x", "-9223372036854775808", "9223372036854775807")}
	case 10:
		option, value := g.pick("COUNT", "MATCH", "TYPE"), g.pick("1000", "1*", "*", "0")
		return []string{"SSCAN", key, g.pick("0", "0", "x"), option, value, "count", "1000"}
	case 11:
		args := g.keys("SINTERCARD")
		numkeys := fmt.Sprint(len(args) - 1 - g.rng.IntN(20)/19 + g.rng.IntN(20)/19)
		args = slices.Insert(args, 1, numkeys)
		if g.rng.IntN(2) == 0 {
			args = append(args, "limit", g.pick("0", "1", "2", "-1", "x"))
		}
		return args
	case 12:
		return g.keys(g.pick("SINTER", "SUNION", "SDIFF"))
	default:
		return g.keys(g.pick("SINTERSTORE", "SUNIONSTORE", "SDIFFSTORE", "SDIFFSTORE"), key)
	}
}

// In this sequence, a union of intsets is too large to be an intset.
func TestLargeUnionOfIntsets(t *testing.T) { campaign.Replay(t, 260982480, TestSetAgainstRedis) }

// maxIntset is set-max-intset-entries in TestSetAgainstRedis.
const maxIntset = 8

func TestSetAgainstRedis(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("skipping slow test in short mode")
	}
	oracle := oracletest.StartReal(t, oracletest.Redis8,
		"--set-max-intset-entries", fmt.Sprint(maxIntset),
		"--set-max-listpack-entries", "6", "--set-max-listpack-value", "60")
	for seed := range campaign.Seeds(t, 100) {
		r := newRunner(t)
		r.c.Cfg.SetMaxIntsetEntries, r.c.Cfg.SetMaxListpackEntries, r.c.Cfg.SetMaxListpackValue = maxIntset, 6, 60
		oracle.Do("FLUSHALL")
		g := setCommands{rand.New(rand.NewPCG(seed, 5))}
		for i := range 600 {
			if i%100 == 0 { // a STORE command may have replaced the key
				r.want("SET str 1", "+OK|")
				oracle.Do("SET", "str", "1")
			}
			args := g.next()
			r.compareSets(oracle, args)
			if t.Failed() {
				t.Fatalf("seed %d", seed)
			}
		}
	}
}

// compareSets runs a command on both servers and compares the replies, the encodings of all keys and the dirty counts.
func (r *runner) compareSets(oracle *oracletest.Server, args []string) {
	dirty, were := r.c.W.Dirty, changes(oracle)
	// A listpack may have inherited its order from a hashtable, so the order is unspecified.
	noIntset := func(key string) bool { return slices.Contains([]string{"hashtable", "listpack"}, r.encoding(key)) }
	unordered := slices.ContainsFunc(setKeys, noIntset)
	reply := oracle.Do(args...)
	got, want := r.do(args...), asSent(reply)
	if args[0] == "SUNION" && len(reply.Elems) > maxIntset { // Redis builds this union in a hashtable
		unordered = true
	}
	if n := changes(oracle) - were; r.c.W.Dirty-dirty != n {
		r.t.Errorf("%q: dirty %d, Redis says %d", args, r.c.W.Dirty-dirty, n)
	}
	for _, key := range setKeys {
		oracle.Send("OBJECT", "ENCODING", key)
	}
	for _, key := range setKeys {
		encoding := oracle.Receive().Text
		if ours := r.encoding(key); ours != encoding {
			r.t.Errorf("%q: encoding of %s is %q, Redis says %q", args, key, ours, encoding)
		}
	}
	unordered = unordered || slices.ContainsFunc(setKeys, noIntset)
	if unordered && args[0] != "SMISMEMBER" && got[0] == '*' && want[0] == '*' {
		got, want = sorted(got, 1), sorted(want, 1)
	}
	if got != want {
		r.t.Errorf("%q: got %q, Redis says %q", args, got, want)
	}
}

// changes returns Redis's number of changes since the last save.
func changes(oracle *oracletest.Server) (n int64) {
	_, rest, _ := strings.Cut(oracle.Do("INFO", "persistence").Text, "rdb_changes_since_last_save:")
	fmt.Sscan(rest, &n)
	return n
}
