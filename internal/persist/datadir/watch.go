package datadir

import (
	"path/filepath"

	"vermilion/internal/base/fsys"
)

// A Status is what the record holds about a running server.
type Status struct {
	LastPart int64  // the last part of the journal that has begun
	Replicas int    // how many the server has; negative if it is no master that waits for them after a crash
	ServedID string // its replication ID
	// UnsyncedAOF returns at least the number of bytes of the AOF that a power failure could still take. It is nil if
	// there is no AOF.
	UnsyncedAOF func() int64
}

// Store writes the record after Begin, and before the given part of the journal begins.
func (d *Dir) Store(lastPart int64) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.IsClaimed() && d.record.Version != 0 { // it comes from upgrade
		if err := d.claim(); err != nil {
			return err
		}
	}
	d.record.LastPart = lastPart
	err := d.write()
	if err == nil && d.ownsJournal {
		d.removeConverted()
	}
	return err
}

// Watch brings the record up to date, also if it has been removed or could not be written. It must be called once a
// second.
func (d *Dir) Watch(s Status) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	r := &d.record
	if s.Replicas > 0 {
		if err := d.claim(); err != nil {
			return err
		}
	}
	if s.ServedID != "" {
		var id [len(r.ServedID)]byte
		copy(id[:], s.ServedID)
		if id != r.ServedID || s.Replicas < 0 {
			r.Replicas, r.ServedID = 0, [len(id)]byte{}
		}
		if r.Replicas = max(r.Replicas, int64(s.Replicas)); r.Replicas > 0 {
			r.ServedID = id
		}
	}
	if d.IsClaimed() && !fsys.IsRegular(d.FS, d.path()) {
		d.stored = record{}
	}
	r.LastPart = max(r.LastPart, s.LastPart)
	if r.Replicas > 0 && r.AOF.Size == growing && r.AOF.First.exists() && s.UnsyncedAOF != nil {
		r.SyncedAOF = max(r.SyncedAOF, listAOF(d.FS, d.aofPaths).size-s.UnsyncedAOF())
	}
	if d.noteRDB() {
		return d.writeOrRemove()
	}
	return d.write()
}

// noteRDB records what another program has done to the RDB file, and reports whether there was anything. While the AOF
// gets all writes, a new file is a download or another server's save, and no restore. The caller must hold mu.
func (d *Dir) noteRDB() bool {
	r := &d.record
	old := r.RDB.File
	if !d.ownsJournal || d.hasRecordedRDB() || r.AOF.Size != growing {
		return r.RDB.File != old
	}
	rdb := identify(d.FS, d.RDB)
	if rdb.exists() && !rdb.matches(d.own) && (old.matches(d.own) || !old.exists()) {
		d.warnf("Another program has written %s. That is no restore, because the append-only file is in use. To "+
			"restore a snapshot, stop the server first.", filepath.Base(d.RDB))
	}
	r.setRDB(entry{rdb.identity, Snapshot{Order: AOFIsLater}})
	return true
}

// hasRecordedRDB reports whether the RDB file is the recorded one, and records its time if it has been touched. It
// reads only a touched file, because reading hides from the next start whether a file was overwritten. The caller must
// hold mu.
func (d *Dir) hasRecordedRDB() bool {
	r, rdb := &d.record, stat(d.FS, d.RDB)
	switch recorded := r.RDB.File; {
	case rdb.Size != recorded.Size || rdb.Born != recorded.Born:
		return false
	case rdb.ModTime == recorded.ModTime:
		return true
	case rdb.isOverwritten() || !identify(d.FS, d.RDB).matches(recorded.content):
		return false
	}
	if r.NextRDB == r.RDB {
		r.NextRDB.File.ModTime = rdb.ModTime
	}
	r.RDB.File.ModTime = rdb.ModTime
	return true
}

// HasJournal reports whether the files that a restart needs to replay the journal are still in place. It does not if
// another program has removed or replaced one of them.
func (d *Dir) HasJournal() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	part := d.record.firstPart()
	if d.record.Base.Journal.Part != 0 && !fsys.IsRegular(d.FS, d.BasePath(part)) {
		return false
	}
	return fsys.IsRegular(d.FS, d.Path(part)) && d.hasRecordedRDB()
}

// RenewJournal is called if the server takes writes although HasJournal is false. A new RDB file is then no restore,
// and a snapshot of the journal may supersede it.
func (d *Dir) RenewJournal() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.record.setRDB(entry{identify(d.FS, d.RDB).identity, Snapshot{Order: d.record.RDB.Order}})
}

// CountKept counts the kept files when it is first called, and then while there are any, to notice their removal.
func (d *Dir) CountKept() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.hasCounted || d.keptCount.Load() != 0 {
		d.hasCounted = true
		d.listKept()
	}
}
