package integration_test

import (
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"

	"vermilion/internal/server"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/testclock"
)

// verify returns the first reply to RAFT VERIFY that is complete or has found a difference.
func (g group) verify(t *testing.T) string {
	t.Helper()
	return repeatWhile(t, hasNoFinding, func() string { return g.onLeader(t, "raft verify") })
}

// hasNoFinding reports whether a comparison is incomplete, and has found no difference either.
func hasNoFinding(reply string) bool {
	return strings.Contains(reply, "$unknown") && !strings.Contains(reply, "$differs")
}

// wantSame expects RAFT VERIFY to find that both followers have the leader's data.
func (g group) wantSame(t *testing.T) {
	t.Helper()
	if reply := g.verify(t); strings.Count(reply, "$same") != 2 {
		t.Errorf("got %s, want the verdict same for both followers", reply)
	}
}

// awaitRepair waits until a difference that RAFT VERIFY has found is gone.
func (g group) awaitRepair(t *testing.T) {
	t.Helper()
	eventually(t, "same", func() string {
		reply := try(g.leader(), "raft verify")
		if strings.Count(reply, "same") == 2 {
			return "same"
		}
		return reply
	})
}

func logOf(t *testing.T, node *servertest.Server) string {
	log, err := os.ReadFile(node.LogFile)
	if err != nil {
		t.Fatal(err)
	}
	return string(log)
}

// fillLarge creates a value of each kind that is too large to be read at once.
const fillLarge = `for i = 1, 1500 do
	local text = string.rep('x', 60) .. i
	redis.call('hset', 'hash', i, text)
	redis.call('sadd', 'set', text)
	redis.call('zadd', 'zset', i, text)
	redis.call('rpush', 'list', text)
	redis.call('arset', 'array', i, text)
	redis.call('xadd', 'stream', '*', 'f', text)
	redis.call('ts.add', 'series', i, i, 'on_duplicate', 'last', 'chunk_size', 48, 'encoding', 'uncompressed')
	if i % 10 == 0 then redis.call('vadd', 'vectors', 'values', 2, i, 1, string.rep(text, 10)) end
	if i <= 600 then redis.call('hset', 'either', i, text .. text) end
end
local long = string.rep('y', 100000)
redis.call('set', 'string', long)
redis.call('rpush', 'list', long, 'end')
redis.call('hset', 'hash', 'long', long)
redis.call('json.set', 'json', '$', cjson.encode({long}))
redis.pcall('bf.reserve', 'bloom', 0.01, 100000)
redis.pcall('xgroup', 'create', 'stream', 'g', 0)
redis.call('xreadgroup', 'group', 'g', 'c', 'streams', 'stream', '>')`

// Writes, snapshots and flushes during a pass cause no false alarm, although the nodes use different encodings. A pass
// rests within a large value only if reading it takes time.
func TestVerifyDuringChanges(t *testing.T) {
	testclock.Real(t) // its clients must run in parallel
	g := startGroup(t, func(i int, srv *server.Server) { srv.Cfg.HashMaxListpackEntries = i * 1000 })
	fill := func() { wantPrefix(t, g.onLeader(t, `eval "`+fillLarge+`" 0`), "null") }
	fill()
	g.wantSame(t)
	done := make(chan struct{})
	var verifying sync.WaitGroup
	verifying.Go(func() {
		for {
			select {
			case <-done:
				return
			default:
				try(g.leader(), "raft verify")
			}
		}
	})
	for i := range 45 {
		n := fmt.Sprint(" ", i)
		try(g.leader(), "hincrby hash n"+n, "spop set", "zincrby zset 1 m", "lset list"+n+n, "arset array"+n+n,
			"setrange string"+n+" z", "bf.add bloom"+n, "json.arrappend json $"+n, "xadd stream * f v",
			"ts.add series"+n+n+" on_duplicate sum", "vadd vectors values 2 1"+n+n, "incr counter")
		switch {
		case i%15 == 10:
			try(g.leader(), []string{"flushall", "del hash list string vectors", "rename hash other"}[i/15])
			fill()
		case i%4 == 0:
			try(g[i%len(g)], "raft snapshot")
		}
	}
	close(done)
	verifying.Wait()
	g.wantSame(t)
	for _, node := range g {
		if got := node.Dial().InfoField("raft_verify_mismatches"); got != "0" {
			t.Errorf("%s mismatches:\n%s", got, logOf(t, node))
		}
	}
}
