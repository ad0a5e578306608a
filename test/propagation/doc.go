// Package propagation asks whether a command leaves the same data everywhere it is passed on to: in a replica, in that
// replica when it has become the master, and in the server itself when it was killed and has read its append-only file.
//
//	commands ──> master ──┬──> replica ──────────── the master is killed ──> master
//	                      └──> append-only file ──────────────────────────> the old master, started again
//
// A follower applies a command later, and to data in which keys, fields and members may still be there that had
// expired when the master ran it. So the commands are random ones, many of them about expiry, and nothing that has
// expired is removed unless a command meets it. A difference is shrunk to the shortest script that still shows it.
//
//	VERMILION_SEED=random VERMILION_SCALE=20 go test ./test/propagation    10,000 new sequences of commands
//	go test ./test/propagation -run Script -script FILE                    the script of a report
//
// In a script FAILOVER stands for the death of the master: the replica takes over, and the old master follows it.
package propagation
