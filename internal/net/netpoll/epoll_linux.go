package netpoll

import (
	"io"
	"net"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// eventsPerWait is the maximum number of events per epoll_wait.
const eventsPerWait = 512

// epoll implements waiter with an epoll set that belongs to one event loop.
type epoll struct {
	fd             int
	wakeFd         int
	timer          threadTimer
	sleepRate      sleepRate
	parked         parked
	lastYield      time.Duration // when the loop last yielded to other goroutines; see yieldEvery
	lastThreadWake time.Duration // when the loop last made the Go runtime wake a thread; see wakeEvery
	hadEvents      bool          // the last wait ended because of events or posted functions
	events         [eventsPerWait]unix.EpollEvent

	pending      []*fdConn // connections with unfinished work, for which epoll will send no new event
	pendingSpare []*fdConn // double buffer for pending
	lowWaters    lowWaters

	cipherIn, cipherOut []byte // TLS scratch buffers, allocated on first use
}

func newWaiter(portable bool) (waiter, error) {
	if portable {
		return newSleeper(), nil
	}
	fd, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, err
	}
	wakeFd, err := unix.Eventfd(0, unix.EFD_CLOEXEC|unix.EFD_NONBLOCK)
	if err != nil {
		unix.Close(fd)
		return nil, err
	}
	// The eventfd is edge-triggered, so each write to it produces one event, and its counter never has to be read.
	ev := unix.EpollEvent{Events: unix.EPOLLIN | unix.EPOLLET, Fd: wakeToken}
	if err := unix.EpollCtl(fd, unix.EPOLL_CTL_ADD, wakeFd, &ev); err != nil {
		unix.Close(fd)
		unix.Close(wakeFd)
		return nil, err
	}
	return &epoll{fd: fd, wakeFd: wakeFd}, nil
}

func (e *epoll) wake() {
	one := [8]byte{1}
	_, _ = rawWrite(e.wakeFd, one[:]) // fails only if a wakeup is pending already
}

func (e *epoll) begin() { e.timer.start() }

func (e *epoll) cpuTime() time.Duration { return e.timer.used() }

func (e *epoll) unregister(c *Conn) {
	e.lowWaters.unregister(c.link.(*fdConn))
	_ = unix.EpollCtl(e.fd, unix.EPOLL_CTL_DEL, c.link.descriptor(), nil) // cannot fail: the descriptor is in the set
}

func (e *epoll) close() {
	e.parked.end()
	unix.Close(e.fd)
	unix.Close(e.wakeFd)
}

func (e *epoll) wait(l *Loop) {
	if len(e.lowWaters.conns) > 0 {
		e.lowWaters.expire(time.Duration(l.lastTurn.Load()))
	}
	if l.busy() || len(e.pending) > 0 {
		e.hadEvents, l.idle = true, false
		e.runPending(l)
		e.dispatch(l, e.rawWait(l, 0))
		return
	}
	l.publish()
	n := 0
	// Once asleep is set, Post wakes the loop. A function posted just before that causes no wakeup, so check the inbox
	// again before sleeping.
	l.inbox.asleep.Store(true)
	if !l.inbox.nonEmpty.Load() {
		n = e.sleep(l)
	}
	e.hadEvents = n != 0 || l.inbox.nonEmpty.Load()
	l.idle = !e.hadEvents
	l.inbox.asleep.Store(false)
	e.dispatch(l, n)
}

// runPending handles the connections in e.pending.
func (e *epoll) runPending(l *Loop) {
	list := e.pending
	e.pending = e.pendingSpare[:0]
	for i, f := range list {
		list[i] = nil
		f.pending = false
		if !f.closed {
			ev := f.unhandled
			f.unhandled = 0
			f.handleEvents(ev)
			l.afterEvent()
		}
	}
	e.pendingSpare = list[:0]
}

