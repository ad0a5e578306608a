package engine

import (
	"strings"
	"unsafe"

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

// The rows that are not like others inside MULTI.
var (
	MultiRow   = cmdtable.Lookup([]byte("multi"))
	ExecRow    = cmdtable.Lookup([]byte("exec"))
	discardRow = cmdtable.Lookup([]byte("discard"))
	watchRow   = cmdtable.Lookup([]byte("watch"))
	quitRow    = cmdtable.Lookup([]byte("quit"))
	selectRow  = cmdtable.Lookup([]byte("select"))
	ResetRow   = cmdtable.Lookup([]byte("reset"))

	renameRow   = cmdtable.Lookup([]byte("rename"))
	renamenxRow = cmdtable.Lookup([]byte("renamenx"))

	clientReplyRow = cmdtable.Lookup([]byte("client")).LookupSub([]byte("reply"))
)

// transaction is what a session has queued since MULTI.
//
//	commands   {GET, args 2, keys 1}      {SET, args 5, keys 2}       ends of their shares of args and keys
//	ends       3  4                       7  8  9                     ends of the arguments in text
//	text       GETa                       SETb1                       copied from the client's buffer
//
// EXEC makes args and the keys, hashed, out of it. A loop keeps one that is not in use for its next MULTI.
type transaction struct {
	commands []queuedCommand
	text     []byte
	ends     []int
	args     [][]byte

	db         int            // selected when the next command runs
	flags      cmdtable.Flags // of all commands together
	lacks      cmdtable.Flags // that at least one of them has not
	runsScript bool           // there are scripts or functions among them
	aborted    bool           // a command could not be queued: EXEC will fail

	exec                [][]byte // the command line of EXEC; nil before it
	conditions, watched int      // where their keys begin in Ctx.Keys, behind those of the commands
}

type queuedCommand struct {
	row  *cmdtable.Row
	args int // end of its arguments in transaction.args
	keys int // end of its keys; known when EXEC has hashed them
}

const (
	maxSpareText = 64 << 10 // bytes of text, and
	maxSpareArgs = 1 << 10  // arguments for which an unused transaction keeps memory
)

// queue copies a command line to the end of the queue. flags are those of the row, or what a script says of itself.
func (t *transaction) queue(row *cmdtable.Row, flags cmdtable.Flags, argv [][]byte) {
	for _, a := range argv {
		t.text = append(t.text, a...)
		t.ends = append(t.ends, len(t.text))
	}
	t.commands = append(t.commands, queuedCommand{row: row, args: len(t.ends)})
	t.flags |= flags
	t.lacks |= ^flags
	t.runsScript = t.runsScript || runsScript(row)
}

// argBytes is the memory of the queued arguments as CLIENT LIST counts it: their bytes and a pointer for each.
func (t *transaction) argBytes() int { return len(t.text) + 8*len(t.ends) }

// bytes is the memory that the transaction takes.
func (t *transaction) bytes() int64 {
	return int64(unsafe.Sizeof(*t)) + int64(cap(t.text)) + int64(cap(t.ends))*8 + int64(cap(t.args))*24 +
		int64(cap(t.commands))*int64(unsafe.Sizeof(queuedCommand{}))
}

// unpack makes args out of the copies and hashes the keys into keys. It returns them, and whether the locks of keys are
// not enough for one of the commands.
func (t *transaction) unpack(l *Loop, keys []keyspace.Key) (all []keyspace.Key, exclusive bool) {
	t.args = t.args[:0]
	for from, i := 0, 0; i < len(t.ends); i++ {
		t.args = append(t.args, t.text[from:t.ends[i]:t.ends[i]])
		from = t.ends[i]
	}
	from := 0
	for i := range t.commands {
		q := &t.commands[i]
		argv := t.args[from:q.args]
		if q.row.Lock == cmdtable.LockKeys {
			keys = l.AppendKeys(keys, q.row, argv)
		}
		switch q.row.LockFor(argv) {
		case cmdtable.LockWorld, cmdtable.LockSelf:
			exclusive = true
		}
		if q.row == renameRow || q.row == renamenxRow { // they need not copy a large value then
			exclusive = true
		}
		q.keys, from = len(keys), q.args
	}
	return keys, exclusive
}

// inTransaction says whether the command is queued by a session that has called MULTI, and not run at once.
func inTransaction(row *cmdtable.Row) bool {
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
		if n, ok := num.ParseInt(c.Args[len(c.Args)-1]); ok && row == selectRow {
			s.multi.db = int(n)
		}
	}
	c.Status("QUEUED")
}

// reject replies the error with which a command is refused before it runs; row is nil if there is no such command. The
// transaction of which it should have been part will fail, and that which it should have run is given up.
func (s *Session) reject(c *command.Ctx, row *cmdtable.Row, text string) {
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

// DeniedOnOOM says whether the command is refused when memory is over maxmemory.
func (s *Session) DeniedOnOOM(row *cmdtable.Row) bool { return s.hasFlag(row, cmdtable.DenyOOM) }

// multiMemory is what the session's transaction and watched keys take.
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

// DiscardMulti ends the session's transaction, if there is one, and forgets the watched keys.
func (s *Session) DiscardMulti(w *keyspace.Worker) {
	s.unwatch(w)
	t := s.multi
	if t == nil {
		return
	}
	s.multi = nil
	if cap(t.text) > maxSpareText || cap(t.ends) > maxSpareArgs {
		return
	}
	clear(t.args)
	*t = transaction{commands: t.commands[:0], text: t.text[:0], ends: t.ends[:0], args: t.args[:0]}
	s.Loop.spareMulti = t
}
