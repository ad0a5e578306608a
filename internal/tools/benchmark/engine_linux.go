package benchmark

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"runtime"
	"sync"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"

	"vermilion/internal/base/logfile"
)

const (
	eventsPerWait = 512
	readSize      = 64 << 10
	// epoll timeout while busy; short, because the thread keeps its Go scheduler processor (P) meanwhile
	rawWaitMs  = 10
	longWaitMs = 100 // epoll timeout while idle, which bounds how long the loop takes to notice a stop request
	timerSlot  = -1  // identifies the timer in epoll events, in place of a connection index
)

// newEngine returns the epoll engine, or the portable engine if TLS is enabled.
func newEngine(l *load) (engine, error) {
	if l.opt.tls.On || l.opt.portable {
		return newNetEngine(l), nil
	}
	e := &epollEngine{load: l}
	for _, w := range l.workers {
		lp, err := newLoop(w)
		if err != nil {
			e.close()
			return nil, err
		}
		e.loops = append(e.loops, lp)
	}
	return e, nil
}

// epollEngine runs one event loop per worker, each on its own thread and using raw system calls.
type epollEngine struct {
	load  *load
	loops []*loop
}

func (e *epollEngine) connect() error {
	generators := map[*node]*generator{}
	setup, commands := e.load.opt.setupCommands()
	for i := range e.load.opt.clients {
		t := i % len(e.loops)
		n := e.load.nodeFor(i, t)
		if generators[n] == nil {
			generators[n] = e.load.src.newGenerator(n.tag)
		}
		c := &conn{loop: e.loops[t], slot: len(e.loops[t].conns), node: n, gen: generators[n].clone(), setup: setup,
			setupCount: commands}
		if e.load.cluster != nil {
			c.slotsVersion = e.load.cluster.version.Load()
		}
		if err := c.open(true); err != nil {
			return err
		}
		c.loop.conns = append(c.loop.conns, c)
		if err := c.watch(unix.EPOLL_CTL_ADD, 0); err != nil {
			return err
		}
		e.load.connections.Add(1)
	}
	return nil
}

func (e *epollEngine) run() {
	var done sync.WaitGroup
	for _, lp := range e.loops {
		done.Go(func() {
			runtime.LockOSThread() // never unlocked, so the thread exits with the loop
			if err := lp.run(); err != nil {
				e.load.fail(err)
			}
		})
	}
	done.Wait()
}

func (e *epollEngine) close() {
	for _, lp := range e.loops {
		for _, c := range lp.conns {
			unix.Close(c.fd)
		}
		unix.Close(lp.epfd)
		unix.Close(lp.timer)
	}
}

// loop is the event loop for the connections of one worker.
type loop struct {
	*worker
	epfd, timer   int
	conns         []*conn
	busy          int     // number of connections with a batch in flight or scheduled
	waiting       []*conn // in fixed-rate mode, connections whose next batch of requests is not due yet, earliest first
	timerDeadline int64   // the timer's deadline; 0 if it is not set
	idle          bool    // the last wait returned no events
	events        [eventsPerWait]unix.EpollEvent
	buf           [readSize]byte
}

func newLoop(w *worker) (*loop, error) {
	epfd, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("epoll: %w", err)
	}
	timer, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_CLOEXEC|unix.TFD_NONBLOCK)
	if err == nil {
		ev := unix.EpollEvent{Events: unix.EPOLLIN | unix.EPOLLET, Fd: timerSlot}
		err = unix.EpollCtl(epfd, unix.EPOLL_CTL_ADD, timer, &ev)
	}
	if err != nil {
		unix.Close(epfd)
		return nil, fmt.Errorf("timer: %w", err)
	}
	return &loop{worker: w, epfd: epfd, timer: timer}, nil
}

// run handles events until all batches are answered or the test is stopped.
func (lp *loop) run() error {
	if !lp.load.opt.idle {
		for _, c := range lp.conns {
			lp.busy++
			if err := c.begin(); err != nil {
				return err
			}
		}
	}
	for (lp.busy > 0 || (lp.load.opt.idle && len(lp.conns) > 0)) && !lp.load.stop.Load() {
		if err := lp.sendDue(); err != nil {
			return err
		}
		n := lp.wait()
		for i := range lp.events[:n] {
			ev := &lp.events[i]
			if ev.Fd == timerSlot {
				lp.timerDeadline = 0
				continue
			}
			if err := lp.conns[ev.Fd].ready(ev.Events); err != nil {
				return err
			}
		}
	}
	return nil
}

// sendDue sends the batches that are due and sets the timer for the next one.
func (lp *loop) sendDue() error {
	for len(lp.waiting) > 0 {
		c := lp.waiting[0]
		if now := lp.load.now(); c.start > now {
			if lp.timerDeadline != c.start {
				lp.timerDeadline = c.start
				spec := unix.ItimerSpec{Value: unix.NsecToTimespec(c.start - now)}
				return unix.TimerfdSettime(lp.timer, 0, &spec, nil)
			}
			return nil
		}
		lp.waiting = lp.waiting[1:]
		if err := c.send(); err != nil {
			return err
		}
	}
	return nil
}

