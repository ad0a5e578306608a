package netpoll

import (
	"io"
	"net"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// eventsPerWait is how many events the kernel names at once.
const eventsPerWait = 512

// epoll is the waiter of a loop with its own epoll set.
type epoll struct {
	fd      int
	wakeFd  int
	timer   threadTimer
	pace    pace
	parked  parked
	yielded time.Duration // when the loop last let others run; see yieldEvery
	woken   time.Duration // when it last had the runtime wake a thread; see wakeEvery
	spoken  bool          // the last wait has brought something
	events  [eventsPerWait]unix.EpollEvent

	again      []*fdConn // have something to do that the kernel will not name again
	againSpare []*fdConn // the other buffer of again
	lowWaters  lowWaters

	cipherIn, cipherOut []byte // of the carrier at work; nil until there is one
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
	// Edge-triggered: each write is one event, and the counter need not be read back.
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
	rawWrite(e.wakeFd, one[:])
}

func (e *epoll) begin() { e.timer.start() }

func (e *epoll) worked() time.Duration { return e.timer.used() }

func (e *epoll) forget(c *Conn) {
	e.lowWaters.forget(c.link.(*fdConn))
	_ = unix.EpollCtl(e.fd, unix.EPOLL_CTL_DEL, c.link.descriptor(), nil) // it is there
}

func (e *epoll) close() {
	e.parked.end()
	unix.Close(e.fd)
	unix.Close(e.wakeFd)
}

func (e *epoll) wait(l *Loop) {
	if len(e.lowWaters.conns) > 0 {
		e.lowWaters.expire(time.Duration(l.turned.Load()))
	}
	if l.busy() || len(e.again) > 0 {
		e.spoken, l.idle = true, false
		e.goOn(l)
		e.dispatch(l, e.rawWait(l, 0))
		return
	}
	l.publish()
	n := 0
	// From here on a post wakes us; one that came just before is found by looking once more.
	l.inbox.asleep.Store(true)
	if !l.inbox.nonEmpty.Load() {
		n = e.sleep(l)
	}
	e.spoken = n != 0 || l.inbox.nonEmpty.Load()
	l.idle = !e.spoken
	l.inbox.asleep.Store(false)
	e.dispatch(l, n)
}

// goOn returns to the connections that the kernel will not name again.
func (e *epoll) goOn(l *Loop) {
	list := e.again
	e.again = e.againSpare[:0]
	for i, f := range list {
		list[i] = nil
		f.again = false
		if !f.closed {
			ev := f.due
			f.due = 0
			f.ready(ev)
			l.settle()
		}
	}
	e.againSpare = list[:0]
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
		l.still = false
		if c := l.conns[ev.Fd]; c != nil && !c.closed {
			f := c.link.(*fdConn)
			if c.age != l.poll.sharing.age.Load() && !f.again && l.leave(c, ev.Events) {
				continue
			}
			f.ready(ev.Events)
			l.settle()
		}
	}
	if len(l.leaving) > 0 {
		for _, m := range l.moveLeaving() {
			if !m.Conn.closed { // by another one: its descriptor may be that of a new client by now
				m.Conn.link.(*fdConn).ready(m.events)
				l.settle()
			}
		}
	}
}

// fdConn is a connection whose descriptor lies in its loop's epoll set. The set is edge-triggered: the kernel names a
// connection once when something arrives, and does not look at it again to find out that it was read. That saves a
// poll of the socket per event; the price is that what is left undone has to be remembered here, in due and
// epoll.again. A read that fills less than its room has taken everything, so it needs no second one.
type fdConn struct {
	Conn
	fd      int
	watched uint32 // events the kernel reports
	due     uint32 // events that were reported and are not dealt with
	again   bool   // in epoll.again

	lowWater int32 // see setLowWater

	cipher *carrier // the encryption; nil: none
	ahead  *Ahead   // input that comes before what the socket has; nil: none
}

func newFdConn(l *Loop, fd int, info Info) *Conn {
	f := &fdConn{Conn: Conn{Info: info, loop: l}, fd: fd}
	f.link = f
	return &f.Conn
}

// start reads at once what is there already: a client that has sent something over a new connection expects it to be
// dealt with before what it sends over another one later.
func (f *fdConn) start() error {
	f.watched = f.wanted()
	if err := f.control(unix.EPOLL_CTL_ADD); err != nil {
		return err
	}
	f.ready(unix.EPOLLIN)
	return nil
}

