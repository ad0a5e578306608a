package tlsconf

import (
	"crypto/tls"
	"errors"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"vermilion/internal/testutil/certtest"
	"vermilion/internal/testutil/oracletest"
)

func TestCiphers(t *testing.T) {
	all := len(cipherSuites())
	if want := len(tls.CipherSuites()) + len(tls.InsecureCipherSuites()) - len(suites13()); all != want {
		t.Errorf("%d suites have OpenSSL's names, %d exist", all, want)
	}
	for list, want := range map[string]int{
		"ALL": all, "DEFAULT": all - 5, "HIGH:!aNULL:!MD5": all - 5, "MEDIUM": 5, "DEFAULT:!MEDIUM": all - 5,
		"ECDHE-RSA-AES128-GCM-SHA256": 1, "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256": 1, "ECDHE-ECDSA-CHACHA20-POLY1305": 1,
		"AES128-SHA256:AES256-SHA AES128-SHA,unknown": 3, "ECDHE+AESGCM": 4, "ECDHE+AESGCM+aRSA:@STRENGTH": 2,
		"AES256-SHA:AES128-SHA:-AES256-SHA:AES256-SHA": 2, "AES256-SHA:AES128-SHA:!AES256-SHA:AES256-SHA": 1, "AES128-SHA:+AES": 1,
	} {
		if got, err := Ciphers(list); err != nil || len(got) != want {
			t.Errorf("%s: %d, %v; want %d", list, len(got), err, want)
		}
	}
	for _, list := range []string{"", "nosuch", "ALL:-ALL", "!ALL:ALL"} {
		if got, err := Ciphers(list); err == nil {
			t.Errorf("%s: %v", list, got)
		}
	}
}

// TestEncryptedKeys decrypts keys that OpenSSL has encrypted.
func TestEncryptedKeys(t *testing.T) {
	openssl := oracletest.Program(t, "openssl")
	p := certtest.NewAuthority(t).IssueRSA("server")
	for _, how := range []string{
		"pkcs8 -topk8", "pkcs8 -topk8 -v2 aes-128-cbc -v2prf hmacWithSHA1", "pkcs8 -topk8 -v2 des3 -v2prf hmacWithSHA512",
		"rsa -aes256 -traditional", "rsa -aes256",
	} {
		file := filepath.Join(t.TempDir(), "key")
		args := append(strings.Fields(how), "-in", p.Key, "-out", file, "-passout", "pass:open sesame")
		if out, err := exec.Command(openssl, args...).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v %s", how, err, out)
		}
		if _, err := LoadKeyPair(p.Cert, file, "open sesame"); err != nil {
			t.Errorf("%s: %v", how, err)
		}
		for _, wrong := range []string{"", "sesame"} {
			var bad *KeyError
			if _, err := LoadKeyPair(p.Cert, file, wrong); !errors.As(err, &bad) {
				t.Errorf("%s with passphrase %q: %v", how, wrong, err)
			}
		}
	}
}

func options(t *testing.T) (*certtest.Authority, *Options) {
	a := certtest.NewAuthority(t)
	p := a.IssueRSA("server")
	return a, &Options{CertFile: p.Cert, KeyFile: p.Key, CACertFile: a.File, SessionCaching: true, SessionCacheTimeoutSec: 300}
}

func TestOptionsAreRefused(t *testing.T) {
	_, good := options(t)
	other := certtest.NewAuthority(t).Issue("other")
	text := filepath.Join(t.TempDir(), "text")
	if err := os.WriteFile(text, []byte("no PEM"), 0o600); err != nil {
		t.Fatal(err)
	}
	for want, change := range map[string]func(*Options){
		"No tls-cert-file configured!":                               func(o *Options) { o.CertFile = "" },
		"No tls-key-file configured!":                                func(o *Options) { o.KeyFile = "" },
		"Either tls-ca-cert-file or tls-ca-cert-dir must be spec":    func(o *Options) { o.CACertFile, o.NeedCA = "", true },
		"Failed to load certificate: /none: no such file":            func(o *Options) { o.CertFile = "/none" },
		"Failed to load certificate: " + text + ": ":                 func(o *Options) { o.CertFile = text },
		"Failed to load private key: " + other.Key + ": ":            func(o *Options) { o.KeyFile = other.Key },
		"Failed to load private key: /none: no such file":            func(o *Options) { o.ClientCertFile, o.ClientKeyFile = other.Cert, "/none" },
		"Failed to configure CA certificate(s) file/directory: no ":  func(o *Options) { o.CACertFile = text },
		"Invalid tls-protocols specified. Use a combination":         func(o *Options) { o.Protocols = "TLSv1.2 SSLv3" },
		"Failed to configure ciphers: nosuch":                        func(o *Options) { o.Ciphers = "nosuch" },
		"Failed to configure ciphersuites: nosuch":                   func(o *Options) { o.CipherSuites = "nosuch" },
		"Failed to configure ciphersuites: TLS_AES_128_GCM_SHA256: ": func(o *Options) { o.CipherSuites, o.Protocols = "TLS_AES_128_GCM_SHA256", "TLSv1.3" },
		"Failed to load /none: no such file":                         func(o *Options) { o.DHParamsFile = "/none" },
		text + ": failed to read DH params.":                         func(o *Options) { o.DHParamsFile = text },
	} {
		o := *good
		change(&o)
		if _, err := New(&o); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}

// handshake connects two configurations over loopback and returns the client's connection state.
func handshake(t *testing.T, accepting, connecting *tls.Config) (s tls.ConnectionState, err error) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	accepted := make(chan error, 1)
	go func() {
		raw, err := ln.Accept()
		if err != nil {
			accepted <- err
			return
		}
		defer raw.Close()
		raw.SetDeadline(time.Now().Add(time.Minute))
		_, err = tls.Server(raw, accepting).Write([]byte("+"))
		accepted <- err
	}()
	c, err := tls.Dial("tcp", ln.Addr().String(), connecting)
	if err == nil {
		defer c.Close()
		_, err = c.Read([]byte{0}) // also processes the session ticket
		s = c.ConnectionState()
	}
	return s, errors.Join(err, <-accepted)
}

