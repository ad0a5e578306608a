package netpoll

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

// frames returns a stream of frames of random sizes, most small, few large.
func frames(rng *rand.Rand, total, largest int) []byte {
	var b []byte
	for len(b) < total {
		n := rng.IntN(100)
		if rng.IntN(20) == 0 {
			n = rng.IntN(largest)
		}
		b = binary.LittleEndian.AppendUint32(b, uint32(n))
		for range n {
			b = append(b, byte(rng.Uint32()))
		}
	}
	return b
}

// writePieces sends stream in random pieces.
func writePieces(c net.Conn, rng *rand.Rand, stream []byte) error {
	for len(stream) > 0 {
		n := min(len(stream), 1+rng.IntN(20_000))
		if rng.IntN(4) == 0 {
			n = min(len(stream), 1+rng.IntN(5))
		}
		if _, err := c.Write(stream[:n]); err != nil {
			return err
		}
		stream = stream[n:]
	}
	return nil
}

// TestEchoPipelines checks that a pipeline is echoed byte for byte, however it is fragmented.
func TestEchoPipelines(t *testing.T) {
	eachTransport(t, func(t *testing.T, opts Options) {
		p, addr := serve(t, 2, &funcs{data: echoFrames}, opts)
		var clients sync.WaitGroup
		for i := range 8 {
			c := dial(t, "tcp", addr)
			clients.Go(func() {
				rng := rand.New(rand.NewPCG(uint64(i), 1))
				stream := frames(rng, 1<<20, 300_000)
				sent := make(chan error, 1)
				go func() { sent <- writePieces(c, rng, stream) }()
				got := make([]byte, len(stream))
				_, err := io.ReadFull(c, got)
				if err := errors.Join(err, <-sent); err != nil {
					t.Errorf("client %d: %v", i, err)
				}
				if !bytes.Equal(got, stream) {
					t.Errorf("client %d: the echo differs", i)
				}
			})
		}
		clients.Wait()
		for _, l := range p.Loops() {
			// The client may receive the last bytes before the writer goroutine has counted them.
			until(t, l, "idle connections keep nothing", func() bool {
				empty := true
				l.Conns(func(c *Conn) bool {
					empty = c.InputCap() == 0 && c.Unsent() == 0 && c.backlog.list == nil
					return empty
				})
				return empty
			})
		}
	})
}

// TestWantSizesBufferOnce checks that the private buffer is allocated once, at the size passed to Want.
func TestWantSizesBufferOnce(t *testing.T) {
	eachTransport(t, func(t *testing.T, opts Options) {
		const size = 8 << 20
		caps := map[int]bool{}
		h := &funcs{data: func(c *Conn, in []byte) int {
			n := echoFrames(c, in)
			if c.InputCap() > 0 {
				caps[c.InputCap()] = true
			}
			return n
		}}
		p, addr := serve(t, 1, h, opts)
		c := dial(t, "tcp", addr)
		frame := binary.LittleEndian.AppendUint32(nil, size)
		frame = append(frame, bytes.Repeat([]byte("0123456789abcdef"), size/16)...)
		go c.Write(frame)
		expect(t, c, string(frame))
		on(t, p.Loops()[0], func() {
			delete(caps, blockSize) // the first fragment may be shorter than the length prefix
			if len(caps) != 1 || !caps[size+4] {
				t.Errorf("sizes of the input buffer: %v, want only %d", caps, size+4)
			}
		})
	})
}

// TestWhenSent checks that a reply streamed with WhenSent keeps only one piece in memory.
func TestWhenSent(t *testing.T) {
	eachTransport(t, func(t *testing.T, opts Options) {
		chunk := bytes.Repeat([]byte("0123456789abcdef"), 10_000)
		const parts = 40
		largest := 0
		h := &funcs{data: func(c *Conn, in []byte) int {
			left := parts
			var next func()
			next = func() {
				if left == 0 {
					c.CloseAfterReply()
					return
				}
				left--
				c.Write(chunk)
				largest = max(largest, c.Unsent())
				c.WhenSent(next)
			}
			c.WhenSent(next)
			return len(in)
		}}
		p, addr := serve(t, 1, h, opts)
		c := dial(t, "tcp", addr)
		send(t, c, "x")
		expect(t, c, string(bytes.Repeat(chunk, parts)))
		expectEOF(t, c)
		on(t, p.Loops()[0], func() {
			if largest != len(chunk) {
				t.Errorf("up to %d bytes were kept, a part has %d", largest, len(chunk))
			}
		})
	})
}