func (e *epoll) dispatch(l *Loop, n int) {
	for i := range e.events[:n] {
		ev := &e.events[i]
		if ev.Fd == wakeToken {
			continue
		}
		if ev.Fd < wakeToken {
			if a, ok := l.poll.acceptors.Load(ev.Fd); ok {
				a.(*fdAcceptor).acceptFor(l)
				l.registerAccepted()
			}
			continue
		}
		l.quiet = false
		if c := l.conns[ev.Fd]; c != nil && !c.closed {
			f := c.link.(*fdConn)
			if c.generation != l.poll.activity.generation.Load() && !f.pending && l.tryMigrate(c, ev.Events) {
				continue
			}
			f.handleEvents(ev.Events)
			l.afterEvent()
		}
	}
	if len(l.migrating) > 0 {
		for _, m := range l.runMigrations() {
			// A command on another connection may have closed this one, and its descriptor may have been reused since.
			if !m.Conn.closed {
				m.Conn.link.(*fdConn).handleEvents(m.events)
				l.afterEvent()
			}
		}
	}
}

// fdConn is a connection whose descriptor is in its loop's epoll set.
//
// The set is edge-triggered, which saves the kernel from polling the socket again after each event. Because epoll then
// reports each event only once, unfinished work must be tracked in fdConn.unhandled and epoll.pending. A read that does
// not fill its buffer shows that the socket is drained, so the loop does not need to read again until it gets EAGAIN.
type fdConn struct {
	Conn
	fd        int
	watched   uint32 // events registered with epoll
	unhandled uint32 // events reported but not yet handled
	pending   bool   // in epoll.pending

	lowWater int32 // the socket's SO_RCVLOWAT, or 0 for the default; see setLowWater

	cipher    *tlsTransport // nil without TLS
	readAhead *ReadAhead    // input that was read during a pause, or before Adopt; delivered first; may be nil
}

func newFdConn(l *Loop, fd int, info Info) *Conn {
	f := &fdConn{Conn: Conn{Info: info, loop: l}, fd: fd}
	f.link = f
	return &f.Conn
}

// start registers the descriptor and reads from it immediately. A client may send a request on a new connection and
// then a request on an older one, and it expects them to run in that order.
func (f *fdConn) start() error {
	f.watched = f.wantedEvents()
	if err := f.control(unix.EPOLL_CTL_ADD); err != nil {
		return err
	}
	f.checkClient()
	f.handleEvents(unix.EPOLLIN)
	return nil
}

// canMove reports whether the connection's transport can migrate to another loop now.
func (c *Conn) canMove() bool {
	f, ok := c.link.(*fdConn)
	return ok && !f.pending
}

// wantedEvents returns the epoll events to register in the current state.
func (f *fdConn) wantedEvents() uint32 {
	ev := uint32(unix.EPOLLIN | unix.EPOLLRDHUP | unix.EPOLLET)
	if f.hasQueuedOutput() {
		ev |= unix.EPOLLOUT
	}
	return ev
}

// updateEvents updates the epoll registration if wantedEvents has changed.
func (f *fdConn) updateEvents() {
	if w := f.wantedEvents(); w != f.watched {
		f.watched = w
		if err := f.control(unix.EPOLL_CTL_MOD); err != nil {
			f.Close(err)
		}
	}
}

func (f *fdConn) control(op int) error {
	ev := unix.EpollEvent{Events: f.watched, Fd: int32(f.slot)}
	_, _, errno := syscall.RawSyscall6(unix.SYS_EPOLL_CTL, uintptr(f.loop.waiter.(*epoll).fd), uintptr(op),
		uintptr(f.fd), uintptr(unsafe.Pointer(&ev)), 0, 0)
	if errno != 0 {
		return errno
	}
	return nil
}

// updateReading schedules the handling of events that arrived during a pause, or of a hangup that an earlier pause has
// let pass.
func (f *fdConn) updateReading() {
	if f.unhandled&unix.EPOLLRDHUP != 0 || (!f.paused && f.unhandled != 0) {
		f.requeue()
	}
}

// requeue schedules a call of handleEvents in the next turn (event loop iteration).
func (f *fdConn) requeue() {
	if !f.pending {
		f.pending = true
		e := f.loop.waiter.(*epoll)
		e.pending = append(e.pending, f)
	}
}