func TestRestrictions(t *testing.T) {
	a, o := options(t)
	plain := func() *tls.Config {
		c, err := (&Client{CACert: a.File}).Config()
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	for _, c := range []struct {
		set    func(*Options)
		client func(*tls.Config)
		want   uint16 // TLS version, or 0 if the handshake must fail
	}{
		{func(*Options) {}, func(*tls.Config) {}, tls.VersionTLS13},
		{func(*Options) {}, func(c *tls.Config) { c.MinVersion, c.MaxVersion = tls.VersionTLS11, tls.VersionTLS11 }, 0},
		{func(o *Options) { o.Protocols = "tlsv1.2" }, func(*tls.Config) {}, tls.VersionTLS12},
		{func(o *Options) { o.Protocols = "TLSv1.3 TLSv1.1" }, func(c *tls.Config) { c.MaxVersion = tls.VersionTLS12 }, 0},
		{func(o *Options) { o.CipherSuites = "TLS_AES_256_GCM_SHA384" }, func(*tls.Config) {}, tls.VersionTLS12},
		{func(o *Options) { o.Protocols, o.Ciphers = "TLSv1.2", "DEFAULT:-AES128-SHA256" },
			func(c *tls.Config) { c.CipherSuites = []uint16{tls.TLS_RSA_WITH_AES_128_CBC_SHA256} }, 0},
		{func(o *Options) { o.Protocols, o.Ciphers = "TLSv1.2", "DEFAULT" },
			func(c *tls.Config) { c.CipherSuites = []uint16{tls.TLS_RSA_WITH_AES_128_CBC_SHA256} }, tls.VersionTLS12},
	} {
		set, client := *o, plain()
		c.set(&set)
		c.client(client)
		e, err := New(&set)
		if err != nil {
			t.Fatal(err)
		}
		s, err := handshake(t, e.Accepting(tls.NoClientCert), client)
		if (err == nil) != (c.want != 0) || (err == nil && s.Version != c.want) {
			t.Errorf("%+v: %s, %v; want %s", set, tls.VersionName(s.Version), err, tls.VersionName(c.want))
		}
	}
}

func TestAuthentication(t *testing.T) {
	a, o := options(t)
	e, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	own, foreign := a.Issue("client"), certtest.NewAuthority(t).Issue("stranger")
	for _, c := range []struct {
		show certtest.Pair
		good []tls.ClientAuthType // settings under which the client is accepted
	}{
		{certtest.Pair{}, []tls.ClientAuthType{tls.NoClientCert, tls.VerifyClientCertIfGiven}},
		{own, []tls.ClientAuthType{tls.NoClientCert, tls.VerifyClientCertIfGiven, tls.RequireAndVerifyClientCert}},
		{foreign, []tls.ClientAuthType{tls.NoClientCert}},
	} {
		client, err := (&Client{CACertDir: a.Dir, Cert: c.show.Cert, Key: c.show.Key}).Config()
		if err != nil {
			t.Fatal(err)
		}
		if certs := client.Certificates; len(certs) > 0 { // send it even if the server does not list its CA
			client.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &certs[0], nil }
		}
		for _, auth := range []tls.ClientAuthType{tls.NoClientCert, tls.VerifyClientCertIfGiven, tls.RequireAndVerifyClientCert} {
			if _, err := handshake(t, e.Accepting(auth), client); (err == nil) != slices.Contains(c.good, auth) {
				t.Errorf("%s, %v: %v", c.show.Cert, auth, err)
			}
		}
	}
	// The server certificate also works as a client certificate, and peers need one from the same CA.
	if _, err := handshake(t, e.Accepting(tls.RequireAndVerifyClientCert), e.Connecting()); err != nil {
		t.Error(err)
	}
	_, other := options(t)
	if e2, err := New(other); err != nil {
		t.Error(err)
	} else if _, err := handshake(t, e2.Accepting(tls.NoClientCert), e.Connecting()); err == nil {
		t.Error("a server with an unknown CA was accepted")
	}
}

func TestSessions(t *testing.T) {
	a, o := options(t)
	for _, c := range []struct {
		caching    bool
		timeoutSec int
		resumed    bool
	}{{true, 300, true}, {true, 0, false}, {false, 300, false}} {
		o.SessionCaching, o.SessionCacheTimeoutSec = c.caching, c.timeoutSec
		e, err := New(o)
		if err != nil {
			t.Fatal(err)
		}
		client, err := (&Client{CACert: a.File, SNI: "server"}).Config()
		if err != nil {
			t.Fatal(err)
		}
		client.ClientSessionCache = tls.NewLRUClientSessionCache(1)
		for i := range 2 {
			s, err := handshake(t, e.Accepting(tls.NoClientCert), client)
			if err != nil || s.DidResume != (i == 1 && c.resumed) {
				t.Errorf("%+v, connection %d: resumed %v, %v", c, i, s.DidResume, err)
			}
		}
	}
}
