package acl

import (
	"slices"
	"strconv"
	"strings"

	"vermilion/internal/cmdtable"
)

// databases are the databases in which a selector's rules allow anything: all, unless some is set.
type databases struct {
	some bool
	list []int // ascending
}

func (d databases) allows(db int) bool {
	if !d.some {
		return true
	}
	_, ok := slices.BinarySearch(d.list, db)
	return ok
}

// String is the rule that makes them: alldbs, resetdbs or db=0,2.
func (d databases) String() string {
	switch {
	case !d.some:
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

// parseDatabases takes what stands behind db=.
func parseDatabases(text string) (d databases, err error) {
	d.some = true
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

// check reports whether a command line stays within the databases. db is the selected database. If it does not, pos
// is the argument that names a forbidden database, or 0 if there is no such argument.
func (d databases) check(row *cmdtable.Row, argv [][]byte, hasKeys bool, db int) (ok bool, pos int) {
	if row.DBs&cmdtable.DBAll != 0 {
		return !d.some, 0
	}
	var room [4]cmdtable.DBRef
	for _, ref := range row.Databases(argv, db, hasKeys, room[:0]) {
		if !d.allows(ref.DB) {
			return false, ref.Pos
		}
	}
	return true, 0
}
