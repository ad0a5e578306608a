package main

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

// tlsApps are the workloads of the section tls. The first measures encryption, and the second the handshake.
var tlsApps = []app{
	{name: "`GET` and `SETEX` on pooled connections", workers: 50, steps: []step{
		{"web", "GET session:$some", 1},
		{"web", "SETEX session:$some 1800 $json", 1},
	}},
	{name: "The same on a new connection", workers: 10, steps: []step{
		{"web", "GET session:$some", 1},
		{"web", "SETEX session:$some 1800 $json", 1},
		{"web", "QUIT", 1},
	}},
}

// measureTLS measures workloads over TLS. Apart from that, the servers have their default settings.
func measureTLS(b *bench) ([]*table, error) {
	dir, err := os.MkdirTemp("", "vermilion-bench")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	id, err := newIdentity(dir)
	if err != nil {
		return nil, fmt.Errorf("create a certificate: %w", err)
	}
	b = b.withDefaults()
	servers, err := b.startAll(id.start, nil)
	if err != nil {
		return nil, err
	}
	defer stopAll(servers...)
	rounds := appRounds(b)
	t := b.newCostTable("CPU time per operation in µs. Medians of %d rounds.", rounds)
	// The handshakes of the pool are part of a round, so it needs many operations to outweigh them.
	if err := compareApps(t, rounds, servers, tlsApps[:1], size(b, 20_000)); err != nil {
		return nil, err
	}
	return []*table{t}, compareApps(t, rounds, servers, tlsApps[1:], size(b, 400))
}

// An identity is a self-signed certificate for a server.
type identity struct {
	file   string      // holds the certificate and its key
	client *tls.Config // trusts the certificate
}

// newIdentity creates an identity with a file in dir.
func newIdentity(dir string) (*identity, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{DNSNames: []string{"localhost"}, NotAfter: time.Now().Add(24 * time.Hour)}
	template.Subject.CommonName = "localhost"
	template.NotBefore = time.Now().Add(-time.Hour)
	certDER, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, err
	}
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, err
	}
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certDER})
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(text)
	text = append(text, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER})...)
	id := &identity{file: filepath.Join(dir, "server.pem")}
	// With a single key exchange to choose from, all servers do the same work.
	id.client = &tls.Config{RootCAs: roots, ServerName: "localhost", CurvePreferences: []tls.CurveID{tls.X25519}}
	return id, os.WriteFile(id.file, text, 0o600)
}

// start is a starter of servers that application workloads reach over TLS.
func (id *identity) start(bin oracle.Binary, set *unix.CPUSet, args ...string) (*server, error) {
	free, err := oracletest.FreePort()
	if err != nil {
		return nil, err
	}
	port := strconv.Itoa(free)
	args = append(args, "--bind", "127.0.0.1", "--tls-port", port, "--tls-auth-clients", "no",
		"--tls-cert-file", id.file, "--tls-key-file", id.file)
	srv, err := start(bin, set, args...)
	if err != nil {
		return nil, err
	}
	srv.dialApp = func() (*oracle.Client, error) {
		conn, err := tls.Dial("tcp", net.JoinHostPort("127.0.0.1", port), id.client)
		if err != nil {
			return nil, fmt.Errorf("connect to %s: %w", bin.Name, err)
		}
		return oracle.NewClient(conn), nil
	}
	return srv, nil
}
