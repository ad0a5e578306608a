package tlsconf

import (
	"crypto/tls"
	"fmt"
	"slices"
	"strings"
)

// Cipher suites up to TLS 1.2 have two-part names: TLS_<exchange>_WITH_<cipher>. Each row of these tables describes one
// such part. It has the part's standard name, its OpenSSL name, and the OpenSSL keywords that select the suites with
// that part.
var (
	exchanges = []suiteComponent{
		{"ECDHE_ECDSA", "ECDHE-ECDSA-", "ALL ECDHE EECDH kECDHE kEECDH aECDSA ECDSA"},
		{"ECDHE_RSA", "ECDHE-RSA-", "ALL ECDHE EECDH kECDHE kEECDH aRSA"},
		{"RSA", "", "ALL RSA kRSA aRSA"},
	}
	ciphers = []suiteComponent{
		{"AES_128_GCM_SHA256", "AES128-GCM-SHA256", "DEFAULT HIGH AES AES128 AESGCM"},
		{"AES_256_GCM_SHA384", "AES256-GCM-SHA384", "DEFAULT HIGH AES AES256 AESGCM"},
		{"CHACHA20_POLY1305_SHA256", "CHACHA20-POLY1305", "DEFAULT HIGH CHACHA20"},
		{"AES_128_CBC_SHA256", "AES128-SHA256", "DEFAULT HIGH AES AES128 SHA256"},
		{"AES_128_CBC_SHA", "AES128-SHA", "DEFAULT HIGH AES AES128 SHA SHA1"},
		{"AES_256_CBC_SHA", "AES256-SHA", "DEFAULT HIGH AES AES256 SHA SHA1"},
		{"3DES_EDE_CBC_SHA", "DES-CBC3-SHA", "MEDIUM 3DES SHA SHA1"},
		{"RC4_128_SHA", "RC4-SHA", "MEDIUM RC4 SHA SHA1"},
	}
)

type suiteComponent struct{ name, openssl, words string }

// cipherSuite is a cipher suite with all names and keywords that select it.
type cipherSuite struct {
	id    uint16
	words []string
}

// cipherSuites returns the suites up to TLS 1.2 that crypto/tls supports.
func cipherSuites() (all []cipherSuite) {
	for _, s := range append(tls.CipherSuites(), tls.InsecureCipherSuites()...) {
		for _, x := range exchanges {
			for _, c := range ciphers {
				if s.Name == "TLS_"+x.name+"_WITH_"+c.name {
					words := strings.Fields(s.Name + " " + x.openssl + c.openssl + " " + x.words + " " + c.words)
					all = append(all, cipherSuite{s.ID, words})
				}
			}
		}
	}
	return all
}

// Ciphers parses an OpenSSL cipher list for TLS 1.2 and older, such as HIGH:!3DES:-AES128-SHA or ECDHE+AESGCM. Like
// OpenSSL, it ignores unknown and unsupported names. It returns an error if no cipher is selected.
func Ciphers(list string) ([]uint16, error) {
	available := cipherSuites()
	var chosen []uint16
	for _, word := range strings.FieldsFunc(list, func(r rune) bool { return strings.ContainsRune(":, ;", r) }) {
		terms := strings.Split(strings.TrimLeft(word, "!-+"), "+")
		selects := func(s cipherSuite) bool {
			return !slices.ContainsFunc(terms, func(p string) bool { return !slices.Contains(s.words, p) })
		}
		removes := func(id uint16) bool {
			return slices.ContainsFunc(available, func(s cipherSuite) bool { return s.id == id && selects(s) })
		}
		switch word[0] {
		case '!':
			chosen = slices.DeleteFunc(chosen, removes)
			available = slices.DeleteFunc(available, selects) // later entries of the list cannot add these suites again
		case '-':
			chosen = slices.DeleteFunc(chosen, removes)
		case '+': // only changes the order, which crypto/tls ignores
		default:
			for _, s := range available {
				if selects(s) && !slices.Contains(chosen, s.id) {
					chosen = append(chosen, s.id)
				}
			}
		}
	}
	if len(chosen) == 0 {
		return nil, fmt.Errorf("%q leaves no cipher", list)
	}
	return chosen, nil
}

// parseSuites13 parses a colon-separated list of TLS 1.3 cipher suites.
func parseSuites13(list string) (chosen []uint16, err error) {
	for name := range strings.SplitSeq(list, ":") {
		i := slices.IndexFunc(suites13(), func(s *tls.CipherSuite) bool { return s.Name == name })
		if i < 0 {
			return nil, fmt.Errorf("%q is not known", name)
		}
		chosen = append(chosen, suites13()[i].ID)
	}
	return chosen, nil
}

// suites13 returns the TLS 1.3 cipher suites.
func suites13() []*tls.CipherSuite {
	return slices.DeleteFunc(tls.CipherSuites(), func(s *tls.CipherSuite) bool {
		return !slices.Contains(s.SupportedVersions, tls.VersionTLS13)
	})
}

// groupNames maps OpenSSL names to the key exchange groups that Go supports.
var groupNames = map[string]tls.CurveID{
	"x25519": tls.X25519, "x25519mlkem768": tls.X25519MLKEM768,
	"p-256": tls.CurveP256, "prime256v1": tls.CurveP256, "secp256r1": tls.CurveP256,
	"p-384": tls.CurveP384, "secp384r1": tls.CurveP384, "p-521": tls.CurveP521, "secp521r1": tls.CurveP521,
}

// parseGroups parses a colon-separated list of key exchange groups. For an empty list it returns nil, which selects
// Go's defaults.
func parseGroups(list string) (ids []tls.CurveID, err error) {
	if list == "" {
		return nil, nil
	}
	for name := range strings.SplitSeq(list, ":") {
		id, ok := groupNames[strings.ToLower(name)]
		if !ok {
			return nil, configError("Failed to configure groups: " + list)
		}
		ids = append(ids, id)
	}
	return ids, nil
}
