package tlsconf

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"encoding/pem"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Options holds the tls-* parameters of redis.conf. It omits those that select ports, and those that select which
// connections use TLS.
type Options struct {
	CertFile, KeyFile, KeyFilePass string
	// an optional second server certificate, for clients that do not support the first
	AltCertFile, AltKeyFile, AltKeyFilePass string
	// an optional certificate for outgoing connections; the default is the server certificate
	ClientCertFile, ClientKeyFile, ClientKeyFilePass string
	CACertFile, CACertDir                            string
	// peer certificates will be verified, so a CA file or directory is required
	NeedCA                                   bool
	DHParamsFile                             string
	Protocols, Ciphers, CipherSuites, Groups string
	SessionCaching                           bool
	SessionCacheTimeoutSec                   int
	// space-separated names, one of which the certificate of another server must have; empty for no such check
	ExpectedPeerName string
}

// Endpoint is a server's TLS configuration for incoming and outgoing connections. It is immutable.
type Endpoint struct {
	accepting     map[tls.ClientAuthType]*tls.Config
	acceptingPeer *tls.Config
	connecting    *tls.Config

	// Warning is a message for the operator about the options, or "".
	Warning string
	// FileVersions is the result of Options.FileVersions when the files were read.
	FileVersions string
	// Certificates holds three certificates: the server certificate, the client certificate (nil if it is the server
	// certificate), and the CA certificate that expires first (nil if there is none).
	Certificates [3]*x509.Certificate
}

// configError reports invalid Options. Its text is a log line.
type configError string

func (p configError) Error() string { return string(p) }

// New reads the files that o refers to and returns the Endpoint. Error texts match Redis's log lines, except for the
// parts that come from OpenSSL.
func New(o *Options) (*Endpoint, error) {
	switch {
	case o.CertFile == "":
		return nil, configError("No tls-cert-file configured!")
	case o.KeyFile == "":
		return nil, configError("No tls-key-file configured!")
	case o.NeedCA && o.CACertFile == "" && o.CACertDir == "":
		return nil, configError("Either tls-ca-cert-file or tls-ca-cert-dir must be specified when tls-cluster, " +
			"tls-replication or tls-auth-clients are enabled!")
	}
	e := &Endpoint{accepting: map[tls.ClientAuthType]*tls.Config{}, FileVersions: o.FileVersions()}
	base := &tls.Config{DynamicRecordSizingDisabled: true}
	if err := e.restrict(base, o); err != nil {
		return nil, err
	}
	cas, caErr := loadAuthorities(o.CACertFile, o.CACertDir)
	if caErr != nil {
		cas = new(authorities) // Redis reports a fault of the certificate first
	}
	pair, err := cas.loadChain(o.CertFile, o.KeyFile, o.KeyFilePass)
	if err != nil {
		return nil, err
	}
	base.Certificates = []tls.Certificate{pair}
	if o.AltCertFile != "" && o.AltKeyFile != "" {
		pair, err := cas.loadChain(o.AltCertFile, o.AltKeyFile, o.AltKeyFilePass)
		if err != nil {
			return nil, err
		}
		base.Certificates = append(base.Certificates, pair)
	}
	if caErr != nil {
		return nil, configError("Failed to configure CA certificate(s) file/directory: " + caErr.Error())
	}
	e.Warning = strings.TrimSpace(e.Warning + " " + cas.describeUnlinked())
	if err := checkDHParams(o.DHParamsFile); err != nil {
		return nil, err
	}
	modes := []tls.ClientAuthType{tls.NoClientCert, tls.VerifyClientCertIfGiven, tls.RequireAndVerifyClientCert}
	for _, auth := range modes {
		c := base.Clone()
		c.ClientAuth, c.ClientCAs = auth, poolOf(cas.all)
		cas.requireTrust(c, asClient)
		c.SessionTicketsDisabled = !o.SessionCaching
		limitSessions(c, time.Duration(o.SessionCacheTimeoutSec)*time.Second)
		e.accepting[auth] = c
	}
	if e.connecting, err = connecting(base, cas, o); err != nil {
		return nil, err
	}
	e.acceptingPeer = e.accepting[tls.RequireAndVerifyClientCert].Clone()
	requirePeerName(e.acceptingPeer, o.ExpectedPeerName)
	e.Certificates = [3]*x509.Certificate{pair.Leaf, nil, cas.firstToExpire()}
	if clientCert := e.connecting.Certificates[0].Leaf; clientCert != pair.Leaf {
		e.Certificates[1] = clientCert
	}
	return e, nil
}

// Accepting returns the configuration for incoming connections. auth selects whether a client certificate is required,
// optional or not requested.
func (e *Endpoint) Accepting(auth tls.ClientAuthType) *tls.Config { return e.accepting[auth] }

