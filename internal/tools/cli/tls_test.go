//go:build unix

package cli

import (
	"testing"

	"vermilion/internal/testutil/certtest"
)

// TestTLS compares our redis-cli with Redis's against a server that requires TLS and a client certificate.
func TestTLS(t *testing.T) {
	ours, theirs := binaries(t)
	port, authority, stranger := freePort(t), certtest.NewAuthority(t), certtest.NewAuthority(t)
	pair, otherKey := authority.IssueForHosts("localhost"), authority.Issue("other").Key
	cert, key, ca, other := pair.Cert, pair.Key, authority.File, stranger.File
	s := startServer(t, "--tls-port", port, "--tls-cert-file", cert, "--tls-key-file", key, "--tls-ca-cert-file", ca)
	login := " --cert " + cert + " --key " + key
	for _, script := range []string{
		"redis-cli --tls -p " + port + " --cacert " + ca + login + " ping",
		"redis-cli --tls -p " + port + " --insecure" + login + " ping",
		"redis-cli -u rediss://127.0.0.1:" + port + " --insecure" + login + " get string",
		"redis-cli --tls -p " + port + " --sni localhost --cacert " + ca + login + " ping",
		"redis-cli --tls -p " + port + " --cacert " + ca + login + " --tls-ciphers ECDHE-ECDSA-AES128-GCM-SHA256 ping",
		"redis-cli --tls -p " + port + " --cacert " + ca + login + " --tls-ciphersuites TLS_AES_128_GCM_SHA256 ping",
		"redis-cli --tls -p " + port + " --cacert " + other + login + " ping",
		"SSL_CERT_FILE=" + ca + " redis-cli --tls -p " + port + " --sni localhost" + login + " ping",
		"SSL_CERT_FILE=/dev/null SSL_CERT_DIR=/no/such/dir redis-cli --tls --sni localhost -p " + port + login + " ping",
		"redis-cli --tls -p " + port + " --cacert /no/such/file ping",
		"redis-cli --tls -p " + port + " --cacertdir /no/such/dir ping",
		"redis-cli --tls -p " + port + " --insecure --cert /no/such/file --key " + key + " ping",
		"redis-cli --tls -p " + port + " --insecure --cert " + cert + " --key " + otherKey + " ping",
		"redis-cli --tls -p " + port + " --insecure --tls-ciphers nosuch ping",
	} {
		check(t, s.run(t, ours, script+"; echo $?"), s.run(t, theirs, script+"; echo $?"))
		if t.Failed() {
			t.Fatal(script)
		}
	}
}
