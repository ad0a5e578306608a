package migrate

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/grouptest"
	"vermilion/test/oracle"
	"vermilion/test/tooltest"
)

var allKinds = []string{"ours", "real", oracletest.Redis88, oracletest.Valkey9}

// subscribed returns a connection that waits for messages, and so sees no error of a write.
func subscribed(t *testing.T, s *tooltest.Server) *oracle.Client {
	c := s.Client(t)
	c.Must(t, "SUBSCRIBE", "news")
	return c
}

func wantDisconnected(t *testing.T, c *oracle.Client) {
	t.Helper()
	if reply, err := c.Do("PING"); err == nil {
		t.Errorf("a client of the source is still connected: %s", reply)
	}
}

// The source stays closed after the tool's exit and a restart, until --reopen restores its settings.
func TestCloseAndReopen(t *testing.T) {
	t.Parallel()
	tooltest.OnEach(t, allKinds, func(t *testing.T, bin oracle.Binary) {
		source, target := tooltest.New(t, bin, "--repl-diskless-sync-delay", "0"), serve(t, tooltest.Ours(t))
		source.Args = append([]string{"redis.conf"}, source.Args...)
		source.WriteFile("redis.conf", []byte("min-replicas-to-write 1\nmin-replicas-max-lag 0\n"))
		source.Start()
		subscriber := subscribed(t, source)
		start(t, "--cutover", "0", "--pause", "1s", source.Addr, target.address()).awaitExit(0)
		wantDisconnected(t, subscriber)
		source.Kill()
		source.Start()
		c := source.Client(t)
		oracle.WantError(t, c, "NOREPLICAS", "SET", "k", "v")

		r := start(t, "--flush", "--once", target.address(), source.Addr)
		r.awaitExit(1)
		r.awaitOutput("redis-migrate --reopen")
		start(t, "--reopen", source.Addr).awaitExit(0)
		c.Must(t, "SET", "k", "v")
		wantSetting(t, c, "min-replicas-to-write", "1")
		wantSetting(t, c, "min-replicas-max-lag", "0")
	})
}

func TestReplicasOfTheSourceAreClosed(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		source, target := serve(t, tooltest.Ours(t)), serve(t, tooltest.Ours(t))
		replica := serve(t, tooltest.Ours(t), "--replicaof", source[0].HostPort())[0]
		oracle.AwaitPart(t, source[0].Client(t), "state=online", "INFO", "replication")
		subscriber := subscribed(t, replica)
		start(t, "--cutover", "0", source.address(), target.address()).awaitExit(0)
		wantDisconnected(t, subscriber)
		c := replica.Client(t)
		c.Must(t, "REPLICAOF", "NO", "ONE")
		oracle.WantError(t, c, "NOREPLICAS", "SET", "k", "v")
	})
}

func TestGroupStaysClosed(t *testing.T) {
	onGroups(t, []string{"ours"}, func(t *testing.T, g *grouptest.Group, bin oracle.Binary) {
		leader := g.AwaitHealthy(t)
		subscriber := subscribed(t, tooltest.InGroup(t, g.Others(leader)[0]))
		start(t, "--cutover", "0", leader.Addr, serve(t, bin).address()).awaitExit(0)
		wantDisconnected(t, subscriber)
		leader.Kill(t)
		leader = g.AwaitLeader(t)
		oracle.AwaitError(t, leader, "NOREPLICAS", "SET", "k", "v")
		g.Must(t, "RAFT", "APPLY", "settings")
		g.Must(t, "RAFT", "APPLY")
		oracle.WantError(t, leader, "NOREPLICAS", "SET", "k", "v")
		start(t, "--reopen", leader.Addr).awaitExit(0)
		g.Must(t, "SET", "k", "v")
	})
}

func TestClustersAreClosed(t *testing.T) {
	t.Parallel()
	test := func(t *testing.T, masters site) {
		r := start(t, "--cutover", "0", "--pause", "1s", masters.address(), serve(t, tooltest.Ours(t)).address())
		r.awaitExit(0)
		r.awaitOutput("the source has no clients left")
		for i, slot := range []int{0, 16383} {
			oracle.WantError(t, masters[i].Client(t), "NOREPLICAS", "SET", tagOf(slot), "v")
		}
		start(t, "--reopen", masters.address()).awaitExit(0)
		masters.session(t).run(t, "SET "+tagOf(0)+" v; SET "+tagOf(16383)+" v")
	}
	tooltest.OnEach(t, oursAndRedis, func(t *testing.T, bin oracle.Binary) { test(t, cluster(t, bin, 2)) })
	tooltest.Case(t, "durable", func(t *testing.T) {
		c := grouptest.StartCluster(t, 2, durableOptions(t))
		test(t, site{tooltest.InGroup(t, c.Shards[0].AwaitLeader(t)), tooltest.InGroup(t, c.Shards[1].AwaitLeader(t))})
	})
}

// A client that comes back before the name has changed is disconnected again.
func TestReturningClient(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		source, target := serve(t, tooltest.Ours(t)), serve(t, tooltest.Ours(t))
		subscribed(t, source[0])
		r := start(t, "--cutover", "0", source.address(), target.address())
		r.awaitOutput("the target is complete")
		for range 5 {
			time.Sleep(2 * time.Second)
			subscriber := subscribed(t, source[0])
			time.Sleep(time.Second)
			wantDisconnected(t, subscriber)
		}
		r.Signal(syscall.SIGINT)
		r.awaitExit(0)
		r.awaitOutput("may still have clients")
	})
}

