package netpoll

import (
	"context"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"vermilion/internal/base/crash"
)

const (
	streamReadMin = 4 << 10   // read buffer size of an idle connection
	pausedMax     = 64 << 10  // unconsumed bytes at which a paused connection is no longer read
	streamReadMax = pausedMax // read buffer size of a busy connection

	// streamWriteMax is the maximum number of bytes per Write. Conn.Unsent is updated only when a Write returns, so
	// this limit makes it decrease steadily as the peer reads.
	streamWriteMax = 64 << 10

	// The kernel goes on sending the buffer of a closed socket. To the same effect, a closed stream goes on writing
	// for up to lingerTimeout, if it has at most lingerMax bytes left.
	lingerMax     = 4 << 20
	lingerTimeout = 5 * time.Second
)

// stream is the portable transport, a connection over a net.Conn. Its reader goroutine and the loop take turns owning
// the read buffer. The loop hands the buffer back by sending on the channel grant:
//
//	reader: Read -> Post(deliver) -> wait for grant -> Read ...
//	loop:            deliver: call Data, then grant, unless the handler paused
//
// A writer goroutine starts with the first output. It then stays, because a new one would have to grow its stack again.
type stream struct {
	fedConn
	nc net.Conn

	// buf, n and err hold the result of the last Read. The loop owns them from the reader's Post until the loop sends
	// on grant. At all other times, the reader owns them.
	buf []byte
	n   int
	err error

	grant   chan struct{} // hands the read buffer back to the reader; capacity 1; closed by release
	granted bool          // the reader owns the buffer; accessed only by the loop

	mu       sync.Mutex
	queue    chunks        // the writer takes the whole queue at once
	wake     chan struct{} // tells the writer of new output; capacity 1; nil until it starts; closed by release
	writer   sync.WaitGroup
	unsent   atomic.Int64
	awaited  atomic.Bool // see awaitWriter
	released atomic.Bool
	started  bool
}

func newStream(l *Loop, nc net.Conn, info Info) *Conn {
	s := &stream{nc: nc, grant: make(chan struct{}, 1)}
	s.Info, s.loop, s.link = info, l, s
	return &s.Conn
}

func (s *stream) start() error {
	s.buf = make([]byte, streamReadMin)
	s.granted, s.started = true, true
	s.loop.poll.done.Go(crash.Guarded(s.readAll))
	return nil
}

func (s *stream) netConn() net.Conn { return s.nc }
func (s *stream) inFlight() int     { return int(s.unsent.Load()) }

func (s *stream) readAheadLen() int { return 0 }

func (s *stream) descriptor() int {
	fd := -1
	if sc, ok := s.nc.(syscall.Conn); ok {
		if raw, err := sc.SyscallConn(); err == nil {
			_ = raw.Control(func(n uintptr) { fd = int(n) }) // fails if the connection is closed, leaving -1
		}
	}
	return fd
}

func (s *stream) hungUp() bool { return inspect(s.nc).HungUp }

func (s *stream) hangup() (Hangup, bool) {
	if state := inspect(s.nc); state.HungUp {
		return hangupOf(state), true
	}
	return untimed, s.sawEOF
}

func (s *stream) setNoDelay(on bool) {
	if t, ok := s.nc.(*net.TCPConn); ok {
		_ = t.SetNoDelay(on) // only an optimization, so errors are ignored
	}
}

// release closes the net.Conn in the background, because a TLS connection may block while it sends close_notify.
func (s *stream) release() {
	unsent := s.unsent.Load()
	lingers := unsent != 0 && unsent <= lingerMax
	s.released.Store(!lingers)
	close(s.grant)
	if s.wake != nil {
		close(s.wake)
	}
	s.loop.poll.done.Go(func() {
		defer crash.Guard()
		if lingers {
			s.linger()
		}
		s.nc.Close()
		s.writer.Wait()
	})
}

// linger waits until the writer has finished, or its time is up. Poll.Stop shortens that time.
func (s *stream) linger() {
	s.nc.SetWriteDeadline(time.Now().Add(lingerTimeout))
	hurry := func() { s.nc.SetWriteDeadline(time.Now().Add(stopGrace)) }
	defer context.AfterFunc(s.loop.poll.ctx, crash.Guarded(hurry))()
	s.writer.Wait()
}

// readAll is the reader goroutine.
func (s *stream) readAll() {
	deliver := s.deliver // allocate the method value once, not for each Post
	for {
		s.n, s.err = s.nc.Read(s.buf)
		if s.n > 0 {
			// TLS can report EOF together with the last bytes. Deliver the bytes first; the next Read returns the error
			// again.
			s.err = nil
		}
		last := s.err != nil
		if !s.loop.Post(deliver) || last {
			return
		}
		if _, ok := <-s.grant; !ok {
			return
		}
		switch {
		case s.n == len(s.buf) && s.n < streamReadMax:
			s.buf = make([]byte, 2*s.n)
		case s.n < len(s.buf)/8 && len(s.buf) > streamReadMin:
			s.buf = make([]byte, streamReadMin)
		}
	}
}

