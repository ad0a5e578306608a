package accounts

import (
	"io"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"vermilion/test/grouptest"
	"vermilion/test/grouptest/simulated"
	"vermilion/test/oracle"
	"vermilion/test/world"
	"vermilion/test/world/replicated"
)

const tooMany = "max number of clients reached for this user"

func simulate(t *testing.T, story world.Story) {
	t.Helper()
	t.Parallel()
	world.Run(t, story)
}

// setUser returns the command for a user who may run DEBUG, but neither administer nor replicate.
func setUser(name string, limits ...string) []string {
	return append([]string{"ACL", "SETUSER", name, "on", ">pw", "~*", "+@all", "-@admin", "+debug"}, limits...)
}

func connect(t *testing.T, w *world.World, address string) *oracle.Client {
	t.Helper()
	c, err := w.Connect(address)
	if err != nil {
		t.Fatal(err)
	}
	c.Timeout = time.Hour
	t.Cleanup(func() { c.Close() })
	return c
}

func logIn(t *testing.T, w *world.World, address, user string) *oracle.Client {
	t.Helper()
	c := connect(t, w, address)
	oracle.Want(t, c, "OK", "AUTH", user, "pw")
	return c
}

// flood returns a pipeline of n slow commands, each followed by an XADD that fails if it is out of order.
func flood(key string, n int, each time.Duration) (input []byte) {
	for i := range n {
		input = oracle.AppendCommand(input, "DEBUG", "SLEEP", strconv.FormatFloat(each.Seconds(), 'f', -1, 64))
		input = oracle.AppendCommand(input, "XADD", key, "1-"+strconv.Itoa(i), "f", "v")
	}
	return input
}

func TestFloodGetsItsShare(t *testing.T) {
	simulate(t, func(t *testing.T, w *world.World) {
		const connections, commands, each, percent = 6, 25, 20 * time.Millisecond, 20
		n := w.Start("server", "--io-threads", "3", "--io-threads-always-active", "yes", "--maxclients", "20",
			"--enable-debug-command", "yes")
		n.Must(setUser("flood", "max-cpu-percent="+strconv.Itoa(percent), "max-connections=6")...)
		n.Must(setUser("other")...)
		var floods sync.WaitGroup
		var ends [connections]time.Duration
		began := time.Now()
		for i := range connections {
			c := logIn(t, w, n.Addr(), "flood")
			floods.Go(func() {
				c.Write(flood("s"+strconv.Itoa(i), commands, each))
				for range 2 * commands {
					if reply, err := c.Read(); err != nil || reply.IsError() {
						t.Errorf("the flood gets %s, %v", reply, err)
					}
				}
				ends[i] = time.Since(began)
			})
		}
		for range 30 {
			oracle.WantError(t, connect(t, w, n.Addr()), tooMany, "AUTH", "flood", "pw")
		}
		n.Want("default", "ACL", "WHOAMI")
		other := logIn(t, w, n.Addr(), "other")
		for range 100 {
			asked := time.Now()
			other.Must(t, "GET", "k")
			if waited := time.Since(asked); waited > (connections+2)*each { // a pipeline would take 25 times each
				t.Errorf("another user has waited for %v", waited)
			}
			time.Sleep(50 * time.Millisecond)
		}
		floods.Wait()
		want := connections * commands * each * 100 / percent
		first, last := slices.Min(ends[:]), slices.Max(ends[:])
		if last < want*9/10 || last > want*11/10 || first < want/2 { // the connections take turns
			t.Errorf("the connections have taken %v, want %v", ends, want)
		}
		for i := range connections {
			n.Want(strconv.Itoa(commands), "XLEN", "s"+strconv.Itoa(i))
		}
	})
}

func TestDelayedClientThatHasClosed(t *testing.T) {
	simulate(t, func(t *testing.T, w *world.World) {
		n := w.Start("server", "--enable-debug-command", "yes")
		n.Must(setUser("u", "max-cpu-percent=10")...)
		c := logIn(t, w, n.Addr(), "u")
		c.Write(flood("s", 20, 20*time.Millisecond))
		c.Close()
		oracle.Await(t, n, "20", "XLEN", "s")
		n.AwaitInfo("connected_clients", "1")
	})
}

// A delayed client times out, and writes again while a part of its pipeline has yet to run.
func TestDelayedWriteUndoesNoLaterOne(t *testing.T) {
	simulate(t, func(t *testing.T, w *world.World) {
		n := w.Start("server", "--enable-debug-command", "yes")
		n.Must(setUser("u", "max-cpu-percent=10")...)
		first, second := logIn(t, w, n.Addr(), "u"), logIn(t, w, n.Addr(), "u")
		first.Write(oracle.AppendCommand(flood("s", 20, 20*time.Millisecond), "SET", "k", "old"))
		time.Sleep(time.Second)
		first.Close()
		time.Sleep(time.Millisecond)
		n.Must("SET", "other", "user")
		n.Want("0", "EXISTS", "k") // another user has not had to wait
		second.Must(t, "SET", "k", "new")
		oracle.Await(t, n, "20", "XLEN", "s")
		time.Sleep(time.Second)
		n.Want("new", "GET", "k")
	})
}

