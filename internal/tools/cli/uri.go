package cli

import (
	"strings"

	"vermilion/internal/tools/remote"
)

// parseURI sets the connection options from the argument of -u:
//
//	redis://[[user:]password@][host[:port]][/db]      rediss:// for TLS; valkey:// and valkeys:// are synonyms
//
// An empty user or password clears the value of an earlier option. An IPv6 address is written in brackets.
func (o *Options) parseURI(text string) error {
	uri, err := remote.ParseURI(text, remote.FirstAt)
	if err != nil {
		return fail("%v\n", err)
	}
	switch strings.ToLower(uri.Scheme) {
	case "redis", "valkey":
	case "rediss", "valkeys":
		o.TLS.On = true
	default:
		return fail("%v\n", remote.ErrScheme)
	}
	user, password, err := uri.Credentials()
	if err != nil {
		return fail("%v\n", err)
	}
	if uri.HasUser {
		o.User, o.HasUser = user, user != ""
	}
	if uri.HasPassword {
		o.Pass, o.HasPass = password, password != ""
	}
	if err := uri.Apply(&o.Host, &o.Port, &o.DB); err != nil {
		return fail("%v\n", err)
	}
	return nil
}