func (f *fdConn) netConn() net.Conn { return nil }
func (f *fdConn) descriptor() int   { return f.fd }

func (f *fdConn) inFlight() int {
	if f.cipher == nil {
		return 0
	}
	return f.cipher.unsent.size
}

// hasQueuedOutput reports whether there is output that the kernel has not accepted.
func (f *fdConn) hasQueuedOutput() bool {
	return f.backlog.size > 0 || (f.cipher != nil && f.cipher.unsent.size > 0)
}

func (f *fdConn) release() {
	if f.cipher != nil {
		f.cipher.release()
	}
	// Use a raw system call, because a normal one may wake a thread of the Go runtime.
	_, _, _ = syscall.RawSyscall(unix.SYS_CLOSE, uintptr(f.fd), 0, 0)
}

func (f *fdConn) setNoDelay(on bool) {
	v := 0
	if on {
		v = 1
	}
	_ = unix.SetsockoptInt(f.fd, unix.IPPROTO_TCP, unix.TCP_NODELAY, v) // only an optimization, so errors are ignored
}

// handleEvents handles the epoll events ev, and any earlier events that are still unhandled.
func (f *fdConn) handleEvents(ev uint32) {
	if ev&unix.EPOLLOUT != 0 && f.hasQueuedOutput() {
		f.drain()
		if f.closed {
			return
		}
	}
	f.unhandled |= ev &^ unix.EPOLLOUT
	failed := f.unhandled & (unix.EPOLLHUP | unix.EPOLLERR)
	if f.unhandled&unix.EPOLLRDHUP != 0 {
		f.checkClient()
		f.reportHangup()
	}
	switch {
	case f.unhandled&^unix.EPOLLOUT == 0:
	case !f.paused && !f.finishing:
		if !f.hasEnough {
			f.read()
		}
	case f.pause.Hangup != Drop && f.client.state != clientGaveUp:
		if f.buffers() && !f.finishing {
			f.readPaused()
		}
	case failed != 0:
		f.Close(f.socketError())
	case f.unhandled&unix.EPOLLRDHUP != 0 && !f.finishing:
		f.hangUp()
	case f.buffers() && !f.finishing:
		f.readPaused()
	}
}

// readPaused reads from the socket once for BufferInput. It leaves EPOLLIN unhandled, so that read delivers the input
// after the pause.
func (f *fdConn) readPaused() {
	buf := f.loop.shared
	n, _ := f.readSocket(buf) // epoll reports a hangup or an error too
	f.loop.count.Reads++
	if n == 0 {
		return
	}
	f.loop.count.BytesIn += uint64(n)
	if f.readAhead == nil {
		f.readAhead = &ReadAhead{}
	}
	f.readAhead.Append(buf[:n])
	f.requeue()
	f.reportInput()
}

func (f *fdConn) readAheadLen() int {
	if f.readAhead == nil {
		return 0
	}
	return int(f.readAhead.Len())
}

// hangUp closes the connection after EOF. If there are replies from this turn, it defers the close until the next turn,
// so that they are sent first. A loop that holds output also waits for all earlier replies.
func (f *fdConn) hangUp() {
	f.reportEOF()
	switch {
	case f.onEOF != nil:
		f.unhandled &= unix.EPOLLOUT
		f.onEOF()
	case f.dirty:
		f.unhandled |= unix.EPOLLRDHUP
		f.requeue()
	case f.IsHeld(), f.loop.holds.enabled && f.hasQueuedOutput():
		f.CloseAfterReply()
	default:
		f.Close(io.EOF)
	}
}

func (f *fdConn) socketError() error {
	v, err := unix.GetsockoptInt(f.fd, unix.SOL_SOCKET, unix.SO_ERROR)
	switch {
	case err != nil:
		return err
	case v != 0:
		return syscall.Errno(v)
	}
	return io.EOF
}

