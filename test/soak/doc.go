// Package soak has a server live through years in a short time, and looks at what is left of it.
//
//	            sizes wander from 10 bytes to 64 KB and back, in each "day" of 10 seconds
//	writers ──> master, whose memory is limited, ──> replica, whose link is cut now and then
//	            with an append-only file             keys expire in storms; saves and rewrites; clients that break off
//
// At the end the replica must have the master's data, and so must the master after a restart. The process must not need
// much more memory than the one that has just loaded the same data.
//
//	go test ./test/soak                                      two days, as in the standard run
//	go test ./test/soak -lasts 1h -megabytes 1000 -timeout 2h -v
//	go test ./test/soak -of redis8 -v                        what is left of another server
package soak
