package simnet

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"vermilion/internal/base/network"
)

// A pair is a client on host a that is connected to a server on host b.
type pair struct {
	*Network
	t              *testing.T
	a, b           *Host
	dialer, owner  *Process
	listener       net.Listener
	client, server net.Conn
}

func withPair(t *testing.T, test func(*testing.T, *pair)) {
	synctest.Test(t, func(t *testing.T) {
		p := &pair{Network: New(1), t: t}
		p.a, p.b = p.NewHost("a"), p.NewHost("b")
		p.dialer, p.owner = p.a.NewProcess(), p.b.NewProcess()
		var err error
		if p.listener, err = p.owner.Listen(net.ListenConfig{}, "tcp", ":80"); err != nil {
			t.Fatal(err)
		}
		if p.client, err = dial(p.dialer, "b:80"); err != nil {
			t.Fatal(err)
		}
		if p.server, err = p.listener.Accept(); err != nil {
			t.Fatal(err)
		}
		test(t, p)
	})
}

func dial(from *Process, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	return from.Dial(ctx, net.Dialer{}, address)
}

func (p *pair) send(c net.Conn, text string) {
	p.t.Helper()
	if _, err := io.WriteString(c, text); err != nil {
		p.t.Fatal(err)
	}
}

// want expects that a connection receives a text, and then an error within a minute.
func (p *pair) want(c net.Conn, text string, end error) {
	p.t.Helper()
	c.SetReadDeadline(time.Now().Add(time.Minute))
	got, err := io.ReadAll(c)
	if err == nil {
		err = io.EOF
	}
	if string(got) != text || !errors.Is(err, end) {
		p.t.Errorf("got %q and %v, want %q and %v", got, err, text, end)
	}
}

func (p *pair) wantDial(from *Process, address string, want error) {
	p.t.Helper()
	if _, err := dial(from, address); !errors.Is(err, want) {
		p.t.Errorf("dial %s: got %v, want %v", address, err, want)
	}
}

var silence = os.ErrDeadlineExceeded

func TestStreamSurvivesPartitions(t *testing.T) {
	withPair(t, func(t *testing.T, p *pair) {
		data := make([]byte, 5*window)
		_, _ = rand.NewChaCha8([32]byte{}).Read(data)
		go func() {
			for rest := data; len(rest) > 0; {
				n, _ := p.client.Write(rest[:min(len(rest), 1+rand.IntN(3*maxSegment))])
				rest = rest[n:]
			}
			p.client.Close()
		}()
		go func() {
			for i := range 100 {
				p.ChangeLink(p.a, p.b, func(l *Link) { *l = Link{Blocked: i%2 == 0, Delay: rand.N(time.Millisecond)} })
				time.Sleep(DefaultDelay)
			}
		}()
		if got, err := io.ReadAll(p.server); !bytes.Equal(got, data) {
			t.Errorf("got %d other bytes, and %v", len(got), err)
		}
		time.Sleep(time.Second)
	})
}

func TestOneWayPartition(t *testing.T) {
	withPair(t, func(_ *testing.T, p *pair) {
		p.send(p.client, "on its way")
		p.ChangeLink(p.a, p.b, func(l *Link) { l.Blocked = true })
		p.send(p.server, "passes")
		p.want(p.server, "", silence)
		p.want(p.client, "passes", silence)
		p.wantDial(p.dialer, "b:80", context.DeadlineExceeded)
		p.wantDial(p.owner, "a:80", context.DeadlineExceeded)
		p.client.Close()
		p.Heal()
		p.want(p.server, "on its way", io.EOF)
	})
}

func TestFirewalls(t *testing.T) {
	withPair(t, func(_ *testing.T, p *pair) {
		p.ChangeLink(p.a, p.b, func(l *Link) { l.Refused = true })
		p.wantDial(p.dialer, "b:80", syscall.ECONNREFUSED)
		p.send(p.client, "established")
		p.want(p.server, "established", silence)

		p.ChangeLink(p.a, p.b, func(l *Link) { *l = Link{Filtered: true} })
		p.send(p.server, "reply")
		p.want(p.client, "", silence)
		p.wantDial(p.dialer, "b:80", context.DeadlineExceeded)
		p.wantDial(p.owner, "a:80", syscall.ECONNREFUSED) // it has reached the host
	})
}

func TestDelayAndBandwidth(t *testing.T) {
	withPair(t, func(t *testing.T, p *pair) {
		p.ChangeLink(p.a, p.b, func(l *Link) { *l = Link{Delay: time.Second, Bandwidth: 1000} })
		start := time.Now()
		p.send(p.client, string(make([]byte, 1000)))
		p.send(p.client, string(make([]byte, 1000)))
		_, err := io.ReadFull(p.server, make([]byte, 2000))
		if elapsed := time.Since(start).Round(time.Millisecond); err != nil || elapsed != 3*time.Second {
			t.Errorf("the data took %v: %v", elapsed, err)
		}
	})
}

