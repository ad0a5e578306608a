package cli

import "strings"

// parseURI takes where to connect from a URI:
//
//	redis://[[user:]password@][host[:port]][/db]      rediss:// for TLS; valkey:// and valkeys:// mean the same
//
// User and password are percent-decoded. One that is empty is none, whatever an option said before. An IPv6 address is
// in brackets.
func (o *Options) parseURI(uri string) (err error) {
	scheme, rest, found := strings.Cut(uri, "://")
	scheme = strings.ToLower(scheme)
	switch {
	case found && (scheme == "rediss" || scheme == "valkeys"):
		o.TLS.On = true
	case !found || scheme != "redis" && scheme != "valkey":
		return fail("Invalid URI scheme\n")
	}
	if login, behind, found := strings.Cut(rest, "@"); found {
		if user, pass, both := strings.Cut(login, ":"); both {
			if o.User, err = percentDecode(user); err != nil {
				return err
			}
			o.HasUser, login = user != "", pass
		}
		if o.Pass, err = percentDecode(login); err != nil {
			return err
		}
		o.HasPass, rest = login != "", behind
	}
	address, db, hasDB := strings.Cut(rest, "/")
	if address != "" {
		host, port, hasPort := strings.Cut(address, ":")
		if inside, found := strings.CutPrefix(address, "["); found {
			host, port, _ = strings.Cut(inside, "]")
			port, hasPort = strings.CutPrefix(port, ":")
		}
		o.Host = host
		if hasPort {
			o.Port = atoi(port)
		}
	}
	if hasDB && db != "" {
		o.DB = atoi(db)
	}
	return nil
}

func percentDecode(s string) (string, error) {
	var decoded strings.Builder
	for i := 0; i < len(s); i++ {
		if s[i] != '%' {
			decoded.WriteByte(s[i])
			continue
		}
		if len(s)-i < 3 {
			return "", fail("Incomplete URI encoding\n")
		}
		high, low := hexDigit(s[i+1]), hexDigit(s[i+2])
		if high < 0 || low < 0 {
			return "", fail("Illegal character in URI encoding\n")
		}
		decoded.WriteByte(byte(high<<4 | low))
		i += 2
	}
	return decoded.String(), nil
}

// hexDigit returns the value of a hexadecimal digit, -1 if c is none.
func hexDigit(c byte) int {
	switch {
	case c >= '0' && c <= '9':
		return int(c - '0')
	case c >= 'a' && c <= 'f':
		return int(c-'a') + 10
	case c >= 'A' && c <= 'F':
		return int(c-'A') + 10
	}
	return -1
}
