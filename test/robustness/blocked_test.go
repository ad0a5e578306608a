package robustness

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"vermilion/internal/testutil/campaign"
	"vermilion/test/oracle"
)

const waiterCount = 1000

// waitKey returns the key that waiter i blocks on: a list if i is even, and otherwise a sorted set.
func waitKey(i int) string { return fmt.Sprint("wait:", i) }

// waiters is a group of clients that block again each time they are served.
type waiters struct {
	s      *oracle.Server
	mu     sync.Mutex
	conns  [waiterCount]*oracle.Client
	ids    [waiterCount]string
	done   atomic.Bool
	served atomic.Int64
	all    sync.WaitGroup
}

// wait runs waiter i until the group is stopped.
func (ws *waiters) wait(i int) error {
	argv := []string{"BLPOP", waitKey(i), "never", "0"}
	switch i % 4 {
	case 1, 3:
		argv = []string{"BZPOPMIN", waitKey(i), "never", "0"}
	case 2:
		argv = []string{"BLMOVE", waitKey(i), fmt.Sprint("sink:", i%10), "LEFT", "RIGHT", "0"}
	}
	for {
		c, err := ws.s.Dial()
		if err != nil {
			return err
		}
		c.Timeout = time.Hour // the test ends the wait
		id, err := c.Do("CLIENT", "ID")
		if err != nil {
			return err
		}
		ws.mu.Lock()
		ws.conns[i], ws.ids[i] = c, string(id.Text)
		ws.mu.Unlock()
		for err == nil && !ws.done.Load() {
			var r oracle.Reply
			if r, err = c.Do(argv...); err != nil {
				break // hangUp has closed the connection
			}
			switch text := r.String(); {
			case r.IsError() && !strings.HasPrefix(string(r.Text), "UNBLOCKED "):
				return fmt.Errorf("%q: %s", argv, text)
			case len(r.Elems) > 0 && string(r.Elems[0].Text) != argv[1]:
				return fmt.Errorf("%q: %s", argv, text)
			}
			ws.served.Add(1)
		}
		c.Close()
		if ws.done.Load() {
			return nil
		}
	}
}

// hangUp closes a waiter's connection. The waiter then reconnects.
func (ws *waiters) hangUp(i int) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if c := ws.conns[i]; c != nil {
		c.Close()
	}
}

func (ws *waiters) id(i int) string {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	return ws.ids[i]
}

// disturb sends at least n commands that make keys ready, move keys and unblock clients.
func (ws *waiters) disturb(seed uint64, n int) error {
	rng := rand.New(rand.NewPCG(seed, 9))
	c, err := ws.s.Dial()
	if err != nil {
		return err
	}
	defer c.Close()
	for sent := 0; sent < n; {
		for _, argv := range ws.disturbance(rng) {
			r, err := c.Do(argv...)
			if err != nil {
				return fmt.Errorf("%q: %w", argv, err)
			}
			if r.IsError() && !strings.HasPrefix(string(r.Text), "ERR no such key") {
				return fmt.Errorf("%q: %s", argv, r)
			}
			sent++
		}
	}
	return nil
}

// disturbTogether divides n such commands among several clients.
func (ws *waiters) disturbTogether(t *testing.T, seed uint64, n int) {
	const clients = 6
	var running sync.WaitGroup
	for i := range uint64(clients) {
		running.Go(func() {
			if err := ws.disturb(seed+i, n/clients); err != nil {
				t.Errorf("client %d: %v", i, err)
			}
		})
	}
	running.Wait()
}

