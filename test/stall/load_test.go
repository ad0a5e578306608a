package stall

import (
	"fmt"
	"math/rand/v2"
	"net"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"vermilion/test/oracle"
)

// load is a group of clients that write unique keys to a master and record the acknowledgments.
type load struct {
	t      *testing.T
	prefix string          // key prefix
	find   func() string   // returns the master's address for a new connection
	moved  func(to string) // called when a client is redirected

	stop    atomic.Bool
	clients sync.WaitGroup
	next    atomic.Int64

	mu    sync.Mutex
	acked []write // acknowledged since the last check
}

// write is an acknowledged write.
type write struct {
	key       string
	connected time.Time
	at        time.Time
}

const (
	lasting = 12 // clients that keep their connection and never time out
	fresh   = 12 // clients that connect for each write, and reconnect after a timeout
)

// upTo returns a random duration below limit.
func upTo(rng *rand.Rand, limit time.Duration) time.Duration {
	return time.Duration(rng.Int64N(int64(limit)))
}

// begin starts the clients. Each has its own random source, seeded from rng.
func (l *load) begin(rng *rand.Rand) {
	for i := range lasting + fresh {
		own := rand.New(rand.NewPCG(rng.Uint64(), 0))
		l.clients.Go(func() { l.run(own, i >= lasting) })
	}
}

// end stops the clients.
func (l *load) end() {
	l.stop.Store(true)
	l.clients.Wait()
}

func (l *load) run(rng *rand.Rand, fresh bool) {
	var c *oracle.Client
	var connected time.Time
	for !l.stop.Load() {
		if c == nil {
			connected = time.Now()
			conn, err := net.DialTimeout("tcp", l.find(), time.Second)
			if err != nil {
				l.moved("")
				time.Sleep(10 * time.Millisecond)
				continue
			}
			c = oracle.NewClient(conn)
			if fresh {
				c.Timeout = 50*time.Millisecond + upTo(rng, 300*time.Millisecond)
			}
		}
		key := l.prefix + fmt.Sprint(l.next.Add(1))
		r, err := c.Do("SET", key, "x")
		text := string(r.Text)
		switch {
		case err == nil && text == "OK":
			l.mu.Lock()
			l.acked = append(l.acked, write{key, connected, time.Now()})
			l.mu.Unlock()
		case strings.HasPrefix(text, "MOVED "):
			l.moved(text[strings.LastIndexByte(text, ' ')+1:])
			err = net.ErrClosed
		case r.IsError() && !refusal.MatchString(text):
			l.t.Errorf("SET: %s", r)
		}
		if err != nil || fresh || r.IsError() {
			c.Close()
			c = nil
		}
		time.Sleep(time.Millisecond)
	}
}

// refusal matches the errors with which a server temporarily rejects writes.
var refusal = regexp.MustCompile("^(CLUSTERDOWN|NOREPLICAS|READONLY) ")

// losses counts acknowledged writes that are missing.
type losses struct {
	before  int // acknowledged before the pause, but never replicated
	lasting int // acknowledged on a connection opened before the master resumed
	fresh   int // acknowledged on a connection opened later
}

func (l *losses) add(more losses) {
	l.before += more.before
	l.lasting += more.lasting
	l.fresh += more.fresh
}

// lost counts the writes acknowledged so far that are missing on the current master.
func (l *load) lost(c *oracle.Client, paused time.Time) (n losses) {
	l.t.Helper()
	l.mu.Lock()
	acked := l.acked
	l.acked = nil
	l.mu.Unlock()
	var out []byte
	for _, w := range acked {
		out = oracle.AppendCommand(out, "EXISTS", w.key)
	}
	if err := c.Write(out); err != nil {
		l.t.Fatal(err)
	}
	for _, w := range acked {
		r, err := c.Read()
		if err != nil || r.IsError() {
			l.t.Fatalf("EXISTS: %s, %v", r, err)
		}
		switch there, _ := r.Int(); {
		case there == 1:
		case w.at.Before(paused):
			n.before++
		case w.connected.Before(paused):
			n.lasting++
		default:
			n.fresh++
		}
	}
	return n
}

// pause suspends a process until f returns. It returns a time at which the process had just stopped.
func pause(t *testing.T, s *oracle.Server, f func()) (since time.Time) {
	t.Helper()
	defer s.Resume()
	s.Pause(t)
	since = time.Now()
	f()
	return since
}

// report logs the losses from all pauses. No write may be lost on a connection that was open during a pause.
func report(t *testing.T, pauses int, sum losses) {
	t.Logf("%d pauses; acknowledged and lost: %d writes from before, %d over connections from before, "+
		"%d over later ones", pauses, sum.before, sum.lasting, sum.fresh)
	if sum.fresh != 0 && *ofFlag == "ours" {
		t.Errorf("%d writes over new connections were lost", sum.fresh)
	}
}
