// Package listen is where clients come in: the listeners of port, tls-port and unixsocket, TLS, and the rules for which
// connections are accepted. It is also the way out: a Link is a connection to another server, as whose client this one
// speaks, for MIGRATE, for slots that move whole, and for searches in a cluster.
//
// A connection is admitted on the goroutine that accepts it, outside the gate; what that needs of the configuration is
// copied into an atomic. Event loops read and write TLS themselves. Only the handshake has a goroutine of its own,
// before a loop sees the connection.
package listen