func TestWriteBlocksWhileThePeerDoesNotRead(t *testing.T) {
	withPair(t, func(t *testing.T, p *pair) {
		p.client.SetWriteDeadline(time.Now().Add(time.Minute))
		if n, err := p.client.Write(make([]byte, 2*window)); n != window || !errors.Is(err, silence) {
			t.Errorf("wrote %d bytes: %v", n, err)
		}
		p.client.SetWriteDeadline(time.Time{})
		time.AfterFunc(time.Second, p.owner.End)
		if _, err := p.client.Write([]byte("more")); !errors.Is(err, syscall.EPIPE) {
			t.Errorf("got %v when the peer ended", err)
		}
	})
}

func TestReset(t *testing.T) {
	withPair(t, func(_ *testing.T, p *pair) {
		p.send(p.client, "lost")
		p.Reset(p.b, p.a)
		p.want(p.server, "", syscall.ECONNRESET)
		p.want(p.client, "", syscall.ECONNRESET)
	})
}

func TestEndedProcess(t *testing.T) {
	withPair(t, func(_ *testing.T, p *pair) {
		p.send(p.server, "last words")
		p.owner.End()
		p.want(p.client, "last words", io.EOF)
		p.wantDial(p.dialer, "b:80", syscall.ECONNREFUSED)
		p.wantDial(p.owner, "a:80", net.ErrClosed)
	})
}

func TestPowerFailure(t *testing.T) {
	withPair(t, func(_ *testing.T, p *pair) {
		p.send(p.server, "lost")
		p.b.PowerOff()
		p.owner.End()
		p.send(p.client, "anybody?")
		p.want(p.client, "", silence)
		p.wantDial(p.dialer, "b:80", context.DeadlineExceeded)
		p.b.NewProcess()
		p.want(p.client, "", syscall.ECONNRESET)
	})
}

// A server that only reads learns from a keepalive probe that the client's host has restarted.
func TestKeepAlive(t *testing.T) {
	withPair(t, func(_ *testing.T, p *pair) {
		p.a.PowerOff()
		p.dialer.End()
		p.want(p.server, "", silence)
		p.a.NewProcess()
		p.want(p.server, "", syscall.ECONNRESET)
	})
}

func TestPausedProcess(t *testing.T) {
	withPair(t, func(t *testing.T, p *pair) {
		p.owner.SetPaused(true)
		p.wantDial(p.dialer, "b:80", nil)
		p.send(p.server, "late")
		p.send(p.client, "request")
		time.Sleep(time.Second)
		p.want(p.client, "", silence)
		p.client.Close()
		time.AfterFunc(time.Second, func() { p.owner.SetPaused(false) })
		p.want(p.server, "request", io.EOF)
		state := p.server.(network.Inspector).Inspect()
		if idle := state.SinceInput - state.SinceHangup; !state.HungUp || idle.Round(time.Second) != 61*time.Second {
			t.Errorf("the state is %+v", state)
		}
	})
}

func TestNames(t *testing.T) {
	withPair(t, func(t *testing.T, p *pair) {
		var unknown *net.DNSError
		if _, err := dial(p.dialer, "service:80"); !errors.As(err, &unknown) {
			t.Errorf("got %v for an unknown name", err)
		}
		p.SetName("service", p.b)
		old := p.b.Addr().String()
		p.b.ChangeAddr()
		p.wantDial(p.dialer, "service:80", nil)
		p.wantDial(p.dialer, old+":80", context.DeadlineExceeded)
		p.wantDial(p.dialer, "localhost:80", syscall.ECONNREFUSED)
		p.wantDial(p.owner, "localhost:80", nil)
	})
}

func TestHalfClose(t *testing.T) {
	withPair(t, func(t *testing.T, p *pair) {
		p.send(p.client, "request")
		if err := p.client.(*conn).CloseWrite(); err != nil {
			t.Fatal(err)
		}
		if _, err := p.client.Write([]byte("more")); !errors.Is(err, syscall.EPIPE) {
			t.Errorf("a write after CloseWrite returned %v", err)
		}
		p.want(p.server, "request", io.EOF)
		p.send(p.server, "reply")
		p.want(p.client, "reply", silence)

		time.AfterFunc(time.Hour, func() { p.client.Close() })
		if n, err := p.server.Write(make([]byte, 2*window)); n != window || !errors.Is(err, syscall.EPIPE) {
			t.Errorf("a write that the client never reads returned %d, %v", n, err)
		}
	})
}

func TestOrderAcrossConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		process := NewOrdered().NewHost("a").NewProcess()
		defer process.End()
		listener, err := process.Listen(net.ListenConfig{}, "tcp", ":80")
		if err != nil {
			t.Fatal(err)
		}
		var clients []net.Conn
		arrivals := make(chan int)
		for i := range 20 {
			client, err := dial(process, "a:80")
			if err != nil {
				t.Fatal(err)
			}
			clients = append(clients, client)
			server, err := listener.Accept()
			if err != nil {
				t.Fatal(err)
			}
			go func() {
				if _, err := server.Read(make([]byte, 1)); err != nil {
					t.Error(err)
				}
				arrivals <- i
			}()
		}
		order := rand.Perm(len(clients))
		for _, i := range order {
			if _, err := io.WriteString(clients[i], "x"); err != nil {
				t.Fatal(err)
			}
		}
		for _, want := range order {
			if got := <-arrivals; got != want {
				t.Errorf("the write to connection %d arrived in place of that to %d", got, want)
			}
		}
	})
}
