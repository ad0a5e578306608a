// Package tracking implements server-assisted client-side caching (CLIENT TRACKING; tracking.c in Redis). It sends
// invalidation messages to clients when keys that they may have cached change.
//
//	GET k by A    adds A to the tracking table entry for k
//	SET k by B    removes the entry
//	                 └── invalidation ──> mailbox of A's event loop ──> A, after the reply to its GET
//
// Both steps run under the lock of the key's stripe, so no write can fall between a read and its table entry.
//
// In broadcast mode (BCAST), reads are not recorded. Each event loop collects the changed keys per registered prefix
// and, at the end of its iteration, sends one message to each client of that prefix. The message leaves out the keys
// that the client's user may not see.
//
// An invalidation caused by a session's own command follows that command's reply or, in a transaction, the reply to
// EXEC.
package tracking
