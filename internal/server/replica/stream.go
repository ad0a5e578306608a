package replica

import (
	"context"
	"sync/atomic"
	"time"

	"vermilion/internal/acl"
	"vermilion/internal/base/num"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/net/netpoll"
	"vermilion/internal/net/resp"
	"vermilion/internal/replication"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/propagate"
)

// masterStream makes a session the master's. Its commands run as those of others do, but nothing refuses them and
// nothing is replied. The bytes of what has run become a part of this server's own stream, so that both count alike,
// and others can follow from here.
type masterStream struct {
	up              *Upstream
	*engine.Session                 // nil until the loop has it
	link            context.Context // done when the server follows this master no more
	from            int             // database that its first command is for
	acks            bool            // it wants to hear how far this server is
	ended           chan struct{}   // closed when the session has ended

	ahead  *netpoll.Ahead // what has waited for the snapshot comes first; nil: nothing has, or it is used up
	waited int64          // its length at the beginning

	fed     int    // bytes of the present read that the stream has taken over already
	block   []byte // the beginning of a transaction: the stream gets all of it or nothing
	broken  bool   // it does not speak the protocol: this server's place in the stream is unknown
	lastAck int64  // Unix ms

	// How much of the stream is on the disk, which WAITAOF on the master asks for. Of what was logged at a time both
	// places were noted; when the file's is on the disk, the stream's is, too.
	noted  propagate.Reach
	synced int64
	owed   atomic.Int64 // the master has asked, and hears when so much is on the disk; 0: it knows
}

// onDisk is how much of the stream is on the disk, or -1 without an append-only file.
func (m *masterStream) onDisk() int64 {
	p := m.up.persist
	if !p.AOF.On() {
		m.noted, m.synced = propagate.Reach{}, 0
		return -1
	}
	for range 2 {
		if !p.Synced(m.noted.File) {
			break
		}
		m.synced = max(m.synced, m.noted.Stream)
		// The stream first: all of it was logged before.
		m.noted.Stream = m.up.Changes.Replicas.End.Load()
		m.noted.File = m.up.Changes.File.End.Load()
	}
	return m.synced
}

// logged is called by any goroutine when more of the append-only file may be on the disk.
func (u *Upstream) logged() {
	u.Mu.Lock()
	m := u.Session
	u.Mu.Unlock()
	if m == nil || m.owed.Load() == 0 {
		return
	}
	m.Post(func() {
		m.Loop.Enter()
		if owed := m.owed.Load(); !m.Gone && owed != 0 && m.onDisk() >= owed {
			m.owed.Store(0)
			m.tellPlace()
		}
		m.Loop.Leave()
	})
}

// Become implements Newcomer: it makes a new session that of the master.
func (m *masterStream) Become(s *engine.Session) {
	u := m.up
	u.Ports.Connected.Add(1)
	m.Session = s
	s.Master, s.User, s.Authenticated = m, acl.Superuser, true
	if m.from >= 0 && m.from < u.Space.Databases() {
		s.DB = u.Space.DB(m.from)
	}
	if m.link.Err() != nil {
		s.Kill(engine.ErrKilled)
		return
	}
	u.Mu.Lock()
	u.Session = m
	u.Mu.Unlock()
	u.Heard.Store(s.Loop.Worker.Now)
	m.Acknowledge()
}

// Leave implements Master.
func (m *masterStream) Leave() {
	defer close(m.ended)
	u, link := m.up, m.up
	if m.ahead != nil && m.ahead.Len() != 0 {
		u.Log.Warningf("Master client was freed while streaming accumulated replication data to db.")
	}
	u.ahead.CompareAndSwap(m.ahead, nil)
	link.Mu.Lock()
	defer link.Mu.Unlock()
	if link.Session != m {
		return
	}
	u.Log.Noticef("Connection with master lost.")
	if !m.broken {
		u.Log.Noticef("Caching the disconnected master state.")
	}
	link.change(replication.LinkConnect)
	link.Session, link.Known, link.db, link.DownSince = nil, !m.broken, m.DB.Index, time.Now().Unix()
}

// Arrived implements Master.
func (m *masterStream) Arrived(bytes int) {
	u := m.up
	u.Counters.ReplInput.Add(int64(bytes))
	u.Heard.Store(m.Loop.Worker.Now)
}

// Begin implements Master.
func (m *masterStream) Begin() {
	m.fed = 0
	if m.ahead != nil {
		m.goOnAhead()
	}
}

