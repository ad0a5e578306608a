// Package stall pauses masters while clients write to them, for long enough that replicas take over, and looks
// whether everything is there that clients were told is done.
//
//	SIGSTOP ──> a replica takes over ──> SIGCONT ──> the old master finds what clients have sent meanwhile
//
// That is what a suspended or migrating virtual machine goes through, and one that swaps. A write that was acknowledged
// over a connection from the time of the pause must never be lost.
//
//	VERMILION_SCALE=7 go test ./test/stall -timeout 1h    210 pauses, in a cluster and with Sentinel
//	go test ./test/stall -of redis8 -v                    what another server loses: real, redis8, valkey9
package stall
