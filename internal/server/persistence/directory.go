package persistence

import (
	"errors"
	"path/filepath"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/fsys"
	"vermilion/internal/keyspace"
	"vermilion/internal/persist/aof"
	"vermilion/internal/persist/datadir"
	"vermilion/internal/persist/journal"
	"vermilion/internal/server/engine"
)

// This file keeps the record of package datadir true while the server writes its files. startup.go reads it.

// rdbPath returns the configured path of the RDB file. The caller must hold the gate.
func (p *Persistence) rdbPath() string { return filepath.Join(p.cfg.Dir(), p.cfg.Dbfilename) }

// fileSize returns the size of a file, or 0 if there is none.
func (p *Persistence) fileSize(path string) int64 {
	info, err := p.engine.FS.Stat(path)
	if err != nil {
		return 0
	}
	return info.Size()
}

// configuredDir returns the Dir of the configured RDB file. The gate must be held exclusively.
func (p *Persistence) configuredDir() *datadir.Dir {
	path := p.rdbPath()
	if p.dirs[path] == nil {
		p.dirs[path] = datadir.At(p.aofLocation(), p.cfg.Dbfilename)
	}
	return p.dirs[path]
}

// followRDBPath makes p.dir that of the configured RDB file. The journal in the former place stops, and stays until a
// snapshot has succeeded in the new one. The gate must be held exclusively.
func (p *Persistence) followRDBPath() {
	p.journal.hasMoved = false
	if dir := p.configuredDir(); dir != p.dir {
		p.stopJournal(lastPart)
		p.dir = dir
	}
}

// A savePoint is the instant of a snapshot that is to become the RDB file, or the base of the journal.
type savePoint struct {
	dir        *datadir.Dir
	formerDirs []*datadir.Dir
	snapshot   datadir.Snapshot
	firstPart  int64           // the snapshot supersedes the earlier parts of the journal
	writer     *journal.Writer // the journal that continues the snapshot, or nil
	start      journalMark     // its instant in writer

	// Set by installRDB or installBase.
	size      int64 // 0 until the file is installed
	recordErr error // see datadir.Dir.Install
}

// markSave returns the current instant. w must hold the gate exclusively.
func (p *Persistence) markSave(w *keyspace.Worker) *savePoint {
	w.Commit()
	p.followRDBPath()
	writer := p.cutJournal()
	point := p.pointWithoutJournal()
	if writer != nil {
		point.writer, point.start = writer, p.markJournal()
		point.snapshot.Journal, point.firstPart = writer.Part(), writer.Part().Part
	}
	return point
}

func (p *Persistence) pointWithoutJournal() *savePoint {
	point := &savePoint{dir: p.dir, firstPart: p.journal.nextPart}
	for _, dir := range p.dirs {
		if dir != p.dir && dir.IsClaimed() {
			point.formerDirs = append(point.formerDirs, dir)
		}
	}
	point.snapshot.Order = datadir.RDBIsLater
	if p.AOF.Log != nil && !p.AOF.Initializing() {
		point.snapshot.Order = datadir.AOFIsLater
	}
	return point
}

// installRDB makes a complete file the RDB file, and removes the parts of the journal that it supersedes. The caller
// must hold renameMu.
func (p *Persistence) installRDB(file *File, name string, point *savePoint) (err error) {
	temp, dir := filepath.Join(file.dir, file.tempName), point.dir
	size := p.fileSize(temp)
	if point.recordErr, err = dir.Install(temp, point.snapshot, func() error { return file.Rename(name) }); err != nil {
		return err
	}
	point.size, p.hasReceivedRDB = size, false
	p.removeSuperseded(point)
	return nil
}

// InstallReceivedRDB makes the snapshot of a master the RDB file. It must be called by the Fill of a Replacement.
func (p *Persistence) InstallReceivedRDB(file *File, name string) error {
	p.renameMu.Lock()
	defer p.renameMu.Unlock()
	point := p.received
	if filepath.Join(file.dir, name) != point.dir.RDB {
		return errors.New("dir or dbfilename has changed meanwhile")
	}
	err := p.installRDB(file, name, point)
	p.hasReceivedRDB = err == nil
	return err
}

// RemoveReceivedRDB removes the RDB file in the background if it is still the one of InstallReceivedRDB. The caller
// must hold the gate.
func (p *Persistence) RemoveReceivedRDB() {
	dir := p.dir
	go func() {
		defer crash.Guard()
		p.renameMu.Lock()
		defer p.renameMu.Unlock()
		if !p.hasReceivedRDB {
			return
		}
		if isRemoved, err := dir.RemoveRDB(); err != nil {
			p.log.Warningf("Can't remove the outdated RDB file obtained from the former master: %v", err)
		} else if isRemoved {
			p.log.Noticef("Removed the outdated RDB file obtained from the former master. Persistence is disabled")
		}
	}()
}