// wait waits for events and returns their number. While the loop is busy, it uses a raw system call, which avoids the
// Go scheduler's overhead. An idle loop uses a normal system call, so that the scheduler can reuse its P (processor).
func (lp *loop) wait() int {
	var n uintptr
	var errno syscall.Errno
	if lp.idle {
		n, _, errno = syscall.Syscall6(unix.SYS_EPOLL_PWAIT, uintptr(lp.epfd),
			uintptr(unsafe.Pointer(&lp.events[0])), eventsPerWait, longWaitMs, 0, 0)
	} else {
		n, _, errno = syscall.RawSyscall6(unix.SYS_EPOLL_PWAIT, uintptr(lp.epfd),
			uintptr(unsafe.Pointer(&lp.events[0])), eventsPerWait, rawWaitMs, 0, 0)
	}
	if errno != 0 { // EINTR, from the scheduler's preemption signal
		n = 0
	}
	lp.idle = n == 0
	return int(n)
}

// conn is one benchmark connection. Its descriptor is edge-triggered, so all readable data must be read after each
// event.
type conn struct {
	loop         *loop
	fd           int
	slot         int // index in loop.conns
	node         *node
	gen          *generator
	slotsVersion uint64 // the slot map version that gen was built for

	setup      []byte // encoded setup commands, such as AUTH and SELECT, sent before the first batch
	setupCount int    // number of setup commands; 0 once all have succeeded

	replies        replyCounter
	out            []byte // bytes not yet written
	start          int64  // when the batch was sent, or was due, as a value of load.now
	latency        int64  // nanoseconds until the first reply byte; -1 until it arrives
	pending        int    // outstanding replies, to the setup commands or the batch
	connected      bool
	wantWrite      bool // EPOLLOUT is enabled
	finished       bool // the connection has no more batches to send
	needsReconnect bool // keep-alive is off and the connection has been used
}

// open creates and connects the socket. The initial connections are opened with blocking set. When keep-alive is off,
// each batch needs a new connection. Those are opened without blocking, and EPOLLOUT signals when they are established.
func (c *conn) open(blocking bool) error {
	domain, sa := c.node.sockaddr()
	fd, err := unix.Socket(domain, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return cannotConnect(c.node.endpoint, err)
	}
	c.fd = fd
	// on a Unix socket, a non-blocking connect fails if the listen backlog is full
	blocking = blocking || domain == unix.AF_UNIX
	if !blocking {
		_ = unix.SetNonblock(fd, true) // cannot fail for a new socket
	}
	for {
		if err = unix.Connect(fd, sa); !errors.Is(err, unix.EINTR) {
			break
		}
	}
	c.connected = err == nil
	if err != nil && (blocking || !errors.Is(err, unix.EINPROGRESS)) {
		unix.Close(fd)
		return cannotConnect(c.node.endpoint, err)
	}
	if domain != unix.AF_UNIX {
		_ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1) // cannot fail for a new socket
	}
	return unix.SetNonblock(fd, true)
}

func (n *node) sockaddr() (domain int, sa unix.Sockaddr) {
	switch a := n.addr.Addr(); {
	case n.socket != "":
		return unix.AF_UNIX, &unix.SockaddrUnix{Name: n.socket}
	case a.Unmap().Is4():
		return unix.AF_INET, &unix.SockaddrInet4{Port: n.port, Addr: a.Unmap().As4()}
	default:
		return unix.AF_INET6, &unix.SockaddrInet6{Port: n.port, Addr: a.As16(), ZoneId: zone(a)}
	}
}

func zone(a netip.Addr) uint32 {
	if i, err := net.InterfaceByName(a.Zone()); err == nil {
		return uint32(i.Index)
	}
	return 0
}

// watch adds or modifies the socket's epoll registration. extra is EPOLLOUT or 0.
func (c *conn) watch(op int, extra uint32) error {
	c.wantWrite = extra != 0
	ev := unix.EpollEvent{Events: unix.EPOLLIN | unix.EPOLLRDHUP | unix.EPOLLET | extra, Fd: int32(c.slot)}
	return unix.EpollCtl(c.loop.epfd, op, c.fd, &ev)
}

// begin takes the next batch from the test's remaining requests. It sends the batch if it is due, and otherwise queues
// the connection for sendDue.
func (c *conn) begin() error {
	due, ok := c.loop.load.reserve()
	if !ok {
		c.finished = true
		c.loop.busy--
		return nil
	}
	c.start = due
	if due > 0 && due > c.loop.load.now() {
		c.loop.waiting = append(c.loop.waiting, c)
		return nil
	}
	return c.send()
}

