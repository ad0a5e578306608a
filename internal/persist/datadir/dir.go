package datadir

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"vermilion/internal/base/formats"
	"vermilion/internal/base/fsys"
	"vermilion/internal/base/logfile"
	"vermilion/internal/base/simtime"
	"vermilion/internal/persist/aof"
	"vermilion/internal/persist/journal"
)

// A Dir owns the files that belong to one RDB file. It keeps their record only while it is claimed. It is safe for
// concurrent use.
type Dir struct {
	journal.Files
	aof aof.Options

	claimed             atomic.Bool // lock is not nil
	writesJournal       atomic.Bool // claimed and ownsJournal, as of the last Claim
	keptCount, keptSize atomic.Int64

	mu             simtime.Mutex // held while the files are changed; guards the fields below
	lock           fsys.File
	lockHasFailed  bool
	record, stored record // what the file should hold, and what it holds
	found          listing
	own            content  // of the RDB file that the dataset includes, and that a save may therefore replace
	ownsJournal    bool     // the parts of the journal belong to the dataset; until then, the record stays as it is
	inGroup        bool     // see JoinGroup
	aofPaths       []string // of the AOF in the record
	hasCounted     bool     // the kept files
}

// endOfJournal is beyond the number of any part.
const endOfJournal = math.MaxInt64

// At returns a Dir that is not claimed, for the RDB file with the given name in location.Dir.
func At(location aof.Options, rdbName string) *Dir {
	return &Dir{Files: journal.Files{FS: location.FS, RDB: filepath.Join(location.Dir, rdbName)}, aof: location}
}

func (d *Dir) path() string { return d.RDB + ".state" }

func (d *Dir) warnf(format string, args ...any)   { d.aof.Logf(logfile.Warning, format, args...) }
func (d *Dir) noticef(format string, args ...any) { d.aof.Logf(logfile.Notice, format, args...) }

// IsClaimed reports whether this server keeps the record. It does not wait for the disk.
func (d *Dir) IsClaimed() bool { return d.claimed.Load() }

// Claim makes sure that this server is the one that writes the record, and keeps a journal that is not its own. It
// returns fsys.ErrLocked if another server keeps the record.
func (d *Dir) Claim() error {
	if d.writesJournal.Load() {
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.claim()
}

func (d *Dir) claim() error {
	if !d.IsClaimed() {
		if err := d.takeLock(os.O_WRONLY | os.O_CREATE); err != nil {
			return err
		}
		d.stored = record{}
	}
	if !d.ownsJournal {
		_ = d.Settle(0, endOfJournal) // otherwise the rings are kept too
		paths, err := d.List(0, endOfJournal)
		if err = errors.Join(err, d.keepFiles(notContinued, d.FS.Rename, paths...)); err != nil {
			return err
		}
		d.record.setRDB(entry{identify(d.FS, d.RDB).identity, Snapshot{Order: d.record.RDB.Order}})
		d.ownsJournal = true
	}
	d.writesJournal.Store(true)
	return nil
}

func (d *Dir) takeLock(flag int) error {
	f, err := d.FS.OpenFile(d.path(), flag, fsys.DataFileMode)
	if err != nil {
		return err
	}
	err = d.lockFile(f)
	// The server that keeps the record may just have replaced the file, and released its lock.
	locked, lockedErr := f.Stat()
	current, currentErr := d.FS.Stat(d.path())
	if err != nil || (lockedErr == nil && currentErr == nil && !fsys.SameFile(locked, current)) {
		_ = f.Close() // nothing was written
		return fsys.ErrLocked
	}
	d.lock = f
	d.claimed.Store(true)
	return nil
}

// lockFile returns fsys.ErrLocked or nil, because a file system without locks must not cost the journal.
func (d *Dir) lockFile(f fsys.File) error {
	err := f.Lock()
	if err == nil || errors.Is(err, fsys.ErrLocked) {
		return err
	}
	if !d.lockHasFailed {
		d.lockHasFailed = true
		d.warnf("Can't lock %s: %s. Make sure that no other server uses the same dir and dbfilename.",
			d.path(), logfile.Strerror(err))
	}
	return nil
}

// Adopt describes the current RDB file, which the server has just loaded or received.
func (d *Dir) Adopt(s Snapshot) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	rdb := identify(d.FS, d.RDB).identity
	d.own, d.record.LastPart = rdb.content, 0
	d.record.setRDB(d.record.describe(rdb, s))
	return d.write()
}

// Disown says that the dataset no longer comes from the RDB file and its journal, so that a save keeps them.
func (d *Dir) Disown() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.own, d.ownsJournal = content{}, false
	d.writesJournal.Store(false)
}

// CheckRDB returns an error if there is an RDB file that the server has neither written nor considered. An operator may
// be about to start from it, so no snapshot of the journal may supersede it.
func (d *Dir) CheckRDB() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	rdb := identify(d.FS, d.RDB)
	if !rdb.exists() || rdb.matches(d.own) || (d.ownsJournal && rdb.matches(d.record.RDB.File.content)) {
		return nil
	}
	return fmt.Errorf("a snapshot would supersede %s, which this server has not written", d.RDB)
}

