// Package clustermanager is redis-cli --cluster: it creates Redis clusters, looks after them and moves their slots.
//
//	options ─▶ Manager.Run ─▶ a command ──▶ load ─▶ the picture: []*plan.Node, with a connection to each
//	                             │            │
//	                             │            └▶ check ─▶ what is wrong, and for fix: closeSlots, cover, searchOwners
//	                             └▶ plan: which master gets what ─▶ carryOut, moveSlot ─▶ CLUSTER SETSLOT, MIGRATE
//
// What is to be done is decided by package plan, which knows no connections. This package asks nodes, tells the user,
// and carries plans out.
//
// Facts are printed in the words and the order of redis-cli 7.0.15, since scripts read them; hints are in our own.
package clustermanager
