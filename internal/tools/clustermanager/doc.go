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
package clustermanager
