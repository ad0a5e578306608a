// Package groupstate replicates the ACL users and roles, the loaded scripts and the settings of a Raft group.
//
// The state is a set of Items, which is the same on all nodes at the same place in the log. The server's users,
// configuration and script cache follow it:
//
//	leader:    command ──> server ──read──> Items ──> group record
//	follower:                group record ──> Items ──install──> server
//
// A record holds whole items, so it does not depend on what the follower had before. A follower that cannot install an
// item, for example a parameter of another version, logs a warning. It still keeps the item, and passes it on in its
// snapshots.
//
// There are no items until the first leader in log format 2 has established them from its own state. Until then, each
// node has its own users, settings and scripts.
package groupstate
