package cmdline

import (
	"cmp"
	"os"

	"github.com/spf13/pflag"

	"vermilion/internal/net/tlsconf"
	"vermilion/internal/tools/remote"
)

// TLSFlags defines the options for connecting with TLS, which are named as in redis-cli after the prefix.
func TLSFlags(f *pflag.FlagSet, prefix string, c *tlsconf.Client) {
	f.StringVar(&c.CACert, prefix+"cacert", "", "verify the server with the CAs in `FILE` (default: the system's)")
	f.StringVar(&c.CACertDir, prefix+"cacertdir", "", "verify the server with the CAs in `DIRECTORY`")
	f.StringVar(&c.Cert, prefix+"cert", "", "present the client certificate in `FILE`")
	f.StringVar(&c.Key, prefix+"key", "", "the `FILE` with the private key for --"+prefix+"cert")
	f.BoolVar(&c.Insecure, prefix+"insecure", false, "do not verify the server's certificate")
}

// Connection holds the options for connecting and logging in to a server.
type Connection struct {
	user, password   string
	passwordVariable string
	tls              tlsconf.Client
}

// ConnectionFlags defines the options of a Connection. A prefix such as "source-" tells several servers apart.
func ConnectionFlags(f *pflag.FlagSet, prefix, passwordVariable string) *Connection {
	c := &Connection{passwordVariable: passwordVariable}
	f.StringVar(&c.user, prefix+"user", "", "log in as the user `NAME`")
	f.StringVar(&c.password, prefix+"password", "",
		"log in with `PASSWORD`; to hide it from ps, set "+passwordVariable+" instead")
	TLSFlags(f, prefix, &c.tls)
	return c
}

// Apply completes a parsed address. An option overrides the environment, which overrides the address. defaults are the
// TLS options for a Connection that has none.
func (c *Connection) Apply(s *remote.Server, defaults tlsconf.Client) (err error) {
	s.User = cmp.Or(c.user, s.User)
	s.Password = cmp.Or(c.password, os.Getenv(c.passwordVariable), s.Password)
	if s.Master != "" && c.tls != (tlsconf.Client{}) { // a sentinel:// address has no scheme for TLS
		s.TLS = true
	}
	if s.TLS {
		options := cmp.Or(c.tls, defaults)
		s.TLSConfig, err = options.Config()
	}
	return err
}
