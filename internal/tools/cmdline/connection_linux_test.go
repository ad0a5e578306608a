package cmdline

import (
	"crypto/tls"
	"encoding/pem"
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"vermilion/internal/net/tlsconf"
	"vermilion/internal/tools/remote"
)

func TestSystemCAsRequireHostName(t *testing.T) {
	server := httptest.NewTLSServer(nil) // its certificate names 127.0.0.1 and example.com, but not localhost
	defer server.Close()
	_, port, _ := net.SplitHostPort(server.Listener.Addr().String())
	ca := filepath.Join(t.TempDir(), "ca.crt")
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	if err := os.WriteFile(ca, text, 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("SSL_CERT_FILE", ca)
	for _, c := range []struct {
		options  tlsconf.Client
		host     string
		accepted bool
	}{
		{tlsconf.Client{}, "127.0.0.1", true},
		{tlsconf.Client{}, "localhost", false},
		{tlsconf.Client{SNI: "example.com"}, "localhost", true},
		{tlsconf.Client{SNI: "example.org"}, "127.0.0.1", false},
		{tlsconf.Client{CACert: ca}, "localhost", true},
		{tlsconf.Client{Insecure: true}, "localhost", true},
	} {
		s := &remote.Server{TLS: true}
		if err := ApplyTLS(c.options, s); err != nil {
			t.Fatal(err)
		}
		conn, err := s.Connect(net.JoinHostPort(c.host, port))
		if err != nil {
			t.Fatal(err)
		}
		if err := conn.(*tls.Conn).Handshake(); (err == nil) != c.accepted {
			t.Errorf("%+v: the handshake returns %v", c, err)
		}
		conn.Close()
	}
}