// installBase makes a complete file the journal's own base. The caller must hold renameMu.
func (p *Persistence) installBase(file *File, point *savePoint) error {
	path := point.dir.BasePath(point.firstPart)
	if err := file.Rename(filepath.Base(path)); err != nil {
		return err
	}
	if err := point.dir.RecordBase(point.snapshot); err != nil {
		return err
	}
	point.size = p.fileSize(path)
	p.removeSuperseded(point)
	return nil
}

func (p *Persistence) removeSuperseded(point *savePoint) {
	p.removeParts(point.dir, 0, point.firstPart)
	for _, former := range point.formerDirs {
		p.closeDir(former, datadir.End{DiscardsJournal: true, HasMoved: true})
	}
}

// finishPoint is called after a snapshot has been installed. The gate must be held exclusively.
func (p *Persistence) finishPoint(point *savePoint) {
	switch {
	case point.writer == nil || point.writer != p.journal.writer.Load():
	case point.recordErr != nil:
		p.failJournal(point.recordErr)
	default:
		p.setJournalBase(point.start, point.size)
	}
}

func (p *Persistence) closeDir(dir *datadir.Dir, end datadir.End) {
	if err := dir.Close(end); err != nil {
		p.log.Warningf("Can't remove the journal of %s, or update its record: %v", dir.RDB, err)
	}
}

// recordAOF describes the files of set in the record of dir; see datadir.Dir.RecordAOF. Any goroutine may call it.
func (p *Persistence) recordAOF(dir *datadir.Dir, set *aof.Set, inUse bool, order datadir.Order) {
	if set.Dir == filepath.Dir(dir.RDB) {
		p.reportRecordError(dir.RecordAOF(set.Paths(), inUse, order))
	}
}

// recordEndOfAOF is called after the log of set has been closed, and any rewrite has been canceled. Any goroutine may
// call it.
func (p *Persistence) recordEndOfAOF(dir *datadir.Dir, set *aof.Set, order datadir.Order) {
	p.AOF.commitMu.Lock()
	defer p.AOF.commitMu.Unlock()
	if dir.AOFIsInUse() { // otherwise its first rewrite has not succeeded
		p.recordAOF(dir, set, false, order)
	}
}

func (p *Persistence) reportRecordError(err error) {
	if err != nil && !errors.Is(err, fsys.ErrLocked) { // servers with their own appendfilename may share dbfilename
		p.log.Warningf("Can't record which file has the later data, so appendonly will decide at the next start: %v",
			err)
	}
}

// AcceptDiscardedData lets a replica that a failed load has emptied go on without its former data. The files still have
// that, so they are kept when they are replaced. The gate must be held exclusively.
func (p *Persistence) AcceptDiscardedData() {
	if p.engine.Conditions.Any(engine.DataDiscarded) {
		p.dir.Disown()
		p.AOF.Owned = false
		p.engine.Conditions.Set(engine.DataDiscarded, false)
	}
}

// RetireFiles sets aside the files from the time before this server joined a Raft group; see datadir.Dir.JoinGroup. w
// must be outside the gate, and no save may be running.
func (p *Persistence) RetireFiles(w *keyspace.Worker, withRDB bool) {
	var dir *datadir.Dir
	w.Exclusively(func() {
		dir = p.dir
		p.clearPreloadFile()
	})
	if err := dir.JoinGroup(p.atStart, withRDB); err != nil && !errors.Is(err, fsys.ErrLocked) {
		p.log.Warningf("Can't set aside the files that the data of the Raft group supersedes: %v. Remove them before "+
			"this server runs alone again.", err)
	}
}

// An Exit says what a shutdown has done with the dataset.
type Exit uint8

// The ways to exit.
const (
	ExitAbruptly Exit = iota // the files stay as after a crash
	ExitUnsaved              // no snapshot was wanted
	ExitNosave               // an operator has discarded the writes since the last snapshot
	ExitSaved                // the RDB file has all writes
)

// CloseFiles closes the AOF and the journal at shutdown. isClean is true if the files hold what the operator wants to
// keep, so that the next start is not taken for one after a crash. The gate must be held exclusively.
func (p *Persistence) CloseFiles(how Exit, isClean bool) {
	p.StopWatching()
	if how == ExitNosave && !p.AOF.Enabled() {
		p.reportRecordError(p.dir.OutdateAOF())
	}
	p.closeAOF(how == ExitSaved)
	p.stopJournal(lastPart)
	p.awaitJournalClosed()
	// A server without save rules may have been started only to look at the files of a crashed one.
	discards := how != ExitAbruptly && (p.journal.written || how != ExitUnsaved)
	for _, dir := range p.dirs {
		p.closeDir(dir, datadir.End{DiscardsJournal: discards, IsShutdown: isClean})
	}
}
