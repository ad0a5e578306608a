package persistence

import (
	"errors"
	"fmt"
	"io"
	"time"

	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/persist/aof"
	"vermilion/internal/persist/snapshot"
	"vermilion/internal/protocol/replication"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/engine/changelog"
)

// replayer executes the commands of an append-only file. Nothing else modifies data during the replay.
type replayer struct {
	persist   *Persistence
	origin    *engine.Origin
	w         *keyspace.Worker
	exclusive bool // w holds the gate exclusively for the whole load
	ctx       command.Ctx
	multi     bool
	queue     [][][]byte // copies of the commands queued since MULTI
	refs      []cmdtable.KeyRef
	allocated int64 // the value of w.Allocated before the current command
}

func (p *Persistence) newReplayer(w *keyspace.Worker, origin *engine.Origin) *replayer {
	r := &replayer{persist: p, origin: origin, w: w, exclusive: w.GateClosed()}
	r.ctx.W = w
	r.ctx.Cfg = p.cfg
	r.ctx.DB = p.space.DB(0)
	r.ctx.Shared = p.engine.Shared
	r.ctx.MustObey = true
	r.ctx.Proto = 2
	return r
}

// applyNote acts on a replication.Note. A malformed one does not stop the load, because no note changes data.
func (r *replayer) applyNote(args [][]byte) {
	e := r.persist.engine
	note, err := replication.ParseNote(args)
	if err != nil {
		e.Log.Warningf("Skipping a command of the append only file: %v", err)
	}
	switch note.Type {
	case replication.CompressionNote:
		exclusively(r.w, func() { e.Hooks.Compression.Adopt(note.On) })
	case replication.ImportModeNote:
		r.persist.adoptImportMode(r.w, note.On)
	}
}

// run executes the next command. Commands inside a transaction are queued until EXEC.
func (r *replayer) run(args [][]byte) error {
	if replication.IsNote(args) { // even if rename-command has hidden REPLCONF
		r.applyNote(args)
		return nil
	}
	row := r.lookup(args)
	switch {
	case row == nil || !r.persist.engine.Implements(row):
		return aof.ErrUnknownCommand
	case row == engine.MultiRow:
		r.multi = r.origin != engine.FromJournal // whose transactions are complete, and so need no copy
		return nil
	case row == engine.ExecRow:
		r.multi = false
		for _, q := range r.queue {
			if err := r.execute(r.lookup(q), q); err != nil {
				return err
			}
		}
		r.queue = r.queue[:0]
		return nil
	case r.multi:
		q := make([][]byte, len(args))
		for i, a := range args {
			q[i] = append([]byte(nil), a...)
		}
		r.queue = append(r.queue, q)
		return nil
	}
	return r.execute(row, args)
}

// lookup returns the command table entry (row) for a command or subcommand, or nil if it is unknown.
func (r *replayer) lookup(args [][]byte) *cmdtable.Row {
	row := r.persist.engine.LookupLogged(r.origin, args[0])
	if row != nil && row.Sub != nil && len(args) > 1 {
		return row.LookupSub(args[1])
	}
	return row
}

// execute runs one command and discards its reply. A command that no stream of changes may contain counts as failed,
// but does not end the load, because Redis 2.6 has logged some, such as SAVE.
func (r *replayer) execute(row *cmdtable.Row, args [][]byte) error {
	c := &r.ctx
	c.Reset()
	c.Buf = c.Buf[:0]
	c.Args = args
	c.Row = row
	if row == engine.SelectRow {
		return r.selectDB(args)
	}
	if row.Replay == cmdtable.ReplayNever {
		c.Error(engine.ErrNotReplayable)
		r.reportFailure(row)
		return nil
	}
	if !row.Accepts(args) {
		return fmt.Errorf("wrong number of arguments for the command '%s': %d", row.FullName(), len(args)-1)
	}
	h := r.persist.engine.Hooks.Scripts.ReplayHandler(row)
	if h == nil {
		return nil
	}
	c.Keys = c.Keys[:0]
	r.refs = row.RoutingKeys(args, r.refs[:0])
	for _, ref := range r.refs {
		c.Keys = append(c.Keys, r.persist.space.Key(args[ref.Pos]))
	}
	lock := r.call(h, row.LockFor(args))
	if c.Errors != 0 {
		r.reportFailure(row)
	}
	clear(r.w.Ready) // discard the keys signaled as ready, because no client is blocked on keys yet
	r.w.Ready = r.w.Ready[:0]
	r.leave(lock)
	r.w.Debt.WorkOff()
	if cap(c.Buf) > engine.MaxRetainedBuffer {
		c.Buf = nil
	}
	return nil
}