// A debt of the default user holds up no login, no replica and no administrator, and ends with the limit.
func TestDebtOfDefaultUser(t *testing.T) {
	simulate(t, func(t *testing.T, w *world.World) {
		n := w.Start("master", "--enable-debug-command", "yes")
		n.Must(setUser("other")...)
		debtor := connect(t, w, n.Addr())
		debtor.Must(t, "ACL", "SETUSER", "default", "max-cpu-percent=1", "max-connections=1")
		debtor.Must(t, "DEBUG", "SLEEP", "3") // takes five minutes to pay off
		began := time.Now()
		debtor.Send("SET", "late", "1")
		other := logIn(t, w, n.Addr(), "other")
		replica := w.Start("replica", "--replicaof", n.IP(), strconv.Itoa(n.Port))
		replica.AwaitInfo("master_link_status", "up")
		other.Must(t, "SET", "k", "v")
		oracle.Want(t, other, "1", "WAIT", "1", "0")
		oracle.Want(t, other, "0", "EXISTS", "late")
		oracle.WantPart(t, other, "connections=1,", "INFO", "users")
		connect(t, w, n.Addr()).Must(t, "ACL", "SETUSER", "default", "max-cpu-percent=0")
		if _, err := debtor.Read(); err != nil || time.Since(began) > time.Minute {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
	})
}

// Sentinels log in as the default user, which is deep in debt and has no free place.
func TestLimitsCauseNoFailover(t *testing.T) {
	simulate(t, func(t *testing.T, w *world.World) {
		set := replicated.Start(t, w, 1)
		set.StartSentinels(3)
		debtor := connect(t, w, set.Servers[0].Addr())
		debtor.Must(t, "ACL", "SETUSER", "default", "max-cpu-percent=1", "max-connections=1")
		debtor.Must(t, "DEBUG", "SLEEP", "3") // takes five minutes to pay off
		time.Sleep(2 * replicated.DownAfter)
		if n := w.CountLogged("+sdown"); n != 0 {
			t.Fatalf("the Sentinels have logged +sdown %d times", n)
		}
		began := time.Now()
		set.Sentinels[0].Must("SENTINEL", "FAILOVER", replicated.MasterName)
		set.AwaitFailover(set.Servers[0])
		if took := time.Since(began); took > 10*time.Second {
			t.Errorf("a planned failover has taken %v", took)
		}
	})
}

func TestScriptKillNeedsNoPlace(t *testing.T) {
	simulate(t, func(t *testing.T, w *world.World) {
		n := w.Start("server")
		connect(t, w, n.Addr()).Must(t, "ACL", "SETUSER", "default", "max-connections=1")
		operator := connect(t, w, n.Addr())
		oracle.WantError(t, operator, tooMany, "GET", "k")
		oracle.WantError(t, operator, tooMany, "PUBLISH", "news", "x")
		oracle.WantError(t, operator, "NOTBUSY", "SCRIPT", "KILL")
		oracle.WantError(t, operator, "NOTBUSY", "FUNCTION", "KILL")
	})
}

func TestReplicaNeedsNoPlace(t *testing.T) {
	simulate(t, func(t *testing.T, w *world.World) {
		n := w.Start("master", "--requirepass", "secret", "--user", "repl", "on", ">pw", "+ping", "+replconf", "+psync",
			"max-connections=1")
		n.Password = "secret"
		logIn(t, w, n.Addr(), "repl")
		replica := w.Start("replica", "--replicaof", n.IP(), strconv.Itoa(n.Port), "--masteruser", "repl",
			"--masterauth", "pw")
		replica.AwaitInfo("master_link_status", "up")
		time.Sleep(2 * time.Minute) // longer than auth-timeout
		oracle.WantPart(t, n, "sync_full:1\r\nsync_partial_ok:0\r\n", "INFO", "stats")
	})
}

func TestLimitsInGroup(t *testing.T) {
	simulate(t, func(t *testing.T, w *world.World) {
		g := simulated.Start(t, w, grouptest.Options{ClientPorts: true, Args: []string{"--enable-debug-command", "yes"}})
		time.Sleep(time.Second) // a new node refuses remote clients until it has checked that it is up to date
		leader := g.AwaitHealthy(t)
		oracle.Await(t, leader, "OK", setUser("u", "max-connections=2", "max-cpu-percent=10")...)
		followers := g.Others(leader)
		oracle.AwaitPart(t, followers[0], "max-connections=2 max-cpu-percent=10", "ACL", "LIST")
		g.Transfer(t, followers[0])
		g.AwaitHealthy(t)
		c := logIn(t, w, leader.ProxyAddr, "u")
		logIn(t, w, followers[1].ProxyAddr, "u")
		oracle.WantError(t, connect(t, w, followers[0].ProxyAddr), tooMany, "AUTH", "u", "pw")

		began := time.Now()
		c.Write(flood("s", 20, 20*time.Millisecond))
		c.Conn.(interface{ CloseWrite() error }).CloseWrite()
		io.Copy(io.Discard, c.Conn)
		oracle.Want(t, followers[0], "20", "XLEN", "s")
		if took := time.Since(began); took < 3*time.Second {
			t.Errorf("400 ms of commands have taken %v at a share of a tenth", took)
		}
	})
}
