// Package clustermanager implements redis-cli --cluster, which creates, checks, repairs and reshards Redis clusters.
//
//	options ─▶ Manager.Run ─▶ subcommand ──▶ load ─▶ topology: []*plan.Node, with a connection to each
//	                             │            │
//	                             │            └▶ check ─▶ problems; for fix: closeSlots, cover, searchOwners
//	                             └▶ plan: slot assignment ─▶ runSteps, moveSlot ─▶ CLUSTER SETSLOT, MIGRATE
//
// Package plan makes the decisions and does no I/O. This package queries the nodes, prompts the user and executes the
// plans.
//
// Results are printed with the wording and order of redis-cli 7.0.15 (src/redis-cli.c), because scripts parse them.
// Advice to the user, such as how to solve a problem, may be worded differently.
//
// # Limits and rare cases
//
//   - A database other than 0 is an error. An atomic migration is tried three times.
//   - A key that is on both nodes of a migration is accepted only if the source still owns the slot, and the copies
//     have the same DUMP and no TTL. For fix, copies conflict even if they differ only in their expiry or consumer
//     groups.
//   - fix covers unassigned slots before it moves keys, and also repairs those that are migrating or still have keys.
//     For a slot with keys on several masters, it completes the migration, or moves the keys to the master that claims
//     the slot. Redis picks the master with the most keys.
//   - fix and reshard drop their plan if the cluster changes while they wait for an answer.
//   - check, rebalance and reshard wait up to 3 seconds for the nodes to agree. reshard moves exactly the requested
//     number of slots. create places replicas deterministically.
//   - rebalance --by moves slots until a load is within half of the threshold, and ignores differences within the
//     sampling noise. It picks the busiest slots that fit, so the masters end up with more ranges.
package clustermanager
