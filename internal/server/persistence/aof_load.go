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
	"vermilion/internal/server/engine"
	"vermilion/internal/server/scripting"
)

// replayer runs the commands of an append-only file. Nothing else changes data meanwhile.
type replayer struct {
	persist   *Persistence
	w         *keyspace.Worker
	exclusive bool // w has closed the gate for the whole load
	ctx       command.Ctx
	multi     bool
	queue     [][][]byte // copies, since MULTI
	refs      []cmdtable.KeyRef
}

func (p *Persistence) newReplayer(w *keyspace.Worker) *replayer {
	r := &replayer{persist: p, w: w, exclusive: w.GateClosed()}
	r.ctx.W, r.ctx.Cfg, r.ctx.DB = w, p.Cfg, p.Space.DB(0)
	r.ctx.Payloads, r.ctx.MustObey, r.ctx.Proto = &p.Payloads, true, 2
	return r
}

// run takes the next command; those of a transaction run when its EXEC comes.
func (r *replayer) run(args [][]byte) error {
	row := r.lookup(args)
	switch {
	case row == nil || !r.persist.Offers(row):
		return aof.ErrUnknownCommand
	case row == engine.MultiRow:
		r.multi = true
		return nil
	case row == engine.ExecRow:
		r.multi = false
		for _, q := range r.queue {
			if err := r.command(r.lookup(q), q); err != nil {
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
	return r.command(row, args)
}

// lookup returns the row of a command or subcommand, nil if there is none.
func (r *replayer) lookup(args [][]byte) *cmdtable.Row {
	row := r.persist.Commands.Lookup(args[0])
	if row == nil {
		return r.persist.Commands.LookupPropagated(args[0])
	}
	if row.Sub != nil && len(args) > 1 {
		return row.LookupSub(args[1])
	}
	return row
}

// command runs one command. What it replies is of no interest; an error may end the process, as
// propagation-error-behavior says.
func (r *replayer) command(row *cmdtable.Row, args [][]byte) error {
	c := &r.ctx
	c.Reset()
	c.Buf, c.Args, c.Row = c.Buf[:0], args, row
	if row == scripting.SelectRow {
		return r.selectDB(args)
	}
	if !row.Accepts(args) {
		return fmt.Errorf("wrong number of arguments for the command '%s': %d", row.FullName(), len(args)-1)
	}
	h := r.persist.scripts.ReplayHandler(row)
	if h == nil {
		return nil
	}
	c.Keys = c.Keys[:0]
	r.refs = row.RoutingKeys(args, r.refs[:0])
	for _, ref := range r.refs {
		c.Keys = append(c.Keys, r.persist.Space.Key(args[ref.Pos]))
	}
	r.enter(row.LockFor(args))
	h(c)
	if c.Errors != 0 {
		r.persist.UnexpectedError("server", "AOF-loading-client", c, row, r.persist.Cfg.PropagationErrorBehavior == config.PropagationPanic)
	}
	clear(r.w.Ready) // no client waits for keys yet
	r.w.Ready = r.w.Ready[:0]
	r.leave(row.LockFor(args))
	r.w.LinkCrowd()
	if cap(c.Buf) > engine.MessageKeep {
		c.Buf = nil
	}
	return nil
}

// enter locks what a command needs, unless the gate is closed for the whole load.
func (r *replayer) enter(lock cmdtable.LockClass) {
	r.w.Now = r.persist.Space.Now().UnixMilli()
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
	if r.exclusive {
		return
	}
	r.w.Unlock()
	if lock == cmdtable.LockWorld {
		r.w.OpenGate()
	}
	r.w.Leave()
}

func (r *replayer) selectDB(args [][]byte) (err error) {
	r.ctx.DB, err = r.persist.scripts.DatabaseOf(args)
	return err
}

// loadLog loads an append-only file, whose log lines aof.Set writes.
func (p *Persistence) loadLog(set *aof.Set, workers []*keyspace.Worker, state *Loading) aof.Outcome {
	w := workers[0]
	w.Quiet = true
	mode := p.Space.ExpiryMode()
	p.setExpiryMode(w, keyspace.ExpireKeep)
	defer func() {
		p.setExpiryMode(w, mode)
		w.Quiet = false
	}()
	r := p.newReplayer(w)
	delay := snapshot.Delay{Read: func() int {
		r.enter(cmdtable.LockNone)
		defer r.leave(cmdtable.LockNone)
		return p.Cfg.KeyLoadDelay
	}}
	delay.Look()
	return set.Load(&aof.Handler{
		Start: func(total int64) { state.Total.Store(total) },
		File: func(string) {
			p.NextID.Add(1) // in Redis a client runs the commands of a file
			r.ctx.DB, r.multi, r.queue = p.Space.DB(0), false, r.queue[:0]
		},
		Preamble: func(_ string, in io.Reader) (int64, error) { return p.loadPreamble(in, workers, state) },
		Command: func(args [][]byte) error {
			if delay.On() {
				delay.Sleep(func() {})
			}
			return r.run(args)
		},
		Progress: func(n int64) { state.Loaded.Add(n) },
		Now:      time.Now,

		CorruptTail: p.Cfg.AofLoadCorruptTailMaxSize,
	}, p.Cfg.AofLoadTruncated)
}

// replayAmongKeys returns what runs the commands that stand among the keys of an RDB file, and what is to be called
// when the file was read. As with the append-only file nothing expires meanwhile.
func (p *Persistence) replayAmongKeys(w *keyspace.Worker) (run func(db int, args [][]byte) error, end func()) {
	var r *replayer
	mode := p.Space.ExpiryMode()
	run = func(db int, args [][]byte) error {
		if r == nil {
			r = p.newReplayer(w)
			p.setExpiryMode(w, keyspace.ExpireKeep)
		}
		r.ctx.DB = p.Space.DB(db)
		if err := r.run(args); err != nil {
			return fmt.Errorf("command '%s' among the keys of the RDB file: %w", args[0], err)
		}
		return nil
	}
	return run, func() {
		if r != nil {
			p.setExpiryMode(w, mode)
		}
	}
}

// setExpiryMode sets what becomes of expired keys, on a worker that has closed the gate or is outside of it.
func (p *Persistence) setExpiryMode(w *keyspace.Worker, m keyspace.ExpiryMode) {
	alone(w, func() { p.Space.SetExpiryMode(m) })
}

// noteLoaded tells INFO what has been loaded, on such a worker.
func (p *Persistence) noteLoaded(w *keyspace.Worker, done snapshot.Loaded) {
	alone(w, func() { p.Loaded = done })
}

// alone runs f with the gate closed by w, which has closed it already or is outside of it.
func alone(w *keyspace.Worker, f func()) {
	if w.GateClosed() {
		f()
	} else {
		w.Alone(f)
	}
}

// loadPreamble loads the RDB file with which a file begins, and returns its length.
func (p *Persistence) loadPreamble(in io.Reader, workers []*keyspace.Worker, state *Loading) (int64, error) {
	done, err := p.LoadFrom(in, state, workers, loadPreamble)
	if err != nil {
		return 0, err
	}
	p.noteLoaded(workers[0], done)
	return done.Size, nil
}

var errLoadLog = errors.New("the append only file can't be loaded")

// ReloadLog is DEBUG LOADAOF, while the gate is closed by w.
func (p *Persistence) ReloadLog(w *keyspace.Worker) error {
	a := &p.AOF
	if a.logClosing() {
		<-a.closed
	}
	if a.Log != nil {
		if err := a.Log.Drain(); err != nil {
			return err
		}
	}
	if a.Set == nil || !a.Set.Exists() { // the data must not go for nothing
		return errLoadLog
	}
	p.CutBackup("debug loadaof executed")
	p.Space.FlushAll(w, false)
	p.ForgetDefinitions()
	p.scripts.Lua.Clear()
	hook := p.Space.Hooks.Log
	p.Space.Hooks.Log = nil
	state := &Loading{LoadState: engine.LoadState{Began: time.Now()}, Functions: p.scripts.Lua.Libraries}
	p.SetLoading(state) // for clients that are served while a slow script of the file is left in the middle
	defer func() {
		p.Space.Hooks.Log = hook
		p.SetLoading(nil)
	}()
	switch p.loadLog(a.Set, []*keyspace.Worker{w}, state) {
	case aof.Failed, aof.OpenError:
		return errLoadLog
	}
	p.Log.Noticef("Append Only File loaded by DEBUG LOADAOF")
	return nil
}
