package tlsconf

import (
	"bytes"
	"crypto/fips140"
	"crypto/sha1"
	"crypto/x509"
	"encoding/asn1"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// firstLink matches the name that "openssl rehash" gives the first certificate whose subject has some hash.
var firstLink = regexp.MustCompile(`^([0-9a-f]{8})\.0$`)

// addDirectory adds the certificates that OpenSSL finds in a directory: those in the files HASH.0, HASH.1 and so on.
func (a *authorities) addDirectory(dir string) error {
	entries, _ := os.ReadDir(dir) // OpenSSL accepts a missing directory too
	for _, e := range entries {
		match := firstLink.FindStringSubmatch(e.Name())
		for n := 0; match != nil; n++ {
			file := filepath.Join(dir, fmt.Sprintf("%s.%d", match[1], n))
			if _, err := os.Stat(file); err != nil {
				break
			}
			certs, err := readCertificates(file)
			if err != nil {
				return err
			}
			if slices.ContainsFunc(certs, func(cert *x509.Certificate) bool { return subjectHash(cert) == match[1] }) {
				a.all = append(a.all, certs...)
			}
		}
	}
	isNew := func(cert *x509.Certificate) bool { return !slices.ContainsFunc(a.all, cert.Equal) }
	for _, e := range entries {
		file := filepath.Join(dir, e.Name())
		if data, _ := os.ReadFile(file); bytes.Contains(data, []byte(beginCertificate)) {
			if certs, err := readCertificates(file); err != nil || slices.ContainsFunc(certs, isNew) {
				a.unlinked = append(a.unlinked, file)
			}
		}
	}
	return nil
}

// describeUnlinked returns a sentence about the files that are not trusted, or "" if there are none.
func (a *authorities) describeUnlinked() string {
	if len(a.unlinked) == 0 {
		return ""
	}
	return fmt.Sprintf("These files are not trusted, because 'openssl rehash %s' has not linked them: %.1000s.",
		filepath.Dir(a.unlinked[0]), strings.Join(a.unlinked, ", "))
}

// attributeSET is a relative distinguished name. Package asn1 takes the suffix of the type's name for a tag.
type attributeSET []struct {
	Type  asn1.ObjectIdentifier
	Value asn1.RawValue
}

// subjectHash returns what "openssl x509 -subject_hash" prints. That hashes the parts of the subject, with their texts
// in UTF-8 and in lower case, and with single spaces.
func subjectHash(cert *x509.Certificate) string {
	var subject []attributeSET
	_, _ = asn1.Unmarshal(cert.RawSubject, &subject) // package x509 has parsed it
	var canonical []byte
	for _, set := range subject {
		for i, attribute := range set {
			var text string
			if _, err := asn1.Unmarshal(attribute.Value.FullBytes, &text); err == nil &&
				attribute.Value.Tag != asn1.TagNumericString {
				words := strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(" \t\n\v\f\r", r) })
				text = lowerASCII(strings.Join(words, " "))
				set[i].Value = asn1.RawValue{Tag: asn1.TagUTF8String, Bytes: []byte(text)}
			}
		}
		encoded, _ := asn1.Marshal(set) // cannot fail for what has been parsed
		canonical = append(canonical, encoded...)
	}
	var sum [sha1.Size]byte
	fips140.WithoutEnforcement(func() { sum = sha1.Sum(canonical) }) // it only names a file
	return fmt.Sprintf("%08x", binary.LittleEndian.Uint32(sum[:]))
}
