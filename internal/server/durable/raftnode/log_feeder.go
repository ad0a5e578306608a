package raftnode

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync/atomic"

	"vermilion/internal/base/crash"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/keyspace"
	"vermilion/internal/server/durable/raftbus"
	"vermilion/internal/server/durable/raftdir"
	"vermilion/internal/server/durable/raftrewind"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/engine/changelog"
)

// logFeeder applies committed entries on a follower. It writes their commands into a pipe whose other end is an
// engine.Applier, so they run exactly like the stream of a master: with keyspace events, invalidations and atomic
// transactions. It passes the other records to their receivers itself.
type logFeeder struct {
	group *Group
	link  *logLink // nil if there is none; written by the tasks, inside the gate or exclusively

	skipsFailures atomic.Bool                  // see raftgroup.Task
	refused       atomic.Pointer[cmdtable.Row] // see withRepairSwitches
	crashes       atomic.Bool                  // the refused command panics instead
	crashedAt     []int64                      // see Group.ApplyCrashed; set before the first task
}

// logLink is the engine.Link of the session that applies the log.
type logLink struct {
	group   *Group
	session *engine.Session // nil until an event loop has adopted the pipe
	pipe    net.Conn        // the writing end

	target  atomic.Int64  // the replication offset at the end of the last write to the pipe; 0 once it is reached
	drained chan struct{} // signaled when target is reached
	ended   chan struct{}
	failure atomic.Pointer[error] // why the session has stopped applying; nil if it has not
}

// apply applies the records in data, which it overwrites, and returns when it is done or ctx is canceled. Unless it has
// to skip failures, it stops at the first one and returns it.
func (f *logFeeder) apply(ctx context.Context, data []byte, skipFailures bool) error {
	f.skipsFailures.Store(skipFailures)
	var commands []byte // small records are joined in place, because each write to the pipe waits for the event loop
	for len(data) != 0 && ctx.Err() == nil {
		r, rest, err := changelog.CutRecord(data)
		if err != nil {
			return err
		}
		data = rest
		if r.Kind == changelog.Receipts {
			continue
		}
		if r.Kind == changelog.Commands && len(commands) != 0 && len(r.Data) < fullBatchSize {
			commands = append(commands, r.Data...)
			continue
		}
		if err := f.applyCommands(ctx, commands); err != nil {
			return err
		}
		commands = nil
		if r.Kind == changelog.Commands {
			commands = r.Data
		} else if err := f.applyMessage(ctx, r); err != nil {
			err = fmt.Errorf("a record of the kind %.64q fails: %w", r.Kind, err)
			if !skipFailures {
				return err
			}
			f.group.log.Warningf("Skipping a part of the Raft log, because %v", err)
		}
	}
	return f.applyCommands(ctx, commands)
}

// applyMessage applies a record that does not hold commands.
func (f *logFeeder) applyMessage(ctx context.Context, r changelog.Record) error {
	g := f.group
	switch {
	case r.Kind == decisionKind:
		return g.applyDecision(ctx, r)
	case r.Kind == raftrewind.RecordKind:
		g.applyValues(ctx, r.Data)
		return nil
	case r.Kind != digestKind:
		return g.Shared.Apply(ctx, g.worker, r)
	case r.DB >= g.space.Databases():
		return fmt.Errorf("it refers to database %d, but databases is %d", r.DB, g.space.Databases())
	case ctx.Err() != nil: // the commands before it may not have run
		return nil
	case g.rewinding.Load() != nil: // doubtful keys are expected to differ
		return nil
	}
	g.worker.Enter()
	defer g.worker.Leave()
	return g.verifier.ApplyRecord(g.worker, g.space.DB(r.DB), r.Data)
}

// applyCommands applies whole commands and transactions.
func (f *logFeeder) applyCommands(ctx context.Context, data []byte) error {
	g := f.group
	start := g.changes.Offsets().Stream
	end := start + int64(len(data))
	for offset := start; offset < end && ctx.Err() == nil; offset = g.changes.Offsets().Stream {
		if f.link == nil && !f.open() {
			return nil
		}
		l := f.link
		l.target.Store(end)
		stop := context.AfterFunc(ctx, crash.Guarded(func() { l.pipe.Close() }))
		_, _ = l.pipe.Write(data[offset-start:]) // fails only if the session ends
		select {
		case <-l.drained:
		case <-l.ended: // for example by CLIENT KILL; a new session continues
			g.worker.Exclusively(func() { f.close(g.worker) })
		}
		stop()
		if failure := l.failure.Load(); failure != nil {
			g.worker.Exclusively(func() { f.close(g.worker) })
			if !f.skipsFailures.Load() {
				return *failure
			}
			f.skip(data[g.changes.Offsets().Stream-start:])
		}
	}
	return nil
}

