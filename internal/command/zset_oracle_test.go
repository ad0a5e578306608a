package command

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"vermilion/internal/testutil/campaign"
	"vermilion/internal/testutil/oracletest"
)

// zsetCommands generates random commands on a few keys and members, so that the commands interact. In keys that start
// with l, all members have the same score, as lexicographic ranges require.
type zsetCommands struct{ rng *rand.Rand }

func (g zsetCommands) pick(from ...string) string { return from[g.rng.IntN(len(from))] }

func (g zsetCommands) key() string { return g.pick("z1", "z1", "z2", "z2", "z3", "no") }

func (g zsetCommands) member() string {
	if g.rng.IntN(3) > 0 {
		return fmt.Sprint("x", g.rng.IntN(25))
	}
	return g.pick("a", "b", "7", "-300", "", "70000", "long"+strings.Repeat("m", 59), strings.Repeat("m", 65))
}

func (g zsetCommands) score() string {
	if g.rng.IntN(2) > 0 {
		return fmt.Sprint(g.rng.IntN(9) - 4)
	}
	return g.pick("0.1", "-0", "1e20", "inf", "-inf", "3.5", "-1.25", "0x10", "1e-7", "123456789012345678", "nan", "text", "",
		fmt.Sprint(g.rng.NormFloat64()))
}

func (g zsetCommands) bound() string {
	return g.pick("", "(") + g.pick("-inf", "+inf", "0", "-3", "3", "0.1", "2.5", "1e400", "", "x", "(")
}

func (g zsetCommands) lexBound() string {
	return g.pick("-", "+", "["+g.member(), "("+g.member(), "[", "x")
}

func (g zsetCommands) index() string {
	return g.pick("0", "1", "3", "7", "20", "-1", "-2", "-9", "-40")
}

func (g zsetCommands) limit() []string {
	if g.rng.IntN(2) > 0 {
		return nil
	}
	// For a negative offset, Redis 8.0 returns elements from the wrong end. Earlier and later versions return none.
	return []string{"LIMIT", g.pick("0", "1", "5", "30"), g.pick("0", "1", "3", "100", "-1")}
}

func (g zsetCommands) add() []string {
	if g.rng.IntN(4) == 0 {
		return []string{"ZADD", g.pick("l1", "l2"), "5", g.member(), "5", g.member(), "5", g.member()}
	}
	args := []string{"ZADD", g.pick("z1", "z1", "z2", "z3", "str")}
	for range g.rng.IntN(3) {
		args = append(args, g.pick("NX", "XX", "GT", "LT", "CH", "INCR"))
	}
	for range 1 + g.rng.IntN(4) {
		args = append(args, g.score(), g.member())
	}
	return args[:len(args)-g.rng.IntN(10)/9]
}

func (g zsetCommands) combine() []string {
	op := g.pick("ZUNION", "ZINTER", "ZDIFF")
	var args []string
	store := g.rng.IntN(2) > 0
	if store {
		args = []string{op + "STORE", g.pick("z1", "z2", "z3", "d")}
	} else {
		args = []string{op}
	}
	n := 1 + g.rng.IntN(4)
	args = append(args, fmt.Sprint(n))
	for range n {
		args = append(args, g.pick("z1", "z2", "z3", "l1", "set", "ints", "no", "d"))
	}
	if op != "ZDIFF" && g.rng.IntN(2) > 0 {
		args = append(args, "WEIGHTS")
		for range n {
			args = append(args, g.pick("1", "2", "-0.5", "0", "inf", "1e300"))
		}
	}
	if op != "ZDIFF" && g.rng.IntN(2) > 0 {
		args = append(args, "AGGREGATE", g.pick("SUM", "MIN", "MAX"))
	}
	if !store {
		args = append(args, "WITHSCORES")
	}
	return args
}