// goOnAhead looks whether what has waited for the snapshot is used up.
func (m *masterStream) goOnAhead() {
	u := m.up
	if m.ahead.Len() != 0 {
		u.Debug.Reached(engine.StreamsAhead)
		return
	}
	u.Log.Noticef("MASTER <-> REPLICA sync: Successfully streamed replication buffer into the db (%d bytes in total)",
		m.waited)
	u.ahead.CompareAndSwap(m.ahead, nil)
	m.ahead = nil
}

// Applied implements Master: it takes over what the commands up to position n of the read in have changed.
func (m *masterStream) Applied(in []byte, n int) {
	changes := m.up.Changes
	raw := in[m.fed:n]
	m.fed = n
	switch {
	case m.Gone:
		return
	case m.Multi != nil:
		m.block = append(m.block, raw...)
		return
	case len(m.block) != 0:
		changes.AppendStream(m.block)
		m.block = m.block[:0]
		if cap(m.block) > engine.MessageKeep {
			m.block = nil
		}
	}
	changes.AppendStream(raw)
}

// Acknowledge implements Master.
func (m *masterStream) Acknowledge() {
	if onDisk, offset := m.tellPlace(); onDisk >= 0 && onDisk < offset {
		m.owed.Store(offset)
	}
}

// tellPlace tells the master how far this server is, and how much of that is on its disk; see onDisk.
func (m *masterStream) tellPlace() (onDisk, offset int64) {
	if !m.acks {
		return -1, 0
	}
	m.lastAck = m.Loop.Worker.Now
	onDisk, offset = m.onDisk(), m.up.Changes.Replicas.End.Load()
	words := [][]byte{[]byte("REPLCONF"), []byte("ACK"), num.AppendInt(nil, offset)}
	if onDisk >= 0 {
		words = append(words, []byte("FACK"), num.AppendInt(nil, onDisk))
	}
	m.Push(resp.AppendCommandArgs(nil, words))
	return onDisk, offset
}

// Tick implements Master.
func (m *masterStream) Tick(nowMs int64) {
	u := m.up
	m.InputCap = m.Conn.InputCap() // the last command may have been large, and it may take long until the next comes
	m.CountMemory()
	if m.ahead != nil && m.ahead.Len() == 0 {
		m.goOnAhead()
	}
	if m.Silence(nowMs) > int64(u.Cfg.ReplTimeout)*1000 && !m.Postponed {
		u.Log.Warningf("MASTER timeout: no data nor PING received...")
		m.Kill(netpoll.ErrTimeout)
		return
	}
	if nowMs-m.lastAck >= 1000 {
		m.tellPlace()
	}
}

// Refuse implements Master.
func (m *masterStream) Refuse(row *cmdtable.Row) string {
	u := m.up
	switch {
	case row == engine.ResetRow:
		return "ERR can only reset normal client connections"
	case row.Flags&(cmdtable.Admin|cmdtable.Write) == cmdtable.Admin && !aboutCluster(row): // no master sends them
		return "ERR a master can't administer its replicas"
	case m.Multi != nil && row.Flags&cmdtable.NoMulti != 0:
		return "ERR Command not allowed inside a transaction"
	case u.Cfg.Maxmemory > 0 && !m.Loop.MakeRoom() && m.DeniedOOM(row):
		return command.ErrOOM
	}
	if m.Writes(row) && u.persist.RefuseUnsafe() != "" {
		if !u.Cfg.ReplicaIgnoreDiskWriteErrors {
			panic("Replica was unable to write command to disk.")
		}
		if now := m.Loop.Worker.Now; now > u.unsafeLogged+10_000 {
			u.unsafeLogged = now
			u.Log.Warningf("Replica is applying a command even though it is unable to write to disk.")
		}
	}
	return ""
}

// aboutCluster says whether a command is one of those by which a master tells its replicas of the cluster.
func aboutCluster(row *cmdtable.Row) bool {
	return row == setSlotRow || row == failoverRow || row == syncSlotsRow
}

var (
	setSlotRow   = cmdtable.ServerTable().LookupFullName([]byte("cluster|setslot"))
	syncSlotsRow = cmdtable.ServerTable().LookupFullName([]byte("cluster|syncslots"))
	failoverRow  = cmdtable.ServerTable().LookupFullName([]byte("cluster|failover"))
)

// Failed implements Master: this server's data is no longer the master's.
func (m *masterStream) Failed(c *command.Ctx, row *cmdtable.Row) {
	u := m.up
	fatal := u.Cfg.ReplicaReadOnly && u.Cfg.PropagationErrorBehavior != config.PropagationIgnore
	u.UnexpectedError("replica", "master", c, row, fatal)
}

// Broken implements Master.
func (m *masterStream) Broken() { m.broken = true }

// Link implements Master.
func (m *masterStream) Link() context.Context { return m.link }
