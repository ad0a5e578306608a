// Package slowlog remembers commands that took long, or whose request or reply was large (SLOWLOG, COMMANDLOG), as
// command lines without the secrets in them.
//
// All event loops write into one Log and any goroutine may read it. Its lock is held for an append or a copy only, and
// nothing else is locked meanwhile. The caller decides which commands were slow or large, and adds only those.
package slowlog
