// Package groupstate replicates what the nodes of a Raft group share besides the dataset. Unlike the dataset, this
// state reaches neither backups nor ordinary replicas.
//
// Each Kind of state is a small replicated state machine (Schneider, "Implementing Fault-Tolerant Services Using the
// State Machine Approach", 1990). Registering it is all that it takes to have it in the log, in Raft snapshots and in
// RAFT VERIFY:
//
//	leader:    Proposer.Propose ──> Kind.Apply
//	                  └──> log ──> Kind.Apply on the followers
//
// State registers the users, the settings, the labels and the scripts. Each of them holds the group's values, and makes
// the server follow them. A node that cannot, for example because a parameter is of another version, logs a warning. It
// still keeps the value, and passes it on in its snapshots.
//
// The group is the only source of truth. A node's files provide the initial state, which counts only if that node
// founds the group, because the founder's first snapshot replaces the state of all nodes. After that, files change the
// group only through a Request, which takes an operator's command. A group that was founded before it
// could share users and settings gets those of its next leader instead.
//
// The groups of a cluster also exchange their users; see user_versions.go.
//
// Settings that have their default in the founder's files follow the defaults of later versions. The scripts of EVAL
// are copied to the followers, which may evict them. After READONLY, SCRIPT LOAD on a follower loads a script on that
// node alone. Each shard of a cluster has its own labels. The names and values of labels have 1 to 64 letters, digits
// or "_./-". A Request replaces a user as a whole.
package groupstate
