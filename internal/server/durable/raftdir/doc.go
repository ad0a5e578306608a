// Package raftdir manages raft-dir, which holds all that a node of a Raft group has to remember:
//
//	node.json            the node's identity
//	keys                 its private key, and the public keys of the other nodes
//	users                the last committed users that the node has seen
//	rescue               an operator's request for a way back in after a lockout
//	wal/*.wal            the write-ahead log
//	snapshot-*.rdb       the snapshot that the log refers to, and any that is being written or received
//	evidence-TIME/       these files as they were when the dataset broke
//	evidence-dispute-*/  and before a snapshot replaced data that may be the only right copy
//	crashed-at-OFFSET    the process has crashed on the command at that replication offset
//	damaged-TIME/        the identity, log and snapshots of a node that has found them damaged
//	damaged-fork-TIME/   the same, if the log has committed entries that the leader lacks
//	dissolved-TIME/      all of these, after RAFT DISSOLVE
//	converting/          the files of a conversion from an old log format that is in progress; see package raftconvert
//	original-TIME/       the node's files as they were before that conversion
//
// Files that have lost data yield a DamageError. The node moves them aside and rejoins under a new ID, because it may
// have forgotten a vote. Files of another group or in an unsupported format are not damaged: they are refused, and stay
// as they are.
//
// Only a running node acts on the file rescue. A node that finds it at startup removes it.
package raftdir