// send writes the batch. If keep-alive is off and the connection has been used, it reconnects first.
func (c *conn) send() error {
	if c.needsReconnect {
		return c.reopen()
	}
	if c.setupCount > 0 {
		c.out, c.pending = c.setup, c.setupCount
		return c.flush()
	}
	l := c.loop.load
	c.gen = l.cluster.refresh(c.gen, c.node, &c.slotsVersion)
	c.out = c.gen.next(c.loop.rng)
	c.pending, c.latency = l.src.batch(), -1
	if l.interval == 0 || l.opt.rateIsLimit {
		c.start = l.now()
	}
	return c.flush()
}

// flush writes the buffered requests, and enables EPOLLOUT if the socket is full.
func (c *conn) flush() error {
	for len(c.out) > 0 {
		n, _, errno := syscall.RawSyscall(syscall.SYS_WRITE, uintptr(c.fd),
			uintptr(unsafe.Pointer(&c.out[0])), uintptr(len(c.out)))
		switch errno {
		case 0:
			c.out = c.out[n:]
		case syscall.EINTR:
		case syscall.EAGAIN:
			if c.wantWrite {
				return nil
			}
			return c.watch(unix.EPOLL_CTL_MOD, unix.EPOLLOUT)
		default:
			return messagef("Error writing to the server: %s", logfile.Strerror(errno))
		}
	}
	if c.wantWrite {
		return c.watch(unix.EPOLL_CTL_MOD, 0)
	}
	return nil
}

// ready handles epoll events for the connection.
func (c *conn) ready(events uint32) error {
	if !c.connected {
		if v, err := unix.GetsockoptInt(c.fd, unix.SOL_SOCKET, unix.SO_ERROR); err == nil && v != 0 {
			return cannotConnect(c.node.endpoint, syscall.Errno(v))
		}
		if events&unix.EPOLLOUT == 0 {
			return nil
		}
		c.connected = true
		return c.send()
	}
	if events&unix.EPOLLOUT != 0 && len(c.out) > 0 {
		if err := c.flush(); err != nil {
			return err
		}
	}
	if events&^unix.EPOLLOUT == 0 {
		return nil
	}
	if c.latency < 0 {
		c.latency = c.loop.load.now() - c.start
	}
	return c.read(events&(unix.EPOLLRDHUP|unix.EPOLLHUP|unix.EPOLLERR) != 0)
}

// read consumes all available data. The caller sets peerClosed if the server may have closed the connection; read then
// continues until EAGAIN or EOF instead of stopping at a short read.
func (c *conn) read(peerClosed bool) error {
	for buf := &c.loop.buf; ; {
		fd := c.fd
		n, _, errno := syscall.RawSyscall(syscall.SYS_READ, uintptr(fd), uintptr(unsafe.Pointer(&buf[0])), readSize)
		switch {
		case errno == syscall.EAGAIN:
			return nil
		case errno == syscall.EINTR:
			continue
		case c.finished && (errno != 0 || n == 0):
			return nil
		case errno != 0:
			return connLostError(errno, logfile.Strerror(errno))
		case n == 0:
			return connLostError(io.EOF, "")
		}
		if err := c.consume(buf[:n]); err != nil {
			return err
		}
		// Stop after a short read, which has drained the socket. Also stop if the descriptor has changed, which means
		// that consume has reconnected.
		if (n < readSize && !peerClosed) || c.fd != fd {
			return nil
		}
	}
}

// consume counts the replies in b, and starts the next batch when the current one is complete.
func (c *conn) consume(b []byte) error {
	n, err := c.replies.feed(b)
	l := c.loop.load
	if text := c.replies.err; text != "" {
		c.replies.err = ""
		if err := l.handleErrorReply(c.node, &c.slotsVersion, text); err != nil {
			return err
		}
	}
	if err != nil {
		return err
	}
	if n > c.pending {
		return errExtraReply
	}
	c.pending -= n
	if c.pending > 0 || n == 0 {
		return nil
	}
	if c.setupCount > 0 {
		c.setupCount = 0
		return c.send()
	}
	c.loop.record(c.latency, l.now(), c.gen.commandIndexes)
	c.needsReconnect = l.opt.keepAlive == 0
	return c.begin()
}

// reopen replaces the connection. The batch is sent once the new connection is established.
func (c *conn) reopen() error {
	unix.Close(c.fd)
	c.needsReconnect = false
	c.replies = replyCounter{}
	c.wantWrite = false
	_, c.setupCount = c.loop.load.opt.setupCommands()
	if err := c.open(false); err != nil {
		return err
	}
	extra := uint32(0)
	if !c.connected {
		extra = unix.EPOLLOUT
	}
	if err := c.watch(unix.EPOLL_CTL_ADD, extra); err != nil || !c.connected {
		return err
	}
	return c.send()
}
