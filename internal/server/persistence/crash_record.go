package persistence

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/formats"
	"vermilion/internal/base/fsys"
	"vermilion/internal/base/simtime"
	"vermilion/internal/config"
	"vermilion/internal/protocol/replication"
)

// A crashRecord tells a master at startup whether it has crashed while it had replicas. The data files cannot: they may
// be older than the first replica, and a file that lacks the latest writes may as well be a backup that an operator
// wants back. So the record also names the files that the server itself has left.
//
// It is a small file next to the RDB file, which exists while the server is a master with replicas.
type crashRecord struct {
	Version int // of formats.CrashRecord

	Replicas int    // the largest number of replicas that it had at once under ServedID
	ServedID string // its replication ID
	Stopped  bool   // it has been shut down

	// RDB is the RDB file. While a save replaces that, NextRDB is its successor.
	RDB, NextRDB fileIdentity
	// If HasAOF is set, the AOF has reached ServedID, and the replication offset AOFOffset at least.
	HasAOF    bool
	AOFOffset int64

	// Born is the birth time of the record's own file. A backup of the whole directory includes the record, and only
	// this tells it from the original.
	Born int64
}

// crashRecordSize is the size of the file. It is one sector, which is overwritten atomically, and also on a full disk.
const crashRecordSize = 512

// crashRecordFile is the state of the file that holds the crashRecord.
type crashRecordFile struct {
	path   string
	found  crashRecord // what the previous process has left; does not change after startup
	isCopy bool        // found comes from a copy of the file

	mu       simtime.Mutex // held while the file is written; guards the fields below
	record   crashRecord   // what the file should hold
	failedAt time.Time     // when the last write has failed, or zero
	dirtyAt  time.Time     // when the file was first written since its last sync, or zero
	closed   bool
	// unsynced is the replication offset that the AOF will have once it is synced up to the position unsyncedEnd.
	unsynced, unsyncedEnd int64
}

// ReadCrashRecord reads what the previous process has recorded. It must be called before the server starts.
func (p *Persistence) ReadCrashRecord() {
	c := &p.crash
	c.path = filepath.Join(p.cfg.Dir(), p.cfg.Dbfilename+".replicas")
	f, err := p.engine.FS.OpenFile(c.path, os.O_RDONLY, 0)
	if err == nil {
		defer f.Close() //nolint:errcheck // the file is only read
		c.found, err = p.decodeCrashRecord(f)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		c.found = crashRecord{}
		p.log.Warningf("Ignoring %s, so a crash of this master goes unnoticed: %v", c.path, err)
	}
	c.isCopy = c.found.Born != p.engine.FS.BirthTime(c.path)
	c.record = c.found
}

// evaluateCrashRecord is called once the files have been loaded, before anything is saved. loadedAOF says which kind
// of file that was, and preloaded that it was preload-file. The gate must be held exclusively.
func (p *Persistence) evaluateCrashRecord(loadedAOF, preloaded bool) {
	found, loaded := p.crash.found, p.restart.Loaded
	p.restart.Empty = !p.engine.HasData() && !loaded.Known() && !preloaded
	p.restart.Replicas, p.restart.ServedID = found.Replicas, found.ServedID
	isOwn := p.knownFile == found.RDB || p.knownFile == found.NextRDB
	if loadedAOF {
		isOwn = found.HasAOF && loaded.Has(found.ServedID) && loaded.LastWrite >= found.AOFOffset
	}
	isOwn = isOwn && !preloaded && !p.crash.isCopy
	if found.Replicas > 0 && !isOwn && !p.restart.Empty {
		p.MayBeRestored = true
		p.log.Noticef("The loaded files are not those that this server has left, so they count as a restore.")
	}
	p.crashed = found.Replicas > 0 && isOwn && !found.Stopped
	p.changeCrashRecord(func(r *crashRecord) {
		if !p.crashed && !p.restart.Empty {
			*r = crashRecord{}
		}
		r.RDB, r.NextRDB = p.knownFile, p.knownFile
	})
}

// Restart returns what the server has found at startup. mayLackWrites is true if it has crashed while it was a master
// with replicas, or has started empty.
func (p *Persistence) Restart() (r replication.Restart, mayLackWrites bool) {
	return p.restart, p.crashed || p.restart.Empty
}