// deliver runs on the loop's goroutine and processes the result of one Read.
func (s *stream) deliver() {
	l, c := s.loop, &s.Conn
	l.count.Reads++
	l.count.BytesIn += uint64(s.n)
	if c.Closing() {
		return // the buffer is not handed back, so the reader reads no further input
	}
	if s.n > 0 {
		s.take(s.buf[:s.n])
	}
	if s.endsInput(s.err) {
		s.sawEOF = true
		s.handleHangup()
		return
	}
	if s.err != nil {
		c.Close(s.err)
		return
	}
	// Clear s.granted only after the handler has returned. Otherwise, if the handler paused and resumed the connection,
	// updateReading would hand s.buf back to the reader while the handler is still using it.
	s.granted = false
	s.updateReading()
}

// updateReading lets the reader continue if the handler accepts input. The reader also continues on a paused
// connection, so that it can detect EOF, but only until pausedMax bytes are unconsumed (see BufferInput).
func (s *stream) updateReading() {
	s.recheckHangup()
	if s.granted || !s.started || s.Closing() || s.isFull() {
		return
	}
	s.granted, s.loop.wokeOthers = true, true
	s.grant <- struct{}{}
}

// send passes the output of this event loop iteration to the writer goroutine, and starts that goroutine if needed.
func (s *stream) send() {
	s.moveToBacklog()
	if n := s.backlog.size; n > 0 {
		s.loop.count.Writes++
		s.loop.count.BytesOut += uint64(n)
		s.unsent.Add(int64(n))
		s.mu.Lock()
		s.backlog.moveTo(&s.queue)
		s.mu.Unlock()
		s.wakeWriter()
	}
	s.finishIfDone()
}

func (s *stream) wakeWriter() {
	s.loop.wokeOthers = true
	if s.wake == nil {
		s.wake = make(chan struct{}, 1)
		s.writer.Go(crash.Guarded(s.writeAll))
	}
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// writeAll is the writer goroutine.
func (s *stream) writeAll() {
	finishIfDone := s.finishIfDone
	for range s.wake {
		s.writeQueue()
		if s.awaited.Swap(false) {
			s.loop.Post(finishIfDone)
		}
	}
}

// writeQueue writes the queued output, or drops it once a write has failed. The connection stays open after a failure,
// because the reader may not have got to the end of what the peer has sent.
func (s *stream) writeQueue() {
	s.mu.Lock()
	q := s.queue
	s.queue = chunks{}
	s.mu.Unlock()
	defer q.drop()
	for q.size > 0 && !s.released.Load() {
		b := q.front()
		b = b[:min(len(b), streamWriteMax)]
		if !s.DropsOutput() {
			if _, err := s.nc.Write(b); err != nil {
				s.writeFailed.Store(true)
				s.loop.Post(s.handleHangup)
			}
		}
		s.unsent.Add(-int64(len(b)))
		q.advance(len(b))
	}
}

// awaitWriter makes the writer report its progress if something waits for it. Otherwise that would wake the loop in
// vain after each reply. The call must precede the one of Unsent, because the writer may finish at any time.
func (s *stream) awaitWriter() {
	if s.finishing || s.whenSent != nil {
		s.awaited.Store(true)
	}
}

// finishIfDone acts once all output has been written. It closes the connection if CloseAfterReply was called, and
// otherwise schedules any WhenSent callback.
func (s *stream) finishIfDone() {
	s.awaitWriter()
	switch {
	case s.closed || s.Unsent() != 0:
	case s.finishing && s.sawEOF:
		s.Close(io.EOF)
	case s.finishing:
		s.Close(nil)
	default:
		s.noteSent()
	}
}

// netAcceptor is an acceptor that uses a net.Listener.
type netAcceptor struct {
	ln     net.Listener
	path   string
	secure Secure // nil without TLS
}

func (a *netAcceptor) accept(p *Poll) error {
	nc, err := a.ln.Accept()
	if err != nil {
		return err
	}
	if t, ok := nc.(*net.TCPConn); ok {
		sec := p.keepAliveSec.Load()
		if err := t.SetKeepAliveConfig(keepAliveConfig(sec)); err != nil {
			nc.Close() // the peer has already disconnected
			return nil
		}
	}
	info := infoOf(nc, a.path)
	info.TLS = a.secure != nil
	msg, ok := p.admit(&info)
	switch {
	case !ok && a.secure != nil:
		nc.Close() // the peer could not read a plaintext message
	case !ok:
		rejectStream(nc, msg)
	case a.secure != nil:
		info.Ticket.CloseOnEvict(nc, nil)
		p.done.Go(func() {
			defer crash.Guard()
			if secured, data := a.secure(p.ctx, TLSTransport(nc, info.Ticket), &info); secured != nil {
				_ = p.AdoptAs(secured, info, data) // fails only after Stop, and then closes the connection
			}
		})
	default:
		_ = p.AdoptAs(nc, info, nil) // fails only after Stop, and then closes nc
	}
	return nil
}

func (a *netAcceptor) close() error { return a.ln.Close() }
