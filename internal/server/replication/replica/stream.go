package replica

import (
	"context"
	"sync/atomic"
	"time"

	"vermilion/internal/base/num"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/net/netpoll"
	"vermilion/internal/net/resp"
	"vermilion/internal/protocol/replication"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/engine/changelog"
)

// masterStream is the engine.Link of the session that applies the master's replication stream.
type masterStream struct {
	replicator      *Replicator
	*engine.Session                 // nil until an event loop has adopted the connection
	link            context.Context // canceled when the server stops replicating from this master
	sendAcks        bool            // the master expects REPLCONF ACK
	ended           chan struct{}   // closed when the session has ended

	diverged bool // a command has failed; see divergence.go
	lacksDB  bool // the stream has selected a database that this server does not have
	lackedDB bool // lacksDB as it was before the current command or transaction

	// buffered holds the stream data received during a dual-channel synchronization, which is applied first. It is nil
	// if no such data is left.
	buffered     *netpoll.ReadAhead
	bufferedSize int64 // initial size of that buffer, in bytes

	lastAck int64 // Unix ms at which the last REPLCONF ACK was sent

	// These fields track the fsynced replication offset for WAITAOF on the master. checkpoint is an AOF offset and a
	// replication offset that were sampled together. Once the AOF is synced up to checkpoint.File, syncedUpTo advances
	// to checkpoint.Stream.
	checkpoint changelog.Offsets
	syncedUpTo int64
	pendingAck atomic.Int64 // send another acknowledgment once this offset is synced; 0 if none is pending
}

// syncedOffset returns the replication offset up to which the AOF is synced, or -1 if the AOF is off.
func (m *masterStream) syncedOffset() int64 {
	p := m.replicator.persist
	if !p.AOF.Enabled() {
		m.checkpoint, m.syncedUpTo = changelog.Offsets{}, 0
		return -1
	}
	m.Loop.Worker.Commit()
	for range 2 {
		if !p.Synced(m.checkpoint.File) {
			break
		}
		m.syncedUpTo = max(m.syncedUpTo, m.checkpoint.Stream)
		// Read the replication offset first, so that the AOF offset covers everything before it.
		m.checkpoint.Stream = m.replicator.changes.Replicas.End.Load()
		m.checkpoint.File = m.replicator.changes.File.End.Load()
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
	m.Session = s
	s.BecomeApplier(m.link, engine.FromMaster, m)
	if m.link.Err() != nil {
		s.Kill(engine.ErrKilled)
		return
	}
	rp.Mu.Lock()
	rp.Session = m
	rp.setStateLocked(replication.LinkConnected) // any earlier, CLIENT KILL would miss a link that INFO calls up
	rp.Mu.Unlock()
	rp.changes.SetResumable(!m.diverged)
	at, _ := rp.changes.Position()
	m.lacksDB = m.lacksDB || at.DB >= rp.engine.Space.Databases()
	m.recordLackOfDB()
	rp.LastReceived.Store(s.Loop.Worker.Now)
	m.Acknowledge()
}

// Leave records the loss of the link when the master's session ends.
func (m *masterStream) Leave() {
	defer close(m.ended)
	rp := m.replicator
	if m.buffered != nil && m.buffered.Len() != 0 {
		rp.log.Warningf("Master client was freed while streaming accumulated replication data to db.")
	}
	rp.buffered.CompareAndSwap(m.buffered, nil)
	rp.Mu.Lock()
	defer rp.Mu.Unlock()
	if rp.Session != m {
		return
	}
	rp.log.Noticef("Connection with master lost.")
	if rp.changes.Resumable() {
		rp.log.Noticef("Caching the disconnected master state.")
	}
	rp.setStateLocked(replication.LinkConnect)
	rp.Session, rp.DownSince = nil, time.Now().Unix()
}

// Received implements engine.Link.
func (m *masterStream) Received() {
	m.replicator.LastReceived.Store(m.Loop.Worker.Now)
	if m.buffered != nil {
		m.checkBufferDrained()
	}
}

// checkBufferDrained releases the dual-channel stream buffer once all of its data has been consumed.
func (m *masterStream) checkBufferDrained() {
	rp := m.replicator
	if m.buffered.Len() != 0 {
		rp.engine.Debug.SuspendIfRequested(engine.ApplyingBufferedStream)
		return
	}
	rp.log.Noticef("MASTER <-> REPLICA sync: Successfully streamed replication buffer into the db (%d bytes in total)",
		m.bufferedSize)
	rp.buffered.CompareAndSwap(m.buffered, nil)
	m.buffered = nil
}

// Applied implements engine.Link.
func (m *masterStream) Applied() {
	m.recordLackOfDB()
	m.replicator.changes.AnnotateOffset(m.Loop.Worker, !m.ScriptSuspended)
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
	if !m.sendAcks || m.diverged {
		return -1, 0
	}
	m.lastAck = m.Loop.Worker.Now
	onDisk, offset = m.syncedOffset(), m.replicator.changes.Replicas.End.Load()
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
	if m.SilentFor(nowMs) > int64(rp.cfg.ReplTimeout)*1000 && !m.IsPostponed() {
		rp.log.Warningf("MASTER timeout: no data nor PING received...")
		m.Kill(netpoll.ErrTimeout)
		return
	}
	if nowMs-m.lastAck >= 1000 {
		m.sendAck()
	}
}

// Refuse implements engine.Link.
func (m *masterStream) Refuse(row *cmdtable.Row) string {
	rp := m.replicator
	if limit := rp.engine.Limit(); limit.IsSet() && !limit.IsImplicit() &&
		!m.Loop.PerformEvictions() && m.DeniedOnOOM(row) {
		return command.ErrOOM
	}
	if m.Writes(row) && rp.persist.CannotWrite() {
		if !rp.cfg.ReplicaIgnoreDiskWriteErrors {
			panic("Replica was unable to write command to disk.")
		}
		if now := m.Loop.Worker.Now; now > rp.diskErrorLoggedAt+10_000 {
			rp.diskErrorLoggedAt = now
			rp.log.Warningf("Replica is applying a command even though it is unable to write to disk.")
		}
	}
	return ""
}

// ProtocolError implements engine.Link. The replication offset is no longer reliable.
func (m *masterStream) ProtocolError() {
	rp := m.replicator
	rp.changes.SetResumable(false)
	rp.Mu.Lock()
	defer rp.Mu.Unlock()
	rp.standing.keepsUp = false
}
