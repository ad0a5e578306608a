package cli

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"

	"vermilion/internal/net/tlsconf"
)

// TLSOptions says whether and how the connection is encrypted.
type TLSOptions struct{ tlsconf.Client }

// tlsError says what is wrong with the options, in the words of redis-cli.
type tlsError = tlsconf.OptionError

// client encrypts a connection. The error is a tlsError if the options are at fault, and not the server.
func (o *TLSOptions) client(raw net.Conn) (net.Conn, error) {
	config, err := o.Config()
	if err != nil {
		return nil, err
	}
	secured := tls.Client(raw, config)
	if err := secured.Handshake(); err != nil {
		var unknown x509.UnknownAuthorityError
		if errors.As(err, &unknown) {
			return nil, errors.New("SSL_connect failed: certificate verify failed")
		}
		return nil, fmt.Errorf("SSL_connect failed: %w", err)
	}
	return secured, nil
}