func (g zsetCommands) next() []string {
	switch g.rng.IntN(18) {
	case 0, 1, 2, 3, 4:
		return g.add()
	case 5:
		return []string{"ZINCRBY", g.key(), g.score(), g.member()}
	case 6:
		return []string{"ZREM", g.key(), g.member(), g.member(), g.member()}
	case 7:
		return []string{g.pick("ZSCORE", "ZRANK", "ZREVRANK"), g.key(), g.member()}
	case 8:
		return []string{"ZMSCORE", g.key(), g.member(), g.member()}
	case 9:
		return []string{g.pick("ZRANGE", "ZREVRANGE"), g.key(), g.index(), g.index(), "WITHSCORES"}
	case 10:
		args := []string{g.pick("ZRANGEBYSCORE", "ZREVRANGEBYSCORE"), g.key(), g.bound(), g.bound(), "WITHSCORES"}
		return append(args, g.limit()...)
	case 11:
		args := []string{g.pick("ZRANGEBYLEX", "ZREVRANGEBYLEX"), g.pick("l1", "l2"), g.lexBound(), g.lexBound()}
		return append(args, g.limit()...)
	case 12:
		return g.combine()
	case 13:
		args := []string{"ZRANGESTORE", g.pick("z1", "z3", "d"), g.key(), g.bound(), g.bound(), "BYSCORE"}
		if g.rng.IntN(2) > 0 {
			args = append(args, "REV")
		}
		return append(args, g.limit()...)
	case 14:
		return [][]string{
			{"ZREMRANGEBYRANK", g.key(), g.index(), g.index()}, {"ZREMRANGEBYSCORE", g.key(), g.bound(), g.bound()},
			{"ZREMRANGEBYLEX", "l1", g.lexBound(), g.lexBound()},
		}[g.rng.IntN(3)]
	case 15:
		return [][]string{
			{"ZPOPMIN", g.key(), g.pick("1", "2", "0", "-1")}, {"ZPOPMAX", g.key()},
			{"ZMPOP", "2", g.key(), g.key(), g.pick("MIN", "MAX"), "COUNT", g.pick("1", "3", "100")},
		}[g.rng.IntN(3)]
	case 16:
		return [][]string{
			{"ZCOUNT", g.key(), g.bound(), g.bound()}, {"ZLEXCOUNT", g.pick("l1", "l2"), g.lexBound(), g.lexBound()},
			{"ZINTERCARD", "2", g.key(), g.pick("z1", "set", "ints"), "LIMIT", g.pick("0", "1", "5")},
		}[g.rng.IntN(3)]
	default:
		// Empty the key so that it is recreated as a listpack.
		return []string{"ZREMRANGEBYSCORE", g.pick("z1", "z2", "z3"), "-inf", g.pick("inf", "0")}
	}
}

func TestZSetAgainstRedis(t *testing.T) {
	t.Parallel()
	oracle := oracletest.Start(t, "--zset-max-listpack-entries", "10")
	for seed := range campaign.Seeds(t, 100) {
		r := newRunner(t)
		r.c.Cfg.ZsetMaxListpackEntries = 10
		oracle.Do("FLUSHALL")
		for _, line := range []string{"SET str 1", "SADD set a b x1 x2 x3 7", "SADD ints 7 -300 5"} {
			oracle.Do(strings.Fields(line)...)
			r.do(strings.Fields(line)...)
		}
		g := zsetCommands{rand.New(rand.NewPCG(seed, 5))}
		for range 600 {
			args := g.next()
			got, want := r.do(args...), asSent(oracle.Do(args...))
			if withoutNegativeZero(got) != withoutNegativeZero(want) {
				t.Fatalf("seed %d: %q: got %q, Redis says %q", seed, args, got, want)
			}
			compareEncodings(t, r, oracle, args)
		}
	}
}

// In this sequence ZRANGESTORE copies the score -0 into a result that is too large for a listpack.
func TestRangeWithNegativeZeroAgainstRedis(t *testing.T) {
	campaign.Replay(t, 251867355, TestZSetAgainstRedis)
}

// withoutNegativeZero replaces the score -0 in a reply with 0. Unlike Redis, this server never stores the sign.
func withoutNegativeZero(reply string) string {
	return strings.ReplaceAll(reply, "$2\r\n-0\r\n", "$1\r\n0\r\n")
}

// compareEncodings compares the encodings of the keys that a command may have changed.
func compareEncodings(t *testing.T, r *runner, oracle *oracletest.Server, args []string) {
	t.Helper()
	for _, key := range args[1:min(len(args), 3)] {
		encoding := oracle.Do("OBJECT", "ENCODING", key)
		e := r.c.DB.Peek(r.c.W.Space().Key([]byte(key)))
		if e.IsNil() != encoding.Null || (!e.IsNil() && e.Encoding().String() != encoding.Text) {
			t.Fatalf("%q: the encoding of %s is %q in Redis", args, key, encoding.Text)
		}
	}
}
