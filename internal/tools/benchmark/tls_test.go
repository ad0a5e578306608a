package benchmark

import (
	"strings"
	"testing"

	"vermilion/internal/testutil/certtest"
	"vermilion/internal/testutil/oracletest"
)

func TestTLS(t *testing.T) {
	authority := certtest.NewAuthority(t)
	pair := authority.Issue("server")
	ca, cert, key, otherCA := authority.File, pair.Cert, pair.Key, certtest.NewAuthority(t).File
	port := freePort(t)
	s := oracletest.Start(t, "--tls-port", port, "--tls-ca-cert-file", ca, "--tls-cert-file", cert, "--tls-key-file", key)
	client := " --cert " + cert + " --key " + key
	for _, c := range []struct{ flags, fails string }{
		{"-p " + port + " --tls --cacert " + ca + client, ""},
		{"-p " + port + " --tls --cacertdir " + authority.Dir + client + " --threads 2 -P 3", ""},
		{"-p " + port + " --tls --insecure --sni a.b" + client + " -k 0", ""},
		{"-u rediss://127.0.0.1:" + port + " --cacert " + ca + client, ""},
		{"-p " + port + " --tls --cacert " + ca + client + " --tls-ciphersuites TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256", ""},
		{"-p " + port + " --tls --cacert " + ca + client + " --tls-ciphers DEFAULT:-AES128-SHA256", ""},
		{"-p " + port + " --tls --cacert " + otherCA + client, "Could not negotiate a TLS connection: "},
		{"-p " + port + " --tls --cacert " + ca, "Error: "}, // the server wants a certificate
	} {
		s.Do("CONFIG", "RESETSTAT")
		status, out, bad := invoke(false, append(strings.Fields("-q -n 30 -c 3 "+c.flags), "SET", "k", "v")...)
		if c.fails != "" {
			if status != 1 || out != "" || !strings.HasPrefix(bad, c.fails) || strings.Contains(bad, "\n") {
				t.Errorf("%s: %d %q %q", c.flags, status, out, bad)
			}
			continue
		}
		if got := calls(s); status != 0 || !strings.Contains(got, "set=30") {
			t.Errorf("%s: %d %q, %s", c.flags, status, bad, got)
		}
	}
}
