package integration_test

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"vermilion/internal/net/resp"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/testclock"
)

// transact sends a transaction in one write, and returns the reply to EXEC.
func transact(c *servertest.Client, lines ...string) resp.Value {
	commands := [][]string{{"MULTI"}}
	for _, line := range lines {
		commands = append(commands, strings.Fields(line))
	}
	c.SendAll(append(commands, []string{"EXEC"})...)
	for range commands {
		c.Receive()
	}
	return c.Receive()
}

// TestOptimisticLocking increments a counter with WATCH, GET, MULTI, SET and EXEC from twenty connections. No increment
// may be lost.
func TestOptimisticLocking(t *testing.T) {
	testclock.Real(t) // its clients must run in parallel
	const clients, steps = 20, 40
	ts := servertest.Start(t, 4)
	var conflicts atomic.Int64
	var all sync.WaitGroup
	for n := range clients {
		c := ts.Dial()
		all.Go(func() {
			for i := 0; i < steps; {
				c.Want(fmt.Sprint("watch counter unrelated", n), "OK")
				have, _ := strconv.Atoi(c.Do("GET", "counter").Str) // 0 at first
				lines := []string{fmt.Sprint("set counter ", have+1), fmt.Sprint("incr client", n)}
				if i%8 == 0 {
					lines = append(lines, "dbsize") // needs the gate exclusively
				}
				if transact(c, lines...).Null {
					conflicts.Add(1)
				} else {
					i++
				}
			}
		})
	}
	disturb := ts.Dial()
	for range 50 { // none of these commands changes a watched key
		disturb.Do("CLIENT", "LIST")
		disturb.Do("TOUCH", "counter")
		disturb.Do("SWAPDB", "5", "6")
		passing := ts.Dial()
		passing.Do("WATCH", "counter", "client1")
		passing.Conn.Close()
	}
	all.Wait()
	disturb.Want("get counter", strconv.Itoa(clients*steps))
	for n := range clients {
		disturb.Want("get client"+strconv.Itoa(n), strconv.Itoa(steps))
	}
	t.Logf("%d conflicts", conflicts.Load())
}

// TestTransactionsAreAtomic moves money between accounts from many connections; a client that reads all accounts in one
// transaction always sees the same sum.
func TestTransactionsAreAtomic(t *testing.T) {
	testclock.Real(t) // its clients must run in parallel
	const accounts, clients, transfers, sum = 12, 8, 150, 12 * 100
	ts := servertest.Start(t, 4)
	var readAll []string
	setup := ts.Dial()
	for i := range accounts {
		setup.Want(fmt.Sprintf("set account%d 100", i), "OK")
		readAll = append(readAll, fmt.Sprint("get account", i))
	}
	var writers, readers sync.WaitGroup
	var done atomic.Bool
	for n := range clients {
		c, rng := ts.Dial(), rand.New(rand.NewPCG(uint64(n), 0))
		writers.Go(func() {
			for range transfers {
				from, to, amount := rng.IntN(accounts), rng.IntN(accounts), rng.IntN(50)
				reply := transact(c,
					fmt.Sprintf("decrby account%d %d", from, amount), fmt.Sprintf("incrby account%d %d", to, amount))
				if len(reply.Elems) != 2 {
					t.Errorf("a transfer returned %s", servertest.Flat(reply))
				}
			}
		})
	}
	for _, lines := range [][]string{readAll, append(readAll, "keys account*")} {
		c := ts.Dial()
		readers.Go(func() {
			for !done.Load() {
				total := 0
				for _, reply := range transact(c, lines...).Elems[:accounts] {
					amount, _ := strconv.Atoi(reply.Str)
					total += amount
				}
				if total != sum {
					t.Errorf("accounts total %d, want %d", total, sum)
				}
			}
		})
	}
	writers.Wait()
	done.Store(true)
	readers.Wait()
}

