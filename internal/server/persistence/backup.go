package persistence

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"path/filepath"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/fsys"
	"vermilion/internal/base/logfile"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/persist/aof"
	"vermilion/internal/server/engine"
)

// backup is the state of the BACKUP command. A backup is an append-only file in its own directory. It consists of a
// snapshot (the base file) and an aof.Log of the later writes, and is complete once BACKUP SEAL has closed that log.
//
// A backup is independent of the server's own AOF, which may be rewritten, enabled or disabled in the meantime. Write
// commands never wait for backup data to reach the disk. Reading a field requires holding the gate, and writing one
// requires holding it exclusively.
type backup struct {
	backupState
	set *aof.Set
	// log receives the writes made since the snapshot started. It is nil until its file has been created, and again
	// after the backup has ended.
	log        *aof.Log
	logRewrite *aof.Rewrite // the log's initial rewrite, which completes when the base file has been written
	base       *rewrite     // the base file being written, or nil

	created chan struct{} // closed when BACKUP START has finished creating the files, successfully or not
	closed  chan struct{} // closed when BACKUP SEAL has closed the files; nil before BACKUP SEAL
}

// A backup fails if the disk is too slow. That is the case if the unwritten data exceeds backupHardLimit bytes, or if
// it exceeds backupSoftLimit bytes and does not shrink for backupStallTimeout.
const (
	backupSoftLimit    = 64 << 20
	backupStallTimeout = 30 * time.Second
	backupHardLimit    = 1 << 30
)

// backupBacklog tracks the amount of data that is waiting to be written to a backup (its backlog), while that amount
// exceeds backupSoftLimit.
type backupBacklog struct {
	log     *aof.Log
	since   time.Time // when the backlog last shrank; zero while it is within the limit
	minSize int       // size of the backlog at that time, in bytes
}

func (p *Persistence) backupHandlers() map[string]engine.Handler {
	return map[string]engine.Handler{
		"backup|abort":   p.abortBackup,
		"backup|cleanup": p.cleanUpBackup,
		"backup|help":    backupHelp,
		"backup|list":    func(_ *engine.Session, c *command.Ctx) { p.listBackup(c) },
		"backup|seal":    p.sealBackup,
		"backup|start":   p.startBackup,
		"backup|status":  func(_ *engine.Session, c *command.Ctx) { p.backupStatus(c) },
	}
}

// backupLocation returns the configured directory and file names of backups.
func (p *Persistence) backupLocation() aof.Options {
	return aof.Options{
		FS: p.engine.FS, Dir: p.cfg.Dir(), DirName: p.cfg.Backupdirname, FileName: p.cfg.Appendfilename,
		Logf: func(level logfile.Level, format string, args ...any) {
			// Log only warnings. Informational messages would be mistaken for messages about the server's own AOF.
			if level == logfile.Warning {
				p.log.Warningf("Backup: "+format, args...)
			}
		},
	}
}

// startBackup implements BACKUP START. It runs with the gate held exclusively, but creates the files in the background.
// The client gets its reply once the backup has started or has been queued behind another snapshot.
//
// Inside a transaction, or while the files of the previous backup are being removed, the reply is an immediate OK. The
// client must then use BACKUP STATUS to learn whether the backup has started.
func (p *Persistence) startBackup(s *engine.Session, c *command.Ctx) {
	if p.refuseBackup(c, "start") {
		return
	}
	prevState, removed := p.backup.backupState, p.backupRemoved
	sendReply, deferReply := func([]byte) {}, c.MayBlock() && !p.removingBackup()
	if deferReply {
		sendReply = s.AwaitReply(c)
	} else {
		c.OK()
	}
	p.backup = backup{backupState: backupState{phase: backupPending}, created: make(chan struct{})}
	files, created := p.backupLocation(), p.backup.created
	options := aof.LogOptions{
		Settings: aof.Settings{Fsync: config.FsyncEverysec, Timestamps: p.cfg.AofTimestampEnabled},
		// With an unlimited buffer, clients never wait. If the disk is too slow, tickBackup aborts the backup.
		Now: time.Now(), MaxBuffer: math.MaxInt,
	}
	go func() {
		defer crash.Guard()
		if removed != nil {
			<-removed
		}
		b, refusal := p.createBackupFiles(files, options)
		close(created)
		b.backupState = prevState
		if !deferReply {
			b.backupState = backupState{phase: backupFailed, reason: refusal}
		}
		p.finishOnCron(sendReply, func(w *resp.Writer) { p.finishStart(w, created, b, refusal) })
	}()
}

