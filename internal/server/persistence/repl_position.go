package persistence

import (
	"os"
	"sync"

	"vermilion/internal/persist/rdb"
	"vermilion/internal/protocol/replication"
	"vermilion/internal/server/engine/changelog"
)

// auxLineage names the auxiliary field of an RDB file that holds the dataset's replication.Lineage.
const auxLineage = "repl-lineage"

// auxRedis812History names the field that passes the ID of Engine.SetRedis812History to restarts and replicas.
const auxRedis812History = "repl-redis-8.12-id"

// savedStream is the replication state found in the files that a server loads. With it, a master's former replicas can
// resynchronize partially after a restart, provided that their offsets are not ahead of the file.
type savedStream struct {
	replication.Position
	lineage replication.Lineage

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

// Lineage returns the lineage of the loaded data. The files of Redis and Valkey have only a position.
func (m *savedStream) Lineage() replication.Lineage {
	if m.lineage.Known() {
		return m.lineage
	}
	return replication.LineageAt(m.ID, m.Offset)
}

// continueFromRDB continues the replication stream where an RDB file has left it. A replica keeps the saved replication
// ID. A master gets a new one, and the saved ID becomes the secondary one, so that former replicas can resynchronize
// partially. It also sends them a DEL for each expired key that was not loaded. The gate must be held exclusively.
func (p *Persistence) continueFromRDB(m *savedStream) {
	history := replication.NewHistory()
	switch {
	case len(m.ID) != replication.IDLen || m.Offset < 0 || m.DB < 0:
		p.restartStream(history, m.lineage.Current().End, -1, m.lineage)
		p.changes.BeginTimeline()
	case p.engine.IsReplica():
		history.ID = m.ID
		p.restartStream(history, m.Offset, m.DB, m.Lineage())
		p.OnResumable()
	default:
		history.PrevID, history.PrevEnd = m.ID, m.Offset
		p.restartStream(history, m.Offset, -1, m.Lineage())
		p.recordWrites()
		for _, k := range m.expired {
			p.changes.Replicate(k.db, []byte("DEL"), []byte(k.name))
		}
		m.expired = nil
	}
}

// continueFromJournal continues after replayed writes. Only a replica records their exact position, which counts only
// if the base could be resumed from. The gate must be held exclusively.
func (p *Persistence) continueFromJournal(base *savedStream, read *changelog.LineageReader) {
	if at, ok := read.Position(); ok && base.ID != "" && p.engine.IsReplica() {
		p.continueFromRDB(&savedStream{Position: at, lineage: read.Lineage()})
	} else {
		p.continueFromAOF(read.Lineage(), 0)
	}
}

// continueFromAOF starts a new replication stream after the writes of an append-only file, whose position is too
// inexact to resume from. end is the offset in its manifest, or negative. The gate must be held exclusively.
func (p *Persistence) continueFromAOF(lineage replication.Lineage, end int64) {
	if !lineage.Known() {
		p.restartStream(replication.NewHistory(), max(end, 0), -1, lineage)
		return
	}
	p.restartStream(replication.NewHistory(), lineage.Current().End, -1, lineage)
	p.recordWrites()
}

func (p *Persistence) restartStream(history replication.History, offset int64, db int, lineage replication.Lineage) {
	p.changes.Restart(history, offset, db)
	p.changes.SetLineage(lineage)
	p.restart.Loaded = lineage
}

// recordWrites makes the writes of a master enter the replication stream.
func (p *Persistence) recordWrites() {
	p.changes.Stream.CreateBacklog()
	p.changes.UpdateReplicaSink()
}

// hasLoadedAllOf reports whether the loaded dataset is known to have all writes of an RDB file.
func (p *Persistence) hasLoadedAllOf(path string) bool {
	f, err := p.engine.FS.OpenFile(path, os.O_RDONLY, 0)
	if err != nil {
		return false
	}
	defer f.Close() //nolint:errcheck // the file is only read
	r := rdb.NewReader(f, rdb.ReadOptions{})
	for record, err := r.Next(); err == nil && record.Kind == rdb.RecordAux; record, err = r.Next() {
		if string(record.Name) == auxLineage {
			relation := replication.ParseLineage(string(record.Aux)).Compare(p.restart.Loaded)
			return relation == replication.Same || relation == replication.Behind
		}
	}
	return false
}