// read reads from the socket once and delivers the input to the handler.
func (f *fdConn) read() {
	l := f.loop
	buf, numBuffered, private := f.readBuffer()
	dst := buf[numBuffered:min(len(buf), numBuffered+maxRead)]
	hasReadAhead := f.readAhead != nil // with read-ahead input, a short read does not mean that the socket is drained
	n, err := f.receive(dst)
	l.count.Reads++
	switch {
	case n > 0:
		l.count.BytesIn += uint64(n)
		if n < len(dst) && !hasReadAhead && f.unhandled&^unix.EPOLLOUT == unix.EPOLLIN {
			f.unhandled &= unix.EPOLLOUT
		} else { // more data or EOF may follow
			f.requeue()
		}
		l.deliver(&f.Conn, buf[:numBuffered+n], private)
		if f.want >= minLowWater || f.lowWater != 0 {
			f.awaitRest()
		}
	case f.resumed && f.endsInput(err): // the input received before has yet to be passed to Data
		f.unhandled |= unix.EPOLLRDHUP
		f.requeue()
	case err == io.EOF:
		f.hangUp()
	case err != syscall.EAGAIN: //nolint:errorlint // a hot path, and receive does not wrap EAGAIN
		f.Close(err)
	default:
		f.unhandled &= unix.EPOLLOUT
	}
}

// receive reads into buf. If it reads nothing, it returns an error, which is EAGAIN if no data is available yet.
func (f *fdConn) receive(buf []byte) (n int, err error) {
	if f.readAhead != nil {
		return f.receiveAhead(buf)
	}
	return f.readSocket(buf)
}

// receiveAhead implements receive while f.readAhead holds input. For every two bytes that it returns, it moves up to
// one byte from the socket to the read-ahead buffer. The buffer therefore shrinks, but the socket is still being read,
// so the peer can keep sending.
func (f *fdConn) receiveAhead(buf []byte) (n int, err error) {
	a := f.readAhead
	n = a.take(buf[:max(1, len(buf)/3*2)])
	if a.Len() == 0 {
		f.readAhead = nil
	}
	switch {
	case n == 0:
		return f.readSocket(buf)
	case f.readAhead == nil:
		return n, nil
	}
	if more := buf[n : n+n/2]; len(more) > 0 {
		if m, _ := f.readSocket(more); m > 0 { // any error will recur on a later read
			a.Append(more[:m])
		}
	}
	return n, nil
}

// readSocket reads from the socket, decrypting if the connection uses TLS.
func (f *fdConn) readSocket(buf []byte) (n int, err error) {
	if f.cipher != nil {
		return f.cipher.receive(buf)
	}
	n, errno := rawRead(f.fd, buf)
	switch {
	case errno != 0:
		return 0, errno
	case n == 0:
		return 0, io.EOF
	}
	return n, nil
}

// send writes the output of the turn, or queues it after older output.
func (f *fdConn) send() {
	out, ok := f.contiguousOutput()
	if !ok {
		f.moveToBacklog()
		if f.watched&unix.EPOLLOUT == 0 && f.backlog.size > 0 {
			f.drain()
			return
		}
		f.updateEvents() // Loop.HoldOutput may have taken the backlog back
	} else if n, ok := f.write(out); !ok {
		return
	} else {
		f.backlog.add(out[n:])
		if f.hasQueuedOutput() {
			f.updateEvents()
		}
	}
	f.finishIfDone()
}

// drain writes the output queued in f.backlog. It stops after 1 MiB, so that one fast reader cannot monopolize the
// loop.
func (f *fdConn) drain() {
	if f.cipher != nil && !f.cipher.drain() {
		return
	}
	for total := 0; f.backlog.size > 0 && total < maxRead; {
		n, all, ok := f.writeBacklog()
		if !ok {
			return
		}
		f.backlog.advance(n)
		total += n
		if !all {
			f.updateEvents()
			return
		}
	}
	if f.backlog.size > 0 {
		f.unhandled |= unix.EPOLLOUT
		f.requeue()
	}
	f.updateEvents()
	f.finishIfDone()
}

// finishIfDone does nothing while output is queued. Once all output has been written, it closes the connection if
// CloseAfterReply was called, and otherwise schedules any WhenSent callback.
func (f *fdConn) finishIfDone() {
	switch {
	case f.hasQueuedOutput() || f.IsHeld():
	case f.finishing:
		f.Close(nil)
	default:
		f.noteSent()
	}
}

