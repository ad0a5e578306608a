// Package listen manages the server's sockets: the listeners for port, tls-port and unixsocket, TLS, and admission
// control. Ports.Dial opens every outgoing connection. Link is such a connection for sending commands, which is used by
// MIGRATE, atomic slot migration and cluster-wide search.
//
// Admission is decided on the accepting goroutine, outside the gate, using an atomically published copy of the relevant
// parameters. The TLS handshake runs on its own goroutine. After that, the event loops read and write TLS records
// themselves.
package listen
