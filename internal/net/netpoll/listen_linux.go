package netpoll

import (
	"crypto/tls"
	"encoding/binary"
	"errors"
	"net"
	"net/netip"
	"os"
	"strconv"
	"sync"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

const acceptFlags = unix.SOCK_NONBLOCK | unix.SOCK_CLOEXEC

// fdAcceptor is a listening socket. The event loops accept its connections themselves, as raw descriptors, because a
// separate accept thread would add a scheduling delay under CPU contention. The socket is in the epoll set of every
// loop that currently serves connections (an active loop), and the kernel wakes one sleeping loop per new connection
// (EPOLLEXCLUSIVE).
//
// If accept fails, the loop removes the socket from its epoll set, so that it does not spin on the error. It also
// notifies the Listener, which adds the socket again after a backoff delay.
type fdAcceptor struct {
	kind   Kind
	path   string // path of a Unix socket, removed on close
	token  int32  // identifies the acceptor in epoll events
	failed chan error
	closed chan struct{}

	mu sync.Mutex // held while accepting and while closing
	fd int        // -1 once closed
}

func listenTCP(p *Poll, ap netip.AddrPort) (acceptor, netip.AddrPort, error) {
	if p.opts.Portable {
		return netListenTCP(p, ap, nil)
	}
	family, sa, err := sockaddrOf(ap)
	if err != nil {
		return nil, ap, &ListenError{"bind", ap.String(), err}
	}
	protocol := unix.IPPROTO_TCP
	if p.opts.Multipath {
		protocol = unix.IPPROTO_MPTCP
	}
	fd, err := unix.Socket(family, unix.SOCK_STREAM|acceptFlags, protocol)
	if err != nil {
		return nil, ap, &ListenError{"socket", ap.String(), err}
	}
	if family == unix.AF_INET6 {
		// If this fails, bind reports any conflict with IPv4.
		_ = unix.SetsockoptInt(fd, unix.IPPROTO_IPV6, unix.IPV6_V6ONLY, 1)
	}
	_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1) // cannot fail for a new socket
	markSocket(fd, p.opts.Mark)
	a := newFdAcceptor(fd, TCP, "")
	a.keepAlive(int(p.keepAliveSec.Load()))
	op, err := "bind", unix.Bind(fd, sa)
	if err == nil {
		op, err = "listen", unix.Listen(fd, p.opts.Backlog)
	}
	if err != nil {
		unix.Close(fd)
		return nil, ap, &ListenError{op, ap.String(), err}
	}
	return a, localAddr(fd), nil
}

func listenUnix(p *Poll, path string, perm os.FileMode) (acceptor, error) {
	if p.opts.Portable {
		return netListenUnix(path, perm)
	}
	fd, err := unix.Socket(unix.AF_UNIX, unix.SOCK_STREAM|acceptFlags, 0)
	if err != nil {
		return nil, &ListenError{"socket", path, err}
	}
	if err := unix.Bind(fd, &unix.SockaddrUnix{Name: path}); err != nil {
		unix.Close(fd)
		return nil, &ListenError{"bind", path, err}
	}
	// Set the permissions before calling listen, so that no client can connect under the default permissions.
	op, err := "chmod", error(nil)
	if perm != 0 {
		err = os.Chmod(path, perm)
	}
	if err == nil {
		op, err = "listen", unix.Listen(fd, p.opts.Backlog)
	}
	if err != nil {
		unix.Close(fd)
		_ = os.Remove(path) // the first error is the one to report
		return nil, &ListenError{op, path, err}
	}
	return newFdAcceptor(fd, Unix, path), nil
}

func newFdAcceptor(fd int, kind Kind, path string) *fdAcceptor {
	return &fdAcceptor{kind: kind, path: path, fd: fd, failed: make(chan error, 1), closed: make(chan struct{})}
}

