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

// masterStream is the state of the session that receives the master's replication stream. The master's commands run
// like those of other clients, but bypass most checks and get no replies. The bytes of applied commands are appended to
// this server's own stream, so that its offset matches the master's and it can serve replicas of its own.
type masterStream struct {
	replicator      *Replicator
	*engine.Session                 // nil until an event loop has adopted the connection
	link            context.Context // canceled when the server stops replicating from this master
	initialDB       int             // the database selected at the start of the session
	sendAcks        bool            // the master expects REPLCONF ACK
	ended           chan struct{}   // closed when the session has ended

	// buffered holds the stream data received during a dual-channel synchronization, which is applied first. It is nil
	// if no such data is left.
	buffered     *netpoll.ReadAhead
	bufferedSize int64 // initial size of that buffer, in bytes

	appended      int    // number of bytes of the input from the current read that Applied has already handled
	transaction   []byte // the bytes of an open transaction, which are appended to the stream only when it is complete
	offsetInvalid bool   // a protocol error occurred, so the replication offset is no longer reliable
	lastAck       int64  // Unix ms at which the last REPLCONF ACK was sent

	// These fields track the fsynced replication offset for WAITAOF on the master. checkpoint is an AOF offset and a
	// replication offset that were sampled together. Once the AOF is synced up to checkpoint.File, syncedUpTo advances
	// to checkpoint.Stream.
	checkpoint propagate.Offsets
	syncedUpTo int64
	pendingAck atomic.Int64 // send another acknowledgment once this offset is synced; 0 if none is pending
}

// syncedOffset returns the replication offset up to which the AOF is synced, or -1 if the AOF is off.
func (m *masterStream) syncedOffset() int64 {
	p := m.replicator.persist
	if !p.AOF.Enabled() {
		m.checkpoint, m.syncedUpTo = propagate.Offsets{}, 0
		return -1
	}
	m.Loop.Worker.Commit()
	for range 2 {
		if !p.Synced(m.checkpoint.File) {
			break
		}
		m.syncedUpTo = max(m.syncedUpTo, m.checkpoint.Stream)
		// Read the replication offset first, so that the AOF offset covers everything before it.
		m.checkpoint.Stream = m.replicator.Changes.Replicas.End.Load()
		m.checkpoint.File = m.replicator.Changes.File.End.Load()
	}
	return m.syncedUpTo
}

// onAOFProgress sends a pending acknowledgment once the AOF has been synced up to its offset. Any goroutine may call
// it.
func (rp *Replicator) onAOFProgress() {
	rp.Mu.Lock()
	m := rp.Session
	rp.Mu.Unlock()
	if m == nil || m.pendingAck.Load() == 0 {
		return
	}
	m.Post(func() {
		m.Loop.Enter()
		if pending := m.pendingAck.Load(); !m.IsClosed() && pending != 0 && m.syncedOffset() >= pending {
			m.pendingAck.Store(0)
			m.sendAck()
		}
		m.Loop.Leave()
	})
}

// InitSession initializes s as the master's session when an event loop adopts the connection.
func (m *masterStream) InitSession(s *engine.Session) {
	rp := m.replicator
	rp.Ports.Connected.Add(1)
	m.Session = s
	s.Roles.Master, s.User, s.Auth.Authenticated = m, acl.Superuser, true
	if m.initialDB >= 0 && m.initialDB < rp.Space.Databases() {
		s.DB = rp.Space.DB(m.initialDB)
	}
	if m.link.Err() != nil {
		s.Kill(engine.ErrKilled)
		return
	}
	rp.Mu.Lock()
	rp.Session = m
	rp.Mu.Unlock()
	rp.LastReceived.Store(s.Loop.Worker.Now)
	m.Acknowledge()
}

// Leave records the loss of the link when the master's session ends.
func (m *masterStream) Leave() {
	defer close(m.ended)
	rp := m.replicator
	if m.buffered != nil && m.buffered.Len() != 0 {
		rp.Log.Warningf("Master client was freed while streaming accumulated replication data to db.")
	}
	rp.buffered.CompareAndSwap(m.buffered, nil)
	rp.Mu.Lock()
	defer rp.Mu.Unlock()
	if rp.Session != m {
		return
	}
	rp.Log.Noticef("Connection with master lost.")
	if !m.offsetInvalid {
		rp.Log.Noticef("Caching the disconnected master state.")
	}
	rp.setStateLocked(replication.LinkConnect)
	rp.Session, rp.CanResume, rp.db, rp.DownSince = nil, !m.offsetInvalid, m.DB.Index, time.Now().Unix()
}

// CountInput records that data was received from the master.
func (m *masterStream) CountInput(bytes int) {
	rp := m.replicator
	rp.Counters.ReplInput.Add(int64(bytes))
	rp.LastReceived.Store(m.Loop.Worker.Now)
}

// Begin is called after each read from the socket, before the received commands are executed.
func (m *masterStream) Begin() {
	m.appended = 0
	if m.buffered != nil {
		m.checkBufferDrained()
	}
}

