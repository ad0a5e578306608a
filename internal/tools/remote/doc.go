// Package remote is the client connection layer of the command-line tools. It connects to a standalone Redis or Valkey
// server, to a master monitored by Sentinels, or to a cluster node.
//
//	redis://user:password@host:port/db ──Parse──▶ Server ──Dial──▶ Conn ──▶ resp.Value
//
// [Conn] is the only RESP client of the tools, and [Conn.Login] their only rule for what counts as logged in. A tool
// with its own options for sockets or TLS opens the connection itself, and passes it to [NewConn]. Only the load of
// redis-benchmark bypasses Conn, because it counts replies without decoding them.
//
// The package also has the parsers that the tools share: [ParseURI] for redis:// URIs, [ParseInfo] for INFO,
// [ParseNodes] for CLUSTER NODES and [ParseSlots] for CLUSTER SLOTS.
package remote