func (a *fdAcceptor) close() error {
	if a.kind == Unix {
		_ = os.Remove(a.path) // the next start replaces a socket that remains
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	close(a.closed)
	err := unix.Close(a.fd) // closing the socket also removes it from the epoll sets
	a.fd = -1
	return err
}

// accept lets the loops accept connections. It blocks until a loop reports an error or the socket is closed.
func (a *fdAcceptor) accept(p *Poll) error {
	if err := a.watch(p); err != nil {
		return err
	}
	select {
	case err := <-a.failed:
		return err
	case <-a.closed:
		p.acceptors.Delete(a.token)
		return net.ErrClosed
	}
}

// watch adds the socket to the epoll sets of the active loops, and removes it from the others.
func (a *fdAcceptor) watch(p *Poll) error {
	p.mu.Lock()
	if a.token == 0 {
		p.lastToken--
		a.token = p.lastToken
		p.acceptors.Store(a.token, a)
	}
	p.mu.Unlock()
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.fd < 0 {
		return net.ErrClosed
	}
	select {
	case <-a.failed: //nolint:errcheck // all loops are about to retry
		// Discard any failure that another loop has reported meanwhile.
	default:
	}
	active, stalled := p.Active(), p.activity.stalled.Load()
	for i, l := range p.loops {
		set := l.waiter.(*epoll).fd
		if i >= active && !stalled {
			_ = unix.EpollCtl(set, unix.EPOLL_CTL_DEL, a.fd, nil) // fails harmlessly if the socket is not in the set
			continue
		}
		ev := unix.EpollEvent{Events: unix.EPOLLIN | unix.EPOLLEXCLUSIVE, Fd: a.token}
		if err := unix.EpollCtl(set, unix.EPOLL_CTL_ADD, a.fd, &ev); err != nil && !errors.Is(err, unix.EEXIST) {
			return err
		}
	}
	return nil
}

// markSocket sets SO_MARK, unless mark is 0. It ignores errors, so an unprivileged process listens without a mark.
func markSocket(fd, mark int) {
	if mark != 0 {
		_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_MARK, mark)
	}
}

// acceptFor accepts up to Poll.burst connections on loop l. The socket is level-triggered, so epoll reports any
// remaining connections again.
func (a *fdAcceptor) acceptFor(l *Loop) {
	if !a.mu.TryLock() { // another loop is accepting
		return
	}
	defer a.mu.Unlock()
	if a.fd < 0 {
		return
	}
	var err syscall.Errno
	for n := l.poll.burst.Load(); n > 0 && err == 0; n-- {
		if congested := l.poll.opts.Congested; congested != nil && congested() {
			return
		}
		var fd int
		var remote netip.AddrPort
		if fd, remote, err = acceptSocket(a.fd); err == 0 {
			a.adopt(l, fd, remote)
		}
	}
	switch err {
	case 0, unix.EAGAIN, unix.EINTR, unix.ECONNABORTED:
	default:
		_ = unix.EpollCtl(l.waiter.(*epoll).fd, unix.EPOLL_CTL_DEL, a.fd, nil)
		select {
		case a.failed <- err:
		default: // a failure has already been reported
		}
	}
}

// adopt assigns an accepted connection to a loop, or rejects it.
func (a *fdAcceptor) adopt(l *Loop, fd int, remote netip.AddrPort) {
	p, info := l.poll, Info{Kind: a.kind, Path: a.path}
	if a.kind == TCP {
		info.Remote, info.Local = remote, localAddr(fd)
	}
	if msg, ok := p.admit(&info); !ok {
		if len(msg) > 0 {
			_, _ = rawWrite(fd, msg) // the connection is closed in any case
		}
		unix.Close(fd)
		return
	}
	to := p.pickLoop(l.Index)
	c := newFdConn(to, fd, info)
	// Register the connection only after a.mu is released. Registering calls Handler.Open, which may wait for a
	// goroutine that is closing the listening socket. That goroutine needs a.mu, so the two would deadlock.
	if to == l {
		l.accepted = append(l.accepted, c)
	} else if !to.Post(func() { to.register(c) }) {
		to.assigned.Add(-1)
		unix.Close(fd)
	}
}

