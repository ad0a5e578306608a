package cgroup

import (
	"context"
	"encoding/hex"
	"errors"
	"flag"
	"fmt"
	"hash/crc32"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"vermilion/internal/memory"
	"vermilion/internal/testutil/campaign"
	"vermilion/test/oracle"
)

var lasts = flag.Duration("lasts", 10*time.Minute, "duration of the campaign")

// TestCampaign puts every consumer of memory to work at once, in a cgroup that follows the sizing rule.
func TestCampaign(t *testing.T) {
	const maxmemory = 128 * mib
	for _, policy := range []string{"noeviction", "allkeys-lru"} {
		t.Run(policy, func(t *testing.T) {
			t.Parallel()
			capacity := memory.NewLimit(memory.Settings{Maxmemory: maxmemory}).Needed()
			s := newGroup(t, capacity).start(t, "--maxmemory", strconv.Itoa(maxmemory), "--maxmemory-policy", policy,
				"--tier-dir", "tier", "--tier-max-size", "2gb", "--value-compression", "yes", "--io-threads", "2",
				"--repl-diskless-sync-delay", "0")
			replica := oracle.Start(t, oracle.Ours(t), oracle.Options{
				TCP: true, Args: []string{"--replicaof", s.HostPort()},
			})
			c := s.Client(t)
			c.Must(t, "FT.CREATE", "docs", "PREFIX", "1", "doc:", "SCHEMA", "body", "TEXT")
			c.Must(t, "XGROUP", "CREATE", stream, "workers", "$", "MKSTREAM")
			unseen := []string{"tier_spills", "tier_cold_hits", "compressed_values", "rdb_saves", "sync_full"}
			actors := runActors(t, s, replica, policy != "noeviction", func(info string) {
				unseen = slices.DeleteFunc(unseen, func(field string) bool {
					return strings.Contains(info, "\n"+field+":") && !strings.Contains(info, "\n"+field+":0\r")
				})
			})

			c = s.Client(t)
			peak, _ := s.PeakRSS() // a server that was killed has failed the test already
			t.Logf("%d of %d MiB were resident", peak/mib, capacity/mib)
			if len(unseen) > 0 {
				t.Errorf("%v stayed at 0", unseen)
			}
			for _, a := range actors {
				t.Logf("%s: %d replies, %d refusals, %d disconnections, %d keys",
					a.name, a.replies, a.refusals, a.disconnections, len(a.versions))
				for _, key := range slices.Sorted(maps.Keys(a.versions)) {
					if reply, err := c.Do(readCommand(key)...); err != nil {
						t.Fatal(err)
					} else {
						a.check(key, reply)
					}
				}
			}
		})
	}
}

const stream = "__expired__:timer:"

// runActors runs the campaign, and passes the server's INFO to observe now and then.
func runActors(t *testing.T, s, replica *oracle.Server, evicts bool, observe func(info string)) (actors []*actor) {
	ctx, cancel := context.WithTimeout(t.Context(), *lasts)
	defer cancel()
	seed := campaign.Seed(t)
	var running sync.WaitGroup
	start := func(name string, pause time.Duration, step func(*actor)) {
		a := &actor{
			t: t, name: name, server: s, evicts: evicts, versions: map[string]int{},
			Rand: rand.New(rand.NewPCG(seed, uint64(len(actors)))),
		}
		actors = append(actors, a)
		running.Go(func() {
			defer a.disconnect()
			for ctx.Err() == nil && !t.Failed() {
				step(a)
				a.sleep(ctx, pause)
			}
		})
	}
	for i := range 4 {
		start(fmt.Sprint("string", i), 2*time.Millisecond, func(a *actor) { a.writeAndRead(6000, 32<<10) })
		start(fmt.Sprint("large", i), time.Second, func(a *actor) { a.writeAndRead(2, 12*mib) })
		start(fmt.Sprint("slow reader", i), 4*time.Second, func(a *actor) {
			for range 3000 {
				a.send("GET", fmt.Sprintf("string%d:%d", i, a.IntN(6000)))
				if a.IntN(300) == 0 {
					a.send("GET", fmt.Sprintf("large%d:%d", i, a.IntN(2)))
				}
			}
			a.stall(ctx)
		})
	}
	start("doc", 4*time.Millisecond, func(a *actor) { a.writeAndRead(20_000, 2000) })
	start("search", 200*time.Millisecond, func(a *actor) {
		a.do("FT.SEARCH", "docs", "order", "LIMIT", strconv.Itoa(a.IntN(1000)), "100", "TIMEOUT", "0")
	})
	start("script", 500*time.Millisecond, func(a *actor) {
		a.do("EVAL", `for i = 1, 200 do
			redis.call('SET', 'copy:' .. i, redis.call('GET', 'string0:' .. ARGV[1] + i) or '')
			redis.call('RENAME', 'copy:' .. i, 'renamed:' .. ARGV[1] + i)
		end`, "0", strconv.Itoa(a.IntN(5800)))
	})
	start("timer", 5*time.Millisecond, func(a *actor) {
		key := fmt.Sprint("timer:", a.Uint64())
		a.do("SET", key, value(key, 1, 32<<10), "PX", strconv.Itoa(1+a.IntN(10_000)))
	})
	start("late worker", 2*time.Minute, func(a *actor) { a.do("XTRIM", stream, "MAXLEN", "0") })
	start("subscriber", 4*time.Second, func(a *actor) {
		a.send("SUBSCRIBE", "news")
		a.stall(ctx)
	})
	start("publisher", 50*time.Millisecond, func(a *actor) { a.do("PUBLISH", "news", value("news", 0, 200<<10)) })
	start("monitor", 2*time.Second, func(a *actor) {
		if reply, ok := a.do("INFO", "everything"); ok {
			observe(string(reply.Text))
		}
	})
	start("snapshot", time.Minute, func(a *actor) { a.do("BGSAVE", "SCHEDULE") })
	start("replica", time.Minute, func(a *actor) {
		a.sleep(ctx, 20*time.Second)
		replica.Pause(t)
		a.sleep(ctx, time.Minute)
		replica.Resume()
	})
	running.Wait()
	return actors
}