// reportFailure reports the error reply to a command. That may terminate the process, depending on
// propagation-error-behavior.
func (r *replayer) reportFailure(row *cmdtable.Row) {
	fatal := r.persist.cfg.PropagationErrorBehavior == config.PropagationPanic
	r.persist.engine.ReportFailure(r.origin, &r.ctx, row, fatal)
}

// call acquires locks of the given class and runs a handler. If the command cannot lock a linked key (see
// cmdtable.FollowsLinks), it runs again with the gate held exclusively. call returns the class of the locks it holds.
func (r *replayer) call(h command.Handler, lock cmdtable.LockClass) cmdtable.LockClass {
	c := &r.ctx
	r.enter(lock)
	if c.Row.Flags&cmdtable.FollowsLinks != 0 && !r.w.GateClosed() {
		c.MaySuspend = command.ForGate
	}
	h(c)
	c.MaySuspend = 0
	if c.Suspension.For != command.ForGate {
		return lock
	}
	r.leave(lock)
	r.enter(cmdtable.LockWorld)
	h(c)
	return cmdtable.LockWorld
}

// enter acquires the locks that a command needs. It acquires none if the gate is held exclusively for the whole load.
func (r *replayer) enter(lock cmdtable.LockClass) {
	r.w.ReadClock()
	r.allocated = r.w.Allocated
	if r.exclusive {
		return
	}
	r.w.Enter()
	switch lock {
	case cmdtable.LockKeys:
		r.w.Lock(r.ctx.DB, r.ctx.Keys)
	case cmdtable.LockWorld:
		r.w.CloseGate()
	}
}

func (r *replayer) leave(lock cmdtable.LockClass) {
	r.w.Unlock()
	r.persist.engine.CatchUpCompression(r.w, r.allocated, true)
	if lock == cmdtable.LockWorld && !r.exclusive {
		r.w.OpenGate()
	}
	for wait := r.w.SpillToFit(); wait != nil; wait = r.w.SpillToFit() {
		r.w.Leave()
		<-wait
		r.w.Enter()
	}
	if !r.exclusive {
		r.w.Leave()
	}
}

func (r *replayer) selectDB(args [][]byte) (err error) {
	r.ctx.DB, err = r.persist.engine.DatabaseOf(args)
	return err
}

// loadAOF loads an append-only file. It writes nothing to the server log itself, because set.Load reports progress and
// errors there.
func (p *Persistence) loadAOF(set *aof.Set, workers []*keyspace.Worker, state *Loading) (outcome aof.Outcome) {
	var lineage changelog.LineageReader
	p.replay(engine.FromAOF, workers, state, &lineage, func(h *aof.Handler) {
		outcome = set.Load(h, p.cfg.AofLoadTruncated)
	})
	state.Stream.lineage = lineage.Lineage()
	return outcome
}

// replay calls read with a handler that executes the commands of an append-only file or a journal.
func (p *Persistence) replay(
	origin *engine.Origin, workers []*keyspace.Worker, state *Loading, lineage *changelog.LineageReader,
	read func(*aof.Handler),
) {
	w := workers[0]
	w.NoEvents = true
	p.setExpiryMode(w, keyspace.ExpireKeep)
	defer func() {
		exclusively(w, p.engine.ApplyExpiryMode)
		w.NoEvents = false
	}()
	r := p.newReplayer(w, origin)
	delay := snapshot.Delay{Read: func() int {
		r.enter(cmdtable.LockNone)
		defer r.leave(cmdtable.LockNone)
		return p.cfg.KeyLoadDelay
	}}
	delay.Refresh()
	upgrader := annotationUpgrader{next: lineage.Annotation}
	h := &aof.Handler{
		Start: func(total int64) { state.Total.Store(total) },
		File: func(string) {
			// Redis creates a client for each file, so consume a client ID to keep later IDs the same as in Redis
			p.engine.NewClientID()
			r.ctx.DB = p.space.DB(0)
			r.multi = false
			r.queue = r.queue[:0]
		},
		Preamble: func(_ string, in io.Reader) (int64, error) {
			size, err := p.loadPreamble(in, workers, state)
			lineage.Base(state.Stream.lineage)
			return size, err
		},
		Command: func(args [][]byte) error {
			if upgrader.err != nil {
				return upgrader.err
			}
			if delay.On() {
				delay.Sleep(func() {})
			}
			err := r.run(args)
			lineage.Command(args, r.multi)
			return err
		},
		Annotation: upgrader.annotation,
		Progress:   func(n int64) { state.Loaded.Add(n) },
		Now:        time.Now,

		MaxCorruptTail: p.cfg.AofLoadCorruptTailMaxSize,
	}
	if reader := newReplayReader(r); reader != nil {
		defer reader.window.Release()
		h.Prepare = reader.await
	}
	read(h)
}

