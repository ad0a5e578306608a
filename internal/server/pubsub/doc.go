// Package pubsub implements Pub/Sub, keyspace notifications and the delivery of live query (FT.WATCH) events.
//
// Each event loop keeps the subscriptions of its own sessions. A shared registry records only how many subscribers each
// channel has on each loop.
//
//	registry (all loops)                     loop 0                        loop 1
//	"news"   loop 0: 2, loop 1: 1   --->     "news"  [session, session]    "news"  [session]
//	pattern "n*"    loop 1: 1       --->                                   "n*"    [session]
//
// A publisher delivers directly to the sessions of its own loop, and posts one copy of the message to the mailbox (the
// incoming queue) of each other loop that has subscribers. A loop drains its mailbox before it runs a batch of commands
// and before it publishes. Subscribers therefore receive messages in causal order.
package pubsub
