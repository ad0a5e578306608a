package changelog

import (
	"slices"
	"sync"
	"sync/atomic"

	"vermilion/internal/base/invariants"
	"vermilion/internal/base/num"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/persist/aof"
	"vermilion/internal/persist/journal"
	"vermilion/internal/protocol/replication"
)

// Log is the change log: the sequence of all writes as commands, in execution order. It is made of units, each
// holding the changes of one command or transaction. A unit is encoded once, into the write buffer of its worker. When
// the worker commits the buffer, it is passed to every sink, which selects the commands that it needs. Long arguments
// stay where they are, and each sink copies them from there.
//
//	handler ── keyspace.Hooks.Log ── Worker.Record ──┬──> aof.Log              the append-only file
//	                                                 ├──> journal.Writer       the journal
//	                                                 ├──> aof.Log              a backup in progress
//	                                                 └──> replication.Stream   replicas
//
// Unless noted otherwise, reading a field requires holding the gate, and writing one requires holding it exclusively.
type Log struct {
	space *keyspace.Space
	sinks []*Sink // the attached sinks

	journalWriter atomic.Pointer[journal.Writer]

	tap          Tap   // see SetTap
	earlierFiles int64 // see DurableEnd

	resumable atomic.Bool // see SetResumable

	gap     atomic.Int64 // see replication.Lineage
	ownsGap atomic.Bool  // gap was chosen on the current timeline, and not inherited

	// Committer is nil if every write is committed at once. It must be set before the server starts.
	Committer Committer
	// OnCommit, if not nil, is called after Committed has grown through the Committer. It must be set before the server
	// starts, and must not block.
	OnCommit func()
	// OnMessage, if it is set, is called for each Message that the Committer receives, in their order, and before
	// Offsets includes it. It must not block or retain the message.
	OnMessage atomic.Pointer[func(Message)]
	// OriginalName, if not nil, returns the name under which to log a command that rename-command has renamed, and nil
	// for any other command. The gate must be held exclusively to set it.
	OriginalName func(name []byte) []byte
	// Notes, if not nil, returns the notes that replicas receive directly before a command. The gate must be held
	// exclusively to set it.
	Notes func(argv [][]byte) [][][]byte
	// Assert, if not nil, is called with each command before it is logged, in a build with the tag invariants. It must
	// be set before the server starts.
	Assert func(argv [][]byte)

	Stream *replication.Stream
	// IsMaster is true if the replication stream consists of this server's own writes. On a replica, the stream instead
	// consists of the bytes received from the master, which are passed to AppendStream unchanged.
	IsMaster    bool
	Replicating bool // IsMaster is true and a backlog exists, so writes are appended to Stream

	_ [64]byte // every write reads the fields above, and every commit writes those below
	// serializes the commits of different workers; while it is held, only the sinks' own locks are acquired
	mu       sync.Mutex
	filtered []byte              // scratch buffer for filtered units; guarded by mu
	borrowed []keyspace.Borrowed // the long arguments of these units; guarded by mu
	pieces   [][]byte            // scratch buffer for appendTo; guarded by mu
	messages []placedMessage     // what filter has taken out of these units; guarded by mu
	records  []Record            // scratch buffer for the Committer; guarded by mu

	receipts   []byte // of the write buffer that is being committed; guarded by mu
	mayPublish bool   // that buffer may have a Message; guarded by mu

	journal      journalState
	lastWrite    atomic.Int64 // see replication.Lineage
	lastAddition atomic.Int64 // see LastAddition

	File     Sink // the append-only file
	Journal  Sink // the journal
	Replicas Sink // the replicas, through Stream
}

// Sink is a destination of the change log, together with its current offset.
type Sink struct {
	// Accepts reports whether the sink should receive a RESP-encoded command that was logged for the given target.
	// The command lacks its long arguments.
	Accepts func(target keyspace.LogTarget, command []byte) bool
	DB      int // the sink's selected database, or -1; guarded by Log.mu

	// All loops read the End of some sinks, and must not share a cache line with the commits to the others.
	_   [64]byte
	End atomic.Int64 // offset of the end of the last unit
	_   [64]byte

	dst       appender
	inUnit    bool        // it has received a piece of a unit, but not the last one; guarded by Log.mu
	annotated annotations // guarded by Log.mu
}