// createBackupFiles creates an empty append-only file in the backup directory. On failure, it returns the reason in
// refusal.
func (p *Persistence) createBackupFiles(files aof.Options, options aof.LogOptions) (b backup, refusal string) {
	refusal = p.prepareBackupDir(files)
	if refusal != "" {
		return b, refusal
	}
	var err error
	if b.set, err = aof.OpenSet(files); err == nil {
		b.log, b.logRewrite, err = b.set.Enable(options)
	}
	if err != nil {
		refusal = "Can't start the backup: " + logfile.Strerror(err)
	}
	return b, refusal
}

// finishStart completes BACKUP START and writes the reply. b and refusal are the results of createBackupFiles, and the
// channel created identifies the backup that was being started. The gate must be held exclusively.
//
// On success, finishStart starts the snapshot, unless another snapshot is running. If refusal is not empty, the start
// has failed: the directory is left untouched, and BACKUP STATUS shows b.backupState from then on.
func (p *Persistence) finishStart(w *resp.Writer, created chan struct{}, b backup, refusal string) {
	current := &p.backup
	switch {
	// The backup was aborted in the meantime, and its files are being removed.
	case current.created != created || current.phase != backupPending:
		if b.log != nil {
			go discardLog(b.log)
		}
		w.Error("ERR Can't start the backup: " + cmp.Or(current.reason, "the backup was aborted"))
	case refusal != "":
		w.Error("ERR " + refusal)
		p.log.Warningf("Backup failed: %s", refusal)
		*current = backup{backupState: b.backupState}
	default:
		current.set = b.set
		current.log = b.log
		current.logRewrite = b.logRewrite
		p.Enqueue(forBackup, p.beginBackup)
		p.StartQueued(p.engine.Cron.Worker)
		w.OK()
	}
}

// finishOnCron completes a subcommand that waited for the disk. It runs writeReply on the cron goroutine with the gate
// held exclusively, and passes the resulting reply to sendReply.
func (p *Persistence) finishOnCron(sendReply func(reply []byte), writeReply func(w *resp.Writer)) {
	select {
	case <-p.engine.Cron.Quit:
	case p.engine.Cron.Calls <- func() {
		w := resp.Writer{Proto: 2}
		p.engine.Cron.Worker.Exclusively(func() { writeReply(&w) })
		sendReply(w.Buf)
	}:
	}
}

// refuseBackup replies with an error if the subcommand is invalid in the current state, and reports whether it did.
func (p *Persistence) refuseBackup(c *command.Ctx, subcommand string) bool {
	refusal := p.backup.refusal(subcommand)
	if refusal == "" && subcommand == "cleanup" && p.backupDirIsLive(p.backupLocation()) {
		refusal = "ERR " + liveBackupDir
	}
	if refusal != "" {
		c.Error(refusal)
	}
	return refusal != ""
}

// backupDirIsLive reports whether the backup directory is the server's own AOF directory, possibly under another name.
// Such a directory must be refused, because BACKUP CLEANUP would delete the AOF.
func (p *Persistence) backupDirIsLive(files aof.Options) bool {
	if files.DirName == p.cfg.Appenddirname {
		return true
	}
	backups, err := p.engine.FS.Stat(filepath.Join(files.Dir, files.DirName))
	if err != nil { // the directory does not exist
		return false
	}
	live, err := p.engine.FS.Stat(filepath.Join(files.Dir, p.cfg.Appenddirname))
	return err == nil && fsys.SameFile(backups, live)
}

