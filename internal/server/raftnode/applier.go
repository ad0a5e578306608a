package raftnode

import (
	"context"
	"errors"
	"fmt"
	"net"

	"vermilion/internal/acl"
	"vermilion/internal/base/crash"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/keyspace"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/persistence"
)

// applier applies committed entries on a follower. It writes them into a pipe whose other end is a session of the
// engine, so they run exactly like the stream of a master: with keyspace events, invalidations and atomic transactions.
type applier struct {
	group *Group
	// These fields are written by the tasks, inside the gate or exclusively.
	session *logSession // nil if there is none
	db      int         // the database that the stream has selected, while there is no session
}

// logSession is the engine.Master role of the applier's session.
type logSession struct {
	group   *Group
	session *engine.Session // nil until an event loop has adopted the pipe
	pipe    net.Conn        // the writing end
	db      int             // the database that is selected after the applied commands

	// data holds the commands that have been written to the pipe but not applied. The session owns it, along with
	// executed, from the write until it signals drained or closes ended.
	data     []byte
	executed int // the number of its bytes that belong to a transaction that is being queued
	consumed int // the number of bytes of the current read that Applied has seen

	drained chan struct{}
	ended   chan struct{}
}

// apply applies whole commands and transactions, and returns when it is done or ctx is canceled.
func (a *applier) apply(ctx context.Context, data []byte) {
	for len(data) != 0 && ctx.Err() == nil {
		if a.session == nil && !a.open() {
			return
		}
		s := a.session
		s.data = data
		stop := context.AfterFunc(ctx, crash.Guarded(func() { s.pipe.Close() }))
		_, _ = s.pipe.Write(data) // fails only if the session ends
		select {
		case <-s.drained:
			data = nil
		case <-s.ended: // for example by CLIENT KILL; a new session continues
			data = s.data
			a.group.worker.Exclusively(func() { a.close(a.group.worker) })
		}
		stop()
	}
}

// open creates the session. It returns false if the server is stopping.
func (a *applier) open() bool {
	g := a.group
	reader, writer := net.Pipe()
	s := &logSession{group: g, pipe: writer, db: a.db, drained: make(chan struct{}, 1), ended: make(chan struct{})}
	if g.Poll.Adopt(reader, s) != nil {
		return false
	}
	g.worker.Enter()
	a.session = s
	g.worker.Leave()
	return true
}

// close ends the session, if there is one. w must hold the gate exclusively.
func (a *applier) close(w *keyspace.Worker) {
	s := a.session
	if s == nil {
		return
	}
	if s.session != nil && !s.session.IsClosed() {
		s.session.KillAsync(w, engine.ErrKilled)
	}
	s.pipe.Close()
	a.session, a.db = nil, s.db
}

// position implements Group.Position.
func (a *applier) position() (p persistence.ReplPosition, ok bool) {
	stream := a.group.Changes.Stream.State()
	p = persistence.ReplPosition{ID: stream.ID, Offset: stream.Offset, DB: a.db}
	if a.session != nil {
		p.DB = a.session.db
	}
	return p, true
}

// InitSession implements engine.SessionInitializer.
func (s *logSession) InitSession(session *engine.Session) {
	s.group.Ports.Connected.Add(1)
	s.session = session
	session.Roles.Master, session.User, session.Auth.Authenticated = s, acl.Superuser, true
	session.DB, session.Settings.Name = s.group.Space.DB(s.db), []byte("raft-log")
}

// Begin implements engine.Master.
func (s *logSession) Begin() { s.consumed = 0 }

// Applied implements engine.Master. It appends the commands that have taken effect to this node's replication stream.
func (s *logSession) Applied(_ []byte, n int) {
	if n == s.consumed || s.session.IsClosed() {
		return
	}
	s.executed += n - s.consumed
	s.consumed = n
	if s.session.InMulti() {
		return
	}
	s.group.Changes.AppendStream(s.data[:s.executed])
	s.data, s.executed, s.db = s.data[s.executed:], 0, s.session.DB.Index
	if len(s.data) == 0 {
		s.data = nil // release the memory
		signal(s.drained)
	}
}

// Refuse implements engine.Master.
func (s *logSession) Refuse(row *cmdtable.Row) string {
	if row.Flags&(cmdtable.Admin|cmdtable.Write) == cmdtable.Admin {
		return "ERR a leader never logs administrative commands"
	}
	return ""
}

// Failed implements engine.Master. The command has succeeded on the leader, so this node's data would differ from now
// on.
func (s *logSession) Failed(c *command.Ctx, row *cmdtable.Row) {
	g := s.group
	g.UnexpectedError("follower", "leader", c, row, false)
	g.exit(fmt.Errorf("the command after offset %d of the Raft log has failed", g.Changes.Stream.State().Offset))
}

// ProtocolError implements engine.Master.
func (s *logSession) ProtocolError() {
	s.group.exit(errors.New("an entry of the Raft log does not consist of commands"))
}

// CountInput implements engine.Master.
func (s *logSession) CountInput(bytes int) { s.group.Counters.ReplInput.Add(int64(bytes)) }

// LinkContext implements engine.Master.
func (s *logSession) LinkContext() context.Context { return s.group.ctx }

// Leave implements engine.Master.
func (s *logSession) Leave() { close(s.ended) }

// Acknowledge implements engine.Master. The leader's REPLCONF GETACK is meant for its ordinary replicas.
func (s *logSession) Acknowledge() {}

// Tick implements engine.Master. The session has no timeout.
func (s *logSession) Tick(int64) {}
