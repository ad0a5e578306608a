package netpoll

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"strings"
	"testing"
	"time"
)

// serveTLS starts a Poll whose connections are encrypted.
func serveTLS(t testing.TB, h Handler, opts Options) (*Poll, string) {
	t.Helper()
	config := testTLS(t)
	p := start(t, 1, h, opts)
	ln, err := p.ListenSecure("tcp", "127.0.0.1:0", func(ctx context.Context, nc net.Conn, _ *Info) (net.Conn, any) {
		c := tls.Server(nc, config)
		if c.HandshakeContext(ctx) != nil {
			nc.Close()
			return nil, nil
		}
		return c, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return p, ln.Addr()
}

func dialTLS(t testing.TB, addr string, version uint16) net.Conn {
	t.Helper()
	return tls.Client(dial(t, "tcp", addr), &tls.Config{InsecureSkipVerify: true, MaxVersion: version})
}

// TestSecureEcho sends lines in records of all sizes to a handler that takes whole lines, and pauses now and then.
func TestSecureEcho(t *testing.T) {
	eachTransport(t, func(t *testing.T, opts Options) {
		lines := 0
		_, addr := serveTLS(t, &funcs{data: func(c *Conn, in []byte) int {
			end := strings.LastIndexByte(string(in), '\n') + 1
			c.Write(in[:end])
			lines++
			if lines%7 == 0 {
				c.PauseRead()
				c.Loop().Post(c.ResumeRead)
			}
			return end
		}}, opts)
		for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
			c := dialTLS(t, addr, version)
			var sent strings.Builder
			rng := rand.New(rand.NewPCG(1, uint64(version)))
			for range 300 {
				sent.WriteString(strings.Repeat("x", rng.IntN(1<<rng.IntN(17))) + "\n")
			}
			go func() {
				for all := sent.String(); all != ""; {
					n := min(len(all), 1+rng.IntN(1<<rng.IntN(18)))
					io.WriteString(c, all[:n])
					all = all[n:]
				}
			}()
			expect(t, c, sent.String())
		}
	})
}

// TestSecureTinyRecords checks that a client that sends one-byte records cannot monopolize the loop until the read
// buffer is full.
func TestSecureTinyRecords(t *testing.T) {
	eachTransport(t, func(t *testing.T, opts Options) {
		const count = 20000
		largest, total := 0, 0
		all := make(chan struct{})
		p, addr := serveTLS(t, &funcs{data: func(_ *Conn, in []byte) int {
			largest, total = max(largest, len(in)), total+len(in)
			if total == 1+count {
				close(all)
			}
			return len(in)
		}}, opts)
		c := dialTLS(t, addr, 0)
		send(t, c, "x")
		on(t, p.Loops()[0], func() { // many records arrive before the loop reads
			sent := make(chan struct{})
			go func() {
				defer close(sent)
				for range count {
					io.WriteString(c, "y")
				}
			}()
			select {
			case <-sent:
			case <-time.After(time.Second): // the socket buffer is full
			}
		})
		receive(t, all)
		if largest > 64<<10/20 { // a record is larger than 20 bytes
			t.Errorf("%d records were read in a turn", largest)
		}
	})
}

// TestSecureSlowReader checks that a slow reader gets all queued output, followed by EOF.
func TestSecureSlowReader(t *testing.T) {
	eachTransport(t, func(t *testing.T, opts Options) {
		reply := strings.Repeat("0123456789abcdef", 1<<20)
		conns := make(chan *Conn, 1)
		p, addr := serveTLS(t, &funcs{data: func(c *Conn, in []byte) int {
			c.Write([]byte(reply[:10]))
			c.End(append(c.Begin(), reply[10:]...))
			conns <- c
			return len(in)
		}}, opts)
		c := dialTLS(t, addr, 0)
		send(t, c, "?")
		conn := receive(t, conns)
		on(t, p.Loops()[0], func() {
			if conn.Unsent() < len(reply)/4 {
				t.Errorf("%d bytes are queued for a client that does not read", conn.Unsent())
			}
			conn.CloseAfterReply()
		})
		expect(t, c, reply)
		expectEOF(t, c)
	})
}

// TestSecureEnds covers a close_notify and a protocol violation by the peer.
func TestSecureEnds(t *testing.T) {
	eachTransport(t, func(t *testing.T, opts Options) {
		closed := make(chan error, 1)
		_, addr := serveTLS(t, &funcs{closed: func(_ *Conn, err error) { closed <- err }}, opts)
		c := dialTLS(t, addr, 0).(*tls.Conn)
		send(t, c, "last words")
		if err := c.CloseWrite(); err != nil {
			t.Fatal(err)
		}
		expect(t, c, "last words")
		if err := receive(t, closed); err != io.EOF {
			t.Errorf("closed by %v", err)
		}
		c = dialTLS(t, addr, 0).(*tls.Conn)
		send(t, c, "x")
		expect(t, c, "x")
		send(t, c.NetConn(), "no record at all")
		if err := receive(t, closed); err == nil || err == io.EOF {
			t.Errorf("closed by %v", err)
		}
	})
}

// TestSecureTruncatedRecord checks that a disconnect in the middle of a record is detected, although it delivers no
// data.
func TestSecureTruncatedRecord(t *testing.T) {
	eachTransport(t, func(t *testing.T, opts Options) {
		closed := make(chan error, 1)
		p, addr := serveTLS(t, &funcs{closed: func(_ *Conn, err error) { closed <- err }}, opts)
		for range 20 {
			c := dialTLS(t, addr, 0).(*tls.Conn)
			send(t, c, "x")
			expect(t, c, "x")
			on(t, p.Loops()[0], func() { // the data and the EOF both arrive before the loop reads
				send(t, c.NetConn(), "\x17\x03\x03\x00\x40a part")
				c.NetConn().Close()
			})
			if err := receive(t, closed); err == nil {
				t.Error("closed without a reason")
			}
		}
	})
}

// TestStalledHandshake checks that a client that never completes its handshake blocks neither other clients nor Stop.
func TestStalledHandshake(t *testing.T) {
	eachTransport(t, func(t *testing.T, opts Options) {
		p, addr := serveTLS(t, &funcs{}, opts)
		silent := dial(t, "tcp", addr)
		c := dialTLS(t, addr, 0)
		send(t, c, "hello")
		expect(t, c, "hello")
		p.Stop()
		if _, err := silent.Read(make([]byte, 1)); err == nil || isTimeout(err) {
			t.Errorf("the silent client's connection: %v", err)
		}
	})
}

func isTimeout(err error) bool {
	var t net.Error
	return errors.As(err, &t) && t.Timeout()
}

// TestRejectedBeforeHandshake checks that a rejected TLS client sees EOF and no plaintext message.
func TestRejectedBeforeHandshake(t *testing.T) {
	eachTransport(t, func(t *testing.T, opts Options) {
		opts.Accept = func(*Info) (bool, []byte) { return false, []byte("go away") }
		_, addr := serveTLS(t, &funcs{}, opts)
		expectEOF(t, dial(t, "tcp", addr))
	})
}
