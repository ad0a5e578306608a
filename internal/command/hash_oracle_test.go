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

// asSent returns the RESP encoding of an oracle reply.
func asSent(r oracletest.Reply) string {
	switch {
	case r.Null:
		return string(r.Kind) + "-1\r\n"
	case r.Kind == '$':
		return fmt.Sprintf("$%d\r\n%s\r\n", len(r.Text), r.Text)
	case r.Kind == '*':
		var b strings.Builder
		fmt.Fprintf(&b, "*%d\r\n", len(r.Elems))
		for _, e := range r.Elems {
			b.WriteString(asSent(e))
		}
		return b.String()
	default:
		return string(r.Kind) + r.Text + "\r\n"
	}
}

// sorted normalizes the field order of a reply from a hashtable. pairs is 2 if each field is followed by its value.
func sorted(reply string, pairs int) string {
	list := words(reply)
	for i := 0; i+1 < len(list) && pairs == 2; i++ {
		list = slices.Replace(list, i, i+2, list[i]+"\x00"+list[i+1])
	}
	slices.Sort(list)
	return strings.Join(list, " ")
}

// hashCommands generates random commands on a few keys and fields, so that the commands interact.
type hashCommands struct{ rng *rand.Rand }

func (g hashCommands) pick(from ...string) string { return from[g.rng.IntN(len(from))] }

var someFields = []string{
	"a", "b", "c", "d", "7", "-300", "", "70000", "long" + strings.Repeat("f", 60), strings.Repeat("f", 65),
}

func (g hashCommands) field() string {
	if g.rng.IntN(3) == 0 {
		return fmt.Sprint("x", g.rng.IntN(20))
	}
	return g.pick(someFields...)
}

func (g hashCommands) value() string {
	return g.pick("1", "-1", "text", "", "9223372036854775807", "-9223372036854775808", "3.5", "1e3", "0x10", "inf",
		"+1", " 1", strings.Repeat("v", 64), strings.Repeat("v", 65), strings.Repeat("v", 300), fmt.Sprint(g.rng.Int64()>>g.rng.IntN(63)))
}

func (g hashCommands) next() []string {
	key := g.pick("h1", "h1", "h2", "h2", "h3", "str", "no")
	switch g.rng.IntN(16) {
	case 0, 1, 2:
		args := []string{g.pick("HSET", "HMSET"), key}
		for range 1 + g.rng.IntN(4) {
			args = append(args, g.field(), g.value())
		}
		return args[:len(args)-g.rng.IntN(8)/7]
	case 3:
		return []string{"HSETNX", key, g.field(), g.value()}
	case 4, 5:
		return []string{"HDEL", key, g.field(), g.field(), g.field(), g.field()}
	case 6, 7:
		return []string{"HINCRBY", key, g.field(), g.value()}
	case 8, 9:
		return []string{"HINCRBYFLOAT", key, g.field(), g.value()}
	case 10:
		return []string{"HMGET", key, g.field(), g.field()}
	case 11:
		return []string{g.pick("HGET", "HSTRLEN", "HEXISTS"), key, g.field()}
	case 12:
		return []string{g.pick("HLEN", "HGETALL", "HKEYS", "HVALS"), key}
	case 13:
		return []string{"HRANDFIELD", key, g.pick("0", "1000", "100", "x", "-9223372036854775808", "9223372036854775807"),
			g.pick("withvalues", "WITHVALUES", "nonsense")}
	case 14:
		return []string{"HSCAN", key, g.pick("0", "0", "-0", "x", "1 "), g.pick("COUNT", "MATCH", "TYPE"),
			g.pick("1000", "x*", "[", "0", "*", "?", "-5"), "count", "1000"}
	default: // all fields, so that the hash is recreated as a listpack
		args := append([]string{"HDEL", key}, someFields...)
		for i := range 20 {
			args = append(args, fmt.Sprint("x", i))
		}
		return args
	}
}

func TestHashAgainstRedis(t *testing.T) {
	t.Parallel()
	oracle := oracletest.Start(t, "--hash-max-listpack-entries", "12")
	for seed := range campaign.Seeds(t, 100) {
		r := newRunner(t)
		r.c.Cfg.HashMaxListpackEntries = 12
		oracle.Do("FLUSHALL")
		oracle.Do("SET", "str", "1")
		r.do("SET", "str", "1")
		g := hashCommands{rand.New(rand.NewPCG(seed, 5))}
		for range 500 {
			compareHash(t, r, oracle, g.next())
			if t.Failed() {
				t.Fatalf("seed %d", seed)
			}
		}
	}
}

func compareHash(t *testing.T, r *runner, oracle *oracletest.Server, args []string) {
	got, want := r.do(args...), asSent(oracle.Do(args...))
	encoding := oracle.Do("OBJECT", "ENCODING", args[1])
	if e := r.c.DB.Peek(r.c.W.Space().Key([]byte(args[1]))); e.IsNil() != encoding.Null ||
		(!e.IsNil() && e.Encoding().String() != encoding.Text) {
		t.Errorf("%q: our encoding differs from %q", args, encoding.Text)
	}
	if encoding.Text == "hashtable" && got[0] == '*' && want[0] == '*' {
		switch args[0] {
		case "HGETALL", "HRANDFIELD":
			got, want = sorted(got, 2), sorted(want, 2)
		case "HKEYS", "HVALS":
			got, want = sorted(got, 1), sorted(want, 1)
		case "HSCAN":
			const head = len("*2\r\n$1\r\n0\r\n")
			got, want = sorted(got[head:], 2), sorted(want[head:], 2)
		}
	}
	if got != want {
		t.Errorf("%q: got %q, Redis says %q", args, got, want)
	}
}
