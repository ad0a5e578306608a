// Package remote connects tools to a server: a Redis or Valkey, a master that Sentinels watch, or a node of a cluster.
//
//	redis://user:password@host:port/db ──Parse──▶ Server ──Dial──▶ Conn ──▶ resp.Value
//	                                                 └▶ asks the Sentinels first for the master
//
// A Conn speaks RESP3 where the server does, which is since Redis 6.
package remote