// write writes as much of p as the kernel accepts without blocking, and returns that length. On an error it closes the
// connection and returns false.
func (f *fdConn) write(p []byte) (n int, ok bool) {
	if f.cipher != nil {
		n, ok = f.cipher.write(p)
	} else {
		n, ok = f.writeSocket(p)
	}
	f.loop.count.BytesOut += uint64(n)
	return n, ok
}

// maxWritePieces is the maximum number of chunks per write system call.
const maxWritePieces = 16

// writeBacklog writes the first chunks of f.backlog without removing them. complete is false if the socket is full.
func (f *fdConn) writeBacklog() (n int, complete, ok bool) {
	var buf [maxWritePieces][]byte
	pieces := f.backlog.peek(buf[:])
	switch {
	case f.cipher == nil:
		n, complete, ok = f.writePieces(pieces)
	case f.cipher.unsent.size > 0:
		return 0, false, true
	default:
		n, ok = f.cipher.writePieces(pieces)
		complete = f.cipher.unsent.size == 0
	}
	f.loop.count.BytesOut += uint64(n)
	return n, complete, ok
}

// writePieces writes at most maxWritePieces pieces with one system call, without encryption. complete reports whether
// the kernel accepted all of them.
func (f *fdConn) writePieces(pieces [][]byte) (n int, complete, ok bool) {
	if len(pieces) == 1 {
		n, ok = f.writeSocket(pieces[0])
		return n, n == len(pieces[0]), ok
	}
	var vectors [maxWritePieces]syscall.Iovec
	total := 0
	for i, p := range pieces {
		vectors[i].Base = unsafe.SliceData(p)
		vectors[i].SetLen(len(p))
		total += len(p)
	}
	n, errno := rawWritev(f.fd, vectors[:len(pieces)])
	n, ok = f.checkWrite(total, n, errno)
	return n, n == total, ok
}

// writeSocket is like write, but bypasses encryption.
func (f *fdConn) writeSocket(p []byte) (int, bool) {
	n, errno := rawWrite(f.fd, p)
	return f.checkWrite(len(p), n, errno)
}

// checkWrite counts a system call that was to write size bytes, and returns the number of bytes written. On an error
// other than EAGAIN it closes the connection and returns false, unless Conn.outlivesPeer is set.
func (f *fdConn) checkWrite(size, n int, errno syscall.Errno) (int, bool) {
	f.loop.count.Writes++
	switch errno {
	case 0:
		return n, true
	case syscall.EAGAIN:
		return 0, true
	}
	if f.outlivesPeer {
		f.writeFailed.Store(true)
		return size, true
	}
	f.Close(errno)
	return 0, false
}

func rawRead(fd int, p []byte) (int, syscall.Errno) {
	for {
		n, _, errno := syscall.RawSyscall(syscall.SYS_READ, uintptr(fd),
			uintptr(unsafe.Pointer(&p[0])), uintptr(len(p)))
		if errno != syscall.EINTR {
			if errno != 0 {
				return 0, errno
			}
			return int(n), 0
		}
	}
}

func rawWrite(fd int, p []byte) (int, syscall.Errno) {
	for {
		n, _, errno := syscall.RawSyscall(syscall.SYS_WRITE, uintptr(fd),
			uintptr(unsafe.Pointer(&p[0])), uintptr(len(p)))
		if errno != syscall.EINTR {
			if errno != 0 {
				return 0, errno
			}
			return int(n), 0
		}
	}
}

func rawWritev(fd int, pieces []syscall.Iovec) (int, syscall.Errno) {
	for {
		n, _, errno := syscall.RawSyscall(syscall.SYS_WRITEV, uintptr(fd),
			uintptr(unsafe.Pointer(&pieces[0])), uintptr(len(pieces)))
		if errno != syscall.EINTR {
			if errno != 0 {
				return 0, errno
			}
			return int(n), 0
		}
	}
}
