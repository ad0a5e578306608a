// Package plan decides what the cluster manager of redis-cli does: it looks at a picture of a cluster and says what is
// wrong with it, which master gets which slots, which replica follows which master, and by which steps a slot is
// mended. It has no connections.
//
//	CLUSTER NODES ─▶ Parse ─▶ []*Node ─┬▶ Open, Uncovered, Signature   what is wrong
//	                                   ├▶ MendOpen, Cover, MendOwners  how it is mended, as Steps
//	                                   ├▶ Take, Balance                which slots move
//	                                   ├▶ Estimate, BalanceLoad        which slots move to even out the load
//	                                   └▶ Place                        a new cluster
//
// Where the result is a fact that scripts read (which master gets which slots), it is that of redis-cli 7.0.15, down to
// the rounding of its 32-bit floats. What Redis leaves to chance is the same every time here.
package plan