// Install calls rename, which must make the file temp the RDB file, and returns its error. It first keeps an RDB file
// whose data the dataset may lack. recordErr is set if the record could not be written, so that no journal can continue
// the file.
func (d *Dir) Install(temp string, s Snapshot, rename func() error) (recordErr, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.IsClaimed() || d.inGroup {
		recordErr = d.claim()
	}
	r, next := &d.record, identify(d.FS, temp).identity
	if old := identify(d.FS, d.RDB); old.Size != 0 && !old.matches(d.own) {
		if err := d.keepFiles("may have data that this server lacks", d.link, d.RDB); err != nil {
			return recordErr, fmt.Errorf("keeping the file %s, which this server has not loaded: %w", d.RDB, err)
		}
	}
	r.NextRDB = r.describe(next, s)
	recordErr = errors.Join(recordErr, d.writeOrRemove())
	if err = rename(); err != nil {
		return recordErr, err
	}
	if d.IsClaimed() {
		// The base may have the number of the part that continues the new file, so removing older parts misses it.
		_ = d.FS.Remove(d.BasePath(r.Base.Journal.Part)) // usually there is none
	} else {
		// Another server with this dbfilename would take the new file for a restore.
		_ = d.FS.Remove(d.path()) // usually there is none
	}
	d.own = next.content
	r.setRDB(r.NextRDB) // Watch stores that, because the stored record is true as well
	return recordErr, nil
}

// RemoveRDB removes the RDB file if it is the server's own, and reports whether it has done so.
func (d *Dir) RemoveRDB() (bool, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if rdb := identify(d.FS, d.RDB); !rdb.exists() || !rdb.matches(d.own) {
		return false, nil
	}
	d.record.setRDB(entry{})
	return true, d.FS.Remove(d.RDB)
}

// RecordBase describes the journal's own snapshot, which must be in place at the BasePath of s.Journal.
func (d *Dir) RecordBase(s Snapshot) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	r := &d.record
	r.NextRDB, r.Base = r.RDB, r.describe(r.RDB.File, s)
	return d.write()
}

// RemoveParts removes the parts of the journal whose numbers are at least from, and less than to.
func (d *Dir) RemoveParts(from, to int64) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.IsClaimed() || !d.ownsJournal {
		return nil
	}
	return d.Remove(from, to)
}

// An End says why a server gives up its claim.
type End struct {
	DiscardsJournal bool
	// IsShutdown is set if the files hold what the operator wants to keep, so that the next start is a clean one.
	IsShutdown bool
	HasMoved   bool // the server goes on with another RDB file
}

// Close ends the claim.
func (d *Dir) Close(end End) (err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.IsClaimed() {
		return nil
	}
	if d.ownsJournal { // otherwise the server has not taken the files over
		err = d.recordEnd(end)
	}
	d.claimed.Store(false)
	d.writesJournal.Store(false)
	d.record, d.ownsJournal = record{}, false
	return errors.Join(err, d.lock.Close())
}

func (d *Dir) recordEnd(end End) (err error) {
	r := &d.record
	if end.DiscardsJournal {
		err = d.Remove(0, endOfJournal)
		r.RDB.Journal, r.NextRDB.Journal, r.Base = journal.Position{}, journal.Position{}, entry{}
	}
	if end.HasMoved {
		r.Replicas = 0
	}
	d.noteRDB()
	r.Stopped = end.IsShutdown
	if r.isEmpty() && (!d.inGroup || !r.RDB.File.exists()) {
		return errors.Join(err, d.remove())
	}
	return errors.Join(err, d.write())
}

// writeOrRemove is write before a change that the old record would misjudge.
func (d *Dir) writeOrRemove() error {
	err := d.write()
	if err != nil {
		_ = d.remove() // a directory that allows no removal allows no other change either
	}
	return err
}

// write stores the record if it has changed. It does so in a new file, whose birth time differs from that in any backup
// of the directory, even if the backup is later copied over it. The caller must hold mu.
func (d *Dir) write() error {
	r := &d.record
	if !d.IsClaimed() || !d.ownsJournal {
		return nil
	}
	r.IsForeign, r.SeenPart = r.RDB.File.exists() && !r.RDB.File.matches(d.own), 0
	if r.Replicas > 0 && fsys.IsRegular(d.FS, d.Path(r.firstPart())) {
		r.SeenPart = r.firstPart() // the sync below makes its name durable
	}
	if *r == d.stored && r.Version != 0 {
		return nil
	}
	d.stored = record{}
	temp := d.path() + ".new"
	_ = d.FS.Remove(temp) // only a crash leaves it
	f, err := d.FS.OpenFile(temp, os.O_WRONLY|os.O_CREATE|os.O_EXCL, fsys.DataFileMode)
	if err != nil {
		return err
	}
	if err = errors.Join(d.lockFile(f), r.store(f, stat(d.FS, temp))); err == nil {
		err = d.FS.Rename(temp, d.path())
	}
	if err != nil {
		return errors.Join(err, f.Close(), d.FS.Remove(temp))
	}
	_ = d.lock.Close() // its file is gone
	d.lock = f
	if err = d.FS.SyncDir(d.aof.Dir); err == nil {
		d.stored = *r
	}
	return err
}

// store writes the record to a new file, which keeps the times that it has now.
func (r *record) store(f fsys.File, times file) error {
	created := time.Unix(0, times.ModTime)
	r.Version, r.Born, r.ModTime = int64(formats.State.Version), times.Born, times.ModTime
	if f.SetModTime(created) != nil { // as on some network shares
		r.ModTime = time.Now().Add(time.Minute).UnixNano()
	}
	if _, err := f.Write(r.encode()); err != nil {
		return err
	}
	_ = f.SetModTime(created) // see above
	return f.Sync()
}

func (d *Dir) remove() error {
	d.stored = record{}
	if err := d.FS.Remove(d.path()); !errors.Is(err, os.ErrNotExist) {
		return errors.Join(err, d.FS.SyncDir(d.aof.Dir))
	}
	return nil
}
