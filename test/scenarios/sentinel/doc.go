// Package sentinel is the scene in which two Sentinels watch a master with two replicas, all of them with a password,
// and the master is killed.
//
//	client that knows Sentinels only ──> where is mymaster? ──> Sentinel 0, Sentinel 1    quorum 2
//	    └── writes ──> master, replicas 1 and 2 <── watched by ──┘
//
// It is played by our programs, by the real ones, and by both together in several casts.
package sentinel