// skip advances the replication stream past bytes that cannot be parsed.
func (f *logFeeder) skip(data []byte) {
	g := f.group
	g.worker.Exclusively(func() {
		at, _ := g.changes.Position()
		g.log.Warningf("Skipping %d bytes after offset %d of the Raft log", len(data), g.changes.Offsets().Stream)
		g.changes.AppendStream(data, at.DB)
	})
}

// open creates the session. It returns false if the server is stopping.
func (f *logFeeder) open() bool {
	g := f.group
	reader, writer := net.Pipe()
	l := &logLink{group: g, pipe: writer, drained: make(chan struct{}, 1), ended: make(chan struct{})}
	if g.engine.Poll.Adopt(reader, l) != nil {
		return false
	}
	g.worker.Enter()
	f.link = l
	g.worker.Leave()
	return true
}

// close ends the session, if there is one. w must hold the gate exclusively.
func (f *logFeeder) close(w *keyspace.Worker) {
	l := f.link
	if l == nil {
		return
	}
	if l.session != nil && !l.session.IsClosed() {
		l.session.KillAsync(w, engine.ErrKilled)
	}
	l.pipe.Close()
	f.link = nil
}

// InitSession implements engine.SessionInitializer.
func (l *logLink) InitSession(s *engine.Session) {
	l.session = s
	s.BecomeApplier(l.group.ctx, engine.FromRaftLog, l)
	s.Settings.Name = []byte("raft-log")
}

// Applied implements engine.Link.
func (l *logLink) Applied() {
	if offset := l.group.changes.Offsets().Stream; offset != 0 && l.target.CompareAndSwap(offset, 0) {
		signal(l.drained)
	}
}

// Failed implements engine.Link. The command has succeeded on the leader, so this node's data would differ from now on.
func (l *logLink) Failed(c *command.Ctx, row *cmdtable.Row) {
	g := l.group
	g.engine.ReportFailure(engine.FromRaftLog, c, row, false)
	if g.feeder.skipsFailures.Load() {
		g.log.Warningf("Skipping the failed command after offset %d of the Raft log: %s",
			g.changes.Offsets().Stream, g.engine.Redact(fmt.Sprintf("%.64q", c.Args[:min(len(c.Args), 4)])))
		return
	}
	name := "an unknown command"
	if row != nil {
		name = row.FullName()
	}
	err := fmt.Errorf("%s fails with '%s'", name, g.engine.Redact(raftbus.Printable(c.LastError)))
	l.failure.CompareAndSwap(nil, &err)
	l.session.Roles.Master.Stop()
}

// ProtocolError implements engine.Link.
func (l *logLink) ProtocolError() {
	l.failure.CompareAndSwap(nil, new(errors.New("it does not consist of commands")))
}

// Leave implements engine.Link.
func (l *logLink) Leave() { close(l.ended) }

// Received implements engine.Link.
func (l *logLink) Received() {}

// Skips implements engine.Link.
func (l *logLink) Skips(row *cmdtable.Row, args [][]byte) bool {
	r := l.group.rewinding.Load()
	return r != nil && r.Skips(row, args)
}

// Refuse implements engine.Link. A follower has no limits of its own.
func (l *logLink) Refuse(row *cmdtable.Row) string {
	f, offset := &l.group.feeder, l.group.changes.Offsets().Stream
	switch planted := row == f.refused.Load(); {
	case row != engine.MultiRow && slices.Contains(f.crashedAt, offset):
		return "ERR this node has crashed on it before; see the file " + raftdir.CrashMarker(offset)
	case planted && f.crashes.Load():
		panic("DEBUG RAFT-CRASH")
	case planted:
		return "ERR refused by DEBUG RAFT-REFUSE"
	}
	return ""
}

// Acknowledge implements engine.Link. The leader's REPLCONF GETACK is meant for its ordinary replicas.
func (l *logLink) Acknowledge() {}

// Tick implements engine.Link. The session has no timeout.
func (l *logLink) Tick(int64) {}
