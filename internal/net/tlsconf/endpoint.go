package tlsconf

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"encoding/pem"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"
)

// Options are the tls-* parameters of redis.conf, except for ports and for which links use TLS.
type Options struct {
	CertFile, KeyFile, KeyFilePass                   string
	AltCertFile, AltKeyFile, AltKeyFilePass          string // for clients that do not take the first; "": none
	ClientCertFile, ClientKeyFile, ClientKeyFilePass string // "": as above
	CACertFile, CACertDir                            string
	NeedAuthorities                                  bool // certificates of peers will have to be verified
	DHParamsFile                                     string
	Protocols, Ciphers, CipherSuites, Groups         string
	SessionCaching                                   bool
	SessionCacheTimeoutSec                           int
}

// Endpoint is the TLS of a server: of the connections that it accepts, and of those that it opens to others. It never
// changes.
type Endpoint struct {
	accepting  map[tls.ClientAuthType]*tls.Config
	connecting *tls.Config

	// Warning is what the operator should know about the options, or "".
	Warning string
	// Stamp is the result of Options.Stamp when the files were read.
	Stamp string
	// Certificates are the server's, the one for connections to others if that is another one, and that of the
	// authority that expires first.
	Certificates [3]*x509.Certificate
}

// problem is what is wrong with Options, as a line for the log.
type problem string

func (p problem) Error() string { return string(p) }

// New reads the files that o names. The error's text is the line that Redis logs, as far as it is not OpenSSL's.
func New(o *Options) (*Endpoint, error) {
	switch {
	case o.CertFile == "":
		return nil, problem("No tls-cert-file configured!")
	case o.KeyFile == "":
		return nil, problem("No tls-key-file configured!")
	case o.NeedAuthorities && o.CACertFile == "" && o.CACertDir == "":
		return nil, problem("Either tls-ca-cert-file or tls-ca-cert-dir must be specified when tls-cluster, tls-replication " +
			"or tls-auth-clients are enabled!")
	}
	e := &Endpoint{accepting: map[tls.ClientAuthType]*tls.Config{}, Stamp: o.Stamp()}
	base := &tls.Config{DynamicRecordSizingDisabled: true}
	if err := e.restrict(base, o); err != nil {
		return nil, err
	}
	pair, err := keyPair(o.CertFile, o.KeyFile, o.KeyFilePass)
	if err != nil {
		return nil, err
	}
	base.Certificates = []tls.Certificate{pair}
	if o.AltCertFile != "" && o.AltKeyFile != "" {
		pair, err := keyPair(o.AltCertFile, o.AltKeyFile, o.AltKeyFilePass)
		if err != nil {
			return nil, err
		}
		base.Certificates = append(base.Certificates, pair)
	}
	authorities, err := authorities(o.CACertFile, o.CACertDir)
	if err != nil {
		return nil, problem("Failed to configure CA certificate(s) file/directory: " + plain(err))
	}
	if authorities == nil {
		authorities = x509.NewCertPool() // none, where nil would be all that the system trusts
	}
	if err := checkDHParams(o.DHParamsFile); err != nil {
		return nil, err
	}
	for _, auth := range []tls.ClientAuthType{tls.NoClientCert, tls.VerifyClientCertIfGiven, tls.RequireAndVerifyClientCert} {
		c := base.Clone()
		c.ClientAuth, c.ClientCAs = auth, authorities
		c.SessionTicketsDisabled = !o.SessionCaching
		limitSessions(c, time.Duration(o.SessionCacheTimeoutSec)*time.Second)
		e.accepting[auth] = c
	}
	if e.connecting, err = connecting(base, authorities, o); err != nil {
		return nil, err
	}
	e.Certificates = [3]*x509.Certificate{pair.Leaf, nil, firstToExpire(o.CACertFile, o.CACertDir)}
	if own := e.connecting.Certificates[0].Leaf; own != pair.Leaf {
		e.Certificates[1] = own
	}
	return e, nil
}

// Accepting is the configuration for accepted connections whose clients have to show a certificate, may do so, or not.
func (e *Endpoint) Accepting(auth tls.ClientAuthType) *tls.Config { return e.accepting[auth] }

// Connecting is the configuration for connections to other servers. Their certificates are always verified.
func (e *Endpoint) Connecting() *tls.Config { return e.connecting }

func connecting(base *tls.Config, authorities *x509.CertPool, o *Options) (*tls.Config, error) {
	c := base.Clone()
	c.InsecureSkipVerify = true // of the name
	accepts, verify := c.VerifyConnection, verifyServer(authorities)
	c.VerifyConnection = func(s tls.ConnectionState) error {
		if err := accepts(s); err != nil {
			return err
		}
		return verify(s)
	}
	if o.ClientCertFile != "" && o.ClientKeyFile != "" {
		pair, err := keyPair(o.ClientCertFile, o.ClientKeyFile, o.ClientKeyFilePass)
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

// restrict sets versions, ciphers and groups.
func (e *Endpoint) restrict(c *tls.Config, o *Options) (err error) {
	if c.CurvePreferences, err = groups(o.Groups); err != nil {
		return err
	}
	versions := []uint16{tls.VersionTLS12, tls.VersionTLS13}
	if o.Protocols != "" {
		versions = nil
		for word := range strings.SplitSeq(o.Protocols, " ") {
			v, ok := protocols[strings.ToLower(word)]
			if !ok {
				return problem("Invalid tls-protocols specified. Use a combination of 'TLSv1', 'TLSv1.1', 'TLSv1.2' and 'TLSv1.3'.")
			}
			versions = append(versions, v)
		}
	}
	if o.Ciphers != "" {
		if c.CipherSuites, err = Ciphers(o.Ciphers); err != nil {
			return problem("Failed to configure ciphers: " + o.Ciphers)
		}
	}
	if o.CipherSuites != "" {
		suites, err := chosenSuites(o.CipherSuites)
		if err != nil {
			return problem("Failed to configure ciphersuites: " + o.CipherSuites)
		}
		all := !slices.ContainsFunc(suites13(), func(s *tls.CipherSuite) bool { return !slices.Contains(suites, s.ID) })
		if i := slices.Index(versions, tls.VersionTLS13); i >= 0 && !all {
			versions = slices.DeleteFunc(versions, func(v uint16) bool { return v == tls.VersionTLS13 })
			e.Warning = "TLSv1.3 is not offered, because tls-ciphersuites leaves some of its cipher suites out and only all can be used."
		}
		if len(versions) == 0 {
			return problem("Failed to configure ciphersuites: " + o.CipherSuites + ": TLSv1.3 alone needs all of them")
		}
	}
	c.MinVersion, c.MaxVersion = slices.Min(versions), slices.Max(versions)
	c.VerifyConnection = func(s tls.ConnectionState) error {
		if !slices.Contains(versions, s.Version) { // tls-protocols may have a gap
			return fmt.Errorf("%s is not among tls-protocols", tls.VersionName(s.Version))
		}
		return nil
	}
	return nil
}

// limitSessions has tickets of sessions expire, which crypto/tls lets live for a week.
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

// checkDHParams finds what Redis finds wrong with the file; what is in it is not needed.
func checkDHParams(file string) error {
	if file == "" {
		return nil
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return problem("Failed to load " + file + ": " + plain(err))
	}
	if block, _ := pem.Decode(text); block == nil || !strings.HasSuffix(block.Type, "DH PARAMETERS") {
		return problem(file + ": failed to read DH params.")
	}
	return nil
}