// TestWatchersOfOneKey checks that a change on one loop reaches the watchers on all others.
func TestWatchersOfOneKey(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 4)
		caller := ts.Dial()
		for change, want := range map[string]bool{
			"set k v": true, "del k": true, "expire k 100": true, "flushall": true, "swapdb 0 1": true,
			"rename k l": true,
			"get k":      false, "touch k": false, "set other v": false, "flushdb": true, "persist k": false,
			"copy k l":   false,
			"swapdb 1 2": false, "incr k": true, "hset k f v": false, // WRONGTYPE
		} {
			caller.Do("FLUSHALL")
			caller.Want("set k 1", "OK")
			var watchers []*servertest.Client
			for range 8 {
				c := ts.Dial()
				c.Want("watch x k", "OK")
				c.Want("multi", "OK")
				c.Want("incr seen", "QUEUED")
				watchers = append(watchers, c)
			}
			caller.Line(change)
			for _, c := range watchers {
				if got := c.Do("EXEC").Null; got != want {
					t.Errorf("%s: the transaction fails: %v, want %v", change, got, want)
				}
				c.Conn.Close()
			}
		}
	})
}

// TestUnwatchingCommands checks that each of these commands ends the watch.
func TestUnwatchingCommands(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 2)
		caller, c := ts.Dial(), ts.Dial()
		for _, how := range []string{"unwatch", "reset", "multi|discard", "multi|ping|exec", "multi|nosuch|exec", "multi|exec x", "set k 1|multi|exec",
			"set k 1|unwatch", "set k 1|reset", "set k 1|multi|discard", "multi|watch k|unwatch|exec"} {
			c.Want("watch k", "OK")
			for line := range strings.SplitSeq(how, "|") {
				c.Line(line)
			}
			caller.Do("SET", "k", "2")
			c.Want("multi", "OK")
			c.Want("ping", "QUEUED")
			if c.Do("EXEC").Null {
				t.Errorf("after %s the key is still watched", how)
			}
		}
	})
}

// TestDisconnectedWatchersAreFreed checks that no reference to a closed session remains, however it was closed.
func TestDisconnectedWatchersAreFreed(t *testing.T) {
	testclock.Real(t)            // the garbage collector runs cleanups outside the simulation
	ts := servertest.Start(t, 1) // one loop, whose clock drops its reference to a session when it serves another
	caller := ts.Dial()
	for name, leave := range map[string]func(c *servertest.Client){
		"closed": func(c *servertest.Client) { c.Conn.Close() },
		"quit":   func(c *servertest.Client) { c.Do("QUIT") },
		"killed": func(c *servertest.Client) {
			caller.Do("CLIENT", "KILL", "ID", strconv.FormatInt(c.Do("CLIENT", "ID").Int, 10))
		},
		"in multi": func(c *servertest.Client) {
			c.Do("MULTI")
			c.Do("SET", "k", "v")
			c.Conn.Close()
		},
	} {
		c := ts.Dial()
		c.Do("WATCH", "k", "l", name)
		id := c.Do("CLIENT", "ID").Int
		collected := make(chan struct{})
		w := ts.Loops[0].Worker.Space().NewWorker()
		w.CloseGate()
		runtime.AddCleanup(ts.ClientByID(id), func(done chan struct{}) { close(done) }, collected)
		w.OpenAndLeave()
		leave(c)
		for gone, tries := false, 0; !gone; tries++ {
			if tries == 1000 {
				t.Fatalf("%s: the session is still in use", name)
			}
			caller.Do("PING")
			runtime.GC()
			select {
			case <-collected:
				gone = true
			default:
			}
		}
	}
}

// TestWatchInMixedDatabases checks that a watch stays with the database that was selected at WATCH, even across SWAPDB.
func TestWatchInMixedDatabases(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 3)
		caller, c := ts.Dial(), ts.Dial()
		caller.Want("select 1", "OK")
		for i, step := range []struct {
			change string
			fails  bool
		}{{"set k 1", true}, {"set l 1", false}, {"flushdb", true}, {"flushdb", false}, {"set k 1", true}} {
			c.Want("select 1", "OK")
			c.Want("watch k", "OK")
			c.Want("select 0", "OK")
			caller.Line(step.change)
			c.Want("multi", "OK")
			c.Want(fmt.Sprint("set k ", i), "QUEUED")
			if got := c.Do("EXEC").Null; got != step.fails {
				t.Errorf("step %d, %s: the transaction fails: %v", i, step.change, got)
			}
		}
		caller.Want("get k", "1")
	})
}
