// Package replica runs our server as a replica of the real redis-server: the data has to be the same at the end,
// whatever happened to the link meanwhile. Where a replica answers clients differently, a real one is asked the same.
//
//	go test ./test/replication/replica
//
// What a master must not do, and the real one does not, stands in the tests of internal/server/replica.
package replica
