package stall

import (
	"fmt"
	"math/rand/v2"
	"net"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"vermilion/test/oracle"
)

// load is clients that write to a master, each key once, and what they were told.
type load struct {
	t      *testing.T
	prefix string          // of the keys
	find   func() string   // where a client that connects looks for the master
	moved  func(to string) // it is told of another one

	stop    atomic.Bool
	clients sync.WaitGroup
	next    atomic.Int64

	mu    sync.Mutex
	acked []write // since the last look
}

// write is one that was acknowledged.
type write struct {
	key       string
	connected time.Time
	at        time.Time
}

const (
	lasting = 12 // clients that keep their connection and wait for as long as it takes
	fresh   = 12 // clients that connect for each write, and again if there is no reply for a while
)

// upTo returns a random duration below limit.
func upTo(rng *rand.Rand, limit time.Duration) time.Duration {
	return time.Duration(rng.Int64N(int64(limit)))
}

// begin starts the clients, each with a random source of its own that is seeded from rng.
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

// refusal is an error by which a server says that it does not write now.
var refusal = regexp.MustCompile("^(CLUSTERDOWN|NOREPLICAS|READONLY) ")

// losses are acknowledged writes that are not there.
type losses struct {
	before  int // acknowledged before the pause: the replica never got them
	lasting int // over a connection from before
	fresh   int // over one from later
}

func (l *losses) add(more losses) {
	l.before += more.before
	l.lasting += more.lasting
	l.fresh += more.fresh
}

// lost looks for what was acknowledged until now on the present master.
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

// pause has a process stand still until f returns.
func pause(t *testing.T, pid int, f func()) (since time.Time) {
	t.Helper()
	since = time.Now()
	if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = syscall.Kill(pid, syscall.SIGCONT) }()
	f()
	return since
}

// report tells what was lost in all pauses. Over a connection from the time of a pause that is nothing.
func report(t *testing.T, pauses int, sum losses) {
	t.Logf("%d pauses; acknowledged and lost: %d writes from before, %d over connections from before, "+
		"%d over later ones", pauses, sum.before, sum.lasting, sum.fresh)
	if sum.fresh != 0 && *ofFlag == "ours" {
		t.Errorf("%d writes over new connections were lost", sum.fresh)
	}
}
