//go:build !linux

package netpoll

import (
	"net"
	"net/netip"
	"os"
)

func newWaiter(bool) (waiter, error) { return newSleeper(), nil }

func listenTCP(p *Poll, ap netip.AddrPort) (acceptor, netip.AddrPort, error) {
	return netListenTCP(p, ap, nil)
}

// markSocket does nothing: there are no marks here.
func markSocket(int, int) {}

func listenUnix(_ *Poll, path string, perm os.FileMode) (acceptor, error) {
	return netListenUnix(path, perm)
}

// newConn makes nc one of the loop's connections.
func newConn(l *Loop, nc net.Conn, info Info) *Conn { return newStream(l, nc, info) }

// TLSCarrier prepares nc for a tls.Conn that will be given to Adopt. Here that needs no preparation.
func TLSCarrier(nc net.Conn) net.Conn { return nc }
