package integration_test

import (
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"vermilion/internal/keyspace"
	"vermilion/internal/server"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/oracletest"
	"vermilion/internal/testutil/testclock"
)

// statRows are the commands whose statistics are compared at the end of a scenario.
var statRows = []string{"blpop", "brpop", "blmove", "brpoplpush", "blmpop", "bzpopmin", "bzpopmax", "bzmpop", "rpush", "lmove",
	"xreadgroup", "wait", "shutdown", "client|unblock", "replicaof"}

// TestBlockedScenesAgainstRedis runs the scenarios in testdata/blocked.txt against Redis and this server, and compares
// the replies, the propagated commands, the keyspace events and the statistics.
func TestBlockedScenesAgainstRedis(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	scenes, err := os.ReadFile("testdata/blocked.txt")
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range strings.Split(string(scenes), "\n= ")[1:] {
		name, script, _ := strings.Cut(text, "\n")
		t.Run(strings.ReplaceAll(name, " ", "-"), func(t *testing.T) {
			want := playToRedis(t, script)
			if diff := cmp.Diff(want, playToUs(t, script)); diff != "" {
				t.Errorf("output differs from Redis (-):\n%s", diff)
			}
		})
	}
}

// playToRedis runs a scenario against Redis. It avoids appendfsync everysec, which delays AOF writes during an fsync.
func playToRedis(t *testing.T, script string) []string {
	oracle := oracletest.Start(t, "--appendonly", "yes", "--appendfsync", "no", "--enable-debug-command", "yes",
		"--notify-keyspace-events", "AKE")
	st := newScenario(t, func() *servertest.Client { return servertest.DialOracle(t, oracle) })
	lines := st.play(script)
	return append(append(lines, "log:"), readAOF(t, oracle.Do("CONFIG", "GET", "dir").Elems[1].Text)...)
}

// playToUs runs a scenario against this server, with the clients spread over its loops.
func playToUs(t *testing.T, script string) []string {
	var mu sync.Mutex
	var log []string
	ts := servertest.Start(t, 3, func(s *server.Server) {
		s.Cfg.Journal = false // it would replace the hook
		s.Space.Hooks.Log = func(_ *keyspace.Worker, db int, argv ...[]byte) {
			mu.Lock()
			defer mu.Unlock()
			log = append(log, logLine(db, argv))
		}
	})
	defer ts.Stop()
	ts.Dial().Want("config set notify-keyspace-events AKE", "OK")
	st := newScenario(t, ts.Dial)
	lines := st.play(script)
	mu.Lock()
	defer mu.Unlock()
	return append(append(lines, "log:"), log...)
}

// scenario is a scenario that is running against one server.
type scenario struct {
	t       *testing.T
	dial    func() *servertest.Client
	admin   *servertest.Client
	events  *servertest.Client
	clients map[string]*scenarioClient
}

type scenarioClient struct {
	*servertest.Client
	id string
}

func newScenario(t *testing.T, dial func() *servertest.Client) *scenario {
	st := &scenario{t: t, dial: dial, admin: dial(), events: dial(), clients: map[string]*scenarioClient{}}
	st.events.Line("psubscribe __key*__:*")
	return st
}

func (st *scenario) actor(name string) *scenarioClient {
	a := st.clients[name]
	if a == nil {
		a = &scenarioClient{Client: st.dial()}
		a.id = strconv.FormatInt(a.Line("client id").Int, 10)
		st.clients[name] = a
	}
	return a
}

// until repeats a check until ok returns true.
func (st *scenario) until(line string, ok func() bool) {
	st.t.Helper()
	for end := time.Now().Add(servertest.Timeout); !ok(); {
		if time.Now().After(end) {
			st.t.Fatalf("timed out waiting for: %s", line)
		}
	}
}

// blocked reports whether the client is blocked, and whether it is still connected.
func (st *scenario) blocked(a *scenarioClient) (blocked, there bool) {
	list := st.admin.Do("client", "list", "id", a.id).Str
	_, flags, there := strings.Cut(list, " flags=")
	flags, _, _ = strings.Cut(flags, " ")
	return strings.Contains(flags, "b"), there
}