func (ws *waiters) disturbance(rng *rand.Rand) [][]string {
	i := rng.IntN(waiterCount)
	other := (i + 2*rng.IntN(waiterCount/2)) % waiterCount // a key of the same type
	push := func(i int) []string {
		if i%2 == 0 {
			return []string{"RPUSH", waitKey(i), "a", "b"}
		}
		return []string{"ZADD", waitKey(i), "1", "a", "2", "b"}
	}
	switch n := rng.IntN(400); {
	case n == 0:
		return [][]string{{"SWAPDB", "0", "1"}}
	case n == 1:
		return [][]string{{"FLUSHDB"}}
	case n < 20:
		ws.hangUp(i)
		return nil
	case n < 40:
		return [][]string{{"CLIENT", "UNBLOCK", ws.id(i), "ERROR"}}
	case n < 50:
		return [][]string{{"CLIENT", "KILL", "ID", ws.id(i)}}
	case n < 100:
		made := "made:" + strconv.Itoa(i%2)
		argv := push(i)
		argv[1] = made
		return [][]string{argv, {"RENAME", made, waitKey(i)}}
	case n < 140:
		return [][]string{{"SELECT", "1"}, push(i), {"RENAME", waitKey(i), waitKey(other)}, {"SELECT", "0"}}
	case n < 180:
		return [][]string{{"SELECT", "1"}, push(i), {"MOVE", waitKey(i), "0"}, {"SELECT", "0"}}
	case n < 230:
		return [][]string{{"MULTI"}, push(i), push(other), {"DEL", waitKey(i)}, push(i), {"EXEC"}}
	case n < 250:
		return [][]string{{"DEL", "sink:" + strconv.Itoa(2*rng.IntN(5))}}
	}
	return [][]string{push(i)}
}

// A thousand clients block on a thousand keys of a server with two event loops, while other clients push, rename, swap
// databases, close connections and unblock. At the end, no client may be blocked on a key that has an element, and the
// server's memory must not have grown.
func TestBlockedLoad(t *testing.T) {
	s := oracle.Start(t, oracle.Ours(t), oracle.Options{Args: []string{"--io-threads", "2", "--maxclients", "3000"}})
	admin := s.Client(t)
	ws := &waiters{s: s}
	for i := range waiterCount {
		ws.all.Go(func() {
			if err := ws.wait(i); err != nil {
				t.Errorf("waiter %d: %v", i, err)
			}
		})
	}
	allWait := func() bool { return admin.Info(t, "blocked_clients") == strconv.Itoa(waiterCount) }
	oracle.Eventually(t, "all wait", allWait)
	keys := []string{"EXISTS"}
	for i := range waiterCount {
		keys = append(keys, waitKey(i))
	}
	seed := campaign.Seed(t)
	commands := campaign.Size(t, 125_000)
	disturb := func(n int) footprint {
		ws.disturbTogether(t, seed, n)
		oracle.Eventually(t, "nobody waits for what is there", func() bool {
			n, _ := admin.Must(t, keys...).Int()
			return n == 0 && allWait()
		})
		admin.Must(t, "FLUSHALL")
		return footprintOf(t, s, admin)
	}
	before := disturb(commands / 4) // warm up to the server's normal working memory
	after := disturb(commands * 3 / 4)
	t.Logf("%d commands, %d waits ended; before %+v, after %+v", commands, ws.served.Load(), before, after)
	if after.used > before.used+before.used/4+1<<20 {
		t.Errorf("used_memory was %d and is %d", before.used, after.used)
	}
	// The race detector keeps a record of every address that was ever used.
	raced := strings.Contains(os.Getenv("VERMILION_BUILD"), "-race")
	if limit := before.rss + before.rss/2 + 64<<20; after.rss > limit && !raced {
		t.Errorf("RSS was %d and is %d", before.rss, after.rss)
	}

	ws.done.Store(true)
	for i := range waiterCount {
		ws.hangUp(i)
	}
	ws.all.Wait()
	oracle.Eventually(t, "all have hung up", func() bool {
		return admin.Info(t, "blocked_clients") == "0" && admin.Info(t, "connected_clients") == "1"
	})
}

type footprint struct{ used, rss int64 }

func footprintOf(t *testing.T, s *oracle.Server, admin *oracle.Client) (f footprint) {
	t.Helper()
	admin.Must(t, "MEMORY", "PURGE") // do not count garbage as a leak
	used, err := strconv.ParseInt(admin.Info(t, "used_memory"), 10, 64)
	rss, rssErr := s.RSS()
	if err := errors.Join(err, rssErr); err != nil {
		t.Fatal(err)
	}
	return footprint{used, rss}
}
