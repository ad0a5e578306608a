// Package certtest generates X.509 certificates for tests, as temporary PEM files. Only tests import it.
package certtest

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net/url"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// Authority is a certificate authority (CA).
type Authority struct {
	Dir  string // directory that contains only the CA certificate, and its hash link
	File string // path of the CA certificate

	tb   testing.TB
	cert *x509.Certificate
	key  crypto.Signer
}

// Pair holds the paths of a certificate and its PKCS #8 private key.
type Pair struct{ Cert, Key string }

// NewAuthority returns a CA with a self-signed certificate.
func NewAuthority(tb testing.TB) *Authority {
	tb.Helper()
	a := &Authority{tb: tb, Dir: tb.TempDir(), key: newKey(tb)}
	a.cert = template("test authority")
	a.cert.IsCA, a.cert.KeyUsage = true, x509.KeyUsageCertSign
	a.File = filepath.Join(a.Dir, "ca.crt")
	a.write(a.File, "CERTIFICATE", a.sign(a.cert, a.key))
	// "openssl x509 -subject_hash" prints that name.
	if err := os.Symlink("ca.crt", filepath.Join(a.Dir, "f20e0b1e.0")); err != nil {
		tb.Fatal(err)
	}
	return a
}

// Issue issues an ECDSA certificate with the given common name and URIs, and no host names.
func (a *Authority) Issue(name string, uris ...string) Pair {
	a.tb.Helper()
	return a.issue(template(name), newKey(a.tb), uris...)
}

// IssueForHosts issues an ECDSA certificate for the given host names, which may have wildcards.
func (a *Authority) IssueForHosts(hosts ...string) Pair {
	a.tb.Helper()
	cert := template("server")
	cert.DNSNames = hosts
	return a.issue(cert, newKey(a.tb))
}

// IssueRSA issues a certificate with an RSA key.
func (a *Authority) IssueRSA(name string) Pair {
	a.tb.Helper()
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		a.tb.Fatal(err)
	}
	return a.issue(template(name), key)
}

func (a *Authority) issue(cert *x509.Certificate, key crypto.Signer, uris ...string) Pair {
	a.tb.Helper()
	name := cert.Subject.CommonName
	for _, uri := range uris {
		u, err := url.Parse(uri)
		if err != nil {
			a.tb.Fatal(err)
		}
		cert.URIs = append(cert.URIs, u)
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		a.tb.Fatal(err)
	}
	dir := a.tb.TempDir()
	p := Pair{filepath.Join(dir, name+".crt"), filepath.Join(dir, name+".key")}
	a.write(p.Cert, "CERTIFICATE", a.sign(cert, key))
	a.write(p.Key, "PRIVATE KEY", der)
	return p
}

func newKey(tb testing.TB) crypto.Signer {
	tb.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		tb.Fatal(err)
	}
	return key
}

func template(name string) *x509.Certificate {
	return &x509.Certificate{
		SerialNumber: big.NewInt(time.Now().UnixNano()), Subject: pkix.Name{CommonName: name},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour), BasicConstraintsValid: true,
	}
}

func (a *Authority) sign(cert *x509.Certificate, key crypto.Signer) []byte {
	a.tb.Helper()
	der, err := x509.CreateCertificate(rand.Reader, cert, a.cert, key.Public(), a.key)
	if err != nil {
		a.tb.Fatal(err)
	}
	return der
}

func (a *Authority) write(path, kind string, der []byte) {
	a.tb.Helper()
	if err := os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600); err != nil {
		a.tb.Fatal(err)
	}
}