// TestSlowReader checks that output is queued for a client that does not read, and freed once it has read everything.
func TestSlowReader(t *testing.T) {
	eachTransport(t, func(t *testing.T, opts Options) {
		reply := bytes.Repeat([]byte("abcdefghijklmnopqrstuvwxyz"), 20_000)
		const replies = 60
		opened := make(chan *Conn, 1)
		h := &funcs{
			open: func(c *Conn) { opened <- c },
			data: func(c *Conn, in []byte) int {
				for range in {
					c.Write(reply)
				}
				return len(in)
			},
		}
		_, addr := serve(t, 1, h, opts)
		c := dial(t, "tcp", addr)
		conn := receive(t, opened)
		for range replies {
			send(t, c, "x")
		}
		until(t, conn.Loop(), "output waits", func() bool { return conn.Unsent() > replies*len(reply)/4 })
		for range replies {
			expect(t, c, string(reply))
		}
		until(t, conn.Loop(), "nothing waits", func() bool { return conn.Unsent() == 0 })
		on(t, conn.Loop(), func() {
			if conn.backlog.list != nil {
				t.Error("chunks are kept")
			}
		})
	})
}

func TestHalfClose(t *testing.T) {
	eachTransport(t, func(t *testing.T, opts Options) {
		closed := make(chan error, 1)
		_, addr := serve(t, 1, &funcs{closed: func(_ *Conn, err error) { closed <- err }}, opts)
		c := dial(t, "tcp", addr)
		send(t, c, "last words")
		expect(t, c, "last words")
		c.(*net.TCPConn).CloseWrite()
		if err := receive(t, closed); err != io.EOF {
			t.Errorf("closed by %v, want EOF", err)
		}
		expectEOF(t, c)
	})
}

// TestReset checks that a reset closes both active and paused connections.
func TestReset(t *testing.T) {
	eachTransport(t, func(t *testing.T, opts Options) {
		for _, paused := range []bool{false, true} {
			opened, closed := make(chan *Conn, 1), make(chan error, 1)
			h := &funcs{
				open: func(c *Conn) {
					if paused {
						c.PauseRead()
					}
					opened <- c
				},
				closed: func(_ *Conn, err error) { closed <- err },
			}
			_, addr := serve(t, 1, h, opts)
			c := dial(t, "tcp", addr)
			conn := receive(t, opened)
			c.(*net.TCPConn).SetLinger(0)
			c.Close()
			if err := receive(t, closed); !errors.Is(err, syscall.ECONNRESET) && err != io.EOF {
				t.Errorf("paused %v: closed by %v", paused, err)
			}
			on(t, conn.Loop(), func() { // a closed connection is safe to use
				conn.Write([]byte("too late"))
				conn.PauseRead()
				conn.ResumeRead()
				conn.CloseAfterReply()
				conn.Close(nil)
				if conn.Unsent() != 0 {
					t.Error("output of a dead connection is kept")
				}
			})
		}
	})
}

