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
	rawWaitMs     = 10  // timeout of a raw wait, during which the loop holds its P
	longWaitMs    = 100 // timeout of an idle wait, after which the loop checks whether the load has stopped
	timerSlot     = -1  // identifies the timer in epoll events, in place of a connection index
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
	prefix, commands := e.load.opt.prefix()
	for i := range e.load.opt.clients {
		t := i % len(e.loops)
		n := e.load.nodeFor(i, t)
		if generators[n] == nil {
			generators[n] = e.load.src.newGenerator(n.tag)
		}
		c := &conn{loop: e.loops[t], slot: len(e.loops[t].conns), node: n, gen: generators[n].clone(), prefix: prefix,
			prefixed: commands}
		if e.load.cluster != nil {
			c.slotsSeen = e.load.cluster.version.Load()
		}
		if err := c.open(true); err != nil {
			return err
		}
		c.loop.conns = append(c.loop.conns, c)
		if err := c.watch(unix.EPOLL_CTL_ADD, 0); err != nil {
			return err
		}
		e.load.live.Add(1)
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
	epfd, timer int
	conns       []*conn
	busy        int     // number of connections with a batch in flight or scheduled
	waiting     []*conn // connections whose batch is not due yet, earliest first
	armed       int64   // the timer's deadline; 0 if it is not set
	quiet       bool    // the last wait returned no events
	events      [eventsPerWait]unix.EpollEvent
	buf         [readSize]byte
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

func (lp *loop) run() error {
	if !lp.load.opt.idle {
		for _, c := range lp.conns {
			lp.busy++
			if err := c.begin(); err != nil {
				return err
			}
		}
	}
	for (lp.busy > 0 || lp.load.opt.idle && len(lp.conns) > 0) && !lp.load.stop.Load() {
		if err := lp.sendDue(); err != nil {
			return err
		}
		n := lp.wait()
		for i := range lp.events[:n] {
			ev := &lp.events[i]
			if ev.Fd == timerSlot {
				lp.armed = 0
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
			if lp.armed != c.start {
				lp.armed = c.start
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
// scheduler's overhead. An idle loop uses a normal system call, which releases its P.
func (lp *loop) wait() int {
	var n uintptr
	var errno syscall.Errno
	if lp.quiet {
		n, _, errno = syscall.Syscall6(unix.SYS_EPOLL_PWAIT, uintptr(lp.epfd),
			uintptr(unsafe.Pointer(&lp.events[0])), eventsPerWait, longWaitMs, 0, 0)
	} else {
		n, _, errno = syscall.RawSyscall6(unix.SYS_EPOLL_PWAIT, uintptr(lp.epfd),
			uintptr(unsafe.Pointer(&lp.events[0])), eventsPerWait, rawWaitMs, 0, 0)
	}
	if errno != 0 { // EINTR, from the scheduler's preemption signal
		n = 0
	}
	lp.quiet = n == 0
	return int(n)
}

// conn is one connection of a load. Its descriptor is edge-triggered, so all readable data must be read after each
// event.
type conn struct {
	loop      *loop
	fd        int
	slot      int // index in loop.conns
	node      *node
	gen       *generator
	slotsSeen uint64 // the slot map version that gen was built for

	prefix   []byte // setup commands, sent before the first batch
	prefixed int    // number of commands in prefix that are not sent yet

	replies   replyCounter
	out       []byte // bytes not yet written
	start     int64  // when the batch was sent, or was due, on the load's clock
	latency   int64  // nanoseconds until the first reply byte; -1 until it arrives
	pending   int    // outstanding replies, including those to prefix
	skip      int    // outstanding replies to prefix
	connected bool
	watched   bool // EPOLLOUT is enabled
	parked    bool // the connection has no more batches to send
	stale     bool // keep-alive is off and the connection has been used
}

// open creates and connects the socket. It blocks if wait is set, as before the load starts. Otherwise, when
// reconnecting without keep-alive, EPOLLOUT signals that the connection is established.
func (c *conn) open(wait bool) error {
	domain, sa := c.node.sockaddr()
	fd, err := unix.Socket(domain, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return cannotConnect(c.node.endpoint, err)
	}
	c.fd = fd
	wait = wait || domain == unix.AF_UNIX // a non-blocking connect would fail if the backlog is full
	if !wait {
		unix.SetNonblock(fd, true)
	}
	for {
		if err = unix.Connect(fd, sa); !errors.Is(err, unix.EINTR) {
			break
		}
	}
	c.connected = err == nil
	if err != nil && (wait || !errors.Is(err, unix.EINPROGRESS)) {
		unix.Close(fd)
		return cannotConnect(c.node.endpoint, err)
	}
	if domain != unix.AF_UNIX {
		unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1)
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

func (c *conn) watch(op int, extra uint32) error {
	c.watched = extra != 0
	ev := unix.EpollEvent{Events: unix.EPOLLIN | unix.EPOLLRDHUP | unix.EPOLLET | extra, Fd: int32(c.slot)}
	return unix.EpollCtl(c.loop.epfd, op, c.fd, &ev)
}

// begin claims the next batch, and sends it if it is due.
func (c *conn) begin() error {
	due, ok := c.loop.load.claim()
	if !ok {
		c.parked = true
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
	if c.stale {
		return c.reopen()
	}
	l := c.loop.load
	c.gen = l.cluster.refresh(c.gen, c.node, &c.slotsSeen)
	c.out = c.gen.next(c.loop.rng)
	c.pending, c.latency = l.src.batch(), -1
	if c.prefixed > 0 {
		c.out = append(c.prefix[:len(c.prefix):len(c.prefix)], c.out...)
		c.skip, c.pending = c.prefixed, c.pending+c.prefixed
		c.prefixed = 0
	}
	if l.interval == 0 || l.opt.rateIsLimit {
		c.start = l.now()
	}
	return c.flush()
}

func (c *conn) flush() error {
	for len(c.out) > 0 {
		n, _, errno := syscall.RawSyscall(syscall.SYS_WRITE, uintptr(c.fd),
			uintptr(unsafe.Pointer(&c.out[0])), uintptr(len(c.out)))
		switch errno {
		case 0:
			c.out = c.out[n:]
		case syscall.EINTR:
		case syscall.EAGAIN:
			if c.watched {
				return nil
			}
			return c.watch(unix.EPOLL_CTL_MOD, unix.EPOLLOUT)
		default:
			return messagef("Error writing to the server: %s", logfile.Strerror(errno))
		}
	}
	if c.watched {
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

// read consumes all available data. toEnd forces reading until EAGAIN or EOF, because the peer may have closed the
// connection.
func (c *conn) read(toEnd bool) error {
	for buf := &c.loop.buf; ; {
		fd := c.fd
		n, _, errno := syscall.RawSyscall(syscall.SYS_READ, uintptr(fd), uintptr(unsafe.Pointer(&buf[0])), readSize)
		switch {
		case errno == syscall.EAGAIN:
			return nil
		case errno == syscall.EINTR:
			continue
		case c.parked && (errno != 0 || n == 0):
			return nil
		case errno != 0:
			return connLostError(errno, logfile.Strerror(errno))
		case n == 0:
			return connLostError(io.EOF, "")
		}
		if err := c.consume(buf[:n]); err != nil {
			return err
		}
		// A short read has drained the socket. A different descriptor means that the connection was replaced.
		if n < readSize && !toEnd || c.fd != fd {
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
		if err := l.handleErrorReply(c.node, &c.slotsSeen, text); err != nil {
			return err
		}
	}
	if err != nil {
		return err
	}
	if n > c.pending {
		return errExtraReply
	}
	c.skip = max(0, c.skip-n)
	c.pending -= n
	if c.pending > 0 || n == 0 {
		return nil
	}
	c.loop.record(c.latency, l.now(), c.gen.kinds)
	c.stale = l.opt.keepAlive == 0
	return c.begin()
}

// reopen replaces the connection. The batch is sent once the new connection is established.
func (c *conn) reopen() error {
	unix.Close(c.fd)
	c.stale, c.replies, c.watched = false, replyCounter{}, false
	_, c.prefixed = c.loop.load.opt.prefix()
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
