package integration_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/faulty"
)

// workerTotals returns the sum of the counters of all workers.
func workerTotals(ts *servertest.Server) (totals keyspace.Stats) {
	w := ts.Space.NewWorker()
	w.Exclusively(func() { w.VisitAll(func(other *keyspace.Worker) { totals.Add(&other.Stats) }) })
	return totals
}

// runPipelined runs n commands in pipelines of 100, and returns the number of error replies. format gets the number of
// the command.
func runPipelined(c *servertest.Client, n int, format string) (failed int) {
	const depth = 100
	for first := 0; first < n; first += depth {
		var pipeline []byte
		for i := first; i < first+depth; i++ {
			pipeline = resp.AppendCommand(pipeline, strings.Fields(fmt.Sprintf(format, i))...)
		}
		if _, err := c.Conn.Write(pipeline); err != nil {
			c.T.Fatal(err)
		}
		for range depth {
			if c.Receive().Type == resp.TypeError {
				failed++
			}
		}
	}
	return failed
}

func usedMemory(c *servertest.Client) int {
	used, err := strconv.Atoi(c.InfoField("used_memory"))
	if err != nil {
		c.T.Fatal(err)
	}
	return used
}

// Reads and writes with maxmemory must not add up the counters of all stripes each time, whether the server is far from
// the limit, evicting, or full.
func TestMemoryIsRarelyMeasured(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		const commands = 20_000
		set := "set key:%d " + strings.Repeat("x", 100)
		for _, test := range []struct {
			name, policy, command string
			headroom              int
		}{
			{"read", "noeviction", "get key:%d", 1 << 30},
			{"write", "noeviction", set, 1 << 30},
			{"read when full", "noeviction", "get key:%d", -1 << 10},
			{"evicting", "allkeys-lru", set, 0},
		} {
			ts := servertest.Start(t, 2)
			c := ts.Dial()
			c.Want("debug populate 20000 old 100", "OK")
			limit := usedMemory(c) + test.headroom
			c.Want(fmt.Sprintf("config set maxmemory %d maxmemory-policy %s", limit, test.policy), "OK")
			began := time.Now()
			if failed := runPipelined(c, commands, test.command); failed != 0 {
				t.Errorf("%s: %d commands failed", test.name, failed)
			}
			// A loop measures every millisecond, and several times if it then has to evict.
			allowed := commands/10 + 10*time.Since(began).Milliseconds()
			if n := workerTotals(ts).MemoryMeasurements; n > allowed {
				t.Errorf("%s: %d measurements for %d commands, want at most %d", test.name, n, commands, allowed)
			}
		}
	})
}

// Once one client has been refused, the unused budget of another loop must not let its clients write.
func TestFullServerRefusesOnAllLoops(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 2)
		filler, other := ts.Dial(), ts.Dial()
		const headroom, valueSize = 1 << 20, 1000
		limit := usedMemory(filler) + headroom
		filler.Want(fmt.Sprintf("config set maxmemory %d", limit), "OK")
		other.Want("set early 1", "OK")
		const writes = 2 * headroom / valueSize / 100 * 100
		failed := runPipelined(filler, writes, "set key:%d "+strings.Repeat("x", valueSize))
		if stored := (writes - failed) * valueSize; stored > headroom {
			t.Errorf("%d bytes were stored in a headroom of %d", stored, headroom)
		}
		filler.Want(fmt.Sprintf("config set maxmemory %d", limit-headroom/2), "OK")
		other.Want("set late 1", "-OOM command not allowed when used memory > 'maxmemory'.")
	})
}

// Pipelined writes reach the AOF with one commit per batch.
func TestPipelineIsCommittedPerBatch(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.StartWithAOF(t, faulty.New(1))
		const commands = 1000
		for _, command := range []string{"set key:%d v", "mset a 1 key:%d v", "lpush list %d"} {
			before := workerTotals(ts).Commits
			runPipelined(ts.Dial(), commands, command)
			if n := workerTotals(ts).Commits - before; n == 0 || n > commands/10 {
				t.Errorf("%s: %d commits for %d commands", command, n, commands)
			}
		}
	})
}