// An application that is idle during the cutover comes back later, while the name may still lead to the source.
func TestQuietClient(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		source, target := serve(t, tooltest.Ours(t)), serve(t, tooltest.Ours(t))
		subscribed(t, source[0])
		r := start(t, "--cutover", "0", source.address(), target.address())
		r.awaitOutput("the target is complete")
		time.Sleep(50 * time.Second)
		subscriber := subscribed(t, source[0])
		r.awaitExit(0)
		wantDisconnected(t, subscriber)
	})
}

func TestClosedSourceIsNotCopiedAgain(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		source, target := serve(t, tooltest.Ours(t)), serve(t, tooltest.Ours(t))
		source[0].Client(t).Must(t, "SET", "order", "pending")
		start(t, "--cutover", "0", "--pause", "1s", source.address(), target.address()).awaitExit(0)
		c := target[0].Client(t)
		c.Must(t, "SET", "order", "paid")
		for _, option := range []string{"--users", "--flush", "--replace"} {
			r := start(t, option, "--cutover", "0", source.address(), target.address())
			r.awaitExit(1)
			r.awaitOutput("a cutover has closed the source")
		}
		oracle.Want(t, c, "paid", "GET", "order")
	})
}

func TestReopenNamesAReplicaThatIsDown(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		master := serve(t, tooltest.Ours(t))[0]
		replica := serve(t, tooltest.Ours(t), "--replicaof", master.HostPort())[0]
		oracle.AwaitPart(t, master.Client(t), "state=online", "INFO", "replication")
		sentinel := tooltest.StartSentinel(t, tooltest.Ours(t))
		c, address := sentinel.Client(t), strings.Fields(master.HostPort())
		c.Must(t, "SENTINEL", "MONITOR", "m", address[0], address[1], "1")
		oracle.AwaitPart(t, c, "slaves=1", "INFO", "sentinel")
		replica.Kill()
		oracle.AwaitPart(t, master.Client(t), "connected_slaves:0", "INFO", "replication")
		r := start(t, "--reopen", "sentinel://"+sentinel.Addr+"/m")
		r.awaitExit(0)
		r.awaitOutput("cannot reopen the replica " + replica.Addr)
	})
}

func TestSourceThatCannotBeClosed(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		source, target := serve(t, tooltest.Ours(t), "--rename-command", "CONFIG", ""), serve(t, tooltest.Ours(t))
		r := start(t, "--dry-run", source.address(), target.address())
		r.awaitExit(0)
		r.awaitOutput("To cut over by hand")
		start(t, "--cutover", "0", source.address(), target.address()).awaitExit(1)
		start(t, "--cutover", "0", "--close-source=false", source.address(), target.address()).awaitExit(0)
	})
}

func TestPartOfTheSourceLeavesItOpen(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		source, target := serve(t, tooltest.Ours(t)).session(t), serve(t, tooltest.Ours(t))
		source.run(t, "SET k v; SELECT 1; SET k v")
		r := start(t, "--db", "0", "--cutover", "0", source.address(), target.address())
		r.awaitExit(0)
		r.awaitOutput("leaves it open")
		source.run(t, "SET k v")
	})
}

func TestFailedCutoverReopensTheSource(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		source, target := serve(t, tooltest.Ours(t)).session(t), serve(t, tooltest.Ours(t))
		r := start(t, "--patience", "2s", source.address(), target.address())
		r.awaitOutput("replicating changes")
		target[0].Kill()
		source.run(t, "SET k v")
		r.Signal(syscall.SIGUSR1)
		r.awaitExit(1)
		if out := r.output(); strings.Contains(out, "closed the source") != strings.Contains(out, "reopened") {
			t.Error("the output does not say that the source is open")
		}
		source.run(t, "SET k v")
	})
}

// With a write in flight, the target stalls while it catches up. Without one, it stalls in the last steps.
func TestFrozenTargetDoesNotKeepTheSourceClosed(t *testing.T) {
	t.Parallel()
	for name, writes := range map[string]string{"catching up": "SET early v", "finishing": "PING"} {
		tooltest.Case(t, name, func(t *testing.T) {
			source, target := serve(t, tooltest.Ours(t)).session(t), serve(t, tooltest.Ours(t))
			r := start(t, "--pause", "1s", source.address(), target.address())
			r.awaitOutput("replicating changes")
			target[0].Node.Pause()
			source.run(t, writes)
			r.Signal(syscall.SIGUSR1)
			r.awaitOutput("reopened the source")
			if strings.Contains(r.output(), "gave up") {
				t.Fatal("the source was closed for all of --patience")
			}
			source.run(t, "SET late v")
			time.Sleep(2 * time.Second) // no second cutover starts while the target is frozen
			source.run(t, "SET later v")
			target[0].Node.Resume()
			r.awaitExit(0)
			oracle.Want(t, target[0].Client(t), "v v", "MGET", "late", "later")
			oracle.WantError(t, source.site[0].Client(t), "NOREPLICAS", "SET", "k", "v")
		})
	}
}
