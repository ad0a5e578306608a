package benchmark

import (
	"strings"

	"vermilion/internal/tools/remote"
)

// parseURI sets the connection options from redis://[[user:]password@][host][:port][/db], or rediss:// for TLS. A
// missing part leaves the option unchanged.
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
	if err := uri.Apply(&o.host, &o.port, &o.db); err != nil {
		return message(err.Error())
	}
	return nil
}
