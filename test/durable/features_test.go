package durable

import (
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"vermilion/internal/testutil/faulty"
	"vermilion/test/grouptest"
	"vermilion/test/grouptest/simulated"
	"vermilion/test/oracle"
	"vermilion/test/world"
)

// The server itself logs DEL, MULTI and SELECT, and a node may be restarted with other names.
func TestRenamedCommands(t *testing.T) {
	options := grouptest.Options{
		Args: []string{"--rename-command", "del", "erase", "--rename-command", "rpush", "enqueue"},
	}
	withGroup(t, options, func(t *testing.T, g *grouptest.Group) {
		g.Must(t, "SET", "brief", "1", "PX", "1")
		g.Must(t, "ENQUEUE", "list", "a")
		g.Must(t, "ERASE", "list")
		oracle.Eventually(t, "the key expires", func() bool { return g.Must(t, "GET", "brief").Null })
		restart(t, g.Nodes[0], "--rename-command", "erase", "", "--rename-command", "enqueue", "")
		g.AwaitSameDigest(t)
	})
}

func TestSnapshotDisconnectsAClientThatWatches(t *testing.T) {
	options := grouptest.Options{Args: []string{"--raft-snapshot-log-size", "1mb"}}
	withGroup(t, options, func(t *testing.T, g *grouptest.Group) {
		follower := g.Others(g.AwaitLeader(t))[0]
		watcher := follower.Client(t)
		watcher.Must(t, "WATCH", "k")
		g.Isolate(follower)
		g.Must(t, "SET", "k", "v")
		// The log is dropped in whole segments, and must no longer reach back to the follower.
		filler := strings.Repeat("x", 1<<20)
		for _, n := range g.Others(follower) {
			oracle.Eventually(t, "the log is compacted", func() bool {
				g.Must(t, "SET", "filler", filler)
				return len(simulated.Host(n).Glob("raft/wal/0000000000000001.wal")) == 0
			})
		}
		g.Heal()
		g.AwaitSameDigest(t)
		if reply, err := watcher.Do("PING"); err == nil {
			t.Errorf("the client has missed a change of its key, but gets %s", reply)
		}
	})
}

func TestReadsDoNotChangeAFollower(t *testing.T) {
	withGroup(t, grouptest.Options{}, func(t *testing.T, g *grouptest.Group) {
		g.Must(t, "PFADD", "visitors", "a", "b")
		c := g.Others(g.AwaitHealthy(t))[0].Client(t)
		c.Must(t, "READONLY")
		c.Do("PFCOUNT", "visitors")
		g.AwaitSameDigest(t)
	})
}

func TestScriptCannotPublishOnAFollower(t *testing.T) {
	withGroup(t, grouptest.Options{}, func(t *testing.T, g *grouptest.Group) {
		c := g.Others(g.AwaitHealthy(t))[0].Client(t)
		c.Must(t, "READONLY")
		reply, err := c.Do("EVAL", "return redis.call('PUBLISH', 'news', 'x')", "0")
		if err != nil || !reply.IsError() {
			t.Errorf("got %s, %v, want an error", reply, err)
		}
	})
}

func TestPausedFollowerKeepsApplying(t *testing.T) {
	withGroup(t, grouptest.Options{}, func(t *testing.T, g *grouptest.Group) {
		g.Others(g.AwaitLeader(t))[0].Client(t).Must(t, "CLIENT", "PAUSE", "3600000", "WRITE")
		g.Must(t, "SET", "k", "v")
		g.AwaitSameDigest(t)
	})
}

func TestWriteThatSpansManyEntries(t *testing.T) {
	withGroup(t, grouptest.Options{}, func(t *testing.T, g *grouptest.Group) {
		const size = 40 << 20 // also more than may be uncommitted
		g.Must(t, "SET", "large", strings.Repeat("x", size))
		g.Must(t, "SET", "next", "1")
		simulated.PowerOff(t, g.AwaitLeader(t))
		if got, _ := g.Must(t, "STRLEN", "large").Int(); got != size {
			t.Errorf("the value has %d bytes", got)
		}
	})
}

func TestDeletedFiles(t *testing.T) {
	withGroup(t, grouptest.Options{}, func(t *testing.T, g *grouptest.Group) {
		g.Must(t, "SET", "k", "v")
		n := g.Nodes[0]
		id := status(t, n).ID
		n.Kill(t)
		host := simulated.Host(n)
		for _, segment := range host.Glob("raft/wal/*.wal") {
			host.Remove(segment)
		}
		n.Start(t)
		g.AwaitSameDigest(t)
		if status(t, n).ID == id {
			t.Error("a node without its log has kept its ID")
		}

		host.Remove("raft")
		awaitProblem(t, n, "has been deleted")
	})
}