func TestPauseAndResume(t *testing.T) {
	eachTransport(t, func(t *testing.T, opts Options) {
		opened := make(chan *Conn, 1)
		delivered := make(chan string, 10)
		closed := make(chan error, 1)
		h := &funcs{
			open: func(c *Conn) { opened <- c },
			data: func(c *Conn, in []byte) int { // takes one byte, then blocks
				delivered <- string(in)
				c.PauseRead()
				return 1
			},
			closed: func(_ *Conn, err error) { closed <- err },
		}
		_, addr := serve(t, 1, h, opts)
		c := dial(t, "tcp", addr)
		conn := receive(t, opened)
		send(t, c, "abc")
		got := receive(t, delivered)
		for want := "bc"; want != ""; want = want[1:] {
			// ResumeRead, and only ResumeRead, delivers the rest again without new input.
			on(t, conn.Loop(), func() {
				if len(delivered) > 0 || !conn.Paused() || (len(got) == 3 && conn.InputLen() != len(want)) {
					t.Errorf("while paused: %d calls of Data, %d bytes buffered", len(delivered), conn.InputLen())
				}
				conn.ResumeRead()
			})
			got = receive(t, delivered)
			if got != want {
				t.Fatalf("offered %q, want %q", got, want)
			}
		}
		send(t, c, "d")
		on(t, conn.Loop(), conn.ResumeRead)
		got = receive(t, delivered)
		if got != "d" {
			t.Fatalf("offered %q, want what came during the pause", got)
		}
		send(t, c, "never read")
		c.Close()
		if err := receive(t, closed); err != io.EOF && !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("hang-up during a pause: %v", err)
		}
	})
}

// TestRunAfterHangup checks that input from a peer that has hung up is delivered after the pause, before the connection
// closes.
func TestRunAfterHangup(t *testing.T) {
	eachTransport(t, func(t *testing.T, opts Options) {
		paused, delivered, closed := make(chan *Conn, 1), make(chan string, 10), make(chan error, 1)
		h := &funcs{
			data: func(c *Conn, in []byte) int {
				if string(in) == "abc" {
					c.Pause(Pause{Hangup: Run})
					paused <- c
					return 1
				}
				delivered <- string(in)
				return len(in)
			},
			closed: func(_ *Conn, err error) { closed <- err },
		}
		_, addr := serve(t, 1, h, opts)
		c := dial(t, "tcp", addr)
		send(t, c, "abc")
		conn := receive(t, paused)
		c.Close()
		time.Sleep(10 * time.Millisecond) // usually lets the loop see the hangup
		on(t, conn.Loop(), func() {
			if len(closed) != 0 {
				t.Error("the connection ended during the pause")
			}
			conn.ResumeRead()
		})
		if got := receive(t, delivered); got != "bc" {
			t.Errorf("Data got %q", got)
		}
		if err := receive(t, closed); err != io.EOF {
			t.Errorf("closed by %v, want EOF", err)
		}
	})
}

// TestOnHangup checks that a hangup is reported during a pause that ignores it.
func TestOnHangup(t *testing.T) {
	eachTransport(t, func(t *testing.T, opts Options) {
		paused, isOpen := make(chan bool, 1), make(chan bool, 1)
		_, addr := serve(t, 1, &funcs{data: func(c *Conn, _ []byte) int {
			c.Pause(Pause{Hangup: Run})
			c.OnHangup(func() { isOpen <- !c.Closing() })
			paused <- true
			return 0
		}}, opts)
		c := dial(t, "tcp", addr)
		send(t, c, "x")
		receive(t, paused)
		c.Close()
		if !receive(t, isOpen) {
			t.Error("the connection ended during the pause")
		}
	})
}

// TestResumeFromData checks that a handler that consumes one byte per call and resumes itself gets all input without
// starving other connections.
func TestResumeFromData(t *testing.T) {
	eachTransport(t, func(t *testing.T, opts Options) {
		h := &funcs{data: func(c *Conn, in []byte) int {
			c.Write(in[:1])
			c.ResumeRead()
			return 1
		}}
		_, addr := serve(t, 1, h, opts)
		c := dial(t, "tcp", addr)
		msg := strings.Repeat("0123456789", 500)
		send(t, c, msg)
		expect(t, c, msg)
	})
}

// TestCloseAfterReply checks that all output written before CloseAfterReply arrives, even if it was queued, and that
// later output does not.
func TestCloseAfterReply(t *testing.T) {
	eachTransport(t, func(t *testing.T, opts Options) {
		for _, size := range []int{0, 1, 5 << 20} {
			reply := strings.Repeat("r", size)
			closed := make(chan error, 1)
			h := &funcs{
				data: func(c *Conn, in []byte) int {
					out := append(c.Begin(), reply...)
					c.CloseAfterReply()
					c.End(out)
					c.Write([]byte("dropped"))
					return len(in)
				},
				closed: func(_ *Conn, err error) { closed <- err },
			}
			_, addr := serve(t, 1, h, opts)
			c := dial(t, "tcp", addr)
			send(t, c, "q")
			expect(t, c, reply)
			expectEOF(t, c)
			if err := receive(t, closed); !errors.Is(err, ErrClosed) {
				t.Errorf("size %d: closed by %v", size, err)
			}
		}
	})
}

