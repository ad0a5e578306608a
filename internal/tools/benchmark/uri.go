package benchmark

import (
	"fmt"
	"strconv"
	"strings"

	"vermilion/internal/tools/remote"
)

// parseURI sets the connection options from redis://[[user:]password@][host][:port][/db], or rediss:// for TLS. As in
// redis-benchmark, a missing user, password, host or port leaves the option unchanged.
func (o *options) parseURI(text string) error {
	uri, err := remote.ParseURI(text, remote.FirstAt)
	if err != nil {
		return message(err.Error())
	}
	switch strings.ToLower(uri.Scheme) {
	case "redis":
	case "rediss":
		o.tls.On = true
	default:
		return message(remote.ErrScheme.Error())
	}
	o.db = 0
	user, password, err := uri.Credentials()
	if err != nil {
		return message(err.Error())
	}
	if uri.HasUser {
		o.user = user
	}
	if uri.HasPassword {
		o.password, o.auth = password, true
	}
	address, db := uri.Address, uri.Path
	if address != "" {
		host, port, given := strings.Cut(address, ":")
		o.host = host
		if given {
			n, err := strconv.Atoi(port)
			if err != nil || n < 1 || n > 65535 {
				return fmt.Errorf("invalid port %q", port)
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
