// Package remote is the client connection layer of the command-line tools. It connects to a standalone Redis or Valkey
// server, to a master monitored by Sentinels, or to a cluster node.
//
//	redis://user:password@host:port/db ──Parse──▶ Server ──Dial──▶ Conn ──▶ resp.Value
//
// A Conn uses RESP3 if the server supports it (Redis 6 and later). The package also has the parsers that the tools
// share: [ParseURI] for redis:// URIs and [ParseSlots] for replies to CLUSTER SLOTS.
package remote