// AcceptingPeer returns the configuration for incoming connections on a bus. The other server must present a
// certificate.
func (e *Endpoint) AcceptingPeer() *tls.Config { return e.acceptingPeer }

// Connecting returns the configuration for connections to other servers. Their certificates are always verified.
func (e *Endpoint) Connecting() *tls.Config { return e.connecting }

// connecting derives the configuration for outgoing connections from base.
func connecting(base *tls.Config, cas *authorities, o *Options) (*tls.Config, error) {
	c := base.Clone()
	c.InsecureSkipVerify = true // VerifyConnection verifies the chain, but not the host name
	cas.requireTrust(c, asServer)
	requirePeerName(c, o.ExpectedPeerName)
	if o.ClientCertFile != "" && o.ClientKeyFile != "" {
		pair, err := cas.loadChain(o.ClientCertFile, o.ClientKeyFile, o.ClientKeyFilePass)
		if err != nil {
			return nil, err
		}
		c.Certificates = []tls.Certificate{pair}
	}
	return c, nil
}

var protocols = map[string]uint16{
	"tlsv1": tls.VersionTLS10, "tlsv1.1": tls.VersionTLS11, "tlsv1.2": tls.VersionTLS12, "tlsv1.3": tls.VersionTLS13,
}

// restrict sets the allowed versions, ciphers and groups.
func (e *Endpoint) restrict(c *tls.Config, o *Options) (err error) {
	if c.CurvePreferences, err = parseGroups(o.Groups); err != nil {
		return err
	}
	versions := []uint16{tls.VersionTLS12, tls.VersionTLS13}
	if o.Protocols != "" {
		versions = nil
		for word := range strings.SplitSeq(o.Protocols, " ") {
			v, ok := protocols[strings.ToLower(word)]
			if !ok {
				return configError("Invalid tls-protocols specified. " +
					"Use a combination of 'TLSv1', 'TLSv1.1', 'TLSv1.2' and 'TLSv1.3'.")
			}
			versions = append(versions, v)
		}
	}
	if o.Ciphers != "" {
		if c.CipherSuites, err = Ciphers(o.Ciphers); err != nil {
			return configError("Failed to configure ciphers: " + o.Ciphers)
		}
	}
	if o.CipherSuites != "" {
		suites, err := parseSuites13(o.CipherSuites)
		if err != nil {
			return configError("Failed to configure ciphersuites: " + o.CipherSuites)
		}
		all := !slices.ContainsFunc(suites13(), func(s *tls.CipherSuite) bool { return !slices.Contains(suites, s.ID) })
		if i := slices.Index(versions, tls.VersionTLS13); i >= 0 && !all {
			versions = slices.DeleteFunc(versions, func(v uint16) bool { return v == tls.VersionTLS13 })
			e.Warning = "TLSv1.3 is not offered, because tls-ciphersuites omits some of its cipher suites " +
				"and they cannot be disabled individually."
		}
		if len(versions) == 0 {
			return configError("Failed to configure ciphersuites: " + o.CipherSuites +
				": TLSv1.3 alone needs all of them")
		}
	}
	c.MinVersion, c.MaxVersion = slices.Min(versions), slices.Max(versions)
	c.VerifyConnection = func(s tls.ConnectionState) error {
		// crypto/tls supports only a range of versions, but tls-protocols may omit a version within that range.
		if !slices.Contains(versions, s.Version) {
			return fmt.Errorf("%s is not among tls-protocols", tls.VersionName(s.Version))
		}
		return nil
	}
	return nil
}

// limitSessions makes session tickets expire after limit, instead of the crypto/tls default of a week.
func limitSessions(c *tls.Config, limit time.Duration) {
	keys := c.Clone()
	c.WrapSession = func(cs tls.ConnectionState, s *tls.SessionState) ([]byte, error) {
		s.Extra = append(s.Extra, binary.BigEndian.AppendUint64(nil, uint64(time.Now().Add(limit).UnixNano())))
		return keys.EncryptTicket(cs, s)
	}
	c.UnwrapSession = func(ticket []byte, cs tls.ConnectionState) (*tls.SessionState, error) {
		s, err := keys.DecryptTicket(ticket, cs)
		if err != nil || s == nil || len(s.Extra) == 0 {
			return nil, err
		}
		if until := binary.BigEndian.Uint64(s.Extra[len(s.Extra)-1]); time.Now().UnixNano() > int64(until) {
			return nil, nil
		}
		return s, nil
	}
}

// checkDHParams returns the errors that Redis reports for a DH parameter file. The parameters themselves are not used.
func checkDHParams(file string) error {
	if file == "" {
		return nil
	}
	text, err := readPEM(file)
	if err != nil {
		return configError("Failed to load " + file + ": " + withoutPath(err))
	}
	if block, _ := pem.Decode(text); block == nil || !strings.HasSuffix(block.Type, "DH PARAMETERS") {
		return configError(file + ": failed to read DH params.")
	}
	return nil
}