// play runs a scenario and returns all observations.
func (st *scenario) play(script string) (lines []string) {
	st.t.Helper()
	for _, name := range []string{"A", "B", "C", "D", "E", "F"} {
		st.actor(name) // connect in this order, to spread the clients over the loops
	}
	for line := range strings.Lines(strings.TrimSpace(script)) {
		line = strings.TrimSpace(line)
		lines = append(lines, line)
		if seen := st.step(line); seen != "" {
			lines = append(lines, "  "+seen)
		}
	}
	lines = append(lines, "events:")
	st.admin.Line("publish __key__:end end")
	for {
		v := st.events.Receive()
		if v.Elems[2].Str == "__key__:end" {
			break
		}
		lines = append(lines, v.Elems[2].Str+" "+v.Elems[3].Str)
	}
	lines = append(lines, "statistics:")
	for _, row := range statRows {
		lines = append(lines, row+" "+callsOf(st.admin.InfoField("cmdstat_"+row)))
	}
	for _, field := range []string{"total_error_replies", "blocked_clients", "clients_in_timeout_table", "errorstat_UNBLOCKED", "errorstat_ERR"} {
		lines = append(lines, field+" "+st.admin.InfoField(field))
	}
	return lines
}

// callsOf removes the times from a line of INFO commandstats.
func callsOf(stat string) string {
	var kept []string
	for field := range strings.SplitSeq(stat, ",") {
		if !strings.HasPrefix(field, "usec") && !strings.HasPrefix(field, "slowlog_") {
			kept = append(kept, field)
		}
	}
	return strings.Join(kept, " ")
}

func (st *scenario) step(line string) string {
	st.t.Helper()
	name, rest, _ := strings.Cut(line, " ")
	a := st.actor(name)
	for other, b := range st.clients {
		rest = strings.ReplaceAll(rest, "{"+other+"}", b.id)
	}
	sign, command, _ := strings.Cut(rest, " ")
	if err := a.Conn.SetDeadline(time.Now().Add(servertest.Timeout)); err != nil {
		st.t.Fatal(err)
	}
	switch sign {
	case "<":
		v, err := a.Reader.Read()
		if err != nil {
			st.t.Fatalf("%s: %v", line, err)
		}
		return v.String()
	case "?":
		if blocked, _ := st.blocked(a); !blocked {
			st.t.Errorf("%s: %s is not blocked", line, name)
		}
		return ""
	case "x":
		a.Conn.Close()
		st.until(line, func() bool { _, there := st.blocked(a); return !there })
		return ""
	case "gone":
		if !a.Closed() {
			st.t.Errorf("%s: %s is still connected", line, name)
		}
		return ""
	case "+":
		a.Send(servertest.Words(command)...)
		return ""
	case ">":
		a.Send(servertest.Words(command)...)
		st.until(line, func() bool { blocked, _ := st.blocked(a); return blocked })
		return ""
	case "~":
		words := servertest.Words(command)
		a.Send(words...)
		st.until(line, func() bool {
			return strings.Contains(st.admin.Do("client", "list", "id", a.id).Str, " cmd="+words[0]+" ")
		})
		return ""
	case "hello3":
		a.Line("hello 3")
		return ""
	case "follows":
		a.Line("psync ? -1") // the reply has a random ID
		return ""
	case "info-field":
		return st.admin.InfoField(command)
	}
	return a.Line(rest).String()
}

// A key that a transaction pushes to, and that expires before the transaction ends, serves no waiter. This cannot be a
// scenario, because the propagated commands contain the expiry time.
func TestExpiredMeanwhileIsNotServed(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		st := newScenario(t, servertest.Start(t, 2).Dial)
		st.play(`
A > blpop a 0
F multi
F rpush a 1
F pexpire a 1
F debug sleep 0.05
F exec
A ?
F rpush a 2`)
		if got := st.step("A <"); !strings.Contains(got, "2") {
			t.Errorf("A got %s", got)
		}
	})
}

