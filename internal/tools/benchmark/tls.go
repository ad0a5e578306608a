package benchmark

import (
	"crypto/tls"
	"net"
	"time"

	"vermilion/internal/net/tlsconf"
)

const handshakeTimeout = 10 * time.Second

// tlsOptions are the options of encrypted connections.
type tlsOptions struct {
	tlsconf.Client
	config *tls.Config // made by prepare
}

// prepare reads the certificates and lists, once, before the first connection.
func (t *tlsOptions) prepare() (err error) {
	if t.config, err = t.Config(); err != nil {
		return message(err.Error())
	}
	return nil
}

// secure makes nc an encrypted connection.
func (t *tlsOptions) secure(nc net.Conn) (net.Conn, error) {
	c := tls.Client(nc, t.config)
	nc.SetDeadline(time.Now().Add(handshakeTimeout)) // a server without TLS may wait for the end of a command for ever
	defer nc.SetDeadline(time.Time{})
	if err := c.Handshake(); err != nil {
		nc.Close()
		return nil, sayf("Could not negotiate a TLS connection: %v", err)
	}
	return c, nil
}
