package migrate

import (
	"bytes"
	"fmt"

	"vermilion/internal/base/crc"
	"vermilion/internal/base/glob"
	"vermilion/internal/persist/rdb"
)

// Scope selects the data to migrate. The zero value selects everything.
type Scope struct {
	DBs   map[int]int       // maps source databases to target databases; nil for all, with unchanged numbers
	Match string            // glob pattern for keys; "" for all
	Kinds map[rdb.Kind]bool // value types; nil for all

	withState bool // the keys in which migrations store their state are data like any other
}

// db returns the target database for a source database, and whether it is in scope.
func (s *Scope) db(srcDB int) (db int, ok bool) {
	if s.DBs == nil {
		return srcDB, true
	}
	db, ok = s.DBs[srcDB]
	return db, ok
}

// source returns the source database for a target database, and whether it is in scope.
func (s *Scope) source(db int) (srcDB int, ok bool) {
	if s.DBs == nil {
		return db, true
	}
	for srcDB, to := range s.DBs {
		if to == db {
			return srcDB, true
		}
	}
	return 0, false
}

// includes reports whether a key is in scope.
func (s *Scope) includes(key []byte) bool {
	if !s.withState && bytes.HasPrefix(key, []byte(stateKeyPrefix)) {
		return false
	}
	return s.Match == "" || glob.Match([]byte(s.Match), key, false)
}

// suffix returns a hash that identifies the scope in key names, or "" if the scope is everything.
func (s *Scope) suffix() string {
	if s.DBs == nil && s.Match == "" && s.Kinds == nil {
		return ""
	}
	text := fmt.Sprintf("%v %v %q", s.DBs, s.Kinds, s.Match) // fmt prints maps in key order
	return fmt.Sprintf(":%016x", crc.CRC64(0, []byte(text)))
}

func (s *Scope) includesKind(k rdb.Kind) bool { return s.Kinds == nil || s.Kinds[k] }