const liveBackupDir = "backupdirname is the directory of the append-only file"

// prepareBackupDir creates the backup directory. It returns the reason why the directory is unusable, or "".
func (p *Persistence) prepareBackupDir(files aof.Options) (refusal string) {
	if p.backupDirIsLive(files) {
		return liveBackupDir
	}
	name := files.DirName
	dir := filepath.Join(files.Dir, name)
	err := fsys.MkdirIfMissing(p.engine.FS, dir, fsys.DataDirMode)
	var entries []fs.DirEntry
	if err == nil {
		entries, err = p.engine.FS.ReadDir(dir)
	}
	switch {
	case err != nil:
		return fmt.Sprintf("Can't create backup directory %s: %s", name, logfile.Strerror(err))
	case len(entries) != 0:
		return fmt.Sprintf("Backup directory %s is not empty, CLEANUP it first", name)
	}
	return ""
}

// beginBackup is the request of forBackup. It starts the snapshot of a pending backup whose files exist.
func (p *Persistence) beginBackup(w *keyspace.Worker) (done bool) {
	if p.Incomplete() {
		return false
	}
	b := &p.backup
	b.logRewrite.StartAt(p.changes.Replicas.End.Load())
	p.changes.Attach(&p.backupSink, b.log)
	r := &rewrite{
		logRewrite:      b.logRewrite,
		rdbPreamble:     p.cfg.AofUseRdbPreamble,
		incrementalSync: p.cfg.AofRewriteIncrementalFsync,
	}
	r.BackgroundSave = p.beginSnapshot(p.newBaseEncoder(w))
	b.base = r
	b.phase = backupSnapshotting
	b.start = time.Now().Unix()
	p.log.Noticef("Backup started in %s", p.cfg.Backupdirname)
	go p.writeBackupBase(r, b.set.Dir)
	return true
}

// writeBackupBase writes the backup's base file. It runs on its own goroutine.
func (p *Persistence) writeBackupBase(r *rewrite, dir string) {
	defer crash.Guard()
	err := p.writeRewrite(r, dir)
	p.EndSnapshot(r.BackgroundSave, func(*keyspace.Worker) {
		b := &p.backup
		switch {
		case b.base != r: // the backup was aborted in the meantime
		case err != nil:
			p.CancelBackup(logfile.Strerror(err))
		default:
			b.base, b.phase = nil, backupIncrementing
		}
	})
}

// CancelBackup aborts the backup in progress, if any, and removes its files in the background. It never waits for the
// disk, because the disk may be what failed. The gate must be held exclusively.
func (p *Persistence) CancelBackup(reason string) {
	b := &p.backup
	if !b.active() {
		return
	}
	b.phase, b.reason = backupFailed, reason
	p.withdraw(forBackup)
	p.log.Warningf("Backup failed: %s", reason)
	p.changes.Attach(&p.backupSink, nil)
	if b.base != nil {
		b.base.Cancel()
	}
	if b.log != nil {
		go discardLog(b.log) // the buffered data is not needed
	}
	p.removeBackup()
	b.log, b.base = nil, nil
}

// ShutdownBackup aborts a backup at shutdown and waits up to a second for its files to be removed. The gate must be
// held exclusively.
func (p *Persistence) ShutdownBackup() {
	if base := p.backup.base; base != nil {
		base.Cancel()
		// Remove the temporary file here, because the process may exit before writeBackupBase removes it.
		_ = p.engine.FS.Remove(filepath.Join(p.backup.set.Dir, tempRewrite()))
	}
	p.CancelBackup("the server is shutting down")
	if p.removingBackup() {
		select {
		case <-p.backupRemoved:
		case <-time.After(time.Second): // give up; BACKUP CLEANUP can remove the files after the next start
		}
	}
}

