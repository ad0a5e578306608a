// Package slowlog implements the bounded logs behind SLOWLOG and COMMANDLOG, which record slow commands and commands
// with large requests or replies. Passwords are redacted from the recorded arguments.
//
// A Log is shared by all event loops and is safe for concurrent use. Its mutex is a leaf lock, held only to append or
// copy. The caller decides which commands to record.
package slowlog
