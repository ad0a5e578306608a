package persistence

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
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

// backup is what BACKUP makes: an append-only file in a directory of its own, which is complete when it is sealed. It
// shares nothing with the server's: that is rewritten, switched on and off meanwhile, and clients do not wait for a
// disk that the backup can't be written to. Fields are read inside the gate and written with the gate closed.
type backup struct {
	backupState
	set  *aof.Set
	log  *aof.Log     // gets what changes once the snapshot has begun; nil before its file is there, and after the end
	step *aof.Rewrite // of the log, which base completes
	base *rewrite     // being written

	made   chan struct{} // closed when START has made the files, or can't
	closed chan struct{} // closed when SEAL is done with the files; nil before SEAL
}

// A backup fails when more than so many bytes wait to be written and do not become fewer for so long, or when far too
// many wait: the disk is too slow.
const (
	maxBackupDelay    = 64 << 20
	maxBackupPatience = 30 * time.Second
	maxBackupWaiting  = 1 << 30
)

// backlog is what waits to be written for a backup while that is much.
type backlog struct {
	log   *aof.Log
	since time.Time // when it was last found to be less than before; zero: it is not much
	least int       // bytes, then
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

// backupFiles says where backups are.
func (p *Persistence) backupFiles() aof.Options {
	return aof.Options{
		FS: p.FS, Dir: p.Cfg.Dir(), DirName: p.Cfg.Backupdirname, FileName: p.Cfg.Appendfilename,
		Logf: func(level logfile.Level, format string, args ...any) {
			if level == logfile.Warning { // the rest sounds as if it were about the server's own files
				p.Log.Warningf("Backup: "+format, args...)
			}
		},
	}
}

// startBackup is BACKUP START; it runs with the gate closed. The files are made outside of it, while clients go on.
// Then the backup begins, or waits for the end of another snapshot, and its client hears so. In a transaction, and
// while the files of the last backup are being removed, BACKUP STATUS tells what has become of it.
func (p *Persistence) startBackup(s *engine.Session, c *command.Ctx) {
	if p.refuseBackup(c, "start") {
		return
	}
	before, removed := p.backup.backupState, p.backupRemoved
	answer, waits := func([]byte) {}, c.MayBlock && !p.removingBackup()
	if waits {
		answer = s.AwaitReply(c)
	} else {
		c.OK()
	}
	p.backup = backup{backupState: backupState{phase: backupPending}, made: make(chan struct{})}
	files, made := p.backupFiles(), p.backup.made
	options := aof.LogOptions{
		Settings: aof.Settings{Fsync: config.FsyncEverysec, Timestamps: p.Cfg.AofTimestampEnabled},
		Now:      time.Now(), MaxBuffer: math.MaxInt, // clients never wait for it: see tickBackup
	}
	go func() {
		defer crash.Guard()
		if removed != nil {
			<-removed
		}
		b, refusal := p.makeBackupFiles(files, options)
		close(made)
		b.backupState = before
		if !waits {
			b.backupState = backupState{phase: backupFailed, reason: refusal}
		}
		p.conclude(answer, func(w *resp.Writer) { p.endStart(w, made, b, refusal) })
	}()
}

// makeBackupFiles begins an empty append-only file in the directory of backups, or says why it can't.
func (p *Persistence) makeBackupFiles(files aof.Options, options aof.LogOptions) (b backup, refusal string) {
	refusal = p.prepareBackupDir(files)
	if refusal != "" {
		return b, refusal
	}
	var err error
	if b.set, err = aof.OpenSet(files); err == nil {
		b.log, b.step, err = b.set.Enable(options)
	}
	if err != nil {
		refusal = "Can't start the backup: " + logfile.Strerror(err)
	}
	return b, refusal
}

// endStart begins a backup whose files have been made, unless another snapshot runs, and replies to START; the gate
// must be closed. A backup that was refused leaves what is in its directory alone, and BACKUP STATUS shows
// the state of b.
func (p *Persistence) endStart(w *resp.Writer, made chan struct{}, b backup, refusal string) {
	now := &p.backup
	switch {
	case now.made != made || now.phase != backupPending: // it has been given up, and its files are removed
		if b.log != nil {
			go discardLog(b.log)
		}
		w.Error("ERR Can't start the backup: " + cmp.Or(now.reason, "it was given up"))
	case refusal != "":
		w.Error("ERR " + refusal)
		p.Log.Warningf("Backup failed: %s", refusal)
		*now = backup{backupState: b.backupState}
	default:
		now.set, now.log, now.step = b.set, b.log, b.step
		if !p.SnapshotRunning() && !p.Incomplete() && p.Settled() {
			p.beginBackup(p.Cron.Worker)
		}
		w.OK()
	}
}

// conclude has the cron do, with the gate closed, what ends a subcommand that has waited for the disk, and sends the
// reply.
func (p *Persistence) conclude(answer func(reply []byte), do func(w *resp.Writer)) {
	select {
	case <-p.Cron.Quit:
	case p.Cron.Calls <- func() {
		w := resp.Writer{Proto: 2}
		p.Cron.Worker.Alone(func() { do(&w) })
		answer(w.Buf)
	}:
	}
}

// refuseBackup replies the error for a subcommand that makes no sense now, and says whether there is one.
func (p *Persistence) refuseBackup(c *command.Ctx, subcommand string) bool {
	refusal := p.backup.refusal(subcommand)
	if refusal == "" && subcommand == "cleanup" && p.backupDirIsLive(p.backupFiles()) {
		refusal = "ERR " + liveBackupDir
	}
	if refusal != "" {
		c.Error(refusal)
	}
	return refusal != ""
}

// backupDirIsLive says that backups would be in the directory of the server's own AOF, under whatever name: CLEANUP
// would remove that.
func (p *Persistence) backupDirIsLive(files aof.Options) bool {
	if files.DirName == p.Cfg.Appenddirname {
		return true
	}
	backups, err := p.FS.Stat(filepath.Join(files.Dir, files.DirName))
	if err != nil { // there is none
		return false
	}
	live, err := p.FS.Stat(filepath.Join(files.Dir, p.Cfg.Appenddirname))
	return err == nil && os.SameFile(backups, live)
}

const liveBackupDir = "backupdirname is the directory of the append-only file"

// prepareBackupDir makes the directory of backups, and says why it can't be used.
func (p *Persistence) prepareBackupDir(files aof.Options) (refusal string) {
	if p.backupDirIsLive(files) {
		return liveBackupDir
	}
	name := files.DirName
	dir := filepath.Join(files.Dir, name)
	err := fsys.MkdirIfMissing(p.FS, dir, 0o755)
	var entries []fs.DirEntry
	if err == nil {
		entries, err = p.FS.ReadDir(dir)
	}
	switch {
	case err != nil:
		return fmt.Sprintf("Can't create backup directory %s: %s", name, logfile.Strerror(err))
	case len(entries) != 0:
		return fmt.Sprintf("Backup directory %s is not empty, CLEANUP it first", name)
	}
	return ""
}

// beginBackup begins the snapshot of a pending backup, whose files are there; the gate must be closed by w and no
// snapshot be running.
func (p *Persistence) beginBackup(w *keyspace.Worker) {
	b := &p.backup
	w.Now = p.Space.Now().UnixMilli()
	b.step.StartAt(p.Changes.Replicas.End.Load())
	p.Changes.Follow(&p.backupFeed, b.log)
	r := &rewrite{step: b.step, rdb: p.Cfg.AofUseRdbPreamble, inPieces: p.Cfg.AofRewriteIncrementalFsync}
	r.BackgroundSave = p.BeginSnapshot(p.newBase(w))
	b.base, b.phase, b.start = r, backupSnapshotting, time.Now().Unix()
	p.Log.Noticef("Backup started in %s", p.Cfg.Backupdirname)
	go p.writeBackupBase(r, b.set.Dir)
}

// writeBackupBase writes the base, on a goroutine of its own.
func (p *Persistence) writeBackupBase(r *rewrite, dir string) {
	defer crash.Guard()
	err := p.writeRewrite(r, dir)
	p.Walker.CloseGate()
	defer func() {
		p.Walker.OpenAndLeave()
		close(r.Done)
	}()
	p.Ended(r.BackgroundSave)
	b := &p.backup
	switch {
	case b.base != r: // the backup has been given up meanwhile
	case err != nil:
		p.CutBackup(logfile.Strerror(err))
	default:
		b.base, b.phase = nil, backupIncrementing
	}
}

// CutBackup gives up a backup that is being made, and has its files removed; the gate must be closed. It waits for no
// disk: that may be what has failed.
func (p *Persistence) CutBackup(reason string) {
	b := &p.backup
	if !b.active() {
		return
	}
	b.phase, b.reason = backupFailed, reason
	p.Log.Warningf("Backup failed: %s", reason)
	p.Changes.Follow(&p.backupFeed, nil)
	if b.base != nil {
		b.base.Cut()
	}
	if b.log != nil {
		go discardLog(b.log) // the end of the file is not needed
	}
	p.removeBackup()
	b.log, b.base = nil, nil
}

// EndBackup gives up a backup at the end of the process, and waits a moment for the end of its files; the gate must be
// closed.
func (p *Persistence) EndBackup() {
	if base := p.backup.base; base != nil {
		base.Cut()
		_ = p.FS.Remove(filepath.Join(p.backup.set.Dir, tempRewrite())) // the process may end before its writer does it
	}
	p.CutBackup("the server has ended")
	if p.removingBackup() {
		select {
		case <-p.backupRemoved:
		case <-time.After(time.Second): // BACKUP CLEANUP will remove them
		}
	}
}

// removeBackup removes the files of a backup, also of one by an earlier process, on a goroutine of its own. The gate
// must be closed. When the files are gone, backupRemoved is closed.
func (p *Persistence) removeBackup() {
	b, files := p.backup, p.backupFiles()
	if b.set != nil { // dir may have changed since
		files = b.set.Options
	}
	before, removed := p.backupRemoved, make(chan struct{})
	p.backupRemoved = removed
	go func() {
		defer crash.Guard()
		defer close(removed)
		if before != nil {
			<-before
		}
		if b.made != nil {
			<-b.made
		}
		if b.base != nil {
			<-b.base.Done // or its writer would remove a file of the next backup
		}
		if b.closed != nil { // or SEAL would write the manifest anew
			<-b.closed
		}
		if err := aof.Remove(files); err != nil {
			p.Log.Warningf("Can't remove the backup in %s: %v", files.DirName, err)
		}
	}()
}

// removingBackup says that the files of the last backup are still being removed. Inside the gate.
func (p *Persistence) removingBackup() bool {
	select {
	case <-p.backupRemoved:
		return false
	default:
		return p.backupRemoved != nil
	}
}

// replyWhenRemoved replies OK when the files of the last backup are gone, or in a transaction at once.
func (p *Persistence) replyWhenRemoved(s *engine.Session, c *command.Ctx) {
	if !c.MayBlock {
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

// sealBackup is BACKUP SEAL: the backup has all that has changed until now, and nothing of what comes. It runs with the
// gate closed. Its client alone waits until the files are on the disk; in a transaction BACKUP STATUS tells that.
func (p *Persistence) sealBackup(s *engine.Session, c *command.Ctx) {
	b := &p.backup
	if p.refuseBackup(c, "seal") {
		return
	}
	p.Changes.Follow(&p.backupFeed, nil)
	b.phase, b.closed = backupSealing, make(chan struct{})
	answer := func([]byte) {}
	if c.MayBlock {
		answer = s.AwaitReply(c)
	} else {
		c.OK()
	}
	go p.closeBackup(*b, p.Changes.Replicas.End.Load(), answer)
}

// closeBackup completes the files of a backup that ends at a replication offset, on a goroutine of its own.
func (p *Persistence) closeBackup(b backup, end int64, answer func(reply []byte)) {
	defer crash.Guard()
	err := b.log.Close()
	if err == nil {
		b.set.NoteEnd(end)
	}
	close(b.closed)
	p.conclude(answer, func(w *resp.Writer) { p.endSeal(w, b.log, err) })
}

// endSeal notes and replies what has become of SEAL; the gate must be closed.
func (p *Persistence) endSeal(w *resp.Writer, log *aof.Log, err error) {
	b := &p.backup
	if b.log == log && err != nil {
		p.CutBackup(logfile.Strerror(err))
	}
	if b.log != log { // it has been given up
		w.Error("ERR Can't seal the backup: " + cmp.Or(b.reason, "it was given up"))
		return
	}
	b.log, b.phase, b.end = nil, backupSealed, time.Now().Unix()
	p.Log.Noticef("Backup sealed in %s", p.Cfg.Backupdirname)
	w.OK()
}

func (p *Persistence) abortBackup(s *engine.Session, c *command.Ctx) {
	if p.refuseBackup(c, "abort") {
		return
	}
	p.CutBackup("aborted by user")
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

// listBackup is BACKUP LIST: the paths of the files that will not change any more.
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

// tickBackup is the backup's share of the cron.
func (p *Persistence) tickBackup(w *keyspace.Worker, now time.Time) {
	w.Enter()
	log, expired := p.backup.log, p.backup.expired(now.Unix(), int64(p.Cfg.BackupSealedTtl))
	w.Leave()
	if log != nil {
		log.Tick(now, p.Cron.Period())
		err := log.WriteError()
		if err == nil && p.backupIsSlow(log, now) {
			err = errSlowBackup
		}
		if err != nil {
			w.Alone(func() {
				if p.backup.log == log {
					p.CutBackup(logfile.Strerror(err))
				}
			})
		}
	}
	if expired {
		w.Alone(func() {
			if p.backup.expired(now.Unix(), int64(p.Cfg.BackupSealedTtl)) {
				p.Log.Noticef("Removing the backup that was sealed %d seconds ago", now.Unix()-p.backup.end)
				p.removeBackup()
				p.backup = backup{}
			}
		})
	}
}

// backupIsSlow says that the disk does not keep up with what changes: what waits to be written is much, and does not
// become less. A single large value is no sign of that.
func (p *Persistence) backupIsSlow(log *aof.Log, now time.Time) bool {
	b, waiting := &p.backlog, log.Stats().BufferLength
	if waiting <= maxBackupDelay || b.log != log {
		*b = backlog{log: log}
	} else if b.since.IsZero() || waiting < b.least {
		b.since, b.least = now, waiting
	}
	return waiting > maxBackupWaiting || !b.since.IsZero() && now.Sub(b.since) >= maxBackupPatience
}

var errSlowBackup = errors.New("the disk is too slow for what changes")

func backupHelp(_ *engine.Session, c *command.Ctx) {
	c.Help(
		"START", "Begin a backup in the directory 'backupdirname', which must be empty.",
		"SEAL", "End the backup: it has all data as it is now, and stays as it is.",
		"ABORT", "Give up a backup that is not sealed, and remove its files.",
		"CLEANUP", "Remove the files of a backup that is sealed or that an earlier process has left.",
		"STATUS", "Show how far the backup is.",
		"LIST", "List the files of the backup that will not change any more, and can be copied.")
}

// discardLog closes the log of a backup that was abandoned. It runs on its own goroutine.
func discardLog(log *aof.Log) {
	defer crash.Guard()
	_ = log.Close() // nobody will read the file
}
