// Package tlsconf translates the TLS settings of redis.conf and the command-line tools, which use OpenSSL's names, into
// crypto/tls configurations.
//
//	tls-cert-file ...   Options ──> New ──> Endpoint: Accepting (by tls-auth-clients), AcceptingPeer, Connecting
//	--cacert --cert ... Client  ──> Config
//
// As in Redis, certificates must be signed by a trusted CA, but host names are not verified, because servers are
// usually addressed by IP. With tls-expected-peer-name, the certificates of other servers must have a configured name.
// The rules of trust are OpenSSL's where those are stricter than Go's; see verify.go and ca_directory.go.
//
// # Differences from OpenSSL
//
//   - crypto/tls chooses the best common cipher regardless of list order, so tls-prefer-server-ciphers has no effect.
//   - crypto/tls cannot disable individual TLS 1.3 suites. If tls-ciphersuites omits any of them, the server offers at
//     most TLS 1.2, so that an omitted suite is never used.
//   - crypto/tls has no finite-field Diffie-Hellman, so tls-dh-params-file is validated but not used.
//   - Sessions are resumed with client-side tickets, so the session cache size has no effect.
//
// # Certificates
//
// A lone certificate is sent together with the intermediate CAs that it needs from the trusted ones. keyUsage,
// extendedKeyUsage and nsCertType must allow the peer's role. A damaged certificate in a CA file is an error. The log
// names the files in a CA directory that are ignored. "tls-auth-clients optional" still rejects the certificates of
// other CAs.
//
// Several names in tls-expected-peer-name are alternatives, and ".example.com" matches a whole domain. A certificate
// without DNS names is compared by its common name.
package tlsconf