// removeBackup removes the backup files in the background, including any left by an earlier server process. It then
// closes the channel backupRemoved. The gate must be held exclusively.
func (p *Persistence) removeBackup() {
	b, files := p.backup, p.backupLocation()
	if b.set != nil { // the dir parameter may have changed since the backup started
		files = b.set.Options
	}
	prevRemoved, removed := p.backupRemoved, make(chan struct{})
	p.backupRemoved = removed
	go func() {
		defer crash.Guard()
		defer close(removed)
		if prevRemoved != nil {
			<-prevRemoved
		}
		if b.created != nil {
			<-b.created
		}
		if b.base != nil {
			<-b.base.Done // otherwise the goroutine that writes the base could remove a file of the next backup
		}
		if b.closed != nil { // otherwise SEAL could recreate the manifest
			<-b.closed
		}
		if err := aof.Remove(files); err != nil {
			p.log.Warningf("Can't remove the backup in %s: %v", files.DirName, err)
		}
	}()
}

// removingBackup reports whether the files of the last backup are still being removed. The caller must hold the gate.
func (p *Persistence) removingBackup() bool {
	select {
	case <-p.backupRemoved:
		return false
	default:
		return p.backupRemoved != nil
	}
}

// replyWhenRemoved replies OK once the files of the last backup have been removed. Inside a transaction it replies
// immediately.
func (p *Persistence) replyWhenRemoved(s *engine.Session, c *command.Ctx) {
	if !c.MayBlock() {
		c.OK()
		return
	}
	removed := p.backupRemoved
	s.ReplyLater(c, func() []byte {
		<-removed
		w := resp.Writer{Proto: 2}
		w.OK()
		return w.Buf
	})
}

// sealBackup implements BACKUP SEAL, after which the backup contains all writes so far and no later ones. It runs with
// the gate held exclusively. Only the calling client waits for the files to be synced. Inside a transaction the reply
// is immediate, and BACKUP STATUS reports completion.
func (p *Persistence) sealBackup(s *engine.Session, c *command.Ctx) {
	b := &p.backup
	if p.refuseBackup(c, "seal") {
		return
	}
	p.changes.Attach(&p.backupSink, nil)
	b.phase, b.closed = backupSealing, make(chan struct{})
	sendReply := func([]byte) {}
	if c.MayBlock() {
		sendReply = s.AwaitReply(c)
	} else {
		c.OK()
	}
	go p.closeBackup(*b, p.changes.Replicas.End.Load(), p.changes.CommitWaiter(), sendReply)
}

// closeBackup completes the files of a backup that ends at the given replication offset. It runs on its own goroutine.
//
// On the leader of a Raft group, the log receives writes before they commit. The backup is therefore sealed only once
// awaitCommit has confirmed them.
func (p *Persistence) closeBackup(b backup, endOffset int64, awaitCommit func() bool, sendReply func(reply []byte)) {
	defer crash.Guard()
	err := b.log.Close()
	if err == nil && !awaitCommit() {
		err = errUncommitted
	}
	if err == nil {
		b.set.RecordEnd(endOffset)
	}
	close(b.closed)
	p.finishOnCron(sendReply, func(w *resp.Writer) { p.finishSeal(w, b.log, err) })
}

// finishSeal records the result of BACKUP SEAL and writes the reply. The gate must be held exclusively.
func (p *Persistence) finishSeal(w *resp.Writer, log *aof.Log, err error) {
	b := &p.backup
	if b.log == log && err != nil {
		p.CancelBackup(logfile.Strerror(err))
	}
	if b.log != log { // the backup was aborted
		w.Error("ERR Can't seal the backup: " + cmp.Or(b.reason, "the backup was aborted"))
		return
	}
	b.log = nil
	b.phase = backupSealed
	b.end = time.Now().Unix()
	p.log.Noticef("Backup sealed in %s", p.cfg.Backupdirname)
	w.OK()
}

