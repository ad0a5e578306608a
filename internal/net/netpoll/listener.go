package netpoll

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"vermilion/internal/base/crash"
)

// Listener accepts connections for a Poll until it is closed.
type Listener struct {
	kind   Kind
	addr   netip.AddrPort
	path   string
	poll   *Poll
	source acceptor

	closing chan struct{}
	ended   chan struct{}
	once    sync.Once
}

// acceptor is a listening socket.
type acceptor interface {
	// accept waits for one connection and gives it to a loop, or turns it away.
	accept(p *Poll) error
	// close makes accept return.
	close() error
}

// ListenError is the reason why a listener could not be opened. Its text is that of the C library, with a
// capital letter, as Redis's log shows it: "bind: Address already in use".
type ListenError struct {
	Op   string // "socket", "bind", "listen", "chmod" or "resolve"
	Addr string
	Err  error
}

func (e *ListenError) Error() string {
	text := e.Err.Error()
	if errno := syscall.Errno(0); errors.As(e.Err, &errno) {
		text = errno.Error()
	}
	if text != "" {
		text = strings.ToUpper(text[:1]) + text[1:]
	}
	return e.Op + ": " + text
}

// Unwrap returns the system's error.
func (e *ListenError) Unwrap() error { return e.Err }

// Listen accepts TCP connections on addr. network is "tcp4", "tcp6" or "tcp": the family of the address. The
// host may be * or empty for all IPv4 addresses, ::* for all IPv6 ones (which never take IPv4 in: both can
// listen on one port), an address, or a name. Port 0 lets the system choose. The error is a *ListenError or
// ErrStopped.
func (p *Poll) Listen(network, addr string) (*Listener, error) {
	ap, err := resolve(network, addr)
	if err != nil {
		return nil, &ListenError{"resolve", addr, err}
	}
	src, bound, err := listenTCP(p, ap)
	if err != nil {
		return nil, err
	}
	return p.serve(&Listener{kind: TCP, addr: bound, source: src})
}

// Secure shakes hands with a client that was accepted. It runs on a goroutine of its own, ends soon when ctx does, and
// returns the encrypted connection with its UserData in Handler.Open, or closes nc and returns nil.
type Secure func(ctx context.Context, nc net.Conn, info *Info) (secured net.Conn, data any)

// ListenSecure is Listen for connections that a loop sees after secure has shaken hands. Options.Accept decides before;
// its message is not sent. The backlog is the system's.
func (p *Poll) ListenSecure(network, addr string, secure Secure) (*Listener, error) {
	ap, err := resolve(network, addr)
	if err != nil {
		return nil, &ListenError{"resolve", addr, err}
	}
	src, bound, err := netListenTCP(p, ap, secure)
	if err != nil {
		return nil, err
	}
	return p.serve(&Listener{kind: TCP, addr: bound, source: src})
}

// ListenUnix accepts connections on a Unix socket at path. It replaces whatever has this name, except a directory.
// perm, if not 0, are the permission bits it gets. Closing the listener removes the socket.
func (p *Poll) ListenUnix(path string, perm os.FileMode) (*Listener, error) {
	if room := len(syscall.RawSockaddrUnix{}.Path); len(path) >= room {
		return nil, fmt.Errorf("unix socket path too long (%d), must be under %d", len(path), room)
	}
	if st, err := os.Lstat(path); err == nil && !st.IsDir() {
		os.Remove(path) // if it fails, bind says why
	}
	src, err := listenUnix(p, path, perm)
	if err != nil {
		return nil, err
	}
	return p.serve(&Listener{kind: Unix, path: path, source: src})
}

func (p *Poll) serve(ln *Listener) (*Listener, error) {
	ln.poll = p
	ln.closing, ln.ended = make(chan struct{}), make(chan struct{})
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.stopped {
		ln.source.close()
		return nil, ErrStopped
	}
	p.listeners[ln] = struct{}{}
	p.done.Go(crash.Guarded(ln.run))
	return ln, nil
}

