package tlsconf

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// An issued certificate, with its key.
type issued struct {
	cert *x509.Certificate
	key  crypto.Signer
}

// issue signs a certificate with parent, or with its own key if that is nil. change may also replace the key.
func issue(t *testing.T, name string, parent *issued, change func(*issued)) *issued {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	c := &issued{key: key, cert: &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}, BasicConstraintsValid: true,
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour), IsCA: strings.HasSuffix(name, "CA"),
	}}
	if change != nil {
		change(c)
	}
	if parent == nil {
		parent = c
	}
	der, signErr := x509.CreateCertificate(rand.Reader, c.cert, parent.cert, c.key.Public(), parent.key)
	cert, parseErr := x509.ParseCertificate(der)
	if err := errors.Join(err, signErr, parseErr); err != nil {
		t.Fatal(err)
	}
	return &issued{cert, c.key}
}

func (c *issued) text() string {
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.cert.Raw}))
}

func saved(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "file.pem")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// endpoint returns a server that presents c, and has the given text as its CA file.
func (c *issued) endpoint(t *testing.T, cas string) *Endpoint {
	der, keyErr := x509.MarshalPKCS8PrivateKey(c.key)
	_, o := options(t)
	o.CertFile, o.CACertFile = saved(t, c.text()), saved(t, cas)
	o.KeyFile = saved(t, string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})))
	e, err := New(o)
	if err := errors.Join(keyErr, err); err != nil {
		t.Fatal(err)
	}
	return e
}

// connects reports whether two servers accept each other.
func connects(t *testing.T, from, to *Endpoint) bool {
	_, err := handshake(t, to.accepting[tls.RequireAndVerifyClientCert], from.Connecting())
	return err == nil
}

func TestChains(t *testing.T) {
	root := issue(t, "root CA", nil, nil)
	middle := issue(t, "middle CA", root, nil)
	deep := issue(t, "deep", middle, nil)
	complete := deep.endpoint(t, root.text()+middle.text())
	plain := issue(t, "plain", root, nil).endpoint(t, root.text())
	if !connects(t, complete, plain) || !connects(t, plain, complete) {
		t.Error("the chain is not completed from the CA file")
	}
	if rootless := deep.endpoint(t, middle.text()); connects(t, rootless, complete) || connects(t, complete, rootless) {
		t.Error("a chain may end at an intermediate CA")
	}
}

func TestCertificatesThatOpenSSLRefuses(t *testing.T) {
	root := issue(t, "root CA", nil, nil)
	good := issue(t, "good", root, nil).endpoint(t, root.text())
	for name, change := range map[string]func(*issued){
		"keyUsage":         func(c *issued) { c.cert.KeyUsage = x509.KeyUsageCRLSign },
		"extendedKeyUsage": func(c *issued) { c.cert.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageAny} },
		"a short key":      func(c *issued) { c.key, _ = rsa.GenerateKey(rand.Reader, 1024) }, // that size is valid
		"nsCertType": func(c *issued) {
			onlyEmail := []byte{asn1.TagBitString, 2, 5, 0x20}
			c.cert.ExtraExtensions = []pkix.Extension{{Id: []int{2, 16, 840, 1, 113730, 1, 1}, Value: onlyEmail}}
		},
	} {
		bad := issue(t, "bad", root, change).endpoint(t, root.text())
		if connects(t, bad, good) || connects(t, good, bad) {
			t.Errorf("a certificate is trusted despite %s", name)
		}
	}
}

func TestNameConstraintsCoverSubjects(t *testing.T) {
	organization, err := asn1.Marshal(pkix.Name{Organization: []string{"Shop"}}.ToRDNSequence())
	base := asn1.RawValue{Class: asn1.ClassContextSpecific, Tag: 4, IsCompound: true, Bytes: organization}
	onlyShop, constraintErr := asn1.Marshal(nameConstraints{Permitted: []subtree{{base}}})
	if err := errors.Join(err, constraintErr); err != nil {
		t.Fatal(err)
	}
	root := issue(t, "root CA", nil, nil)
	forDomain := issue(t, "domain CA", root, func(c *issued) { c.cert.PermittedDNSDomains = []string{"good.test"} })
	forShop := issue(t, "shop CA", root, func(c *issued) {
		c.cert.ExtraExtensions = []pkix.Extension{{Id: oidNameConstraints, Value: onlyShop}}
	})
	cas := root.text() + forDomain.text() + forShop.text()
	server := issue(t, "server", root, nil).endpoint(t, cas)
	for _, c := range []struct {
		ca                 *issued
		name, organization string
		isTrusted          bool
	}{
		{forDomain, "db.good.test", "Any", true},
		{forDomain, "app", "Any", true},
		{forDomain, "db.nogood.test", "Any", false},
		{forShop, "app", "shop", true},
		{forShop, "app", "Shopping", false},
	} {
		leaf := issue(t, c.name, c.ca, func(i *issued) { i.cert.Subject.Organization = []string{c.organization} })
		if got := connects(t, leaf.endpoint(t, cas), server); got != c.isTrusted {
			t.Errorf("%s is trusted: %v", leaf.cert.Subject, got)
		}
	}
}

func TestUnusableAuthorities(t *testing.T) {
	ca := issue(t, "root CA", nil, nil).text()
	for want, c := range map[string]Client{
		"is damaged":       {CACert: saved(t, ca+strings.Replace(ca, "MII", "M!I", 1))},
		"certificate 2":    {CACert: saved(t, ca+strings.Replace(ca, "MII", "AII", 1))},
		"openssl rehash":   {CACertDir: filepath.Dir(saved(t, ca))},
		"openssl storeutl": {CACert: saved(t, ca+strings.ReplaceAll(ca, " CERT", " TRUSTED CERT"))},
	} {
		if _, err := c.Config(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
