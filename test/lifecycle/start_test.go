package lifecycle

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"vermilion/internal/testutil/campaign"
	"vermilion/internal/testutil/oracletest"
)

// startupEvent is an action on a server that has just been started. The action reports whether it terminates the
// process.
type startupEvent struct {
	name string
	do   func(s *subject) (ends bool)
}

// earliest and latest bound the delay before an event. At earliest, the process exists but is not listening yet. At
// latest, it has loaded all data.
const earliest, latest = 0, 60 * time.Millisecond

var startupEvents = []startupEvent{
	{"SIGTERM", signal(syscall.SIGTERM)},
	{"SIGINT", signal(syscall.SIGINT)},
	{"SHUTDOWN", shutdown("SHUTDOWN")},
	{"SHUTDOWN SAVE", shutdown("SHUTDOWN", "SAVE")},
	{"SAVE", runCommand("SAVE")},
	{"BGSAVE", runCommand("BGSAVE")},
	{"BGREWRITEAOF", runCommand("BGREWRITEAOF")},
	{"DEBUG RELOAD", runCommand("DEBUG", "RELOAD")},
	{"SET of a key on disk", runCommand("SET", keyName(7), keyValue(7))},
	{"INCR by six clients", increment},
	{"GET", get},
	{"PING", ping},
	{"PSYNC", func(s *subject) bool { // a reconnecting replica, which disconnects after the first reply
		c := s.client()
		defer c.Close()
		if c.Send("PSYNC", "?", "-1") == nil {
			_, _ = c.Conn.Read(make([]byte, 100))
		}
		return false
	}},
	{"REPLICAOF NO ONE", func(s *subject) bool {
		if s.cluster { // a cluster node needs a different command to modify its file
			return runCommand("CLUSTER", "SAVECONFIG")(s)
		}
		return runCommand("REPLICAOF", "NO", "ONE")(s)
	}},
}

func signal(sig syscall.Signal) func(*subject) bool {
	return func(s *subject) bool {
		s.client().Close() // wait for the listener; an earlier signal would kill any process
		_ = syscall.Kill(s.srv.PID(), sig)
		return true
	}
}

// shutdown returns an action that repeats the command until the server exits. The server refuses to shut down while it
// writes its initial AOF, as a replica does after a full sync.
func shutdown(argv ...string) func(*subject) bool {
	return func(s *subject) bool {
		c := s.client()
		defer c.Close()
		for limit := time.Now().Add(time.Minute); ; time.Sleep(time.Millisecond) {
			r, err := c.Do(argv...)
			if err != nil {
				return true
			}
			if string(r.Text) != "ERR Errors trying to SHUTDOWN. Check logs." || time.Now().After(limit) {
				s.t.Fatalf("%s: %s; the log:\n%s", argv, r, s.srv.Log.Tail())
			}
		}
	}
}

// runCommand returns an action that sends a command, which must succeed or be rejected because the server is loading.
func runCommand(argv ...string) func(*subject) bool {
	return func(s *subject) bool {
		c := s.client()
		defer c.Close()
		s.ask(c, argv...)
		return false
	}
}

func get(s *subject) bool {
	c := s.client()
	defer c.Close()
	for range 10 {
		if r := s.ask(c, "GET", keyName(7)); string(r.Text) != keyValue(7) && !refused(r) {
			s.t.Fatalf("GET %s: %s; the log:\n%s", keyName(7), r, s.srv.Log)
		}
	}
	return false
}

// ping acts as a readiness probe: clients connect once the reply is PONG.
func ping(s *subject) bool {
	c := s.client()
	defer c.Close()
	for {
		if r := s.ask(c, "PING"); string(r.Text) == "PONG" {
			s.verifyBy(c)
			return false
		}
	}
}

// increment simulates six clients that reconnect after a restart and resume writing.
func increment(s *subject) bool {
	var clients sync.WaitGroup
	var acked atomic.Int64
	for range 6 {
		c := s.client()
		clients.Go(func() {
			defer c.Close()
			for range 20 {
				r, err := c.Do("INCR", counter)
				if err != nil || (r.IsError() && !refused(r)) {
					s.t.Errorf("INCR: %s, %v", r, err)
				} else if !r.IsError() {
					acked.Add(1)
				}
			}
		})
	}
	clients.Wait()
	s.acked += acked.Load()
	s.sent += acked.Load()
	return false
}

// TestStarts applies events to servers that have just been started.
func TestStarts(t *testing.T) {
	type variant struct {
		name string
		args []string
	}
	roles := []string{"master", "replica", "node of a cluster"}
	var variants []variant
	for _, persistence := range []variant{{"RDB", []string{"--save", "3600 1"}}, {"AOF", []string{"--appendonly", "yes", "--appendfsync", "always"}}} {
		for _, loops := range []string{"1", "2"} {
			variants = append(variants, variant{persistence.name + ", loops " + loops, append(slices.Clip(persistence.args), "--io-threads", loops)})
		}
	}
	sizes := []int{1000, 50_000}
	each := max(1, campaign.Size(t, 600)/(len(roles)*len(variants)*len(sizes)))
	for _, role := range roles {
		for _, v := range variants {
			for _, keys := range sizes {
				t.Run(fmt.Sprintf("%s, %s, %d keys", role, v.name, keys), func(t *testing.T) {
					t.Parallel()
					repeatStarts(t, role, &subject{t: t, dir: t.TempDir(), args: v.args, keys: keys}, each)
				})
			}
		}
	}
}

// repeatStarts starts a server the given number of times and applies an event each time.
func repeatStarts(t *testing.T, role string, s *subject, times int) {
	switch role {
	case "replica":
		master := &subject{t: t, dir: t.TempDir(), keys: s.keys, tcp: true, args: []string{"--repl-diskless-sync-delay", "0"}}
		master.fill()
		defer master.end(syscall.SIGTERM)
		s.fill()
		s.args = append(slices.Clip(s.args), "--replicaof", master.srv.HostPort())
	case "node of a cluster":
		s.cluster = true
		bus, err := oracletest.FreePort()
		if err != nil {
			t.Fatal(err)
		}
		s.args = append(slices.Clip(s.args), "--cluster-enabled", "yes", "--cluster-port", fmt.Sprint(bus),
			"--cluster-allow-reads-when-down", "yes") // a restarted node rejects writes for two seconds
		s.fill([]string{"CLUSTER", "ADDSLOTSRANGE", "0", "16383"})
	default:
		s.fill()
	}
	s.end(syscall.SIGTERM)
	rng := rand.New(rand.NewPCG(campaign.Seed(t), uint64(len(t.Name()))))
	for i := range times {
		touch := startupEvents[(i+rng.IntN(2))%len(startupEvents)]
		delay := earliest + time.Duration(rng.Int64N(int64(latest)))
		s.begin()
		time.Sleep(delay)
		if !touch.do(s) {
			if err := s.srv.AwaitReady(); err != nil {
				t.Fatalf("start %d, %s after %v: %v", i, touch.name, delay, err)
			}
			s.verify()
			_ = syscall.Kill(s.srv.PID(), syscall.SIGTERM) // if the server has already exited, its exit code shows why
		}
		if code := s.ended(); code != 0 || t.Failed() {
			t.Fatalf("start %d, %s after %v: exit code %d; the log:\n%s", i, touch.name, delay, code, s.srv.Log)
		}
	}
	s.start()
	s.verify()
	s.end(syscall.SIGTERM)
}