// Kind returns the family of the listener's socket.
func (ln *Listener) Kind() Kind { return ln.kind }

// Addr returns the address listened on: ip:port, with the port that the system chose, or the path.
func (ln *Listener) Addr() string {
	if ln.kind == Unix {
		return ln.path
	}
	return ln.addr.String()
}

// Port returns the TCP port listened on, 0 for a Unix socket.
func (ln *Listener) Port() int { return int(ln.addr.Port()) }

// Close ends the listening. Afterwards no connection of it will be given to a loop; those it accepted live
// on. It must not be called from Options.Accept.
func (ln *Listener) Close() error {
	var err error
	ln.once.Do(func() {
		close(ln.closing)
		err = ln.source.close()
		ln.poll.mu.Lock()
		delete(ln.poll.listeners, ln)
		ln.poll.mu.Unlock()
	})
	<-ln.ended
	return err
}

// run accepts. While accept fails (no descriptors left is the usual reason, and one that lasts) it waits
// longer each time, up to a second.
func (ln *Listener) run() {
	defer close(ln.ended)
	const shortest, longest = 5 * time.Millisecond, time.Second
	delay := shortest
	for {
		err := ln.source.accept(ln.poll)
		select {
		case <-ln.closing:
			return
		default:
		}
		if err == nil {
			delay = shortest
			continue
		}
		if f := ln.poll.opts.AcceptFailed; f != nil {
			f(ln, err)
		}
		select {
		case <-ln.closing:
			return
		case <-time.After(delay):
		}
		delay = min(2*delay, longest)
	}
}

// admit asks the server's filter.
func (p *Poll) admit(info *Info) (msg []byte, ok bool) {
	if p.opts.Accept == nil {
		return nil, true
	}
	ok, msg = p.opts.Accept(info)
	return msg, ok
}

// rejectStream says why to a connection that is not wanted. The socket is new, so its buffer takes the
// message at once.
func rejectStream(nc net.Conn, msg []byte) {
	if len(msg) > 0 {
		nc.SetWriteDeadline(time.Now().Add(time.Second))
		nc.Write(msg)
	}
	nc.Close()
}

func keepAliveConfig(sec int64) net.KeepAliveConfig {
	if sec <= 0 {
		return net.KeepAliveConfig{}
	}
	return net.KeepAliveConfig{
		Enable:   true,
		Idle:     time.Duration(sec) * time.Second,
		Interval: time.Duration(max(sec/3, 1)) * time.Second,
		Count:    3,
	}
}

// resolve finds the address to bind.
func resolve(network, addr string) (netip.AddrPort, error) {
	host, service, err := net.SplitHostPort(addr)
	if err != nil {
		return netip.AddrPort{}, err
	}
	port, err := strconv.ParseUint(service, 10, 16)
	if err != nil {
		return netip.AddrPort{}, fmt.Errorf("bad port %q", service)
	}
	ip, err := resolveHost(network, host)
	if err != nil {
		return netip.AddrPort{}, err
	}
	return netip.AddrPortFrom(ip, uint16(port)), nil
}

func resolveHost(network, host string) (netip.Addr, error) {
	family := map[string]string{"tcp": "ip", "tcp4": "ip4", "tcp6": "ip6"}[network]
	if family == "" {
		return netip.Addr{}, net.UnknownNetworkError(network)
	}
	switch {
	case host == "::*", host == "" && network == "tcp6":
		return netip.IPv6Unspecified(), nil
	case host == "*", host == "":
		return netip.IPv4Unspecified(), nil
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		if family == "ip4" && !ip.Is4() || family == "ip6" && !ip.Is6() {
			return ip, fmt.Errorf("address %s is not of family %s", host, family)
		}
		return ip, nil
	}
	ips, err := net.DefaultResolver.LookupNetIP(context.Background(), family, host)
	if err != nil {
		return netip.Addr{}, err
	}
	return ips[0].Unmap(), nil
}