// checkBufferDrained releases the dual-channel stream buffer once all of its data has been consumed.
func (m *masterStream) checkBufferDrained() {
	rp := m.replicator
	if m.buffered.Len() != 0 {
		rp.Debug.SuspendIfRequested(engine.ApplyingBufferedStream)
		return
	}
	rp.Log.Noticef("MASTER <-> REPLICA sync: Successfully streamed replication buffer into the db (%d bytes in total)",
		m.bufferedSize)
	rp.buffered.CompareAndSwap(m.buffered, nil)
	m.buffered = nil
}

// Applied is called when the commands in input[:n] have been executed. It appends their bytes to this server's
// replication stream.
func (m *masterStream) Applied(input []byte, n int) {
	changes := m.replicator.Changes
	raw := input[m.appended:n]
	m.appended = n
	switch {
	case m.IsClosed():
		return
	case m.InMulti():
		m.transaction = append(m.transaction, raw...)
		return
	case len(m.transaction) != 0:
		changes.AppendStream(m.transaction)
		m.transaction = m.transaction[:0]
		if cap(m.transaction) > engine.MaxRetainedBuffer {
			m.transaction = nil
		}
	}
	changes.AppendStream(raw)
}

// Acknowledge sends REPLCONF ACK. If the AOF is not yet synced up to the current offset, another ACK is sent after the
// sync.
func (m *masterStream) Acknowledge() {
	if onDisk, offset := m.sendAck(); onDisk >= 0 && onDisk < offset {
		m.pendingAck.Store(offset)
	}
}

// sendAck sends the master the processed offset and the fsynced offset (see syncedOffset), and returns both.
func (m *masterStream) sendAck() (onDisk, offset int64) {
	if !m.sendAcks {
		return -1, 0
	}
	m.lastAck = m.Loop.Worker.Now
	onDisk, offset = m.syncedOffset(), m.replicator.Changes.Replicas.End.Load()
	words := [][]byte{[]byte("REPLCONF"), []byte("ACK"), num.AppendInt(nil, offset)}
	if onDisk >= 0 {
		words = append(words, []byte("FACK"), num.AppendInt(nil, onDisk))
	}
	m.Push(resp.AppendCommandArgs(nil, words))
	return onDisk, offset
}

// Tick enforces repl-timeout and sends an acknowledgment once a second.
func (m *masterStream) Tick(nowMs int64) {
	rp := m.replicator
	// Update the recorded input buffer size here. It is otherwise updated only by a read, which may not come soon after
	// a large command.
	m.Buffers.InputCap = m.Conn.InputCap()
	m.CountMemory()
	if m.buffered != nil && m.buffered.Len() == 0 {
		m.checkBufferDrained()
	}
	if m.SilentFor(nowMs) > int64(rp.Cfg.ReplTimeout)*1000 && !m.IsPostponed() {
		rp.Log.Warningf("MASTER timeout: no data nor PING received...")
		m.Kill(netpoll.ErrTimeout)
		return
	}
	if nowMs-m.lastAck >= 1000 {
		m.sendAck()
	}
}

// Refuse returns the error for a command from the master that must not run, or "".
func (m *masterStream) Refuse(row *cmdtable.Row) string {
	rp := m.replicator
	switch {
	case row == engine.ResetRow:
		return "ERR can only reset normal client connections"
	case row.Flags&(cmdtable.Admin|cmdtable.Write) == cmdtable.Admin && !isClusterControl(row):
		// Masters never replicate administrative commands, so such a command is not part of a legitimate stream.
		return "ERR a master can't administer its replicas"
	case m.InMulti() && row.Flags&cmdtable.NoMulti != 0:
		return "ERR Command not allowed inside a transaction"
	case rp.Cfg.Maxmemory > 0 && !m.Loop.PerformEvictions() && m.DeniedOnOOM(row):
		return command.ErrOOM
	}
	if m.Writes(row) && rp.persist.DiskErrorReply() != "" {
		if !rp.Cfg.ReplicaIgnoreDiskWriteErrors {
			panic("Replica was unable to write command to disk.")
		}
		if now := m.Loop.Worker.Now; now > rp.diskErrorLoggedAt+10_000 {
			rp.diskErrorLoggedAt = now
			rp.Log.Warningf("Replica is applying a command even though it is unable to write to disk.")
		}
	}
	return ""
}

// isClusterControl reports whether a command table entry (row) is one of the CLUSTER subcommands that a master sends to
// its replicas.
func isClusterControl(row *cmdtable.Row) bool {
	return row == setSlotRow || row == failoverRow || row == syncSlotsRow
}

var (
	setSlotRow   = cmdtable.ServerTable().LookupFullName([]byte("cluster|setslot"))
	syncSlotsRow = cmdtable.ServerTable().LookupFullName([]byte("cluster|syncslots"))
	failoverRow  = cmdtable.ServerTable().LookupFullName([]byte("cluster|failover"))
)

// Failed handles an error reply to a command from the master, which means that the data has diverged.
func (m *masterStream) Failed(c *command.Ctx, row *cmdtable.Row) {
	rp := m.replicator
	fatal := rp.Cfg.ReplicaReadOnly && rp.Cfg.PropagationErrorBehavior != config.PropagationIgnore
	rp.UnexpectedError("replica", "master", c, row, fatal)
}

// ProtocolError records a protocol error in the replication stream.
func (m *masterStream) ProtocolError() { m.offsetInvalid = true }

// LinkContext returns a context that is canceled when the server stops replicating from this master.
func (m *masterStream) LinkContext() context.Context { return m.link }