// wanted returns the events that matter in the present state.
func (f *fdConn) wanted() uint32 {
	ev := uint32(unix.EPOLLIN | unix.EPOLLRDHUP | unix.EPOLLET)
	if f.waits() {
		ev |= unix.EPOLLOUT
	}
	return ev
}

func (f *fdConn) watch() {
	if w := f.wanted(); w != f.watched {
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

// reading goes on with what arrived during a pause.
func (f *fdConn) reading() {
	if !f.paused && f.due != 0 {
		f.later()
	}
}

// later has ready called once more in the next turn.
func (f *fdConn) later() {
	if !f.again {
		f.again = true
		e := f.loop.waiter.(*epoll)
		e.again = append(e.again, f)
	}
}

func (f *fdConn) netConn() net.Conn { return nil }
func (f *fdConn) descriptor() int   { return f.fd }

func (f *fdConn) inFlight() int {
	if f.cipher == nil {
		return 0
	}
	return f.cipher.left.size
}

// waits says whether there is output that the kernel did not take.
func (f *fdConn) waits() bool { return f.pend.size > 0 || f.cipher != nil && f.cipher.left.size > 0 }

func (f *fdConn) release() {
	if f.cipher != nil {
		f.cipher.release()
	}
	syscall.RawSyscall(unix.SYS_CLOSE, uintptr(f.fd), 0, 0) // an ordinary call may wake a thread of the runtime
}

func (f *fdConn) hungUp() bool {
	const hungUp = unix.POLLRDHUP | unix.POLLHUP | unix.POLLERR
	ask := unix.PollFd{Fd: int32(f.fd), Events: unix.POLLRDHUP}
	var atOnce unix.Timespec
	n, _, _ := syscall.RawSyscall6(unix.SYS_PPOLL, uintptr(unsafe.Pointer(&ask)), 1,
		uintptr(unsafe.Pointer(&atOnce)), 0, 0, 0)
	return n == 1 && ask.Revents&hungUp != 0
}

func (f *fdConn) setNoDelay(on bool) {
	v := 0
	if on {
		v = 1
	}
	_ = unix.SetsockoptInt(f.fd, unix.IPPROTO_TCP, unix.TCP_NODELAY, v) // it saves packets, no more
}

// ready handles the events of the connection.
func (f *fdConn) ready(ev uint32) {
	if ev&unix.EPOLLOUT != 0 && f.waits() {
		f.drain()
		if f.closed {
			return
		}
	}
	f.due |= ev &^ unix.EPOLLOUT
	gone := f.due & (unix.EPOLLHUP | unix.EPOLLERR)
	switch {
	case f.due&^unix.EPOLLOUT == 0:
	case !f.paused && !f.finishing:
		f.read()
	case f.paused && f.outlasts:
	case gone != 0:
		f.Close(f.socketError())
	case f.due&unix.EPOLLRDHUP != 0 && !f.finishing:
		f.hangUp()
	}
}

// hangUp closes the connection because its peer sends no more. What was replied in this turn leaves before.
func (f *fdConn) hangUp() {
	if f.dirty {
		f.due |= unix.EPOLLRDHUP
		f.later()
		return
	}
	f.Close(io.EOF)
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

func (f *fdConn) read() {
	l := f.loop
	buf, have, private := f.readBuffer()
	room := buf[have:min(len(buf), have+maxRead)]
	more := f.ahead != nil // and the kernel has already named what the socket has
	n, err := f.receive(room)
	l.count.Reads++
	switch {
	case n > 0:
		l.count.BytesIn += uint64(n)
		if n < len(room) && !more && f.due&^unix.EPOLLOUT == unix.EPOLLIN {
			f.due &= unix.EPOLLOUT
		} else { // there may be more, or the end
			f.later()
		}
		l.offer(&f.Conn, buf[:have+n], private)
		if f.want >= lowWaterFrom || f.lowWater != 0 {
			f.awaitRest()
		}
	case err == io.EOF && f.resumed: // what arrived before the end is about to be offered
		f.due |= unix.EPOLLRDHUP
		f.later()
	case err == io.EOF:
		f.hangUp()
	case err != syscall.EAGAIN:
		f.Close(err)
	default:
		f.due &= unix.EPOLLOUT
	}
}

// receive reads into room; what does not fill it was all there is for now. Without a byte it returns why: EAGAIN is no
// failure.
func (f *fdConn) receive(room []byte) (n int, err error) {
	if f.ahead != nil {
		return f.receiveAhead(room)
	}
	return f.fetch(room)
}

// receiveAhead is receive as long as there is input that was read before.
func (f *fdConn) receiveAhead(room []byte) (n int, err error) {
	a := f.ahead
	n = a.take(room[:max(1, len(room)/3*2)])
	if a.Len() == 0 {
		f.ahead = nil
	}
	switch {
	case n == 0:
		return f.fetch(room)
	case f.ahead == nil:
		return n, nil
	}
	if more := room[n : n+n/2]; len(more) > 0 {
		if m, _ := f.fetch(more); m > 0 { // an error will be met again
			a.Keep(more[:m])
		}
	}
	return n, nil
}

// fetch reads the socket.
func (f *fdConn) fetch(room []byte) (n int, err error) {
	if f.cipher != nil {
		return f.cipher.receive(room)
	}
	n, errno := rawRead(f.fd, room)
	switch {
	case errno != 0:
		return 0, errno
	case n == 0:
		return 0, io.EOF
	}
	return n, nil
}

// send writes the output of the turn, or queues it where older output waits.
func (f *fdConn) send() {
	out, ok := f.single()
	if !ok {
		f.gather()
		if f.watched&unix.EPOLLOUT == 0 && f.pend.size > 0 {
			f.drain()
			return
		}
	} else if n, ok := f.write(out); !ok {
		return
	} else {
		f.pend.add(out[n:])
		if f.waits() {
			f.watch()
		}
	}
	f.finishIfDone()
}

// drain writes what waits in pend. It stops after a mebibyte so that one fast reader of much does not keep
// the loop.
func (f *fdConn) drain() {
	if f.cipher != nil && !f.cipher.drain() {
		return
	}
	for total := 0; f.pend.size > 0 && total < maxRead; {
		n, all, ok := f.writePend()
		if !ok {
			return
		}
		f.pend.advance(n)
		total += n
		if !all {
			f.watch()
			return
		}
	}
	if f.pend.size > 0 {
		f.due |= unix.EPOLLOUT
		f.later()
	}
	f.watch()
	f.finishIfDone()
}

func (f *fdConn) finishIfDone() {
	switch {
	case f.waits():
	case f.finishing:
		f.Close(nil)
	default:
		f.noteSent()
	}
}

// write sends p, as far as the kernel takes it at once, and reports how much that was; or it closes the connection and
// returns false.
func (f *fdConn) write(p []byte) (n int, ok bool) {
	if f.cipher != nil {
		n, ok = f.cipher.write(p)
	} else {
		n, ok = f.put(p)
	}
	f.loop.count.BytesOut += uint64(n)
	return n, ok
}

// writePend writes the first pieces of pend, without taking them off. all says that the kernel took everything that it
// was offered.
func (f *fdConn) writePend() (n int, all, ok bool) {
	list := f.pend.list[f.pend.head:]
	first := f.pend.front()
	if f.cipher != nil || len(list) == 1 {
		n, ok = f.write(first)
		return n, n == len(first), ok
	}
	var room [16]syscall.Iovec
	pieces, total := room[:min(len(list), len(room))], 0
	for i := range pieces {
		b := list[i].b
		if i == 0 {
			b = first
		}
		pieces[i].Base = unsafe.SliceData(b)
		pieces[i].SetLen(len(b))
		total += len(b)
	}
	n, ok = f.taken(rawWritev(f.fd, pieces))
	f.loop.count.BytesOut += uint64(n)
	return n, n == total, ok
}

// put is write for what needs no encryption any more.
func (f *fdConn) put(p []byte) (int, bool) {
	return f.taken(rawWrite(f.fd, p))
}

// taken counts a write, of which the kernel took n bytes. It says how many these were; or it closes the connection and
// returns false.
func (f *fdConn) taken(n int, errno syscall.Errno) (int, bool) {
	f.loop.count.Writes++
	switch errno {
	case 0:
		return n, true
	case syscall.EAGAIN:
		return 0, true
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
