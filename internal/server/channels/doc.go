// Package channels is the Pub/Sub routing table. It records which event loops have subscribers of each channel and
// pattern, so that a message is sent only to those loops. Each loop keeps its own list of subscribed sessions.
//
//	"news"         loop 0: 2, loop 1: 1       channels are hashed to one of 64 lock stripes
//	pattern "n*"   loop 1: 1                  patterns are in one list, matched against every message
//
// A Registry is safe for concurrent use. All of its locks are leaf locks, so a handler may publish while it holds shard
// locks. Names without subscribers are removed. If there are no subscribers of a kind, publishing costs one atomic load
// and takes no lock.
package channels
