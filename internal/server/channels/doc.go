// Package channels knows which event loops have subscribers of which channels and patterns, so that a message goes to
// those loops only. Each loop knows its own subscribers; this package knows nothing of sessions.
//
//	"news"         loop 0: 2, loop 1: 1       a channel, in one of 64 stripes by its hash
//	pattern "n*"   loop 1: 1                  in one list, which each message to a channel is compared with
//
// Any goroutine may use a Registry. Each stripe and the list of patterns have a lock of their own, held for one lookup,
// and nothing else is locked meanwhile: so a handler may publish under the locks of shards. Names without subscribers
// are not kept. While there are no subscribers of a kind at all, publishing costs the load of an atomic counter and no
// lock.
package channels