// embeddedCommandRunner returns two functions. run executes a command that is embedded between the keys of an RDB file.
// end must be called after the file has been read. As in an AOF replay, key expiration is suspended from the first
// command until the call to end.
func (p *Persistence) embeddedCommandRunner(w *keyspace.Worker) (run func(db int, args [][]byte) error, end func()) {
	var r *replayer
	mode := p.space.ExpiryMode()
	run = func(db int, args [][]byte) error {
		if r == nil {
			r = p.newReplayer(w, engine.FromAOF)
			p.setExpiryMode(w, keyspace.ExpireKeep)
		}
		r.ctx.DB = p.space.DB(db)
		if err := r.run(args); err != nil {
			return fmt.Errorf("running command '%s' embedded in the RDB file: %w", args[0], err)
		}
		return nil
	}
	return run, func() {
		if r != nil {
			p.setExpiryMode(w, mode)
		}
	}
}

// setExpiryMode sets how expired keys are handled. w must hold the gate either exclusively or not at all.
func (p *Persistence) setExpiryMode(w *keyspace.Worker, m keyspace.ExpiryMode) {
	exclusively(w, func() { p.space.SetExpiryMode(m) })
}

// setLoadStats stores the statistics of a load for INFO. w must hold the gate either exclusively or not at all.
func (p *Persistence) setLoadStats(w *keyspace.Worker, stats snapshot.Loaded) {
	exclusively(w, func() { p.loaded = stats })
}

// exclusively runs f while w holds the gate exclusively. On entry, w must hold the gate either exclusively or not at
// all.
func exclusively(w *keyspace.Worker, f func()) {
	if w.GateClosed() {
		f()
	} else {
		w.Exclusively(f)
	}
}

// loadPreamble loads the RDB preamble of an AOF file and returns its length in bytes.
func (p *Persistence) loadPreamble(in io.Reader, workers []*keyspace.Worker, state *Loading) (int64, error) {
	stats, err := p.loadFrom(in, state, workers, loadPreamble)
	if err != nil {
		return 0, err
	}
	p.setLoadStats(workers[0], stats)
	return stats.Size, nil
}

var errLoadAOF = errors.New("the append only file can't be loaded")

// ReloadAOF implements DEBUG LOADAOF. w must hold the gate exclusively.
func (p *Persistence) ReloadAOF(w *keyspace.Worker) error {
	a := &p.AOF
	if a.logClosing() {
		<-a.closed
	}
	if a.Log != nil {
		if err := a.Log.Drain(); err != nil {
			return err
		}
	}
	if a.Set == nil || !a.Set.Exists() { // do not flush the data if there is nothing to load
		return errLoadAOF
	}
	p.CancelBackup("debug loadaof executed")
	p.clearDataset(w, false)
	hook := p.space.Hooks.Log
	p.space.Hooks.Log = nil
	state := &Loading{LoadState: engine.LoadState{Began: time.Now()}}
	p.SetLoading(state) // other clients may be served during a slow script in the file, and must see the loading state
	defer func() {
		p.space.Hooks.Log = hook
		p.SetLoading(nil)
	}()
	switch p.loadAOF(a.Set, []*keyspace.Worker{w}, state) {
	case aof.Failed, aof.OpenError:
		return errLoadAOF
	}
	p.log.Noticef("Append Only File loaded by DEBUG LOADAOF")
	return nil
}
