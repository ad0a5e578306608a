package benchmark

import (
	"fmt"
	"strconv"
	"strings"
)

// parseURI reads redis://[[user:]password@][host][:port][/db], or rediss:// for TLS. It is as lenient as
// redis-benchmark: what is missing keeps its value, and user and password may have bytes as %XX.
func (o *options) parseURI(uri string) error {
	rest, ok := cutFold(uri, "rediss://")
	if ok {
		o.tls.On = true
	} else if rest, ok = cutFold(uri, "redis://"); !ok {
		return message("Invalid URI scheme")
	}
	o.db = 0
	if info, after, found := strings.Cut(rest, "@"); found {
		rest = after
		user, password, both := strings.Cut(info, ":")
		if !both {
			user, password = "", info
		}
		var err error
		if both {
			if o.user, err = unescape(user); err != nil {
				return err
			}
		}
		if o.password, err = unescape(password); err != nil {
			return err
		}
		o.auth = true
	}
	address, db, _ := strings.Cut(rest, "/")
	if address != "" {
		host, port, given := strings.Cut(address, ":")
		o.host = host
		if given {
			n, err := strconv.Atoi(port)
			if err != nil || n < 1 || n > 65535 {
				return fmt.Errorf("the port %q is not one", port)
			}
			o.port = n
		}
	}
	if db != "" {
		n, err := strconv.Atoi(db)
		if err != nil || n < 0 {
			return fmt.Errorf("the database %q is not a number", db)
		}
		o.db = n
	}
	return nil
}

func cutFold(s, prefix string) (rest string, ok bool) {
	if len(s) < len(prefix) || !strings.EqualFold(s[:len(prefix)], prefix) {
		return s, false
	}
	return s[len(prefix):], true
}

// unescape resolves %XX.
func unescape(s string) (string, error) {
	if !strings.Contains(s, "%") {
		return s, nil
	}
	var b strings.Builder
	for i := 0; i < len(s); i++ {
		if s[i] != '%' {
			b.WriteByte(s[i])
			continue
		}
		if len(s)-i < 3 {
			return "", message("Incomplete URI encoding")
		}
		c, err := strconv.ParseUint(s[i+1:i+3], 16, 8)
		if err != nil {
			return "", message("Illegal character in URI encoding")
		}
		b.WriteByte(byte(c))
		i += 2
	}
	return b.String(), nil
}