// RecordReplicas brings the record up to date in the background. The caller must hold the gate.
func (p *Persistence) RecordReplicas(count int) {
	c := &p.crash
	if !c.mu.TryLock() {
		return
	}
	next := c.record
	id := p.changes.Stream.State().ID
	if next.ServedID == id {
		count = max(count, next.Replicas)
	}
	if p.engine.IsReplica() || p.engine.InGroup() || p.cfg.ReplRollbackProtection == config.RollbackProtectionNo {
		count = 0
	}
	if count == 0 && next.Replicas == 0 {
		c.mu.Unlock()
		return
	}
	next.Replicas, next.ServedID = count, id
	next.Stopped = false
	p.noteAOFProgress(&next)
	mustRetry := !c.failedAt.IsZero() && time.Since(c.failedAt) > time.Second
	if next == c.record && !mustRetry && !c.syncIsDue() {
		c.mu.Unlock()
		return
	}
	go func() {
		defer crash.Guard()
		defer c.mu.Unlock()
		p.writeCrashRecord(next)
	}()
}

// noteAOFProgress sets the fields about the AOF. The caller must hold the gate and crash.mu.
func (p *Persistence) noteAOFProgress(r *crashRecord) {
	c := &p.crash
	r.HasAOF = p.AOF.Enabled() && r.Replicas > 0
	if !r.HasAOF {
		r.AOFOffset = 0
		c.unsynced, c.unsyncedEnd = 0, 0
		return
	}
	// An AOF that is never synced would match any backup. This way, a power failure looks like a restore instead.
	if p.Synced(c.unsyncedEnd) || p.cfg.Appendfsync == config.FsyncNo {
		r.AOFOffset = c.unsynced
		c.unsynced, c.unsyncedEnd = p.changes.LastWriteInFile()
	}
}

// RecordShutdown records that the files hold what the operator wants to keep, so that the next start is not taken for
// one after a crash.
func (p *Persistence) RecordShutdown() {
	p.changeCrashRecord(func(r *crashRecord) {
		// A new file gets a new birth time, which a backup that is copied over it does not match.
		_ = p.engine.FS.Remove(p.crash.path) // there may be none
		r.Stopped = true
	})
	p.CloseCrashRecord()
}

// CloseCrashRecord waits for a write of the record, and prevents further ones.
func (p *Persistence) CloseCrashRecord() {
	p.crash.mu.Lock()
	defer p.crash.mu.Unlock()
	p.crash.closed = true
}

// changeCrashRecord changes the record, and waits until it is written.
func (p *Persistence) changeCrashRecord(change func(*crashRecord)) {
	p.crash.mu.Lock()
	defer p.crash.mu.Unlock()
	next := p.crash.record
	change(&next)
	if next != p.crash.record {
		p.writeCrashRecord(next)
	}
}

// writeCrashRecord replaces the record. A failure is only logged: at worst, a crash then ends as it does in Redis. The
// caller must hold crash.mu.
func (p *Persistence) writeCrashRecord(next crashRecord) {
	c := &p.crash
	old := c.record
	c.record = next
	if c.closed || (next.Replicas == 0 && old.Replicas == 0) {
		return
	}
	old.AOFOffset = next.AOFOffset
	sync := next != old || !c.failedAt.IsZero() || c.syncIsDue()
	if sync {
		c.dirtyAt = time.Time{}
	} else if c.dirtyAt.IsZero() {
		c.dirtyAt = time.Now()
	}
	err := next.write(p.engine.FS, c.path, sync)
	if err == nil {
		c.failedAt = time.Time{}
		return
	}
	if c.failedAt.IsZero() {
		p.log.Noticef("Can't record the replicas to wait for after a crash: %v", err)
	}
	c.failedAt = time.Now()
}

// syncIsDue reports whether a new AOFOffset has waited long enough for a sync. It grows all the time, and an older
// value is true as well, but matches more backups. The caller must hold mu.
func (c *crashRecordFile) syncIsDue() bool {
	return !c.dirtyAt.IsZero() && time.Since(c.dirtyAt) > time.Second
}

func (r crashRecord) write(files fsys.FS, path string, sync bool) error {
	if r.Replicas == 0 {
		return errors.Join(files.Remove(path), files.SyncDir(filepath.Dir(path)))
	}
	f, err := files.OpenFile(path, os.O_WRONLY|os.O_CREATE, fsys.DataFileMode)
	if err != nil {
		return err
	}
	r.Version, r.Born = formats.CrashRecord.Version, files.BirthTime(path)
	text, _ := json.Marshal(r) // cannot fail
	_, err = f.Write(append(text, bytes.Repeat([]byte{' '}, crashRecordSize-len(text))...))
	if err == nil && sync {
		err = errors.Join(f.Sync(), files.SyncDir(filepath.Dir(path)))
	}
	return errors.Join(err, f.Close())
}