// TestCloseGivesReason checks that Close passes its error to Closed, drops output, and never reenters the handler.
func TestCloseGivesReason(t *testing.T) {
	eachTransport(t, func(t *testing.T, opts Options) {
		closed := make(chan error, 1)
		h := &funcs{
			data: func(c *Conn, in []byte) int {
				c.Write([]byte("dropped"))
				c.Close(ErrTimeout)
				c.Close(io.ErrUnexpectedEOF)
				if len(closed) > 0 {
					t.Error("Closed was called inside Close")
				}
				return 0
			},
			closed: func(_ *Conn, err error) { closed <- err },
		}
		_, addr := serve(t, 1, h, opts)
		c := dial(t, "tcp", addr)
		send(t, c, "x")
		if err := receive(t, closed); !errors.Is(err, ErrTimeout) {
			t.Errorf("closed by %v", err)
		}
		expectEOF(t, c)
	})
}

// TestNestedOutput checks that a published message reaches the other connections in order while the publisher's reply
// is open.
func TestNestedOutput(t *testing.T) {
	eachTransport(t, func(t *testing.T, opts Options) {
		h := &funcs{data: func(c *Conn, in []byte) int {
			out := c.Begin()
			for _, b := range in {
				out = append(out, '<', b)
				c.Loop().Conns(func(o *Conn) bool {
					if o != c {
						o.Write([]byte{'[', b, ']'})
					}
					return true
				})
				out = append(out, '>')
			}
			c.End(out)
			return len(in)
		}}
		_, addr := serve(t, 1, h, opts)
		a, b := dial(t, "tcp", addr), dial(t, "tcp", addr)
		send(t, b, "0") // both are open now
		expect(t, b, "<0>")
		expect(t, a, "[0]")
		msg := strings.Repeat("xyz", 30_000)
		go io.WriteString(a, msg)
		for i := range len(msg) {
			expect(t, b, "["+msg[i:i+1]+"]")
		}
		for i := range len(msg) {
			expect(t, a, "<"+msg[i:i+1]+">")
		}
	})
}

// TestSendNow checks that SendNow sends one connection's output during the turn, and no other output.
func TestSendNow(t *testing.T) {
	eachTransport(t, func(t *testing.T, opts Options) {
		var first *Conn
		known, arrived := make(chan struct{}), make(chan struct{})
		h := &funcs{data: func(c *Conn, in []byte) int {
			if first == nil {
				first = c
				close(known)
				return len(in)
			}
			c.Write([]byte("reply"))
			first.Write([]byte("change"))
			first.SendNow()
			select {
			case <-arrived:
			case <-time.After(patience):
				t.Error("it waits for the end of the turn")
			}
			return len(in)
		}}
		_, addr := serve(t, 1, h, opts)
		replica, client := dial(t, "tcp", addr), dial(t, "tcp", addr)
		send(t, replica, "x")
		receive(t, known)
		send(t, client, "x")
		expect(t, replica, "change")
		close(arrived)
		expect(t, client, "reply")
	})
}

// TestFlushBelongsToTurn checks that output written in Flush is sent with the rest of the turn.
func TestFlushBelongsToTurn(t *testing.T) {
	eachTransport(t, func(t *testing.T, opts Options) {
		var touched *Conn
		h := &funcs{
			data: func(c *Conn, in []byte) int {
				c.Write(in)
				touched = c
				return len(in)
			},
			flush: func(*Loop) {
				if touched != nil {
					touched.Write([]byte("+flushed"))
					touched = nil
				}
			},
		}
		p, addr := serve(t, 1, h, opts)
		c := dial(t, "tcp", addr)
		send(t, c, "x")
		expect(t, c, "x+flushed")
		on(t, p.Loops()[0], func() {
			if n := p.loops[0].count.Writes; n != 1 {
				t.Errorf("%d writes", n)
			}
		})
	})
}