// An actor is a client that repeats one kind of work. It connects again if the server disconnects it.
type actor struct {
	*rand.Rand
	t        *testing.T
	name     string
	server   *oracle.Server
	client   *oracle.Client
	evicts   bool
	versions map[string]int // the last that was acknowledged, for each key of this actor
	version  int

	replies, refusals, disconnections int
}

// sleep waits for a random time below limit.
func (a *actor) sleep(ctx context.Context, limit time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(time.Duration(a.Int64N(int64(limit)))):
	}
}

// stall reads nothing for a while, and then disconnects.
func (a *actor) stall(ctx context.Context) {
	a.sleep(ctx, 15*time.Second)
	a.disconnect()
}

func (a *actor) disconnect() {
	if a.client != nil {
		_ = a.client.Close() // the server may have closed it
		a.client = nil
	}
}

func (a *actor) send(argv ...string) (ok bool) {
	if a.client == nil {
		var err error
		if a.client, err = a.server.Dial(); err != nil {
			if !a.t.Failed() {
				a.t.Error(err)
			}
			return false
		}
	}
	return a.survives(a.client.Send(argv...))
}

func (a *actor) survives(err error) bool {
	if errors.Is(err, os.ErrDeadlineExceeded) {
		a.t.Errorf("%s: the server hangs: %v", a.name, err)
	}
	if err != nil {
		a.disconnections++
		a.disconnect()
	}
	return err == nil
}

// do runs a command, and reports whether it has succeeded.
func (a *actor) do(argv ...string) (reply oracle.Reply, ok bool) {
	if !a.send(argv...) {
		return reply, false
	}
	reply, err := a.client.Read()
	switch {
	case !a.survives(err):
	case reply.IsErrorWith("OOM"), reply.IsErrorWith("already in progress"):
		a.refusals++
	case reply.IsError():
		a.t.Errorf("%s: %s", a.name, reply)
	default:
		a.replies++
		return reply, true
	}
	return reply, false
}

// writeAndRead writes one of the actor's keys, and checks another.
func (a *actor) writeAndRead(keys, maxSize int) {
	randomKey := func() string { return fmt.Sprintf("%s:%d", a.name, a.IntN(keys)) }
	key := randomKey()
	a.version++
	write := readCommand(key)
	write[0] = strings.Replace(write[0], "GET", "SET", 1)
	if _, ok := a.do(append(write, value(key, a.version, 100+a.IntN(maxSize)))...); ok {
		a.versions[key] = a.version
	}
	key = randomKey()
	if reply, ok := a.do(readCommand(key)...); ok {
		a.check(key, reply)
	}
}

func readCommand(key string) []string {
	if strings.HasPrefix(key, "doc:") {
		return []string{"HGET", key, "body"}
	}
	return []string{"GET", key}
}

// check fails the test unless the reply is whole, and at least as new as the last acknowledged write.
func (a *actor) check(key string, reply oracle.Reply) {
	if reply.Null && (a.evicts || a.versions[key] == 0) {
		return
	}
	text := string(reply.Text)
	number, _, _ := strings.Cut(text, " ")
	version, _ := strconv.Atoi(number) // 0 if the value is damaged
	if version == 0 || version < a.versions[key] || text != value(key, version, len(text)) {
		a.t.Errorf("%s is %s, want version %d", key, reply, a.versions[key])
	}
}

// value returns text of the given size that begins with the version. Odd versions compress badly.
func value(key string, version, size int) string {
	text := fmt.Appendf(nil, "%d %s ", version, key)
	if version%2 == 0 || strings.HasPrefix(key, "doc:") {
		phrase := fmt.Sprintf("order %d has been shipped to %s ", version%1000, key)
		return (string(text) + strings.Repeat(phrase, size/len(phrase)+1))[:size]
	}
	var seed [32]byte
	copy(seed[:], strconv.Itoa(int(crc32.ChecksumIEEE(text))))
	noise := make([]byte, size/2)
	_, _ = rand.NewChaCha8(seed).Read(noise) // it never fails
	return string(hex.AppendEncode(text, noise)[:size])
}
