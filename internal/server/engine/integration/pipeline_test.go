package integration_test

import (
	"bytes"
	"math/rand/v2"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/net/resp"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/campaign"
	"vermilion/internal/testutil/oracletest"
	"vermilion/internal/testutil/testclock"
)

// TestStatesWithinPipelines sends random pipelines in which single-key commands follow commands that change the
// session's state. The fast path must notice each change.
func TestStatesWithinPipelines(t *testing.T) {
	oracle, ts := oracletest.StartReal(t, oracletest.Redis8), servertest.Start(t, 1)
	servertest.DialOracle(t, oracle).Do("SET", "k", "1")
	ts.Dial().Do("SET", "k", "1")
	fast := []string{
		"get k", "incr k", "get k too many", "set k 1", "strlen k", "lpush k x", "get", "append k 0", "expire k 100",
	}
	states := []string{
		"client reply off", "client reply on", "client reply skip", "multi", "exec", "discard", "select 1", "select 0",
		"acl setuser default -get", "acl setuser default +@all", "config set maxmemory 1", "config set maxmemory 0",
		"client tracking on", "client tracking off", "watch k", "asking", "nosuch x", "ping",
		"eval return(1) 0", "acl setuser default resetkeys", "acl setuser default ~*",
	}
	rng := rand.New(rand.NewPCG(campaign.Seed(t), 0))
	for range 300 {
		var pipeline []byte
		var lines []string
		add := func(line string) {
			lines = append(lines, line)
			pipeline = resp.AppendCommand(pipeline, servertest.Words(line)...)
		}
		for range 1 + rng.IntN(60) {
			if rng.IntN(4) == 0 {
				add(states[rng.IntN(len(states))])
			} else {
				add(fast[rng.IntN(len(fast))])
			}
		}
		add("discard")
		add("acl setuser default +@all ~*")
		add("config set maxmemory 0")
		add("client reply on")
		add("quit")
		if want, got := raw(servertest.DialOracle(t, oracle), pipeline), raw(ts.Dial(), pipeline); got != want {
			t.Fatalf("%q:\ngot  %q\nwant %q", lines, got, want)
		}
	}
}

// TestRenameWithinPipelines renames small and large values, which overrides partitions, in the middle of pipelines and
// transactions that use the same names.
func TestRenameWithinPipelines(t *testing.T) {
	oracle, ts := oracletest.StartReal(t, oracletest.Redis8), servertest.Start(t, 2)
	rng := rand.New(rand.NewPCG(campaign.Seed(t), 0))
	name := func() string { return string(rune('a' + rng.IntN(5))) }
	members := strings.Repeat("a-member-of-a-set-that-is-no-small-one-%d ", 2000)
	for i := range 2000 {
		members = strings.Replace(members, "%d", strconv.Itoa(i), 1)
	}
	for range 100 {
		var pipeline []byte
		add := func(line string) { pipeline = resp.AppendCommand(pipeline, servertest.Words(line)...) }
		for range 1 + rng.IntN(20) {
			switch rng.IntN(10) {
			case 0:
				add("sadd " + name() + " " + members)
			case 1:
				add("sadd " + name() + " few")
			case 2:
				add("multi")
			case 3:
				add("exec")
			case 4:
				add("watch " + name())
			case 5:
				add("select " + strconv.Itoa(rng.IntN(2)))
			case 6:
				add("renamenx " + name() + " " + name())
			default:
				add("rename " + name() + " " + name())
			}
			add("scard " + name())
		}
		add("discard")
		add("dbsize")
		add("quit")
		if want, got := raw(servertest.DialOracle(t, oracle), pipeline), raw(ts.Dial(), pipeline); got != want {
			t.Fatalf("%.3000q:\ngot  %q\nwant %q", pipeline, got, want)
		}
	}
}

// The parser's memory for a fragmented command with very many arguments is freed when the client continues with small
// commands.
func TestLargeCommandLeavesNoMemory(t *testing.T) {
	testclock.Real(t) // it measures the heap, which the simulated network would share
	ts := servertest.Start(t, 1)
	c := ts.Dial()
	heap := func() uint64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return m.HeapAlloc
	}
	c.Want("ping", "PONG")
	before := heap()
	const words = 1_000_000
	large := append([]byte("*1000001\r\n$4\r\nPING\r\n"), bytes.Repeat([]byte("$1\r\nk\r\n"), words)...)
	if _, err := c.Conn.Write(large); err != nil {
		t.Fatal(err)
	}
	if got := c.Receive(); !strings.HasPrefix(got.Str, "ERR wrong number of arguments") {
		t.Fatal(got)
	}
	c.Await("the memory of a large command to be free", func() bool {
		c.Want("ping", "PONG")
		return heap() < before+4*words // the parser needed 16 bytes per argument
	})
}