// TestPost checks that posts run exactly once, in order per goroutine, and wake a sleeping loop.
func TestPost(t *testing.T) {
	eachTransport(t, func(t *testing.T, opts Options) {
		p := start(t, 2, &funcs{}, opts)
		const posters, each = 16, 1000
		for _, l := range p.Loops() {
			last := make([]int, posters)
			var ran atomic.Int64
			done := make(chan struct{})
			for g := range posters {
				go func() {
					for i := range each {
						l.Post(func() {
							if last[g] != i {
								t.Errorf("poster %d: %d runs after %d", g, i, last[g])
							}
							last[g]++
							if ran.Add(1) == posters*each {
								close(done)
							}
						})
					}
				}()
			}
			receive(t, done)
			for range 100 { // one at a time, so that the loop sleeps in between
				on(t, l, func() {})
			}
		}
		p.Stop()
		if p.Loops()[0].Post(func() {}) {
			t.Error("Post succeeded after the loop ended")
		}
	})
}

// TestStopUnderLoad checks that Stop returns under load and that Closed is called for every connection.
func TestStopUnderLoad(t *testing.T) {
	eachTransport(t, func(t *testing.T, opts Options) {
		var open, closed atomic.Int64
		h := &funcs{
			open:   func(*Conn) { open.Add(1) },
			closed: func(*Conn, error) { closed.Add(1) },
		}
		p, addr := serve(t, 2, h, opts)
		var clients sync.WaitGroup
		running := make(chan struct{}, 20)
		for range 20 {
			c := dial(t, "tcp", addr)
			clients.Go(func() {
				buf := make([]byte, 100)
				for i := 0; ; i++ {
					if _, err := c.Write(buf); err != nil {
						return
					}
					if _, err := io.ReadFull(c, buf); err != nil {
						return
					}
					if i == 10 {
						running <- struct{}{}
					}
				}
			})
		}
		slow := dial(t, "tcp", addr) // never reads; Stop must not wait for it forever
		go io.Copy(slow, io.LimitReader(zeros{}, 64<<20))
		for range 20 {
			receive(t, running)
		}
		p.Stop()
		p.Stop()
		clients.Wait()
		if open.Load() != 21 || closed.Load() != 21 {
			t.Errorf("%d opened, %d closed", open.Load(), closed.Load())
		}
		if _, err := p.Listen("tcp", "127.0.0.1:0"); !errors.Is(err, ErrStopped) {
			t.Errorf("Listen after Stop: %v", err)
		}
		a, b := net.Pipe()
		defer b.Close()
		if err := p.Adopt(a, nil); !errors.Is(err, ErrStopped) {
			t.Errorf("Adopt after Stop: %v", err)
		}
	})
}

type zeros struct{}

func (zeros) Read(p []byte) (int, error) { return len(p), nil }

// TestTickOfIdleLoop checks that an idle loop ticks and does nothing else.
func TestTickOfIdleLoop(t *testing.T) {
	eachTransport(t, func(t *testing.T, opts Options) {
		type sample struct {
			at    time.Time
			turns uint64
		}
		ticks := make(chan sample, 100)
		h := &funcs{tick: func(l *Loop, now time.Time) { ticks <- sample{now, l.count.Turns} }}
		opts.Period = 3 * tickEvery / 2
		p := start(t, 1, h, opts)
		first := receive(t, ticks)
		for range 4 {
			next := receive(t, ticks)
			if gap := next.at.Sub(first.at); gap < opts.Period {
				t.Errorf("ticks %v apart", gap)
			}
			// One turn per tick; signals to the process may add some.
			if n := next.turns - first.turns; n > 50 {
				t.Errorf("%d turns between two ticks of an idle loop", n)
			}
			first = next
		}
		if p.Stats().Turns == 0 {
			t.Error("no statistics")
		}
	})
}