// TestTimeoutIsNeverEarly checks that a blocking command waits for at least its timeout, to the millisecond.
func TestTimeoutIsNeverEarly(t *testing.T) {
	testclock.Real(t) // the loops' clocks use the cycle counter only in real time
	ts := servertest.Start(t, 2)
	var clients sync.WaitGroup
	for i := range 8 {
		c := ts.Dial()
		clients.Go(func() {
			for n := range 25 {
				ms := 1 + (n*7+i)%20
				began := time.Now()
				v := c.Do("blpop", fmt.Sprint("nosuch", i), strconv.FormatFloat(float64(ms)/1000, 'f', -1, 64))
				if took := time.Since(began); took < time.Duration(ms)*time.Millisecond || !v.Null {
					t.Errorf("a timeout of %d ms fired after %v: %s", ms, took, v)
				}
			}
		})
	}
	clients.Wait()
}

// TestServingLosesNoElement checks that every element is either delivered or stays in the list, while clients
// disconnect and are unblocked.
func TestServingLosesNoElement(t *testing.T) {
	testclock.Real(t) // its clients must run in parallel
	ts := servertest.Start(t, 4)
	const pushed = 2000
	var got sync.Map
	var clients sync.WaitGroup
	done := make(chan struct{})
	take := func(c *servertest.Client) bool {
		v := c.Do("blpop", "queue", "other", "0.005")
		if !v.Null {
			if _, twice := got.LoadOrStore(v.Elems[1].Str, true); twice {
				t.Errorf("%s was received twice", v.Elems[1].Str)
			}
		}
		return !v.Null
	}
	for range 6 {
		c := ts.Dial()
		clients.Go(func() {
			for {
				if !take(c) {
					select {
					case <-done:
						return
					default:
					}
				}
			}
		})
	}
	idle := ts.Dial() // for clients that block on the same keys and are unblocked
	idleID := strconv.FormatInt(idle.Line("client id").Int, 10)
	clients.Go(func() {
		for {
			select {
			case <-done:
				return
			default:
				idle.Do("blpop", "never", "0.05")
			}
		}
	})
	pusher, admin := ts.Dial(), ts.Dial()
	for i := range pushed {
		pusher.Do("rpush", []string{"queue", "other"}[i%2], strconv.Itoa(i))
		if i%10 == 0 {
			admin.Do("client", "unblock", idleID)
		}
	}
	pusher.Await("all elements taken", func() bool { return pusher.Do("exists", "queue", "other").Int == 0 })
	close(done)
	clients.Wait()
	n := 0
	got.Range(func(any, any) bool { n++; return true })
	if n != pushed {
		t.Errorf("%d of %d elements arrived", n, pushed)
	}
	admin.AwaitField("blocked_clients", "0")
	admin.AwaitField("clients_in_timeout_table", "0")
}

// TestServedClientMayHalfClose ends the input of a client whose reply is still on its way from another loop.
func TestServedClientMayHalfClose(t *testing.T) {
	testclock.Real(t) // it needs real sockets
	ts := servertest.Start(t, 2)
	loopOf := func(c *servertest.Client) string {
		return servertest.ClientFields(c.Line("CLIENT INFO").Str)["io-thread"]
	}
	waiter, pusher := ts.Dial(), ts.Dial()
	loop := loopOf(waiter)
	for loopOf(pusher) == loop {
		pusher = ts.Dial()
	}
	waiter.Send("BRPOP", "queue", "0")
	pusher.AwaitField("blocked_clients", "1")

	index, _ := strconv.Atoi(loop)
	stalled, resume := make(chan struct{}), make(chan struct{})
	ts.Loops[index].Post(func() {
		close(stalled)
		<-resume
	})
	<-stalled
	pusher.Want("LPUSH queue job", "1")
	_ = waiter.Conn.(*net.UnixConn).CloseWrite()
	close(resume)
	if got := servertest.Flat(waiter.Receive()); got != "*[$queue $job ]" {
		t.Errorf("got %s, want the element", got)
	}
}
