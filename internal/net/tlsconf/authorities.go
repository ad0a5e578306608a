package tlsconf

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"
)

// authorities holds the certificates of a CA file and a CA directory.
type authorities struct {
	all []*x509.Certificate
	// As in OpenSSL, only a self-signed certificate ends a chain. The others can only be links in one.
	roots, links *x509.CertPool
	// unlinked names the files in the directory whose certificates OpenSSL would not find.
	unlinked []string
}

// loadAuthorities loads the CA certificates of a file and of a directory, each of which may be "".
func loadAuthorities(file, dir string) (a *authorities, err error) {
	a = &authorities{roots: x509.NewCertPool(), links: x509.NewCertPool()}
	if file != "" {
		if a.all, err = readCertificates(file); err != nil {
			return nil, err
		}
	}
	if dir != "" {
		if err := a.addDirectory(dir); err != nil {
			return nil, err
		}
	}
	for _, cert := range a.all {
		if isSelfSigned(cert) {
			a.roots.AddCert(cert)
		} else {
			a.links.AddCert(cert)
		}
	}
	return a, nil
}

// LoadCAs returns the certificates in a PEM file, all of which must be intact.
func LoadCAs(file string) (*x509.CertPool, error) {
	certs, err := readCertificates(file)
	return poolOf(certs), err
}

func poolOf(certs []*x509.Certificate) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, cert := range certs {
		pool.AddCert(cert)
	}
	return pool
}

// readCertificates returns the certificates in a PEM file. It fails unless there are some, and all can be parsed.
func readCertificates(file string) ([]*x509.Certificate, error) {
	text, err := readPEM(file)
	if err != nil {
		return nil, err
	}
	certs, err := parseCertificates(file, text)
	if err != nil {
		return nil, &fs.PathError{Op: "read", Path: file, Err: err}
	}
	if len(certs) == 0 {
		return nil, fmt.Errorf("no certificate in the PEM file %s", file)
	}
	return certs, nil
}

const beginCertificate = "-----BEGIN CERTIFICATE-----"

func parseCertificates(file string, text []byte) (certs []*x509.Certificate, err error) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		switch block.Type {
		case "TRUSTED CERTIFICATE": // it may also restrict or deny the trust, so it is not read as a plain one
			return nil, conversion("a TRUSTED CERTIFICATE is not supported",
				"openssl storeutl -certs -out new.crt "+file)
		case "CERTIFICATE":
			cert, err := x509.ParseCertificate(block.Bytes)
			if err != nil {
				return nil, fmt.Errorf("certificate %d: %w; remove it, or have it issued again", len(certs)+1, err)
			}
			certs = append(certs, cert)
		}
	}
	// Package pem skips a block that it cannot decode.
	if len(certs) < bytes.Count(append([]byte("\n"), text...), []byte("\n"+beginCertificate)) {
		return nil, errors.New("the PEM text of a certificate is damaged")
	}
	return certs, nil
}

// isSelfSigned does not check the signature, which OpenSSL does not either, and which may use SHA-1.
func isSelfSigned(cert *x509.Certificate) bool {
	hasOtherKey := len(cert.AuthorityKeyId) != 0 && len(cert.SubjectKeyId) != 0 &&
		!bytes.Equal(cert.AuthorityKeyId, cert.SubjectKeyId)
	return bytes.Equal(cert.RawSubject, cert.RawIssuer) && !hasOtherKey
}

// firstToExpire returns the certificate that expires first, or nil.
func (a *authorities) firstToExpire() *x509.Certificate {
	if len(a.all) == 0 {
		return nil
	}
	return slices.MinFunc(a.all, func(x, y *x509.Certificate) int { return x.NotAfter.Compare(y.NotAfter) })
}

// loadChain is LoadKeyPair, but adds the intermediate CAs that a lone certificate needs, as OpenSSL does.
func (a *authorities) loadChain(certFile, keyFile, passphrase string) (tls.Certificate, error) {
	pair, err := LoadKeyPair(certFile, keyFile, passphrase)
	if err != nil || len(pair.Certificate) > 1 {
		return pair, err
	}
	// The bound ends a cycle of CAs that have signed each other.
	for cert := a.issuerOf(pair.Leaf); cert != nil && len(pair.Certificate) <= len(a.all); cert = a.issuerOf(cert) {
		if isSelfSigned(cert) {
			break
		}
		pair.Certificate = append(pair.Certificate, cert.Raw)
	}
	return pair, nil
}

// issuerOf returns the CA that has signed a certificate, or nil. Of several, it prefers the first that is valid now.
func (a *authorities) issuerOf(cert *x509.Certificate) (found *x509.Certificate) {
	for _, ca := range a.all {
		if !bytes.Equal(ca.RawSubject, cert.RawIssuer) || cert.CheckSignatureFrom(ca) != nil {
			continue
		}
		if now := time.Now(); !now.Before(ca.NotBefore) && !now.After(ca.NotAfter) {
			return ca
		}
		found = ca
	}
	return found
}
