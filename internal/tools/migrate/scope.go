package migrate

import (
	"bytes"
	"fmt"

	"vermilion/internal/base/crc"
	"vermilion/internal/base/glob"
	"vermilion/internal/persist/rdb"
)

// Scope is what is to be moved. Its zero value is everything.
type Scope struct {
	DBs   map[int]int       // databases of the source, and what they are in the target; nil: all, the same
	Match string            // a pattern of keys; "": all
	Kinds map[rdb.Kind]bool // types of values; nil: all
}

// db returns the target's number of a database of the source.
func (s *Scope) db(from int) (db int, wanted bool) {
	if s.DBs == nil {
		return from, true
	}
	db, wanted = s.DBs[from]
	return db, wanted
}

// source returns the source's number of a database of the target.
func (s *Scope) source(db int) (from int, wanted bool) {
	if s.DBs == nil {
		return db, true
	}
	for from, to := range s.DBs {
		if to == db {
			return from, true
		}
	}
	return 0, false
}

// wants says whether a key is to be moved. What migrations note is not.
func (s *Scope) wants(key []byte) bool {
	return (s.Match == "" || glob.Match([]byte(s.Match), key, false)) && !bytes.HasPrefix(key, []byte(notesPrefix))
}

// mark tells scopes apart in names. That of everything is "".
func (s *Scope) mark() string {
	if s.DBs == nil && s.Match == "" && s.Kinds == nil {
		return ""
	}
	text := fmt.Sprintf("%v %v %q", s.DBs, s.Kinds, s.Match) // maps come in order
	return fmt.Sprintf(":%016x", crc.CRC64(0, []byte(text)))
}

func (s *Scope) wantsKind(k rdb.Kind) bool { return s.Kinds == nil || s.Kinds[k] }
