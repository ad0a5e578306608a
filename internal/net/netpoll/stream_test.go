package netpoll

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"math/big"
	"net"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// TestAdoptTLS checks that a TLS connection shares a loop with plain connections.
func TestAdoptTLS(t *testing.T) {
	eachTransport(t, func(t *testing.T, opts Options) {
		config := testTLS(t)
		opened, closed := make(chan *Conn, 2), make(chan error, 2)
		p, addr := serve(t, 1, &funcs{
			open:   func(c *Conn) { opened <- c },
			closed: func(_ *Conn, err error) { closed <- err },
		}, opts)
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer ln.Close()
		raw := dial(t, "tcp", ln.Addr().String())
		served, err := ln.Accept()
		if err != nil {
			t.Fatal(err)
		}
		if err := p.Adopt(tls.Server(served, config), "secure"); err != nil {
			t.Fatal(err)
		}
		conn := receive(t, opened)
		if _, ok := conn.NetConn().(*tls.Conn); !ok || conn.UserData != "secure" || conn.RemoteAddr() != raw.LocalAddr().String() {
			t.Errorf("adopted as %T from %s", conn.NetConn(), conn.RemoteAddr())
		}
		secure := tls.Client(raw, &tls.Config{InsecureSkipVerify: true})
		bare := dial(t, "tcp", addr)
		msg := strings.Repeat("a secret of some length ", 20_000)
		for _, c := range []net.Conn{secure, bare} {
			go io.WriteString(c, msg)
			expect(t, c, msg)
		}
		secure.Close()
		if err := receive(t, closed); err != io.EOF {
			t.Errorf("closed by %v", err)
		}
	})
}

// testTLS returns a configuration with a new self-signed certificate.
func testTLS(t testing.TB) *tls.Config {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		t.Fatal(err)
	}
	return &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}}
}

// TestAdoptTCP checks that an outgoing connection can be used like an accepted one.
func TestAdoptTCP(t *testing.T) {
	eachTransport(t, func(t *testing.T, opts Options) {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer ln.Close()
		near, err := net.Dial("tcp", ln.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		far, err := ln.Accept()
		if err != nil {
			t.Fatal(err)
		}
		opened, closed := make(chan *Conn, 1), make(chan error, 1)
		p := start(t, 1, &funcs{open: func(c *Conn) { opened <- c }, closed: func(_ *Conn, err error) { closed <- err }}, opts)
		io.WriteString(far, "came before")
		if err := p.Adopt(near, t); err != nil {
			t.Fatal(err)
		}
		if c := receive(t, opened); c.UserData != t || c.LocalAddr() != far.RemoteAddr().String() {
			t.Errorf("adopted %v at %s", c.UserData, c.LocalAddr())
		}
		expect(t, far, "came before")
		msg := strings.Repeat("a message of some length ", 20_000)
		go io.WriteString(far, msg)
		expect(t, far, msg)
		far.Close()
		receive(t, closed)
	})
}

// TestPausedStreamIsBounded checks that a paused stream reads ahead to detect EOF, but only up to a limit.
func TestPausedStreamIsBounded(t *testing.T) {
	for _, size := range []int{1000, 4 << 20} {
		opened, closed := make(chan *Conn, 1), make(chan error, 1)
		p := start(t, 1, &funcs{
			open:   func(c *Conn) { c.PauseRead(); opened <- c },
			closed: func(_ *Conn, err error) { closed <- err },
		}, Options{})
		near, far := net.Pipe()
		if err := p.Adopt(far, nil); err != nil {
			t.Fatal(err)
		}
		conn := receive(t, opened)
		written := make(chan struct{})
		go func() {
			near.Write(make([]byte, size))
			close(written)
		}()
		if size <= pausedMax {
			receive(t, written)
			near.Close()
			if err := receive(t, closed); err != io.EOF {
				t.Errorf("closed by %v", err)
			}
			continue
		}
		until(t, conn.Loop(), "reading ends", func() bool { return conn.InputLen() >= pausedMax })
		on(t, conn.Loop(), func() {
			if n := conn.InputLen(); n >= pausedMax+streamReadMax || conn.link.(*stream).granted {
				t.Errorf("a paused connection has read %d bytes", n)
			}
		})
		near.Close()
	}
}

// failing is an acceptor that always fails.
type failing struct{ calls int }

func (f *failing) accept(*Poll) error { f.calls++; return syscall.EMFILE }
func (f *failing) close() error       { return nil }

// TestAcceptErrorsDoNotSpin checks that persistent accept errors cause only a few calls in a minute of virtual time.
func TestAcceptErrorsDoNotSpin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src := &failing{}
		reported := 0
		p := &Poll{listeners: map[*Listener]struct{}{}}
		p.opts.AcceptFailed = func(_ *Listener, err error) {
			if !errors.Is(err, syscall.EMFILE) {
				t.Errorf("reported %v", err)
			}
			reported++
		}
		ln, err := p.serve(&Listener{source: src})
		if err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Minute)
		ln.Close()
		p.done.Wait()
		if src.calls < 60 || src.calls > 80 || reported != src.calls {
			t.Errorf("%d calls in a minute, %d reported", src.calls, reported)
		}
		if len(p.listeners) != 0 {
			t.Error("a closed listener is still registered")
		}
	})
}

// adoptPipe serves one end of a pipe, which has no buffer, and returns the other end.
func adoptPipe(t *testing.T, h Handler, wrap func(net.Conn) net.Conn) net.Conn {
	client, served := net.Pipe()
	t.Cleanup(func() { client.Close() })
	client.SetDeadline(time.Now().Add(patience))
	if err := start(t, 1, h, Options{}).Adopt(wrap(served), nil); err != nil {
		t.Fatal(err)
	}
	return client
}

// With epoll, the output of earlier turns would be in the socket's buffer, which a close does not discard.
func TestCloseDeliversQueuedOutput(t *testing.T) {
	closed := make(chan bool, 1)
	client := adoptPipe(t, &funcs{
		data: func(c *Conn, in []byte) int {
			if string(in) == "close" {
				c.Close(nil)
			} else {
				c.Write(in)
				c.SendNow()
			}
			return len(in)
		},
		closed: func(*Conn, error) { closed <- true },
	}, func(nc net.Conn) net.Conn { return nc })
	for _, request := range []string{"a", "b", "close"} {
		send(t, client, request)
	}
	receive(t, closed)
	expect(t, client, "ab")
	expectEOF(t, client)
}

// unwritable is a connection whose peer has closed with input on its way.
type unwritable struct{ net.Conn }

func (unwritable) Write([]byte) (int, error) { return 0, syscall.EPIPE }

func TestInputOutlastsAWriteError(t *testing.T) {
	const requests = 1000
	received, closed := 0, make(chan int, 1)
	client := adoptPipe(t, &funcs{
		data: func(c *Conn, in []byte) int {
			received += len(in)
			c.Write(in)
			return len(in)
		},
		closed: func(*Conn, error) { closed <- received },
	}, func(nc net.Conn) net.Conn { return unwritable{nc} })
	for range requests {
		send(t, client, "x")
	}
	client.Close()
	if n := receive(t, closed); n != requests {
		t.Errorf("%d of %d requests have arrived", n, requests)
	}
}
