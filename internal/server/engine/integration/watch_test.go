package integration_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/redis/go-redis/v9"

	"vermilion/internal/server/servertest"
)

// connect returns a client with a pool of connections, which the server spreads over its loops.
func connect(ts *servertest.Server, connections int) *redis.Client {
	client := redis.NewClient(&redis.Options{Network: "unix", Addr: ts.Socket, PoolSize: connections, DisableIdentity: true})
	ts.T.Cleanup(func() { client.Close() })
	return client
}

// TestOptimisticLocking increments a counter with WATCH, GET, MULTI, SET and EXEC from twenty connections. No increment
// may be lost.
func TestOptimisticLocking(t *testing.T) {
	const clients, steps = 20, 40
	ts := servertest.Start(t, 4)
	client, ctx := connect(ts, clients), context.Background()
	var conflicts atomic.Int64
	var all sync.WaitGroup
	for n := range clients {
		all.Go(func() {
			for i := 0; i < steps; {
				err := client.Watch(ctx, func(tx *redis.Tx) error {
					have, err := tx.Get(ctx, "counter").Int()
					if err != nil && !errors.Is(err, redis.Nil) {
						return err
					}
					_, err = tx.TxPipelined(ctx, func(p redis.Pipeliner) error {
						p.Set(ctx, "counter", have+1, 0)
						p.Incr(ctx, "client"+strconv.Itoa(n))
						if i%8 == 0 {
							p.DBSize(ctx) // needs the gate exclusively
						}
						return nil
					})
					return err
				}, "counter", "unrelated"+strconv.Itoa(n))
				switch {
				case err == nil:
					i++
				case errors.Is(err, redis.TxFailedErr):
					conflicts.Add(1)
				default:
					t.Error(err)
					return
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
	const accounts, clients, transfers, sum = 12, 8, 150, 12 * 100
	ts := servertest.Start(t, 4)
	client, ctx := connect(ts, clients+2), context.Background()
	for i := range accounts {
		client.Set(ctx, "account"+strconv.Itoa(i), 100, 0)
	}
	var writers, readers sync.WaitGroup
	var done atomic.Bool
	for n := range clients {
		rng := rand.New(rand.NewPCG(uint64(n), 0))
		writers.Go(func() {
			for range transfers {
				from, to, amount := rng.IntN(accounts), rng.IntN(accounts), int64(rng.IntN(50))
				_, err := client.TxPipelined(ctx, func(p redis.Pipeliner) error {
					p.DecrBy(ctx, "account"+strconv.Itoa(from), amount)
					p.IncrBy(ctx, "account"+strconv.Itoa(to), amount)
					return nil
				})
				if err != nil {
					t.Error(err)
				}
			}
		})
	}
	for n := range 2 {
		readers.Go(func() {
			for !done.Load() {
				replies, err := client.TxPipelined(ctx, func(p redis.Pipeliner) error {
					for i := range accounts {
						p.Get(ctx, "account"+strconv.Itoa(i))
					}
					if n == 1 {
						p.Keys(ctx, "account*")
					}
					return nil
				})
				if err != nil {
					t.Error(err)
					return
				}
				total := int64(0)
				for _, r := range replies[:accounts] {
					amount, _ := r.(*redis.StringCmd).Int64()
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
	ts := servertest.Start(t, 4)
	caller := ts.Dial()
	for change, want := range map[string]bool{
		"set k v": true, "del k": true, "expire k 100": true, "flushall": true, "swapdb 0 1": true, "rename k l": true,
		"get k": false, "touch k": false, "set other v": false, "flushdb": true, "persist k": false, "copy k l": false,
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
}

// TestUnwatchingCommands checks that each of these commands ends the watch.
func TestUnwatchingCommands(t *testing.T) {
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
}

// TestDisconnectedWatchersAreFreed checks that no reference to a closed session remains, however it was closed.
func TestDisconnectedWatchersAreFreed(t *testing.T) {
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
}
