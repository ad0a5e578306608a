// Package plan contains the decision logic of redis-cli --cluster, without any I/O. Given a cluster topology, it finds
// problems, plans repairs, assigns slots to masters and assigns replicas to masters.
//
//	CLUSTER NODES ─▶ Parse ─▶ []*Node ─┬▶ Open, Uncovered, Signature   find problems
//	                                   ├▶ FixOpen, Cover, FixOwners    plan repairs, as Steps
//	                                   ├▶ SelectSlots, Balance         choose slots to move, by count
//	                                   ├▶ Estimate, BalanceLoad        choose slots to move, by load
//	                                   └▶ Place                        lay out a new cluster
//
// Results that scripts can observe, such as the slot assignment, match redis-cli 7.0.15 (src/redis-cli.c), including
// its float32 rounding. Choices that Redis makes at random are deterministic here.
package plan
