package persistence

import (
	"sync"

	"vermilion/internal/keyspace"
	"vermilion/internal/replication"
)

// savedStream is the replication state found in the RDB file that a master loads at startup. With it, former replicas
// can resynchronize partially after the restart, provided that their offsets are not ahead of the file.
type savedStream struct {
	replication.Position

	mu      sync.Mutex
	expired []expiredKey // expired keys that were not loaded but still exist on replicas
}

type expiredKey struct {
	db   int
	name string
}

// expire records that a key was not loaded because it had expired. It is safe for concurrent use.
func (m *savedStream) expire(db int, name []byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.ID != "" {
		m.expired = append(m.expired, expiredKey{db, string(name)})
	}
}

// continueStream resumes the replication stream at the saved offset. The stream gets a new replication ID, and the
// saved ID becomes the secondary one, so that former replicas can resynchronize partially. continueStream also sends
// them a DEL for each expired key that was not loaded.
func (p *Persistence) continueStream(w *keyspace.Worker, m *savedStream) {
	if len(m.ID) != replication.IDLen || m.Offset < 0 {
		return
	}
	w.CloseGate()
	defer w.OpenAndLeave()
	p.changes.Restart(replication.History{ID: replication.NewID(), PrevID: m.ID, PrevEnd: m.Offset}, m.Offset, -1)
	p.changes.Stream.CreateBacklog()
	p.changes.UpdateReplicaSink()
	for _, k := range m.expired {
		p.changes.Replicate(k.db, []byte("DEL"), []byte(k.name))
	}
	m.expired = nil
}
