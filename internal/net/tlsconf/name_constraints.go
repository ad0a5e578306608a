package tlsconf

import (
	"bytes"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Package x509 applies a CA's name constraints only to alternative names. OpenSSL also applies them to subjects, from
// which tls-auth-clients-user takes the name of a user.

var (
	oidNameConstraints = asn1.ObjectIdentifier{2, 5, 29, 30}
	hostName           = regexp.MustCompile(`^\w[\w-]*(\.\w[\w-]*)+\.?$`)
)

// nameConstraints is the extension of RFC 5280, section 4.2.1.10.
type nameConstraints struct {
	Permitted []subtree `asn1:"optional,tag:0"`
	Excluded  []subtree `asn1:"optional,tag:1"`
}

type subtree struct{ Base asn1.RawValue }

// allowsNames reports whether the subjects of a chain, which begins with the leaf, obey the constraints of its CA.
func allowsNames(ca *x509.Certificate, chain []*x509.Certificate) bool {
	i := slices.IndexFunc(ca.Extensions, func(e pkix.Extension) bool { return e.Id.Equal(oidNameConstraints) })
	if i < 0 || len(chain) == 0 {
		return true
	}
	var constraints nameConstraints
	if _, err := asn1.Unmarshal(ca.Extensions[i].Value, &constraints); err != nil {
		return false
	}
	permitted, excluded := directoryNames(constraints.Permitted), directoryNames(constraints.Excluded)
	for i, cert := range chain {
		isRenewedCA := i != 0 && bytes.Equal(cert.RawSubject, cert.RawIssuer)
		subject := canonicalName(cert.RawSubject)
		if !isRenewedCA && subject != "" && !obeys(subject, permitted, excluded, strings.HasPrefix) {
			return false
		}
	}
	name := chain[0].Subject.CommonName
	return len(chain[0].DNSNames) != 0 || !hostName.MatchString(name) ||
		obeys(name, ca.PermittedDNSDomains, ca.ExcludedDNSDomains, isInDomain)
}

func obeys(name string, permitted, excluded []string, isWithin func(name, base string) bool) bool {
	contains := func(base string) bool { return isWithin(name, base) }
	return (len(permitted) == 0 || slices.ContainsFunc(permitted, contains)) && !slices.ContainsFunc(excluded, contains)
}

func isInDomain(name, domain string) bool {
	name, domain = strings.ToLower(name), strings.ToLower(domain)
	return domain == "" || name == domain || strings.HasSuffix(name, "."+strings.TrimPrefix(domain, "."))
}

func directoryNames(subtrees []subtree) (names []string) {
	const directoryName = 4 // the tag in a GeneralName
	for _, s := range subtrees {
		if s.Base.Tag == directoryName {
			names = append(names, canonicalName(s.Base.Bytes))
		}
	}
	return names
}

// canonicalName returns a text that begins with the texts of the name's ancestors. It ignores case and extra spaces.
func canonicalName(der []byte) string {
	var name pkix.RDNSequence
	if _, err := asn1.Unmarshal(der, &name); err != nil {
		return string(der)
	}
	var text strings.Builder
	for _, part := range name {
		for _, a := range part {
			fmt.Fprintf(&text, "%v=%q", a.Type, strings.Fields(strings.ToLower(fmt.Sprint(a.Value))))
		}
		text.WriteByte('/')
	}
	return text.String()
}
