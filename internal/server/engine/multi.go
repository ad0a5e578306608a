package engine

import (
	"strings"
	"unsafe"

	"vermilion/internal/base/arglist"
	"vermilion/internal/base/num"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/keyspace"
)

var multiHandlers = map[string]Handler{
	"multi":   beginMulti,
	"exec":    execMulti,
	"discard": discardMulti,
}

// The command table entries (rows) of commands that need special handling in a transaction.
var (
	MultiRow   = cmdtable.Lookup([]byte("multi"))
	ExecRow    = cmdtable.Lookup([]byte("exec"))
	discardRow = cmdtable.Lookup([]byte("discard"))
	watchRow   = cmdtable.Lookup([]byte("watch"))
	quitRow    = cmdtable.Lookup([]byte("quit"))
	SelectRow  = cmdtable.Lookup([]byte("select"))
	ResetRow   = cmdtable.Lookup([]byte("reset"))

	clientReplyRow = cmdtable.Lookup([]byte("client")).LookupSub([]byte("reply"))
)

// transaction holds the commands that a session has queued since MULTI. For GET a and SET b 1:
//
//	commands   {GET, args 2, keys 1}   {SET, args 5, keys 2}    end indexes in Args and in Ctx.Keys
//	Args       GET a                   SET b 1                  copied from the input buffer
//
// EXEC hashes the keys. Each loop keeps one spare transaction for reuse.
type transaction struct {
	commands []queuedCommand
	arglist.List

	db           int            // the database that will be selected after the queued commands
	flags        cmdtable.Flags // the flags that at least one queued command has
	missingFlags cmdtable.Flags // the flags that at least one queued command lacks
	runsScript   bool           // a command runs a script or function
	aborted      bool           // a command was rejected, so EXEC will fail

	exec [][]byte // the command line of EXEC; nil before EXEC
	// indexes in Ctx.Keys of the first key of EXEC's conditions (such as IFEQ), and of the first watched key
	firstConditionKey, firstWatchedKey int
}

type queuedCommand struct {
	row  *cmdtable.Row
	args int // end index of its arguments in transaction.Args
	keys int // end index of its keys; set by unpack
}

const (
	maxSpareText  = 64 << 10 // a transaction with more bytes of text is not reused
	maxSpareArgs  = 1 << 10  // a transaction with more arguments is not reused
	maxSharedText = 4 << 20  // a transaction with more bytes of text may run with the gate held exclusively
)

// queue appends a copy of a command line. flags holds the command's flags or, for a script, the flags that the script
// declares.
func (t *transaction) queue(row *cmdtable.Row, flags cmdtable.Flags, argv [][]byte) {
	t.Add(argv...)
	t.commands = append(t.commands, queuedCommand{row: row, args: len(t.Args)})
	t.flags |= flags
	t.missingFlags |= ^flags
	t.runsScript = t.runsScript || runsScript(row)
}

// argBytes returns the size of the queued arguments as CLIENT LIST counts it: their bytes plus one pointer each.
func (t *transaction) argBytes() int { return t.Size() + 8*len(t.Args) }

// bytes returns the memory used by the transaction.
func (t *transaction) bytes() int64 {
	return int64(unsafe.Sizeof(*t)) + int64(t.Memory()) + int64(cap(t.commands))*int64(unsafe.Sizeof(queuedCommand{}))
}

// each calls visit with each queued command.
func (t *transaction) each(visit func(row *cmdtable.Row, argv [][]byte)) {
	from := 0
	for _, q := range t.commands {
		visit(q.row, t.Args[from:q.args])
		from = q.args
	}
}

// unpack appends the hashed keys of all commands to keys. It also reports whether any command must
// hold the gate exclusively.
func (t *transaction) unpack(l *Loop, keys []keyspace.Key) (all []keyspace.Key, exclusive bool) {
	// The journal needs no copy of a large transaction if no other writes can come between its pieces.
	exclusive = t.Size() > maxSharedText && l.Engine.Space.Hooks.TakesPieces
	from := 0
	for i := range t.commands {
		q := &t.commands[i]
		argv := t.Args[from:q.args]
		if q.row.Lock == cmdtable.LockKeys {
			keys = l.AppendKeys(keys, q.row, argv)
		}
		switch q.row.LockFor(argv) {
		case cmdtable.LockWorld, cmdtable.LockSelf:
			exclusive = true
		}
		if q.row.Flags&cmdtable.FollowsLinks != 0 { // this also spares RENAME from copying a large value
			exclusive = true
		}
		q.keys, from = len(keys), q.args
	}
	return keys, exclusive
}

// isQueuedInMulti reports whether the command is queued after MULTI, instead of running immediately.
func isQueuedInMulti(row *cmdtable.Row) bool {
	switch row {
	case ExecRow, discardRow, MultiRow, watchRow, quitRow, ResetRow:
		return false
	}
	return true
}

// enqueue queues a command, unless the transaction will fail anyway.
func (s *Session) enqueue(c *command.Ctx, row *cmdtable.Row, flags cmdtable.Flags) {
	if !s.multi.aborted && !s.watchedChanged() {
		s.multi.queue(row, flags, c.Args)
		if n, ok := num.ParseInt(c.Args[len(c.Args)-1]); ok && row == SelectRow {
			s.multi.db = int(n)
		}
	}
	c.Status("QUEUED")
}

// reject replies with the error for a command that is refused before it runs. row is nil for an unknown command. An
// open transaction is marked to fail; if the command is EXEC, the transaction is discarded.
func (s *Session) reject(c *command.Ctx, row *cmdtable.Row, text string) {
	if s.Loop.Engine.Diagnostics.Audit != nil {
		s.auditRejection(c, row, text)
	}
	if s.multi != nil {
		s.multi.aborted = true
	}
	if row == ExecRow {
		s.DiscardMulti(c.W)
		if !isRedirection(text) {
			text = "EXECABORT Transaction discarded because of: " + strings.TrimPrefix(text, "ERR ")
		}
	}
	c.Error(text)
}

// DeniedOnOOM reports whether the command is refused when memory use is over maxmemory.
func (s *Session) DeniedOnOOM(row *cmdtable.Row) bool { return s.hasFlag(row, cmdtable.DenyOOM) }

// multiMemory returns the memory used by the session's transaction and watched keys.
func (s *Session) multiMemory() (n int64) {
	if s.multi != nil {
		n += s.multi.bytes()
	}
	if s.watcher != nil {
		n += s.watcher.Bytes()
	}
	return n
}

func beginMulti(s *Session, c *command.Ctx) {
	if s.multi != nil {
		c.Error("ERR MULTI calls can not be nested")
		return
	}
	l := s.Loop
	s.multi, l.spareMulti = l.spareMulti, nil
	if s.multi == nil {
		s.multi = &transaction{}
	}
	s.multi.db = s.DB.Index
	c.OK()
}

func discardMulti(s *Session, c *command.Ctx) {
	if s.multi == nil {
		c.Error("ERR DISCARD without MULTI")
		return
	}
	s.DiscardMulti(c.W)
	c.OK()
}

// DiscardMulti discards the session's transaction, if any, and unwatches all keys.
func (s *Session) DiscardMulti(w *keyspace.Worker) {
	s.unwatch(w)
	t := s.multi
	if t == nil {
		return
	}
	s.multi = nil
	if t.Size() > maxSpareText || cap(t.Args) > maxSpareArgs {
		return
	}
	t.Reset()
	*t = transaction{commands: t.commands[:0], List: t.List}
	s.Loop.spareMulti = t
}
