//go:build !linux

package netpoll

import (
	"crypto/tls"
	"net"
)

// innermost returns the connection beneath any TLS and buffering.
func innermost(nc net.Conn) net.Conn {
	if ahead, ok := nc.(*ReadAhead); ok {
		nc = ahead.Conn
	}
	if secured, ok := nc.(*tls.Conn); ok {
		nc = secured.NetConn()
	}
	return nc
}
