package encryption

import (
	"crypto/tls"
	"fmt"
	"net"
	"os"
	"testing"
	"time"

	"vermilion/internal/net/tlsconf"
	"vermilion/internal/testutil/certtest"
	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

func TestMain(m *testing.M) { os.Exit(oracle.Main(m)) }

// onBoth runs a scenario against Vermilion and against Redis.
func onBoth(t *testing.T, scenario func(t *testing.T, bin oracle.Binary)) {
	t.Run("ours", func(t *testing.T) { scenario(t, oracle.Ours(t)) })
	t.Run("real", func(t *testing.T) { scenario(t, oracle.Real(t)) })
}

// server is a server with a TLS port. The embedded oracle.Server connects through the Unix socket, so tests can change
// the TLS settings freely.
type server struct {
	*oracle.Server
	port      int
	authority *certtest.Authority
}

func start(t *testing.T, bin oracle.Binary, a *certtest.Authority, args ...string) *server {
	t.Helper()
	port, err := oracletest.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	args = append(append(tlsArgs(a, a.IssueRSA("server")), "--tls-port", fmt.Sprint(port), "--bind", "127.0.0.1"), args...)
	return &server{oracle.Start(t, bin, oracle.Options{Args: args}), port, a}
}

func tlsArgs(a *certtest.Authority, p certtest.Pair) []string {
	return []string{"--tls-cert-file", p.Cert, "--tls-key-file", p.Key, "--tls-ca-cert-file", a.File}
}

// client returns a client configuration with a certificate from the server's CA.
func (s *server) client(t *testing.T) *tls.Config {
	t.Helper()
	p := s.authority.Issue("client")
	c, err := (&tlsconf.Client{CACert: s.authority.File, Cert: p.Cert, Key: p.Key}).Config()
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// ping connects and sends PING, over TLS unless config is nil. It returns the connection state, or an error if any step
// fails.
func (s *server) ping(t *testing.T, config *tls.Config) (tls.ConnectionState, error) {
	t.Helper()
	raw, err := net.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", s.port))
	if err != nil {
		return tls.ConnectionState{}, err
	}
	defer raw.Close()
	raw.SetDeadline(time.Now().Add(time.Minute))
	if config == nil {
		_, err = oracle.NewClient(raw).Do("PING")
		return tls.ConnectionState{}, err
	}
	c := tls.Client(raw, config)
	r, err := oracle.NewClient(c).Do("PING")
	if err == nil && r.String() != "+PONG" {
		err = fmt.Errorf("PING: %s", r)
	}
	return c.ConnectionState(), err
}
