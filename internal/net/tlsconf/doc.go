// Package tlsconf turns what redis.conf and the tools say about TLS, which are files and OpenSSL's words, into
// configurations of crypto/tls.
//
//	tls-cert-file ...   Options ──> New ──> Endpoint: Accepting (by tls-auth-clients), Connecting
//	--cacert --cert ... Client  ──> Config
//
// Certificates are verified as Redis does it: they must be signed by a trusted authority, but need not name the host,
// because servers are mostly addressed by IP.
//
// # Where crypto/tls differs from OpenSSL
//
// It chooses the best cipher that both sides have, whatever the order of a list, so tls-prefer-server-ciphers has no
// effect. It always offers all suites of TLS 1.3: a server whose tls-ciphersuites lack one of them offers TLS 1.2 at
// most, so that no other is ever used. It has no finite-field Diffie-Hellman, so the parameters of tls-dh-params-file
// are read and not needed. Sessions are kept by the clients, as tickets, so there is no cache whose size would matter.
package tlsconf