// Committer decides when writes are committed. It is the only reader of uncommitted writes, and reports its progress
// with Log.SetCommitted.
type Committer interface {
	// Append receives records that must commit together, and the replication offset of their end.
	Append(records []Record, offset int64)
	// End returns the offset that is durable once all appended writes are. It never decreases.
	End() int64
	// CommitWaiter implements Log.CommitWaiter.
	CommitWaiter() (wait func() bool)
}

// appender stores whole commands, which may be split into any pieces, and returns the offset of their end.
type appender interface {
	Append(pieces ...[]byte) (end int64)
}

// ForFile is the Sink.Accepts filter for the append-only file, the journal and backups.
func ForFile(target keyspace.LogTarget, _ []byte) bool {
	return target == keyspace.ToAll || target == keyspace.ToAOF
}

func forReplicas(target keyspace.LogTarget, _ []byte) bool { return target != keyspace.ToAOF }

// Offsets holds an AOF offset (File) and a replication offset (Stream).
type Offsets struct{ File, Stream int64 }

// Offsets returns the current offsets, which cover all writes that have left their write buffers; see
// keyspace.Worker.Commit. Any goroutine may call it.
func (c *Log) Offsets() Offsets { return Offsets{c.File.End.Load(), c.Replicas.End.Load()} }

// New returns the change log for a keyspace. backlog is repl-backlog-size, in bytes.
func New(space *keyspace.Space, backlog int64) *Log {
	c := &Log{
		space: space, Stream: replication.NewStream(backlog), IsMaster: true,
		File: Sink{Accepts: ForFile, DB: -1}, Journal: Sink{Accepts: ForFile, DB: -1},
		Replicas: Sink{Accepts: forReplicas, DB: -1},
	}
	space.Hooks.Commit = c.commit
	return c
}

// record implements keyspace.Hooks.Log. It adds a command to the worker's write buffer.
func (c *Log) record(w *keyspace.Worker, db int, argv ...[]byte) {
	if w.LogTo == keyspace.ToGroup {
		bufferMessage(&w.Record, argv[0], argv[1])
		return
	}
	c.assert(argv)
	if c.tap != nil {
		c.tap(db, argv)
		if len(c.sinks) == 0 {
			return
		}
	}
	if c.OriginalName != nil {
		if name := c.OriginalName(argv[0]); name != nil {
			argv = append([][]byte{name}, argv[1:]...)
		}
	}
	if c.Notes != nil && c.Replicating && w.LogTo != keyspace.ToAOF {
		for _, note := range c.Notes(argv) {
			c.buffer(&w.Record, db, keyspace.ToReplicas, note)
		}
	}
	c.buffer(&w.Record, db, w.LogTo, argv)
	w.Record.FromMaster = w.FromMaster
}

// buffer adds a command to a write buffer.
func (c *Log) buffer(r *keyspace.Record, db int, to keyspace.LogTarget, argv [][]byte) {
	size := -len(r.Text)
	// The Committer needs the units in one piece.
	if c.Committer != nil || !slices.ContainsFunc(argv, r.ShouldBorrow) {
		r.Text = resp.AppendCommandArgs(r.Text, argv)
	} else {
		size += borrow(r, argv)
	}
	entry := keyspace.RecordEntry{End: len(r.Text), DB: db, To: to}
	if len(argv) == 1 {
		entry.IsMulti = string(argv[0]) == "MULTI"
		entry.IsExec = string(argv[0]) == "EXEC"
	}
	r.Commands = append(r.Commands, entry)
	if c.Replicating && entry.To != keyspace.ToAOF {
		r.ReplicatedBytes += int64(size + entry.End)
	}
}

// borrow encodes a command into r without copying its long arguments, and returns their total length.
func borrow(r *keyspace.Record, argv [][]byte) (size int) {
	r.Text = resp.AppendArray(r.Text, len(argv))
	for _, arg := range argv {
		if !r.ShouldBorrow(arg) {
			r.Text = resp.AppendBulk(r.Text, arg)
			continue
		}
		r.Text = append(num.AppendInt(append(r.Text, '$'), int64(len(arg))), "\r\n"...)
		r.Borrowed = append(r.Borrowed, keyspace.Borrowed{At: len(r.Text), Data: arg})
		r.Text, size = append(r.Text, "\r\n"...), size+len(arg)
	}
	return size
}

func (c *Log) assert(argv [][]byte) {
	if invariants.Enabled && c.Assert != nil {
		c.Assert(argv)
	}
}

// maxRetainedBuffer is the capacity in bytes above which a buffer is released instead of being reused.
const maxRetainedBuffer = 64 << 10

