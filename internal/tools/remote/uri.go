package remote

import (
	"cmp"
	"errors"
	"net"
	"strconv"
	"strings"
)

// Errors of ParseURI and URI.Credentials. redis-cli and redis-benchmark print these exact texts.
var (
	ErrScheme           = errors.New("Invalid URI scheme")
	ErrIncompleteEscape = errors.New("Incomplete URI encoding")
	ErrIllegalEscape    = errors.New("Illegal character in URI encoding")
)

// URI holds the components of scheme://[[user:]password@][address][/path]. ParseURI does not validate them,
// because the tools differ in the schemes and addresses that they accept.
type URI struct {
	Scheme      string // as written, not converted to lower case
	Address     string // host[:port]; a comma-separated list in a sentinel:// URI
	Path        string // database number or master name, without the leading slash
	HasUser     bool   // the URI has a user name, which may be empty
	HasPassword bool   // the URI has a password, which may be empty

	user, password string // percent-encoded
}

// AtSign selects which "@" ends the credentials when a URI contains more than one.
type AtSign int

const (
	FirstAt AtSign = iota // as in redis-cli and redis-benchmark
	LastAt                // allows an unescaped "@" in the password
)

// ParseURI splits a URI into its components. It returns ErrScheme if text contains no "://". Unlike net/url, it follows
// parseRedisUri in Redis's cli_common.c: a single word before the "@" is the password, and "/", "?" and "#" need no
// escaping in the credentials.
func ParseURI(text string, at AtSign) (URI, error) {
	scheme, rest, found := strings.Cut(text, "://")
	if !found {
		return URI{}, ErrScheme
	}
	u := URI{Scheme: scheme}
	end := strings.IndexByte(rest, '@')
	if at == LastAt {
		end = strings.LastIndexByte(rest, '@')
	}
	if end >= 0 {
		u.HasPassword = true
		u.user, u.password, u.HasUser = strings.Cut(rest[:end], ":")
		if !u.HasUser {
			u.user, u.password = "", u.user
		}
		rest = rest[end+1:]
	}
	u.Address, u.Path, _ = strings.Cut(rest, "/")
	return u, nil
}

// Credentials returns the percent-decoded user name and password. The error is ErrIncompleteEscape or ErrIllegalEscape.
func (u URI) Credentials() (user, password string, err error) {
	user, err = percentDecode(u.user)
	if err != nil {
		return "", "", err
	}
	password, err = percentDecode(u.password)
	return user, password, err
}

// Apply replaces host, port and db with those that the URI has. The error does not quote the URI, because what is
// invalid may be the rest of a password.
func (u URI) Apply(host *string, port, db *int) error {
	name, portText, err := net.SplitHostPort(u.Address)
	if err == nil {
		n, err := strconv.ParseUint(portText, 10, 16)
		if err != nil {
			return errors.New("Invalid port in the URI" + uriForm)
		}
		*port = int(n)
	} else {
		name = Unbracket(u.Address)
	}
	if strings.ContainsAny(name, "?#@[]") || (strings.Contains(name, ":") && u.Address[0] != '[') {
		return errors.New("Invalid host in the URI" + uriForm)
	}
	*host = cmp.Or(name, *host)
	if u.Path != "" {
		n, err := strconv.ParseUint(u.Path, 10, 31)
		if err != nil {
			return errors.New("Invalid database number in the URI" + uriForm)
		}
		*db = int(n)
	}
	return nil
}

const uriForm = ": the form is redis://[[user:]password@]host[:port][/db]"

// Unbracket removes the brackets around an IPv6 address, if host has them.
func Unbracket(host string) string {
	if strings.HasPrefix(host, "[") && strings.HasSuffix(host, "]") {
		return host[1 : len(host)-1]
	}
	return host
}

// percentDecode replaces each %XX in s with the byte that it encodes.
func percentDecode(s string) (string, error) {
	var decoded strings.Builder
	for i := 0; i < len(s); i++ {
		if s[i] != '%' {
			decoded.WriteByte(s[i])
			continue
		}
		if len(s)-i < 3 {
			return "", ErrIncompleteEscape
		}
		c, err := strconv.ParseUint(s[i+1:i+3], 16, 8)
		if err != nil {
			return "", ErrIllegalEscape
		}
		decoded.WriteByte(byte(c))
		i += 2
	}
	return decoded.String(), nil
}
