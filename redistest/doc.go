// Package redistest runs a Redis-compatible server inside a Go test or program. It needs no installation or separate
// process, and picks a free port.
//
//	func TestGreeting(t *testing.T) {
//		srv := redistest.Run(t)
//		rdb := redis.NewClient(&redis.Options{Addr: srv.Addr()})
//		...
//		srv.FastForward(time.Hour) // expires the keys with a TTL of up to an hour
//	}
//
// This is the same server that redis-server runs, with all commands, scripts, transactions, persistence and
// replication. Servers in one process are independent and have separate temporary directories, so tests may run in
// parallel.
//
// Each server has its own clock, which FastForward and SetTime move. The clock drives key expiry, the timeouts of
// blocking commands, TIME and the IDs of new stream entries.
package redistest