// commit implements keyspace.Hooks.Commit. It passes the units in a worker's write buffer to all sinks.
func (c *Log) commit(r *keyspace.Record) (durableOffset int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	before := c.DurableEnd()
	c.journal.isUnfinished, c.journal.lacksPosition = r.FromMaster, true
	c.receipts = r.Receipts
	c.mayPublish = c.OnMessage.Load() != nil &&
		slices.ContainsFunc(r.Commands, func(e keyspace.RecordEntry) bool { return e.To == keyspace.ToReplicas })
	for _, sink := range c.sinks {
		c.deliver(sink, r)
	}
	c.receipts, c.mayPublish = nil, false
	if c.Replicating {
		c.noteWrites(r)
		c.annotateOffset()
	} else if c.IsMaster && (len(c.sinks) > 1 || c.Journal.dst == nil) { // as in Redis, which has no journal
		c.Replicas.End.Store(c.Stream.Skip(int64(len(r.Commands))))
	}
	if end := c.DurableEnd(); end != before {
		return end
	}
	return 0
}

// DurableEnd returns the number of bytes appended to the append-only file. Unlike File.End, it keeps counting when the
// file is turned off and on, so it never decreases. If there is a Committer, it returns Committer.End.
func (c *Log) DurableEnd() int64 {
	if c.Committer != nil {
		return c.Committer.End()
	}
	return c.earlierFiles + c.File.End.Load()
}

// deliver appends the accepted commands of r to a sink. The caller must hold mu.
func (c *Log) deliver(sink *Sink, r *keyspace.Record) {
	units, borrowed, start, inUnit := r.Text, r.Borrowed, 0, sink.inUnit
	for _, cmd := range r.Commands {
		if (cmd.IsMulti && inUnit) || cmd.DB != sink.DB || cmd.To == keyspace.ToGroup ||
			!sink.Accepts(cmd.To, r.Text[start:cmd.End]) {
			units, inUnit = c.filter(sink, r)
			borrowed = c.borrowed
			break
		}
		start, inUnit = cmd.End, cmd.IsMulti || (inUnit && !cmd.IsExec)
	}
	sink.inUnit = inUnit
	if len(units) != 0 {
		sink.End.Store(c.appendTo(sink, units, borrowed))
	}
	sink.annotated.commands += int64(len(units))
	for _, b := range borrowed {
		sink.annotated.commands += int64(len(b.Data))
	}
	clear(c.borrowed)
	if c.borrowed = c.borrowed[:0]; cap(units) > maxRetainedBuffer {
		c.filtered, c.borrowed, c.pieces = nil, nil, nil
	}
}

// appendTo passes text to a sink, with the borrowed arguments in their places. The caller must hold mu.
func (c *Log) appendTo(sink *Sink, text []byte, borrowed []keyspace.Borrowed) (end int64) {
	pieces, from := c.pieces[:0], 0
	for _, b := range borrowed {
		pieces, from = append(pieces, text[from:b.At], b.Data), b.At
	}
	c.pieces = append(pieces, text[from:])
	end = sink.dst.Append(c.pieces...)
	clear(c.pieces)
	return end
}

// filter returns those commands of r that the sink accepts, with SELECT commands inserted as needed, and puts their
// borrowed arguments into c.borrowed. As in Redis, the SELECT for a transaction comes after MULTI. Transactions that
// become empty are left out. inUnit is set if the last one goes on. The result is valid until the next call.
func (c *Log) filter(sink *Sink, r *keyspace.Record) (out []byte, inUnit bool) {
	out, inUnit = slices.Grow(c.filtered[:0], len(r.Text)), sink.inUnit
	start, borrowed := 0, r.Borrowed
	unitStart, afterMulti := 0, -1 // offsets in out
	for _, cmd := range r.Commands {
		command := r.Text[start:cmd.End]
		start = cmd.End
		if !inUnit {
			unitStart = len(out)
		}
		isAccepted := false
		switch {
		case cmd.IsMulti && inUnit: // it begins a further piece
		case cmd.IsMulti:
			out = append(out, command...)
			afterMulti = len(out)
		case cmd.IsExec && len(out) == afterMulti:
			out = out[:unitStart]
		case cmd.IsExec:
			out = append(out, command...)
		case cmd.To == keyspace.ToGroup:
			if sink == &c.Replicas {
				c.messages = append(c.messages, placedMessage{command, unitStart})
				out = append(out, heartbeat...)
			}
		case sink.Accepts(cmd.To, command):
			if cmd.DB != sink.DB {
				sink.DB = cmd.DB
				out = appendSelect(out, cmd.DB)
			}
			out, isAccepted = append(out, command...), true
		}
		inUnit = cmd.IsMulti || (inUnit && !cmd.IsExec)
		for ; len(borrowed) != 0 && borrowed[0].At < cmd.End; borrowed = borrowed[1:] {
			if b := borrowed[0]; isAccepted {
				c.borrowed = append(c.borrowed, keyspace.Borrowed{At: b.At - cmd.End + len(out), Data: b.Data})
			}
		}
	}
	c.filtered = out
	return out, inUnit
}