func (p *Persistence) abortBackup(s *engine.Session, c *command.Ctx) {
	if p.refuseBackup(c, "abort") {
		return
	}
	p.CancelBackup("aborted by user")
	p.replyWhenRemoved(s, c)
}

func (p *Persistence) cleanUpBackup(s *engine.Session, c *command.Ctx) {
	if p.refuseBackup(c, "cleanup") {
		return
	}
	p.removeBackup()
	p.backup = backup{}
	p.replyWhenRemoved(s, c)
}

func (p *Persistence) backupStatus(c *command.Ctx) {
	b := &p.backup
	c.Map(4)
	c.BulkString("state")
	c.BulkString(backupPhaseNames[b.phase])
	c.BulkString("error")
	c.BulkString(b.reason)
	c.BulkString("start_time")
	c.Int(b.start)
	c.BulkString("end_time")
	c.Int(b.end)
}

// listBackup implements BACKUP LIST. It replies with the paths of the files that will no longer change.
func (p *Persistence) listBackup(c *command.Ctx) {
	var paths []string
	switch b := &p.backup; b.phase {
	case backupIncrementing, backupSealing:
		paths = b.set.Paths()[:1]
	case backupSealed:
		paths = b.set.Paths()
	}
	c.Array(len(paths))
	for _, path := range paths {
		c.BulkString(path)
	}
}

// tickBackup runs the periodic work for backups: syncing, failure detection and backup-sealed-ttl.
func (p *Persistence) tickBackup(w *keyspace.Worker, now time.Time) {
	w.Enter()
	log, expired := p.backup.log, p.backup.expired(now.Unix(), int64(p.cfg.BackupSealedTtl))
	w.Leave()
	if log != nil {
		log.Tick(now, p.engine.Cron.Period())
		err := cmp.Or(log.WriteError(), log.SyncError())
		if err == nil && p.backupIsSlow(log, now) {
			err = errSlowBackup
		}
		if err != nil {
			w.Exclusively(func() {
				if p.backup.log == log {
					p.CancelBackup(logfile.Strerror(err))
				}
			})
		}
	}
	if expired {
		w.Exclusively(func() {
			if p.backup.expired(now.Unix(), int64(p.cfg.BackupSealedTtl)) {
				p.log.Noticef("Removing the backup that was sealed %d seconds ago", now.Unix()-p.backup.end)
				p.removeBackup()
				p.backup = backup{}
			}
		})
	}
}

// backupIsSlow reports whether the disk fails to keep up with writes; see backupSoftLimit. A short burst above the soft
// limit, caused for example by a single large value, is tolerated.
func (p *Persistence) backupIsSlow(log *aof.Log, now time.Time) bool {
	b, unwritten := &p.backlog, log.Stats().BufferLength
	if unwritten <= backupSoftLimit || b.log != log {
		*b = backupBacklog{log: log}
	} else if b.since.IsZero() || unwritten < b.minSize {
		b.since, b.minSize = now, unwritten
	}
	return unwritten > backupHardLimit || (!b.since.IsZero() && now.Sub(b.since) >= backupStallTimeout)
}

var errSlowBackup = errors.New("the disk can't keep up with the write rate")

func backupHelp(_ *engine.Session, c *command.Ctx) {
	c.Help(
		"START", "Start a backup in the directory 'backupdirname', which must be empty.",
		"SEAL", "Complete the backup. It then holds the current dataset and no longer changes.",
		"ABORT", "Abort an unsealed backup and remove its files.",
		"CLEANUP", "Remove the files of a sealed backup, or of a backup left by an earlier process.",
		"STATUS", "Show the state of the backup.",
		"LIST", "List the backup files that no longer change and are safe to copy.")
}

// discardLog closes the log of a backup that was abandoned. It runs on its own goroutine.
func discardLog(log *aof.Log) {
	defer crash.Guard()
	_ = log.Close() // the file will never be read
}
