package interop

import (
	"context"
	"fmt"
	"os/exec"
	"testing"

	"github.com/redis/go-redis/v9"

	"vermilion/internal/net/tlsconf"
	"vermilion/internal/testutil/certtest"
	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

// TestTLS repeats the client tests over TLS.
func TestTLS(t *testing.T) {
	a := certtest.NewAuthority(t)
	server, client := a.Issue("server"), a.Issue("client")
	config, err := (&tlsconf.Client{CACert: a.File, Cert: client.Cert, Key: client.Key}).Config()
	if err != nil {
		t.Fatal(err)
	}
	for _, bin := range []oracle.Binary{oracle.Ours(t), oracle.Real(t)} {
		t.Run(bin.Name, func(t *testing.T) {
			port, err := oracletest.FreePort()
			if err != nil {
				t.Fatal(err)
			}
			oracle.Start(t, bin, oracle.Options{Args: []string{"--tls-port", fmt.Sprint(port), "--tls-cert-file", server.Cert,
				"--tls-key-file", server.Key, "--tls-ca-cert-file", a.File}})
			rdb := redis.NewClient(&redis.Options{Addr: fmt.Sprintf("127.0.0.1:%d", port), ClientName: "interop", TLSConfig: config})
			defer rdb.Close()
			g := goRedis{t: t, Client: rdb, ctx: context.Background()}
			g.strings()
			g.pipelines()
			g.transactions()
			g.scans()
			g.FlushAll(g.ctx)
			run(t, exec.Command(python(t), "python/interop.py", fmt.Sprint(port), a.File, client.Cert, client.Key))
		})
	}
}