// appendSelect appends a SELECT command for db to dst.
func appendSelect(dst []byte, db int) []byte {
	var digits [20]byte
	dst = resp.AppendArray(dst, 2)
	dst = resp.AppendBulkString(dst, "SELECT")
	return resp.AppendBulk(dst, num.AppendInt(digits[:0], int64(db)))
}

// Attach connects a sink to the destination dst, or detaches the sink if dst is nil. The first command that the sink
// receives is preceded by a SELECT. The gate must be held exclusively.
func (c *Log) Attach(sink *Sink, dst appender) {
	sink.dst, sink.inUnit = dst, false
	c.sinks = slices.DeleteFunc(c.sinks, func(other *Sink) bool { return other == sink })
	if dst != nil {
		sink.DB = -1
		c.sinks = append(c.sinks, sink)
	}
	c.updateHook()
}

// A Tap is a callback that observes each propagated command, under the locks of the command's keys. It must not block
// or retain argv.
type Tap func(db int, argv [][]byte)

// SetTap sets the tap, or removes it if tap is nil. A tap sees writes before they have committed, so nothing may rely
// on them until a later record has. The gate must be held exclusively.
func (c *Log) SetTap(tap Tap) {
	c.tap = tap
	c.updateHook()
}

// updateHook installs record as the keyspace's Log hook if there is a sink or a tap, and removes the hook otherwise.
func (c *Log) updateHook() {
	// A unit that a kill cuts short is harmless only in the journal.
	c.space.Hooks.TakesPieces = len(c.sinks) == 1 && c.Journal.dst != nil && c.tap == nil
	c.space.Hooks.Log = nil
	if len(c.sinks) != 0 || c.tap != nil {
		c.space.Hooks.Log = c.record
	}
}

// UpdateReplicaSink attaches the replication stream if this server is a master with a backlog, and detaches the stream
// otherwise. The gate must be held exclusively.
func (c *Log) UpdateReplicaSink() {
	c.Replicating = c.IsMaster && c.Stream.State().Active
	switch {
	case !c.Replicating:
		c.Attach(&c.Replicas, nil)
	case c.Committer != nil:
		c.Attach(&c.Replicas, toCommitter{c})
	default:
		c.Attach(&c.Replicas, c.Stream)
	}
}

// SetAOF attaches f as the append-only file, or detaches the current file if f is nil. The gate must be held
// exclusively.
func (c *Log) SetAOF(f *aof.Log) {
	c.earlierFiles += c.File.End.Swap(0)
	if f == nil {
		c.Attach(&c.File, nil)
	} else {
		c.Attach(&c.File, f)
	}
	c.annotateLineage(&c.File)
}

// SetIsMaster sets whether the replication stream consists of this server's own writes from now on. If so, the first
// write is preceded by a SELECT. The gate must be held exclusively.
func (c *Log) SetIsMaster(isMaster bool) {
	c.IsMaster = isMaster
	c.UpdateReplicaSink()
}

// Replicate sends a command to the replicas but not to the append-only file. A db of -1 means that the command does not
// depend on the selected database. The caller must hold the gate.
func (c *Log) Replicate(db int, argv ...[]byte) {
	c.assert(argv)
	c.ReplicateUnchecked(db, argv...)
}

// ReplicateUnchecked is like Replicate, but does not call Assert. It is for testing replicas with invalid commands.
func (c *Log) ReplicateUnchecked(db int, argv ...[]byte) {
	if !c.Replicating {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if db < 0 {
		db = c.Replicas.DB
	}
	text := resp.AppendCommandArgs(nil, argv)
	c.deliver(&c.Replicas, &keyspace.Record{Text: text, Commands: []keyspace.RecordEntry{{End: len(text), DB: db}}})
}
