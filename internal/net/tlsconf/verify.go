package tlsconf

import (
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/asn1"
	"fmt"
	"slices"
)

// A purpose is the side of a connection for which a certificate is verified, with what OpenSSL requires for it. A
// certificate that lacks one of the extensions is not restricted by it.
type purpose struct {
	name     string
	extended x509.ExtKeyUsage
	usages   x509.KeyUsage // any of them
	netscape int           // the bit in nsCertType
}

var (
	asClient = purpose{"client", x509.ExtKeyUsageClientAuth,
		x509.KeyUsageDigitalSignature | x509.KeyUsageKeyAgreement, 0}
	asServer = purpose{"server", x509.ExtKeyUsageServerAuth,
		x509.KeyUsageDigitalSignature | x509.KeyUsageKeyAgreement | x509.KeyUsageKeyEncipherment, 1}
)

var oidNetscapeCertType = asn1.ObjectIdentifier{2, 16, 840, 1, 113730, 1, 1}

// minRSABits is the least size of a key at OpenSSL's default security level.
const minRSABits = 2048

// requireTrust makes c refuse a peer whose certificate OpenSSL would refuse. It ignores the host name, and leaves it to
// c whether a client needs a certificate.
func (a *authorities) requireTrust(c *tls.Config, p purpose) {
	earlier := c.VerifyConnection
	c.VerifyConnection = func(s tls.ConnectionState) error {
		if err := earlier(s); err != nil || len(s.PeerCertificates) == 0 {
			return err
		}
		// crypto/tls has built the chains of a client already, although they may end at an intermediate CA.
		isComplete := func(chain []*x509.Certificate) bool {
			return isSelfSigned(chain[len(chain)-1]) && p.check(chain) == nil
		}
		if slices.ContainsFunc(s.VerifiedChains, isComplete) {
			return nil
		}
		return a.verify(s.PeerCertificates, p)
	}
}

// verify returns an error unless the first of the presented certificates has a chain to a root that suits a purpose.
func (a *authorities) verify(presented []*x509.Certificate, p purpose) error {
	links := a.links.Clone()
	for _, cert := range presented[1:] {
		links.AddCert(cert)
	}
	chains, err := presented[0].Verify(x509.VerifyOptions{
		Roots: a.roots, Intermediates: links, KeyUsages: []x509.ExtKeyUsage{p.extended},
	})
	for _, chain := range chains {
		if err = p.check(chain); err == nil {
			break
		}
	}
	return err
}

// check makes the checks of a chain that package x509 lacks.
func (p purpose) check(chain []*x509.Certificate) error {
	for i, cert := range chain {
		refuse := func(extension string) error {
			return fmt.Errorf("the %s of the certificate %.100q rules out a TLS %s", extension, cert.Subject, p.name)
		}
		key, isRSA := cert.PublicKey.(*rsa.PublicKey)
		switch {
		case isRSA && key.N.BitLen() < minRSABits:
			return fmt.Errorf("the RSA key of the certificate %.100q has fewer than %d bits", cert.Subject, minRSABits)
		case len(cert.ExtKeyUsage) != 0 && !slices.Contains(cert.ExtKeyUsage, p.extended): // "any" does not count
			return refuse("extendedKeyUsage")
		case i == 0 && cert.KeyUsage != 0 && cert.KeyUsage&p.usages == 0:
			return refuse("keyUsage")
		case i == 0 && !p.suitsNetscapeType(cert):
			return refuse("nsCertType")
		case !allowsNames(cert, chain[:i]):
			return fmt.Errorf("the nameConstraints of the CA %.100q rule out the certificate %.100q", cert.Subject,
				chain[0].Subject)
		}
	}
	return nil
}

func (p purpose) suitsNetscapeType(cert *x509.Certificate) bool {
	for _, extension := range cert.Extensions {
		if extension.Id.Equal(oidNetscapeCertType) {
			var types asn1.BitString
			_, err := asn1.Unmarshal(extension.Value, &types)
			return err == nil && types.At(p.netscape) == 1
		}
	}
	return true
}
