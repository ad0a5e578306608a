package keyspace

import (
	"fmt"
	"hash/maphash"
	"maps"
	"slices"
	"strings"
)

// Scope lists the databases and keys that the ACL check of one command covered. In builds with the invariants tag, a
// worker that has a scope panics when it accesses any other database or key. Such an access means that the command's
// handler and the ACL check interpret the arguments differently. Other builds never create a Scope.
type Scope struct {
	Command  string // for the panic message
	AllDBs   bool
	DBs      []int
	AllKeys  bool
	Prefixes []string // keys with any of these prefixes are in scope

	keys map[uint64]bool // hashes of names, so that a scope can be reused without allocating
}

var scopeSeed = maphash.MakeSeed()

// Reset empties the scope for another command.
func (s *Scope) Reset(command string) {
	const maxReusedKeys = 64 // replace a larger map, because clearing a map takes time proportional to its peak size
	if s.keys == nil || len(s.keys) > maxReusedKeys {
		s.keys = map[uint64]bool{}
	}
	clear(s.keys)
	*s = Scope{Command: command, DBs: s.DBs[:0], Prefixes: s.Prefixes[:0], keys: s.keys}
}

// AddKey adds a key to a scope that has been Reset.
func (s *Scope) AddKey(name []byte) { s.keys[maphash.Bytes(scopeSeed, name)] = true }

// Clone returns a copy of the scope for another goroutine. The copy of nil is nil.
func (s *Scope) Clone() *Scope {
	if s == nil {
		return nil
	}
	c := *s
	c.DBs = slices.Clone(s.DBs)
	c.Prefixes = slices.Clone(s.Prefixes)
	c.keys = maps.Clone(s.keys)
	return &c
}

// ScopeViolation is the panic value for an access outside the scope.
type ScopeViolation string

func (s *Scope) violation(what string) ScopeViolation {
	return ScopeViolation("BUG: ACL: " + s.Command + " accesses " + what + ", which the ACL check did not see")
}

// Scope returns the worker's scope, or nil if its accesses are not checked.
func (w *Worker) Scope() *Scope { return w.scope }

// SetScope sets the worker's scope, and returns a function that restores the previous one. A nil scope disables the
// checks, which is needed for the server's own work during a command, such as expiring keys.
func (w *Worker) SetScope(scope *Scope) (restore func()) {
	previous := w.scope
	w.scope = scope
	return func() { w.scope = previous }
}

// mustCoverDB panics if the worker's scope does not include db.
func (w *Worker) mustCoverDB(db *DB) {
	s := w.scope
	if s != nil && !s.AllDBs && !slices.Contains(s.DBs, db.Index) {
		panic(s.violation(fmt.Sprintf("database %d", db.Index)))
	}
}

// mustCoverKey panics if the worker's scope does not include the key k of db.
func (w *Worker) mustCoverKey(db *DB, k Key) {
	w.mustCoverDB(db)
	s := w.scope
	if s == nil || s.AllKeys || s.keys[maphash.Bytes(scopeSeed, k.Name)] {
		return
	}
	for _, prefix := range s.Prefixes {
		if strings.HasPrefix(string(k.Name), prefix) {
			return
		}
	}
	panic(s.violation(fmt.Sprintf("the key %q", k.Name)))
}

// holderMustCoverKey is like mustCoverKey, for methods that have no Worker argument. It checks the worker that holds
// the key's lock.
func (db *DB) holderMustCoverKey(k Key) {
	w := db.s.gateHolder
	if w == nil {
		w = db.stripeOf(k).holder
	}
	if w != nil {
		w.mustCoverKey(db, k)
	}
}
