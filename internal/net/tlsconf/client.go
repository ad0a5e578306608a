package tlsconf

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"slices"
)

// Client holds the TLS options of a command-line tool, such as --tls and --sni. All files are PEM.
type Client struct {
	On        bool
	SNI       string // the name sent to the server, which replaces the host name when that is verified
	CACert    string
	CACertDir string
	Cert      string
	Key       string // if empty, the key is read from Cert
	Insecure  bool   // do not verify the server's certificate
	Ciphers   string // OpenSSL cipher list for TLS 1.2 and older
	// CipherSuites lists the allowed TLS 1.3 suites. crypto/tls always offers all suites, so the handshake fails if the
	// server chooses one that is not listed.
	CipherSuites string
}

// OptionError reports an invalid Client option, with the same text as Redis's tools.
type OptionError string

func (e OptionError) Error() string { return string(e) }

// fileError returns Redis's text for a file that cannot be used, and adds a cause that is not easy to see.
func fileError(text string, cause error) OptionError {
	if path, ok := errors.AsType[*fs.PathError](cause); ok && !errors.Is(cause, fs.ErrNotExist) {
		text += ": " + path.Error()
	} else if unsupported, ok := errors.AsType[unsupportedError](cause); ok {
		text += ": " + unsupported.Error()
	}
	return OptionError(text)
}

// Config reads the files and returns the TLS configuration for Secure. Any error is an OptionError.
func (c *Client) Config() (*tls.Config, error) {
	config := &tls.Config{ServerName: c.SNI, InsecureSkipVerify: true, DynamicRecordSizingDisabled: true}
	cas, err := c.authorities()
	if err != nil {
		return nil, err
	}
	if c.Cert != "" || c.Key != "" {
		key := c.Key
		if key == "" {
			key = c.Cert
		}
		pair, err := cas.loadChain(c.Cert, key, "")
		var badCert *CertificateError
		switch {
		case errors.As(err, &badCert):
			return nil, fileError("Invalid client certificate", err)
		case err != nil:
			return nil, fileError("Invalid private key", err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	if c.Ciphers != "" {
		if config.CipherSuites, err = Ciphers(c.Ciphers); err != nil {
			return nil, OptionError("Error while configuring ciphers")
		}
	}
	var suites []uint16
	if c.CipherSuites != "" {
		if suites, err = parseSuites13(c.CipherSuites); err != nil {
			return nil, OptionError("Error while setting cypher suites")
		}
	}
	config.VerifyConnection = func(s tls.ConnectionState) error {
		if suites != nil && s.Version == tls.VersionTLS13 && !slices.Contains(suites, s.CipherSuite) {
			return fmt.Errorf("the server chose %s", tls.CipherSuiteName(s.CipherSuite))
		}
		return nil
	}
	switch {
	case c.Insecure:
	case c.CACert != "" || c.CACertDir != "":
		cas.requireTrust(config, asServer)
	default:
		// Anyone can get a certificate from a public CA, so its signature proves nothing without the host name.
		config.InsecureSkipVerify = false
	}
	return config, nil
}

// authorities loads the CAs that the options name. As in Redis, Insecure leaves them unread.
func (c *Client) authorities() (*authorities, error) {
	const invalid = "Invalid CA Certificate File/Directory"
	if c.Insecure {
		return new(authorities), nil
	}
	cas, err := loadAuthorities(c.CACert, c.CACertDir)
	switch {
	case err != nil:
		return nil, fileError(invalid, err)
	case len(cas.all) == 0 && len(cas.unlinked) != 0:
		return nil, OptionError(invalid + ": " + cas.describeUnlinked())
	}
	return cas, nil
}

// Secure returns the client side of a TLS connection over conn, which leads to host. The handshake has not begun.
func Secure(conn net.Conn, config *tls.Config, host string) *tls.Conn {
	if config.ServerName == "" {
		config = config.Clone()
		config.ServerName = host
	}
	return tls.Client(conn, config)
}
