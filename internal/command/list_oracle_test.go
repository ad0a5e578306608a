package command

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"vermilion/internal/storage/entry"
	"vermilion/internal/testutil/campaign"
	"vermilion/internal/testutil/oracletest"
)

// listCommands generates random commands on a few keys and elements, so that the commands interact.
type listCommands struct{ rng *rand.Rand }

func (g listCommands) pick(from ...string) string { return from[g.rng.IntN(len(from))] }

func (g listCommands) element() string {
	if g.rng.IntN(2) == 0 {
		return fmt.Sprint("e", g.rng.IntN(60))
	}
	return g.pick("", "1", "-7", "70000", "007", "9223372036854775807", "text", strings.Repeat("x", 64),
		strings.Repeat("y", 700), strings.Repeat("z", 3000), strings.Repeat("w", 9000))
}

func (g listCommands) index() string {
	if g.rng.IntN(12) == 0 {
		return g.pick("x", "", "1.5", "9223372036854775807", "-9223372036854775808", "9223372036854775808")
	}
	return fmt.Sprint(g.rng.IntN(260) - 130)
}

func (g listCommands) next() []string {
	key := g.pick("l1", "l1", "l1", "l2", "l2", "l3", "str", "no")
	switch g.rng.IntN(18) {
	case 0, 1, 2, 3:
		args := []string{g.pick("LPUSH", "RPUSH", "RPUSH", "LPUSHX", "RPUSHX"), key}
		for range 1 + g.rng.IntN(12) {
			args = append(args, g.element())
		}
		return args
	case 4, 5:
		return []string{g.pick("LPOP", "RPOP"), key}
	case 6:
		return []string{g.pick("LPOP", "RPOP"), key, g.index()}
	case 7, 8, 9:
		return []string{"LINSERT", key, g.pick("before", "AFTER", "AFTER", "at"), g.element(), g.element()}
	case 10:
		// Redis 8 handles larger indexes differently.
		return []string{"LSET", key, fmt.Sprint(g.rng.IntN(260) - 130), g.element()}
	case 11:
		return []string{"LREM", key, g.pick("0", "1", "-1", "3", "-3", "x"), g.element()}
	case 12:
		return []string{g.pick("LRANGE", "LRANGE", "LTRIM"), key, g.index(), g.index()}
	case 13:
		return []string{g.pick("LINDEX", "LINDEX", "LPOP"), key, g.index()}
	case 14:
		return []string{"LPOS", key, g.element(), g.pick("RANK", "COUNT", "MAXLEN", "x"),
			g.pick("0", "1", "-1", "2", "-2", "x"), g.pick("COUNT", "rank"), g.pick("0", "1", "-1", "3", "-3", "x")}
	case 15:
		return []string{"LMOVE", key, g.pick("l1", "l2", "l3", "str"), g.pick("LEFT", "right", "x"), g.pick("left", "RIGHT", "x")}
	case 16:
		return []string{"LMPOP", g.pick("1", "2", "2", "2", "0", "-1", "x", "3", "9223372036854775806"), key, "l2",
			g.pick("LEFT", "RIGHT", "y"), g.pick("COUNT", "COUNT", "x"), g.index()}
	default:
		return []string{"RPOPLPUSH", key, g.pick("l1", "l2", "l3", "str")}
	}
}

// In this sequence, a push of several elements grows a short list two bytes beyond its limit.
func TestShortListBeyondItsLimit(t *testing.T) { campaign.Replay(t, 251867279, TestListAgainstRedis) }

// isFullShortList reports whether a listpack-encoded list is so large that Redis 7.0 would have split it. Later
// versions, which this server follows, ignore the per-element overhead when they admit a push. From then on the blocks
// of the two servers differ.
func isFullShortList(r *runner, key string, fill int) bool {
	const overhead = 8 // per element, as assumed by Redis 7.0
	limit := 8 << 10
	if fill < 0 {
		limit = 4 << 10 << (-fill - 1)
	}
	k := r.c.W.Space().Key([]byte(key))
	e := r.c.DB.Peek(k)
	if e.IsNil() || e.Type() != entry.List || e.Encoding() == entry.QuickList {
		return false
	}
	size := 0
	r.c.list(k, e).Blocks(func(pack []byte) { size += len(pack) })
	return size+overhead > limit
}

func TestListAgainstRedis(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("skipping slow test in short mode")
	}
	oracle := oracletest.StartReal(t, oracletest.Redis7, "--rdbcompression", "no")
	for _, fill := range []int{-2, -1, 3, 1, 0, 64, -3} {
		for seed := range campaign.Seeds(t, 15) {
			r := newRunner(t)
			r.c.Cfg.ListMaxListpackSize = fill
			oracle.Do("CONFIG", "SET", "list-max-listpack-size", fmt.Sprint(fill))
			oracle.Do("FLUSHALL")
			oracle.Do("SET", "str", "1")
			r.do("SET", "str", "1")
			g := listCommands{rand.New(rand.NewPCG(seed, 5))}
			compareBlocks := true
			for range 400 {
				args := g.next()
				if got, want := r.do(args...), asSent(oracle.Do(args...)); got != want {
					t.Fatalf("seed %d, fill %d, %.200q: got %.300q, Redis says %.300q", seed, fill, args, got, want)
				}
				for _, key := range []string{"l1", "l2", "l3"} {
					got, want := blocksOf(r, key), dumpedBlocks(t, oracle, key)
					if got == want || !compareBlocks {
						continue
					}
					if isFullShortList(r, key, fill) {
						compareBlocks = false
						continue
					}
					t.Fatalf("seed %d, fill %d, %.200q: the listpacks of %s are\n%.300q, Redis's are\n%.300q",
						seed, fill, args, key, got, want)
				}
			}
		}
	}
}

// blocksOf returns the concatenated listpacks of a list, with their lengths.
func blocksOf(r *runner, key string) string {
	var b strings.Builder
	k := r.c.W.Space().Key([]byte(key))
	if e := r.c.DB.Peek(k); !e.IsNil() && e.Type() == entry.List {
		r.c.list(k, e).Blocks(func(pack []byte) { fmt.Fprintf(&b, "%d:%s,", len(pack), pack) })
	}
	return b.String()
}

// dumpedBlocks returns the oracle's list in the format of blocksOf. A DUMP payload holds the type, the number of nodes,
// the container type and bytes of each node, and ten bytes of version and checksum.
func dumpedBlocks(t *testing.T, oracle *oracletest.Server, key string) string {
	dump := oracle.Do("DUMP", key)
	if dump.Null {
		return ""
	}
	const quicklist = 18
	data := []byte(dump.Text[:len(dump.Text)-10])
	if data[0] != quicklist {
		t.Fatalf("DUMP %s has type %d", key, data[0])
	}
	length := func() (n int) {
		switch data[0] >> 6 {
		case 0:
			n, data = int(data[0]), data[1:]
		case 1:
			n, data = int(data[0]&63)<<8|int(data[1]), data[2:]
		default:
			n, data = int(data[1])<<24|int(data[2])<<16|int(data[3])<<8|int(data[4]), data[5:]
		}
		return n
	}
	var b strings.Builder
	data = data[1:]
	for nodes := length(); nodes > 0; nodes-- {
		length() // container type: 1 for a plain element, 2 for a listpack
		n := length()
		fmt.Fprintf(&b, "%d:%s,", n, data[:n])
		data = data[n:]
	}
	return b.String()
}
