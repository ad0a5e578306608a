package acl

import (
	"slices"
	"strconv"
	"strings"

	"vermilion/internal/cmdtable"
)

// databases is the set of databases that a selector allows. It is all databases unless restricted is set.
type databases struct {
	restricted bool
	list       []int // ascending
}

func (d databases) allows(db int) bool {
	if !d.restricted {
		return true
	}
	_, ok := slices.BinarySearch(d.list, db)
	return ok
}

// String returns the ACL rule for the set: alldbs, resetdbs or, for example, db=0,2.
func (d databases) String() string {
	switch {
	case !d.restricted:
		return "alldbs"
	case len(d.list) == 0:
		return "resetdbs"
	}
	var numbers []string
	for _, db := range d.list {
		numbers = append(numbers, strconv.Itoa(db))
	}
	return "db=" + strings.Join(numbers, ",")
}

// parseDatabases parses the list that follows "db=".
func parseDatabases(text string) (d databases, err error) {
	d.restricted = true
	for word := range strings.SplitSeq(text, ",") {
		if strings.Trim(word, "-0123456789") != "" || word == "" {
			return d, ErrSyntax
		}
		db, err := strconv.ParseInt(word, 10, 32)
		if err != nil || db < 0 {
			return d, ErrDatabase
		}
		d.list = append(d.list, int(db))
	}
	slices.Sort(d.list)
	d.list = slices.Compact(d.list)
	return d, nil
}

// check reports whether a command line accesses only allowed databases. db is the selected database. If the check
// fails, pos is the index of the argument that names a forbidden database, or 0 if there is no such argument.
func (d databases) check(row *cmdtable.Row, argv [][]byte, hasKeys bool, db int) (ok bool, pos int) {
	if row.DBs&cmdtable.DBAll != 0 {
		return !d.restricted, 0
	}
	var buf [4]cmdtable.DBRef
	for _, ref := range row.Databases(argv, db, hasKeys, buf[:0]) {
		if !d.allows(ref.DB) {
			return false, ref.Pos
		}
	}
	return true, 0
}
