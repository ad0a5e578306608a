// Package audit writes the audit log: logins, denials and administrative commands, as one JSON object per line.
//
//	event loops ──> Log.Add ──> budget ──> queue in memory ──> writer goroutine ──> the file
//
// Clients never wait for the disk. If it is slow or full, records stay in the queue, and are dropped only when the
// queue is full. Half of the queue is reserved for the @admin commands that have succeeded.
//
// Clients can cause all other records at will, so these are also charged to a budget of bytes: one that all clients
// without a login share, and one for each user and event. A flood therefore suppresses only records of its own kind,
// and makes the file grow at a known rate.
//
// Nothing is omitted silently. A second goroutine, which does not depend on the writer's progress, periodically adds
// records that count the suppressed and dropped ones, and warns in the server log about the dropped ones.
//
// As with the server log, the file is reopened for each write, so it can be rotated without a signal, and is not
// synced.
//
// A Record has no field for the text of an error, which may quote any argument. Package redact decides which arguments
// are secret.
//
// # What is left out
//
// Failed TLS handshakes and the routine logins of a group's members are not recorded, nor are commands from a master,
// the Raft log or the AOF. A command that has started in the background gets a second record with its outcome, except
// in a transaction or script. Empty fields are omitted. In values, \xNN stands for an unprintable byte, and \\ for a
// backslash.
package audit