// keepAlive sets TCP_NODELAY and the keepalive options on the listening socket. Accepted sockets inherit them, which
// saves system calls per connection. All kernels support these options, so errors are ignored.
func (a *fdAcceptor) keepAlive(sec int) {
	if a.kind != TCP {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	_ = unix.SetsockoptInt(a.fd, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1) // connections also work without these options
	if sec <= 0 {
		_ = unix.SetsockoptInt(a.fd, unix.SOL_SOCKET, unix.SO_KEEPALIVE, 0)
		return
	}
	_ = unix.SetsockoptInt(a.fd, unix.SOL_SOCKET, unix.SO_KEEPALIVE, 1)
	_ = unix.SetsockoptInt(a.fd, unix.IPPROTO_TCP, unix.TCP_KEEPIDLE, sec)
	_ = unix.SetsockoptInt(a.fd, unix.IPPROTO_TCP, unix.TCP_KEEPINTVL, max(sec/3, 1))
	_ = unix.SetsockoptInt(a.fd, unix.IPPROTO_TCP, unix.TCP_KEEPCNT, 3)
}

// acceptSocket accepts a connection with a raw, non-blocking system call. remote is valid only for TCP.
func acceptSocket(listener int) (fd int, remote netip.AddrPort, errno syscall.Errno) {
	var sa unix.RawSockaddrAny
	size := uint32(unix.SizeofSockaddrAny)
	n, _, errno := syscall.RawSyscall6(unix.SYS_ACCEPT4, uintptr(listener), uintptr(unsafe.Pointer(&sa)),
		uintptr(unsafe.Pointer(&size)), acceptFlags, 0, 0)
	return int(n), rawAddrPort(&sa), errno
}

func localAddr(fd int) netip.AddrPort {
	var sa unix.RawSockaddrAny
	size := uint32(unix.SizeofSockaddrAny)
	_, _, _ = syscall.RawSyscall(unix.SYS_GETSOCKNAME, uintptr(fd),
		uintptr(unsafe.Pointer(&sa)), uintptr(unsafe.Pointer(&size)))
	return rawAddrPort(&sa)
}

func rawAddrPort(sa *unix.RawSockaddrAny) netip.AddrPort {
	// The port is at the same offset for IPv4 and IPv6.
	port := binary.BigEndian.Uint16(unsafe.Slice((*byte)(unsafe.Pointer(&sa.Addr.Data)), 2))
	switch sa.Addr.Family {
	case unix.AF_INET:
		return netip.AddrPortFrom(netip.AddrFrom4((*unix.RawSockaddrInet4)(unsafe.Pointer(sa)).Addr), port)
	case unix.AF_INET6:
		return netip.AddrPortFrom(netip.AddrFrom16((*unix.RawSockaddrInet6)(unsafe.Pointer(sa)).Addr), port)
	}
	return netip.AddrPort{}
}

// newConn returns a Conn for nc on loop l. If possible, the loop takes over the descriptor. Otherwise, separate
// goroutines read from and write to nc (see stream.go).
func newConn(l *Loop, nc net.Conn, info Info) *Conn {
	if _, ok := l.waiter.(*epoll); ok {
		switch t := nc.(type) {
		case *net.TCPConn:
			if fd, err := takeDescriptor(t); err == nil {
				return newFdConn(l, fd, info)
			}
		case *tls.Conn:
			if c := newSecureConn(l, t, info); c != nil {
				return c
			}
		case *ReadAhead:
			if c := newConn(l, t.Conn, info); c.link.netConn() == nil {
				c.link.(*fdConn).readAhead = t
				return c
			}
		}
	}
	return newStream(l, nc, info)
}

// takeDescriptor duplicates the descriptor of t and closes t.
func takeDescriptor(t *net.TCPConn) (fd int, err error) {
	raw, err := t.SyscallConn()
	if err != nil {
		return -1, err
	}
	if closed := raw.Control(func(n uintptr) { fd, err = unix.FcntlInt(n, unix.F_DUPFD_CLOEXEC, 0) }); closed != nil {
		return -1, closed
	}
	if err == nil {
		t.Close()
	}
	return fd, err
}

func sockaddrOf(ap netip.AddrPort) (family int, sa unix.Sockaddr, err error) {
	if ap.Addr().Is4() {
		return unix.AF_INET, &unix.SockaddrInet4{Port: int(ap.Port()), Addr: ap.Addr().As4()}, nil
	}
	in6 := &unix.SockaddrInet6{Port: int(ap.Port()), Addr: ap.Addr().As16()}
	if zone := ap.Addr().Zone(); zone != "" {
		if n, err := strconv.ParseUint(zone, 10, 32); err == nil {
			in6.ZoneId = uint32(n)
		} else if ifi, err := net.InterfaceByName(zone); err == nil {
			in6.ZoneId = uint32(ifi.Index)
		} else {
			return 0, nil, err
		}
	}
	return unix.AF_INET6, in6, nil
}
