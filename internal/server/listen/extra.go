package listen

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/preauth"
	"vermilion/internal/net/netpoll"
)

// ListenTCP opens a port on the addresses of the parameter bind, for a subsystem that accepts the connections itself.
// purpose names the port in the error, which is a *ListenError.
func (p *Ports) ListenTCP(port int, purpose string) ([]net.Listener, error) {
	listeners, err := bindAll(p.Log, p.Cfg.Bind, port, func(network, address string) (net.Listener, error) {
		return p.Net.Listen(net.ListenConfig{}, network, strings.Replace(address, "*", "", 1))
	})
	if err != nil || len(listeners) == 0 {
		return nil, &ListenError{fmt.Sprintf("Failed listening on port %d (%s), aborting.", port, purpose)}
	}
	return listeners, nil
}

// A Client is a connection that has been admitted, and has completed its TLS handshake, but does not belong to an event
// loop yet. Its owner must either pass it to a loop, or close it and call Ports.Release.
type Client struct {
	Conn  net.Conn
	Info  netpoll.Info
	Names CertifiedNames
}

// AdmitRelayed is like Admit, for a client whose connection a relay has accepted and secured. One that isResumed has
// been admitted by the previous leader. New clients may have taken its place since, so maxclients is doubled for it.
func (p *Ports) AdmitRelayed(info *netpoll.Info, isResumed bool) (ok bool, msg []byte) {
	ok, msg = p.admit(info, preauth.Conn{
		Bytes: sessionBytes, Multiplexed: true, Authenticated: isResumed || p.limits.Load().anonymous,
	}, isResumed)
	if ok && !p.checkProtectedMode(p.limits.Load(), info) { // Admit does not check TLS clients
		return false, []byte(protectedModeReply)
	}
	return ok, msg
}

// AdmitOwn is like AdmitRelayed, for a client of this server's proxy port, which has been admitted already.
func (p *Ports) AdmitOwn(info *netpoll.Info) {
	info.Ticket = p.Preauth.Add(preauth.Conn{
		Addr: info.Remote.Addr(), Bytes: sessionBytes, Multiplexed: true, Authenticated: true,
	})
}

// reject sends an error reply and closes the connection.
func reject(conn net.Conn, msg []byte) {
	conn.SetWriteDeadline(time.Now().Add(time.Second))
	_, _ = conn.Write(msg) // the connection is closed in any case
	conn.Close()
}

// An ExtraPort is a port for clients besides port and tls-port, with the same admission control. Its exported fields
// must be set before Open.
type ExtraPort struct {
	Ports   *Ports
	Purpose string // names the port in the log
	// Encrypted reports whether the next client must use TLS. It is called on any goroutine.
	Encrypted func() bool
	// Serve becomes the owner of a client. It runs on a goroutine of its own, and must return soon after ctx is
	// canceled, which also happens if the client is evicted before it has authenticated.
	Serve func(ctx context.Context, c Client)

	listeners  []net.Listener
	stop       context.CancelFunc // nil unless the port is open
	goroutines sync.WaitGroup
}

// Open starts to accept clients, unless number is 0. It must be called after Ports.Listen.
func (x *ExtraPort) Open(number int) (err error) {
	if number == 0 {
		return nil
	}
	x.listeners, err = x.Ports.ListenTCP(number, x.Purpose)
	if err != nil {
		return err
	}
	var ctx context.Context
	ctx, x.stop = context.WithCancel(context.Background())
	for _, ln := range x.listeners {
		x.goroutines.Go(crash.Guarded(func() { x.acceptOn(ctx, ln) }))
	}
	return nil
}

// Close closes the port, if it is open, and waits for the calls of Serve. It may be opened again.
func (x *ExtraPort) Close() {
	if x.stop == nil {
		return
	}
	for _, ln := range x.listeners {
		ln.Close()
	}
	x.stop()
	x.goroutines.Wait()
	x.stop = nil
}

func (x *ExtraPort) acceptOn(ctx context.Context, ln net.Listener) {
	for {
		conn, err := ln.Accept()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil: // usually for lack of file descriptors
			x.Ports.Log.Warningf("Error accepting a client connection: %v", err)
			time.Sleep(time.Second)
		default:
			x.admit(ctx, conn)
		}
	}
}

// admit starts the goroutine of a connection, or rejects the connection. It does not wait for the client.
func (x *ExtraPort) admit(ctx context.Context, conn net.Conn) {
	c := Client{Conn: conn, Info: netpoll.InfoOf(conn)}
	c.Info.TLS = x.Encrypted()
	ok, msg := x.Ports.admit(&c.Info, preauth.Conn{
		Bytes: preauth.HandshakeBytes, MayWait: true, Authenticated: x.Ports.limits.Load().anonymous && !c.Info.TLS,
	}, false)
	switch {
	case !ok && c.Info.TLS:
		conn.Close() // the client could not read a plaintext message
	case !ok:
		reject(conn, msg)
	default:
		x.goroutines.Go(crash.Guarded(func() { x.secureAndServe(ctx, c) }))
	}
}

func (x *ExtraPort) secureAndServe(ctx context.Context, c Client) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c.Info.Ticket.CloseOnEvict(c.Conn, cancel)
	if c.Info.TLS {
		secured, data := x.Ports.acceptTLS(ctx, netpoll.TLSTransport(c.Conn, c.Info.Ticket), &c.Info)
		if secured == nil {
			return
		}
		c.Conn = secured
		c.Names, _ = data.(CertifiedNames)
	}
	x.Serve(ctx, c)
}

// Reject sends an error reply to a client that belongs to no event loop, and disconnects it.
func (p *Ports) Reject(c Client, msg string) {
	reject(c.Conn, []byte("-"+msg+"\r\n"))
	p.Release(&c.Info)
}