// A write that no node can store is not acknowledged. The group goes on by itself when the disks have space again.
func TestFullDisks(t *testing.T) {
	withGroup(t, grouptest.Options{}, func(t *testing.T, g *grouptest.Group) {
		g.Must(t, "SET", "k", "acknowledged")
		leader := g.AwaitHealthy(t)
		for _, n := range g.Nodes {
			simulated.Host(n).FillDisk()
		}
		large := strings.Repeat("v", 1<<20) // exceeds the space that the log has reserved
		if reply, err := leader.Do("SET", "other", large); err == nil && !grouptest.IsRefusal(reply) {
			t.Fatalf("a write that no node can store gets the reply %s", reply)
		}
		awaitProblem(t, leader, "cannot write its log")
		for _, n := range g.Nodes {
			simulated.Host(n).FreeDisk()
		}
		wantValue(t, g, "k", "acknowledged")
		g.AwaitSameDigest(t)
	})
}

// A follower stores a lone message by itself. One whose disk is slower than the writes must still let them share syncs.
func TestSlowFollowerSharesSyncs(t *testing.T) {
	withGroup(t, grouptest.Options{}, func(t *testing.T, g *grouptest.Group) {
		leader := g.AwaitHealthy(t)
		c := leader.Client(t)
		var syncs atomic.Int64
		simulated.Host(g.Others(leader)[0]).OnDisk(func(op faulty.Op, _ string) error {
			if op == faulty.Sync {
				syncs.Add(1)
				time.Sleep(30 * time.Millisecond)
			}
			return nil
		})
		const writes = 100
		for range writes {
			c.Must(t, "INCR", "n")
		}
		g.AwaitSameDigest(t)
		if n := syncs.Load(); n > writes/2 {
			t.Errorf("the follower has needed %d syncs for %d writes", n, writes)
		}
	})
}

func TestSnapshotExistsWhenCommandReturns(t *testing.T) {
	options := grouptest.Options{Args: []string{"--rdb-key-save-delay", "20000"}}
	withGroup(t, options, func(t *testing.T, g *grouptest.Group) {
		for i := range 10 {
			g.Must(t, "SET", strconv.Itoa(i), "v")
		}
		g.AwaitSameDigest(t)
		for _, n := range g.Others() {
			applied := status(t, n).AppliedIndex
			n.Client(t).Must(t, "RAFT", "SNAPSHOT")
			if got := status(t, n).SnapshotIndex; got < applied {
				t.Errorf("the snapshot of %s is at entry %d of %d", n, got, applied)
			}
		}
	})
}

// A follower stores a value that exceeds its own stripe-max-size, also from a snapshot.
func TestFollowerWithSmallerStripes(t *testing.T) {
	simulate(t, func(t *testing.T, w *world.World) {
		oracle.SkipUnderRaceDetector(t, "large values are not stored in the stripes")
		g := grouptest.New(t, simulated.In(w, grouptest.Options{}))
		small := g.Nodes[0]
		small.Args = []string{"--stripe-max-size", "16mb"}
		startAll(t, g)
		g.Transfer(t, g.Nodes[1])
		g.Must(t, "SETRANGE", "k", "17000000", "x")
		awaitOnAll(t, g, "17000001", "READONLY", "STRLEN k")
		snapshotAll(t, g)
		restart(t, small, small.Args...)
		awaitOnAll(t, g, "17000001", "READONLY", "STRLEN k")
		g.Transfer(t, small)
		if reply := replyOf(small, "SETRANGE other 17000000 x"); !strings.Contains(reply, "OOM") {
			t.Errorf("as the leader, the node does not apply its limit: %s", reply)
		}
	})
}

// While a large write crosses a slow link, the leader keeps its lease and answers reads of other keys.
func TestLargeWriteDoesNotHoldUpReads(t *testing.T) {
	const size = 30 << 20
	withGroup(t, grouptest.Options{}, func(t *testing.T, g *grouptest.Group) {
		g.Must(t, "SET", "small", "v")
		leader := g.AwaitHealthy(t)
		c := leader.Client(t)
		isReplicating := func() bool { return c.InfoInt(t, "raft_uncommitted_bytes") >= size }
		g.Throttle(50 * time.Millisecond) // the write would take 48 seconds
		if err := leader.Client(t).Send("SET", "large", strings.Repeat("v", size)); err != nil {
			t.Fatal(err)
		}
		oracle.Eventually(t, "the leader has executed the write", isReplicating)
		time.Sleep(10 * time.Second) // much longer than the lease from before the write
		if reply := c.Must(t, "GET", "small"); string(reply.Text) != "v" {
			t.Errorf("GET: %s", reply)
		}
		if !isReplicating() {
			t.Error("the read has waited for the write")
		}
	})
}
