package cmdtable

import "strconv"

// DBUse specifies which databases a command reads or changes. The ACL uses it to enforce the rule db=, which restricts
// a user to certain databases. If Row.DBs is unset, it defaults to DBSelected for commands in the ACL category
// @keyspace, @read or @write, and to DBOfKeys for other commands that lock keys.
type DBUse uint8

// Ways in which a command accesses databases.
const (
	DBSelected DBUse = 1 << iota // the selected database
	// the selected database, but only if the command line has keys, as in EXEC IFEQ key value
	DBOfKeys
	DBZero   // always database 0, the only one with search indexes
	DBArg1   // the database whose number is argument 1
	DBArg2   // the database whose number is argument 2
	DBOption // each database named by a "DB n" option at argument 3 or later, as in COPY
	DBAll    // every key of every database
)

// DBRef is a database that a command line accesses.
type DBRef struct {
	DB  int
	Pos int // index in argv of the database number, or 0 if the database is implicit
}

// Databases appends the databases that a command line accesses to dst. selected is the current database, and hasKeys is
// true if the line has keys. Non-numeric database arguments are skipped, because the command will reject them. The
// caller must handle DBAll itself. argv must have a valid length; see Row.Accepts.
func (r *Row) Databases(argv [][]byte, selected int, hasKeys bool, dst []DBRef) []DBRef {
	if r.DBs&DBArg1 != 0 {
		dst = appendNamedDB(dst, argv, 1)
	}
	if r.DBs&DBArg2 != 0 {
		dst = appendNamedDB(dst, argv, 2)
	}
	if r.DBs&DBOption != 0 {
		for i := 3; i+1 < len(argv); i++ {
			if equalFold(argv[i], "db") {
				dst = appendNamedDB(dst, argv, i+1)
			}
		}
	}
	if r.DBs&DBSelected != 0 || (r.DBs&DBOfKeys != 0 && hasKeys) {
		dst = append(dst, DBRef{DB: selected})
	}
	if r.DBs&DBZero != 0 {
		dst = append(dst, DBRef{DB: 0})
	}
	return dst
}

func appendNamedDB(dst []DBRef, argv [][]byte, pos int) []DBRef {
	n, err := strconv.Atoi(string(argv[pos]))
	if err != nil {
		return dst
	}
	return append(dst, DBRef{DB: n, Pos: pos})
}

// impliedDBs returns the default DBUse for a row (command table entry) that does not set DBs.
func (r *Row) impliedDBs() DBUse {
	switch {
	case r.Cats&(CatKeyspace|CatRead|CatWrite) != 0:
		return DBSelected
	case r.Lock == LockKeys:
		return DBOfKeys
	}
	return 0
}
