// Package relay forwards TCP connections without looking at their bytes. Tools use it as a load balancer, and tests use
// it to partition a network without privileges.
package relay

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"sync"
	"time"
)

// A Relay connects clients to servers. Its functions receive the client's IP address, and are called concurrently.
type Relay struct {
	// Dial opens a connection to the server for a new client. It must have the method CloseWrite, as a TCP connection
	// does. If Dial fails, the client is disconnected.
	Dial func(client netip.Addr) (net.Conn, error)
	// Hold, if not nil, is called before data or the end of the data is passed on. By blocking, it delays that
	// direction, as TCP does while a network drops its packets.
	Hold func(client netip.Addr, toServer bool)
}

// acceptPause is the delay after a failed accept. The cause, such as too many open files, may persist for a while.
const acceptPause = 100 * time.Millisecond

// Serve relays the clients of a TCP listener until it is closed. A connection lasts until both sides have ended it.
func (r Relay) Serve(listener net.Listener) { Accept(listener, r.Connect) }

// Accept calls serve for each client of a listener, on a goroutine of its own, until the listener is closed.
func Accept(listener net.Listener, serve func(client net.Conn)) {
	for {
		client, err := listener.Accept()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil:
			time.Sleep(acceptPause)
		default:
			go serve(client)
		}
	}
}

// Connect relays one TCP client, and closes its connection.
func (r Relay) Connect(client net.Conn) {
	defer client.Close()
	address := client.RemoteAddr().(*net.TCPAddr).AddrPort().Addr().Unmap()
	server, err := r.Dial(address)
	if err != nil {
		return
	}
	defer server.Close()
	forward := func(dst net.Conn, src io.Reader, toServer bool) {
		if r.Hold != nil {
			src = heldReader{src, func() { r.Hold(address, toServer) }}
		}
		_, _ = io.Copy(dst, src)          // an error ends the direction too
		_ = dst.(halfCloser).CloseWrite() // the other direction may still carry data
	}
	var copying sync.WaitGroup
	copying.Go(func() { forward(server, client, true) })
	forward(client, server, false)
	copying.Wait()
}

type halfCloser interface{ CloseWrite() error }

// heldReader calls hold before it returns the result of a read.
type heldReader struct {
	src  io.Reader
	hold func()
}

func (r heldReader) Read(b []byte) (int, error) {
	defer r.hold()
	return r.src.Read(b)
}
