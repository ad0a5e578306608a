package netpoll

import (
	"io"
	"net"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func TestGaveUp(t *testing.T) {
	for _, c := range []struct {
		client string
		hangup Hangup
		want   bool
	}{
		{"has timed out", Hangup{Idle: time.Second, Unanswered: time.Second}, true},
		{"has timed out, and sent until then", Hangup{Unanswered: time.Second, Waited: time.Second}, true},
		{"is a script during a stall", Hangup{Waited: time.Minute}, false},
		{"is a script that was idle before", Hangup{Unanswered: time.Minute, Waited: LongStall / 2}, false},
	} {
		if got := c.hangup.GaveUp(); got != c.want {
			t.Errorf("GaveUp is %v for a client that %s", got, c.client)
		}
	}
}

// Backpressure keeps the input of a client that has hung up, but not of one that has given up.
func TestGivingUpOverridesRun(t *testing.T) {
	eachTransport(t, func(t *testing.T, opts Options) {
		paused, closed := make(chan bool, 1), make(chan bool, 1)
		_, address := serve(t, 1, &funcs{
			open: func(c *Conn) { c.DropAbandoned = true },
			data: func(c *Conn, _ []byte) int {
				c.Pause(Pause{Hangup: Run})
				c.Loop().Post(func() { paused <- true })
				return 0
			},
			closed: func(*Conn, error) { closed <- true },
		}, opts)
		client := dial(t, "tcp", address)
		send(t, client, "x")
		<-paused
		time.Sleep(LongStall + ShortestTimeout)
		client.Close()
		receive(t, closed)
	})
}

// The handler is busy with a client's first request while the client sends a second one and closes its side.
func TestHangupDuringOwnRequest(t *testing.T) {
	for _, c := range []struct {
		client                     string
		beforeRequest, beforeClose time.Duration
		want                       string
	}{
		{"gives up", 0, 2 * ShortestTimeout, "1"},
		{"is a script", 2 * LongStall, 0, "12"},
	} {
		t.Run(c.client, func(t *testing.T) {
			t.Parallel()
			busy, proceed := make(chan bool, 2), make(chan bool)
			_, address := serve(t, 1, &funcs{
				open: func(c *Conn) { c.DropAbandoned = true },
				data: func(c *Conn, in []byte) int {
					if !c.MayRun() {
						return 0
					}
					busy <- true
					<-proceed
					c.Write(in)
					return len(in)
				},
			}, Options{})
			client := dial(t, "tcp", address).(*net.TCPConn)
			send(t, client, "1")
			receive(t, busy)
			time.Sleep(c.beforeRequest)
			if c.beforeClose == 0 { // the request and the FIN share a segment, however slow this machine is
				raw, _ := client.SyscallConn()
				raw.Control(func(fd uintptr) { unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_CORK, 1) })
			}
			send(t, client, "2")
			time.Sleep(c.beforeClose)
			client.CloseWrite()
			time.Sleep(2 * ShortestTimeout)
			close(proceed)
			got, _ := io.ReadAll(client)
			if string(got) != c.want {
				t.Errorf("got the replies %q, want %q", got, c.want)
			}
		})
	}
}

func TestScriptOnUnixSocketAfterStall(t *testing.T) {
	t.Parallel()
	sent := make(chan bool)
	p := start(t, 1, &funcs{
		open: func(c *Conn) {
			<-sent
			c.DropAbandoned = true
			c.loop.lastStall = Stall{Length: LongStall, End: c.loop.poll.uptime()}
		},
		data: func(c *Conn, in []byte) int {
			if !c.MayRun() {
				return 0
			}
			c.Write(in)
			return len(in)
		},
	}, Options{})
	path := filepath.Join(t.TempDir(), "s")
	if _, err := p.ListenUnix(path, 0o700); err != nil {
		t.Fatal(err)
	}
	time.Sleep(LongStall) // a stall cannot be longer than the uptime
	client := dial(t, "unix", path).(*net.UnixConn)
	send(t, client, "1")
	client.CloseWrite()
	close(sent)
	expect(t, client, "1")
}

// A handler pauses with one rule, and later with another. The second pause must notice the hangup of the first.
func TestHangupOutlastsAPause(t *testing.T) {
	eachTransport(t, func(t *testing.T, opts Options) {
		hungUp, closed := make(chan *Conn, 1), make(chan bool, 1)
		rules := []Pause{{EnoughInput, Run}, {LeaveInput, Drop}}
		_, address := serve(t, 1, &funcs{
			data: func(c *Conn, _ []byte) int {
				c.Pause(rules[0])
				if rules = rules[1:]; len(rules) != 0 {
					c.OnHangup(func() { hungUp <- c })
				}
				return 0
			},
			closed: func(*Conn, error) { closed <- true },
		}, opts)
		client := dial(t, "tcp", address)
		send(t, client, "x")
		client.Close()
		conn := receive(t, hungUp)
		on(t, conn.Loop(), conn.ResumeRead)
		receive(t, closed)
	})
}

func TestPauseDropsAbandonedInput(t *testing.T) {
	paused, closed := make(chan bool, 1), make(chan bool, 1)
	_, address := serve(t, 1, &funcs{
		data: func(c *Conn, _ []byte) int {
			c.Pause(Pause{Hangup: RunUnlessAbandoned})
			paused <- true
			return 0
		},
		closed: func(*Conn, error) { closed <- true },
	}, Options{})
	client := dial(t, "tcp", address)
	send(t, client, "x")
	receive(t, paused)
	time.Sleep(2 * ShortestTimeout)
	client.Close()
	receive(t, closed)
}

// catchingUp is a Carrier whose link catches up, and reports a hangup, just as IsCurrent is called.
type catchingUp struct {
	pipeEnd
	conn *Carried
}

func (*catchingUp) Closed(error) {}

func (c *catchingUp) IsCurrent() bool {
	c.conn.report.Store(&Abandoned)
	return true
}

func TestHangupReportedDuringMayRun(t *testing.T) {
	mayRun := make(chan bool, 1)
	l := start(t, 1, &funcs{
		open: func(c *Conn) { c.DropAbandoned = true },
		data: func(c *Conn, _ []byte) int {
			mayRun <- c.MayRun()
			return 0
		},
	}, Options{}).Loops()[0]
	l.Post(func() {
		carrier := new(catchingUp)
		carrier.conn = l.NewCarried(Info{}, carrier)
		carrier.conn.Open(nil)
		carrier.conn.Feed([]byte("1"))
	})
	if receive(t, mayRun) {
		t.Error("the input of a client that has given up may run")
	}
}
