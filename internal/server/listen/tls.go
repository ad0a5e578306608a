package listen

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"sync/atomic"
	"syscall"
	"time"

	"vermilion/internal/config"
	"vermilion/internal/net/netpoll"
	"vermilion/internal/net/tlsconf"
)

// IsTimeout says that a connection has failed because its time was up.
func IsTimeout(err error) bool {
	var t net.Error
	return errors.As(err, &t) && t.Timeout() || errors.Is(err, syscall.ETIMEDOUT)
}

// HandshakeTimeout is how long a client may take for its handshake.
const HandshakeTimeout = 30 * time.Second

// encryption is the state of TLS. Its endpoint is nil until a parameter asks for TLS.
type encryption struct {
	endpoint atomic.Pointer[tlsconf.Endpoint]
	files    refresh
}

var errNoTLS = errors.New("TLS is not configured")

// Accept does the handshake with a client or peer that has connected to this server. It has to show a certificate as
// auth says. An error closes nc.
func (e *encryption) Accept(ctx context.Context, nc net.Conn, auth tls.ClientAuthType) (net.Conn, error) {
	return e.shake(ctx, nc, func(p *tlsconf.Endpoint) *tls.Conn { return tls.Server(nc, p.Accepting(auth)) })
}

// Connect shakes hands with the server that nc was dialled to, which has to show a certificate. An error closes nc.
func (e *encryption) Connect(ctx context.Context, nc net.Conn) (net.Conn, error) {
	return e.shake(ctx, nc, func(p *tlsconf.Endpoint) *tls.Conn { return tls.Client(netpoll.TLSTransport(nc), p.Connecting()) })
}

func (e *encryption) shake(ctx context.Context, nc net.Conn, side func(*tlsconf.Endpoint) *tls.Conn) (net.Conn, error) {
	p := e.endpoint.Load()
	if p == nil {
		nc.Close()
		return nil, errNoTLS
	}
	c := side(p)
	if err := c.HandshakeContext(ctx); err != nil {
		nc.Close()
		return nil, err
	}
	return c, nil
}

// Certificates are those of tlsconf.Endpoint; nil without TLS.
func (p *Ports) Certificates() (list [3]*x509.Certificate) {
	if e := p.endpoint.Load(); e != nil {
		list = e.Certificates
	}
	return list
}

// configureTLS reads the certificates, and everything else about TLS, anew, if TLS is in use. If something is wrong,
// which it logs, all stays as it was.
func (p *Ports) configureTLS() error {
	if !p.usesTLS() {
		return nil
	}
	e, err := tlsconf.New(p.tlsOptions())
	if err != nil {
		p.Log.Warningf("%v", err)
		return config.Refusal("Unable to update TLS configuration. Check server logs.")
	}
	if e.Warning != "" {
		p.Log.Warningf("%s", e.Warning)
	}
	p.endpoint.Store(e)
	return nil
}

func (p *Ports) usesTLS() bool { return p.Cfg.TlsPort != 0 || p.Cfg.TlsReplication || p.Cfg.TlsCluster }

func (p *Ports) tlsOptions() *tlsconf.Options {
	cfg := p.Cfg
	return &tlsconf.Options{
		CertFile: cfg.TlsCertFile, KeyFile: cfg.TlsKeyFile, KeyFilePass: cfg.TlsKeyFilePass,
		AltCertFile: cfg.TlsAltCertFile, AltKeyFile: cfg.TlsAltKeyFile, AltKeyFilePass: cfg.TlsAltKeyFilePass,
		ClientCertFile: cfg.TlsClientCertFile, ClientKeyFile: cfg.TlsClientKeyFile,
		ClientKeyFilePass: cfg.TlsClientKeyFilePass,
		CACertFile:        cfg.TlsCaCertFile, CACertDir: cfg.TlsCaCertDir, DHParamsFile: cfg.TlsDhParamsFile,
		NeedAuthorities: cfg.TlsAuthClients != config.TLSAuthNo || cfg.TlsReplication || cfg.TlsCluster,
		Protocols:       cfg.TlsProtocols, Groups: cfg.TlsGroups,
		Ciphers: cfg.TlsCiphers, CipherSuites: cfg.TlsCiphersuites,
		SessionCaching: cfg.TlsSessionCaching, SessionCacheTimeoutSec: cfg.TlsSessionCacheTimeout,
	}
}

// CertifiedNames are what a client is called by the field of its certificate that tls-auth-clients-user names, in their
// order there. They are the UserData of its connection in engine.Engine.Open, unless there are none.
type CertifiedNames []string

func certifiedNames(c net.Conn, field config.TLSClientUser) any {
	shown := c.(*tls.Conn).ConnectionState().PeerCertificates
	if len(shown) == 0 || field == config.TLSClientUserOff {
		return nil
	}
	var names CertifiedNames
	if field == config.TLSClientUserURI {
		for _, uri := range shown[0].URIs {
			names = append(names, uri.String())
		}
	} else if name := shown[0].Subject.CommonName; name != "" {
		names = CertifiedNames{name}
	}
	if names == nil {
		return nil
	}
	return names
}

// secure does the handshake with a client, on a goroutine of its own. Only then can the client read the reason if it is
// refused.
func (p *Ports) secure(ctx context.Context, nc net.Conn, info *netpoll.Info) (secured net.Conn, data any) {
	ctx, cancel := context.WithTimeout(ctx, HandshakeTimeout)
	defer cancel()
	lim := p.limits.Load()
	c, err := p.Accept(ctx, nc, lim.clientAuth)
	if err != nil {
		p.Left(info)
		if !errors.Is(err, context.Canceled) { // or else the server ends
			p.Log.Warningf("Error accepting a client connection: %v (conn: addr=%v)", err, nc.RemoteAddr())
		}
		return nil, nil
	}
	if !p.welcome(lim, info) {
		c.SetWriteDeadline(time.Now().Add(time.Second))
		c.Write([]byte(protectedModeReply))
		c.Close()
		return nil, nil
	}
	return c, certifiedNames(c, lim.userField)
}

// clientAuth is tls-auth-clients in Go's words.
func clientAuth(a config.TLSAuthClients) tls.ClientAuthType {
	switch a {
	case config.TLSAuthNo:
		return tls.NoClientCert
	case config.TLSAuthOptional:
		return tls.VerifyClientCertIfGiven
	}
	return tls.RequireAndVerifyClientCert
}
