package netpoll

import (
	"encoding/binary"
	"io"
	"net"
	"runtime"
	"testing"
	"time"

	"vermilion/internal/testutil/testclock"
)

// patience is the timeout for failing tests. Passing tests never come close to it.
const patience = time.Minute

// funcs is a Handler made of optional callbacks. If data is nil, it echoes.
type funcs struct {
	open   func(c *Conn)
	data   func(c *Conn, in []byte) int
	closed func(c *Conn, err error)
	flush  func(l *Loop)
	tick   func(l *Loop, now time.Time)
	rests  bool
}

func (f *funcs) Open(c *Conn) {
	if f.open != nil {
		f.open(c)
	}
}

func (f *funcs) Data(c *Conn, in []byte) int {
	if f.data != nil {
		return f.data(c, in)
	}
	c.Write(in)
	return len(in)
}

func (f *funcs) Closed(c *Conn, err error) {
	if f.closed != nil {
		f.closed(c, err)
	}
}

func (f *funcs) Flush(l *Loop) {
	if f.flush != nil {
		f.flush(l)
	}
}

func (f *funcs) Tick(l *Loop, now time.Time) (mayRest bool) {
	if f.tick != nil {
		f.tick(l, now)
	}
	return f.rests
}

// eachTransport runs the test on every transport of this system.
func eachTransport(t *testing.T, test func(t *testing.T, opts Options)) {
	if runtime.GOOS == "linux" {
		t.Run("epoll", func(t *testing.T) { test(t, Options{}) })
	}
	t.Run("portable", func(t *testing.T) { test(t, Options{Portable: true}) })
}

func start(t testing.TB, n int, h Handler, opts Options) *Poll {
	t.Helper()
	testclock.Real(t)
	p, err := New(n, h, opts)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Stop)
	return p
}

// serve starts a Poll with a listener on a port of the loopback interface.
func serve(t testing.TB, n int, h Handler, opts Options) (*Poll, string) {
	t.Helper()
	p := start(t, n, h, opts)
	ln, err := p.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return p, ln.Addr()
}

func dial(t testing.TB, network, addr string) net.Conn {
	t.Helper()
	c, err := net.DialTimeout(network, addr, patience)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	c.SetDeadline(time.Now().Add(patience))
	return c
}

func send(t testing.TB, c net.Conn, s string) {
	t.Helper()
	if _, err := io.WriteString(c, s); err != nil {
		t.Fatal(err)
	}
}

func expect(t testing.TB, c net.Conn, want string) {
	t.Helper()
	got := make([]byte, len(want))
	if n, err := io.ReadFull(c, got); err != nil || string(got) != want {
		t.Fatalf("received %q (%v), want %q", got[:n], err, want)
	}
}

func expectEOF(t testing.TB, c net.Conn) {
	t.Helper()
	var b [1]byte
	if n, err := c.Read(b[:]); n != 0 || err != io.EOF {
		t.Fatalf("read %d bytes, error %v; want the end of the stream", n, err)
	}
}

// receive waits for a value.
func receive[T any](t testing.TB, ch <-chan T) T {
	t.Helper()
	select {
	case v := <-ch:
		return v
	case <-time.After(patience):
		t.Fatal("nothing was received")
		panic("unreachable")
	}
}

// on runs f on the loop's goroutine and waits for it.
func on(t testing.TB, l *Loop, f func()) {
	t.Helper()
	done := make(chan struct{})
	if !l.Post(func() { f(); close(done) }) {
		t.Fatal("the loop has ended")
	}
	receive(t, done)
}

// until polls cond on the loop's goroutine until it is true.
func until(t testing.TB, l *Loop, what string, cond func() bool) {
	t.Helper()
	deadline := time.Now().Add(patience)
	for ok := false; !ok; {
		if time.Now().After(deadline) {
			t.Fatalf("timed out waiting for: %s", what)
		}
		on(t, l, func() { ok = cond() })
		runtime.Gosched()
	}
}

// echoFrames consumes frames of a length (4 bytes) and a body, and echoes them.
func echoFrames(c *Conn, in []byte) int {
	out := c.Begin()
	done := 0
	for {
		rest := in[done:]
		if len(rest) < 4 {
			break
		}
		n := 4 + int(binary.LittleEndian.Uint32(rest))
		if len(rest) < n {
			c.Want(n)
			break
		}
		out = append(out, rest[:n]...)
		done += n
	}
	c.End(out)
	return done
}
