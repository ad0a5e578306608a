package benchmark

import (
	"crypto/tls"
	"net"
	"time"

	"vermilion/internal/net/tlsconf"
)

const handshakeTimeout = 10 * time.Second

// tlsOptions holds the TLS settings.
type tlsOptions struct {
	tlsconf.Client
	config *tls.Config // set by prepare
}

// prepare loads the certificates and cipher lists. It is called once, before the first connection.
func (t *tlsOptions) prepare() (err error) {
	if t.config, err = t.Config(); err != nil {
		return message(err.Error())
	}
	return nil
}

// secure performs the TLS handshake on nc, which leads to host.
func (t *tlsOptions) secure(nc net.Conn, host string) (net.Conn, error) {
	c := tlsconf.Secure(nc, t.config, host)
	// A server without TLS may treat the handshake as an incomplete command and never reply, so set a deadline.
	nc.SetDeadline(time.Now().Add(handshakeTimeout))
	defer nc.SetDeadline(time.Time{})
	if err := c.Handshake(); err != nil {
		nc.Close()
		return nil, messagef("Could not negotiate a TLS connection: %v", err)
	}
	return c, nil
}
