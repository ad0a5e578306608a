package persistence

import (
	"cmp"
	"errors"
	"math/rand/v2"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/fsys"
	"vermilion/internal/base/logfile"
	"vermilion/internal/keyspace"
	"vermilion/internal/memory"
	"vermilion/internal/observe/infotext"
	"vermilion/internal/persist/datadir"
	"vermilion/internal/persist/journal"
)

// journalState is the state of the journal, which holds the writes since the last snapshot. The journal never makes a
// command fail: if it cannot be written, it stops, and starts again with the next snapshot.
//
// Unless noted otherwise, reading a field requires holding the gate, and writing one requires holding it exclusively.
type journalState struct {
	writer   atomic.Pointer[journal.Writer] // nil while the journal is stopped; may be read without the gate
	closed   <-chan struct{}                // closed when no stopped writer uses its files any more; may be nil
	nextPart int64                          // higher than the number of any part
	hasMoved bool                           // dir or dbfilename has changed since the last snapshot began
	written  bool                           // this process has had a writer
	end      int64                          // the last position of the previous writer

	firstPart int64       // of writer
	hasBase   bool        // a finished snapshot is the base of writer; otherwise a running one will be
	start     journalMark // of the base; after a replay, it lies before the start of writer
	baseSize  int64       // of the file
	baseBytes int64       // see datasetBytes

	err     error // why the journal has stopped although it is wanted, or nil
	retryAt time.Time
	delay   time.Duration // from the last failure to retryAt
	// yields is set after the journal has given its space to a snapshot, which must not start it again.
	yields bool
	// isOrphan is set while another program has removed or replaced a file that the journal needs; see checkJournal.
	isOrphan  atomic.Bool
	orphanEnd atomic.Int64 // the value of changelog.Log.Journal.End when that was noticed
	checking  atomic.Bool
	checkedAt int64 // Unix time in seconds; used only by the cron

	// mustFree is set, by any goroutine, if another file has found the disk full.
	mustFree atomic.Bool
}

// After a failure, the journal asks for a snapshot at intervals that double within this range.
const minJournalDelay, maxJournalDelay = 5 * time.Second, 5 * time.Minute

func (j *journalState) backOff() {
	j.delay = min(max(minJournalDelay, 2*j.delay), maxJournalDelay)
	j.retryAt = time.Now().Add(j.delay)
}

// wantsJournal reports whether the configuration asks for a journal. One that runs stays until the AOF that replaces it
// is complete. The caller must hold the gate.
func (p *Persistence) wantsJournal() bool {
	awaitsAOF := p.journal.writer.Load() != nil && p.AOF.Initializing()
	return p.cfg.Journal && len(p.cfg.Save) != 0 && (!p.cfg.Appendonly || awaitsAOF) &&
		!p.engine.InGroup() && !p.cfg.Sentinel
}

// newJournal returns the position at which to start a journal that continues no other. ok is false if there can be
// none. The gate must be held exclusively.
func (p *Persistence) newJournal() (at journal.Position, ok bool) {
	if !p.wantsJournal() {
		return at, false
	}
	if err := p.dir.Claim(); err != nil {
		p.failJournal(err)
		return at, false
	}
	return journal.Position{ID: rand.Uint64(), Part: p.journal.nextPart}, true
}

// startJournal sends all further writes to a new part. See journal.NewWriter for the arguments. The gate must be held
// exclusively.
func (p *Persistence) startJournal(at journal.Position, previous int64) {
	j := &p.journal
	options := journal.Options{Start: j.end, MaxBacklog: p.maxJournalBacklog(), Notify: p.engine.ReleaseReplies}
	writer := journal.NewWriter(p.dir.Files, at, previous, options)
	j.firstPart, j.nextPart = at.Part, at.Part+1
	j.hasBase, j.written = false, true
	j.writer.Store(writer)
	p.changes.SetJournal(writer)
}

// maxJournalBacklog returns the bytes that may wait in memory for the disk. What is free below the memory limit
// does not count, because the writes that fill the backlog may take that too.
func (p *Persistence) maxJournalBacklog() int64 {
	return min(p.engine.PlannedLimit().Allowance(memory.Replicas)/2, 64<<20)
}

// cutJournal lets a part of the journal begin now, for a snapshot, and starts the journal if necessary. It returns nil
// if there is no journal. The gate must be held exclusively.
func (p *Persistence) cutJournal() *journal.Writer {
	j := &p.journal
	p.stopUnfitJournal()
	if writer := j.writer.Load(); writer == nil && !j.yields {
		if at, ok := p.newJournal(); ok {
			p.startJournal(at, 0)
		}
	} else if writer != nil && p.changes.Journal.End.Load() != 0 { // otherwise the last part has no write yet
		writer.Cut()
		j.nextPart++
		p.changes.SetJournal(writer)
	}
	j.yields = false
	return j.writer.Load()
}

// A journalMark is an instant in the journal.
type journalMark struct {
	position int64
	work     time.Duration // see Engine.CostlyWriteTime
}

// markJournal returns the start of the last part, which must have just begun. The gate must be held exclusively.
func (p *Persistence) markJournal() journalMark {
	return journalMark{p.journal.writer.Load().PartStart(), p.engine.CostlyWriteTime()}
}

// setJournalBase records that the running journal has a base. The gate must be held exclusively.
func (p *Persistence) setJournalBase(start journalMark, size int64) {
	j := &p.journal
	if j.hasBase {
		j.delay = 0 // it has worked from one snapshot to the next
	}
	if j.err != nil {
		p.log.Noticef("The journal protects writes again")
	}
	j.hasBase, j.err = true, nil
	j.start, j.baseSize = start, size
	j.baseBytes = p.datasetBytes()
	j.isOrphan.Store(false)
}

// rebaseJournal records that the dataset has been loaded from the RDB file, and starts a new journal. The gate must be
// held exclusively.
func (p *Persistence) rebaseJournal(order datadir.Order) {
	at, ok := p.newJournal()
	err := p.dir.Adopt(datadir.Snapshot{Journal: at, LoadedAt: p.loadedAt, Order: order})
	if !ok {
		p.reportRecordError(err)
		return
	}
	if err != nil {
		p.failJournal(err)
		return
	}
	p.removeParts(p.dir, 0, at.Part)
	p.startJournal(at, 0)
	p.setJournalBase(p.markJournal(), p.fileSize(p.dir.RDB))
}

// stopJournal stops the journal, and closes its files in the background. It then removes the parts from the number
// removeFrom on: all with 0, and none with lastPart. Parts that have no base are removed in any case. The gate must be
// held exclusively.
func (p *Persistence) stopJournal(removeFrom int64) {
	j := &p.journal
	writer := j.writer.Swap(nil)
	if writer == nil && removeFrom == lastPart {
		return
	}
	p.changes.SetJournal(nil)
	j.isOrphan.Store(false)
	if writer != nil {
		j.end = writer.End()
		if !j.hasBase {
			removeFrom = min(removeFrom, j.firstPart)
		}
	}
	dir, end := p.dir, j.nextPart
	previous, closed := j.closed, make(chan struct{})
	j.closed = closed
	go func() {
		defer crash.Guard()
		defer close(closed)
		if previous != nil {
			<-previous
		}
		if writer != nil {
			_ = writer.Close() // what it has written is still a prefix of the writes
		}
		if removeFrom != lastPart {
			p.removeParts(dir, removeFrom, end)
		}
	}()
}

// lastPart is beyond the number of any part.
const lastPart = 1 << 62

// journalIsClosing reports whether stopJournal has yet to finish with the files. The caller must hold the gate.
func (p *Persistence) journalIsClosing() bool { return isPending(p.journal.closed) }

// awaitJournalClosed waits until stopJournal has finished with the files. The caller must hold the gate.
func (p *Persistence) awaitJournalClosed() {
	if p.journal.closed != nil {
		<-p.journal.closed
	}
}

func (p *Persistence) removeParts(dir *datadir.Dir, from, to int64) {
	if err := dir.RemoveParts(from, to); err != nil {
		p.log.Warningf("Can't remove an outdated part of the journal: %v", err)
	}
}

func isDiskFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// failJournal stops the journal because of an error. If it has helped to fill the disk, it frees its space. The gate
// must be held exclusively.
func (p *Persistence) failJournal(err error) {
	j := &p.journal
	reason := logfile.Strerror(err)
	j.backOff()
	if errors.Is(err, fsys.ErrLocked) {
		reason = "another server uses the same dir and dbfilename"
		j.retryAt = time.Now().AddDate(100, 0, 0) // no snapshot for the journal's sake may replace that server's
	}
	if j.err == nil {
		p.log.Warningf("Can't write the journal: %s. Until it starts again with a snapshot, a crash loses the "+
			"writes since the last one.", reason)
	}
	j.err = err
	writer := j.writer.Load()
	if isDiskFull(err) && writer != nil && j.hasBase && writer.HasWritten() && p.journalBlocksSnapshot() {
		p.stopJournal(0)
	} else {
		p.stopJournal(lastPart)
	}
}

// journalBlocksSnapshot reports whether a snapshot is likely to fit on the disk without the journal. If not, Redis
// could not save either, and removing the journal would only lose its writes. The caller must hold the gate.
func (p *Persistence) journalBlocksSnapshot() bool {
	need := float64(cmp.Or(p.journal.baseSize, p.fileSize(p.dir.RDB)))
	if now, then := p.datasetBytes(), p.journal.baseBytes; now < then {
		need *= float64(now) / float64(then)
	}
	available, _ := p.engine.FS.Available(filepath.Dir(p.dir.RDB)) // 0 if unknown
	size := p.dir.Size(lastPart)
	return p.dir.IsClaimed() && size != 0 && float64(available+size) >= need
}

func (p *Persistence) datasetBytes() int64 { return p.space.UsedMemory() + p.space.ColdBytes() }

// freeJournal removes the journal if err says that a snapshot has found the disk full, and reports whether it is worth
// trying again. It is, too, if the snapshot had a journal beside it that has gone since. The gate must be held
// exclusively.
func (p *Persistence) freeJournal(err error, hadJournal bool) bool {
	if !isDiskFull(err) {
		return false
	}
	p.awaitJournalClosed()
	hasGone := hadJournal && p.dir.Size(lastPart) == 0
	if !hasGone && !p.journalBlocksSnapshot() {
		return false
	}
	p.failJournal(err)
	p.stopJournal(0)
	p.awaitJournalClosed()
	p.journal.yields = p.dir.Size(lastPart) == 0
	return p.journal.yields
}

// noteWriteError lets the journal free its space soon, if err says that the disk is full. Any goroutine may call it.
func (p *Persistence) noteWriteError(err error) {
	if isDiskFull(err) {
		p.journal.mustFree.Store(true)
	}
}

// journalFault returns why the running journal cannot go on, or nil. The caller must hold the gate.
func (p *Persistence) journalFault(writer *journal.Writer) error {
	if p.journal.mustFree.Load() {
		return syscall.ENOSPC
	}
	return writer.Err()
}

// journalIsUnfit reports whether stopUnfitJournal has something to do. The caller must hold the gate.
func (p *Persistence) journalIsUnfit() bool {
	writer := p.journal.writer.Load()
	return writer != nil &&
		(!p.wantsJournal() || p.journalFault(writer) != nil || (!p.journal.hasBase && p.saving == nil))
}

// stopUnfitJournal stops a journal that has failed, is no longer wanted, or whose first snapshot has failed. The gate
// must be held exclusively.
func (p *Persistence) stopUnfitJournal() {
	if !p.journalIsUnfit() {
		return
	}
	switch err := p.journalFault(p.journal.writer.Load()); {
	case p.AOF.Enabled() && !p.AOF.Initializing():
		p.stopJournal(0)
	case err != nil:
		p.failJournal(err)
	default:
		p.stopJournal(lastPart)
	}
	p.journal.mustFree.Store(false)
}

// journalSize returns the bytes that a restart would replay. The caller must hold the gate.
func (p *Persistence) journalSize() int64 {
	writer := p.journal.writer.Load()
	if writer == nil || !p.journal.hasBase {
		return 0
	}
	return writer.End() - p.journal.start.position
}

const (
	// replayTimePerByte limits the time of a replay for each byte of memory. It is about four times what loading or
	// saving takes if the keys are small, so that the snapshots cost only a fraction of the commands that cause them.
	replayTimePerByte = 40 * time.Nanosecond
	// minReplayTime is the time for a replay that is not worth a snapshot, however small the dataset is.
	minReplayTime = 500 * time.Millisecond
)

// journalIsOutgrown reports whether a snapshot would take less space than the journal, or less time at a start. The
// caller must hold the gate.
func (p *Persistence) journalIsOutgrown() bool {
	j := &p.journal
	maxReplayTime := max(time.Duration(p.datasetBytes())*replayTimePerByte, minReplayTime)
	return p.journalSize() > max(j.baseSize, int64(p.cfg.AutoAofRewriteMinSize)) ||
		(j.hasBase && p.engine.CostlyWriteTime()-j.start.work > maxReplayTime)
}

// journalNeedsSnapshot reports whether the journal lacks a base, has outgrown it, or has to follow a change of dir or
// dbfilename. The caller must hold the gate.
func (p *Persistence) journalNeedsSnapshot(now time.Time) bool {
	// After preload-file, the operator decides when the backup replaces the RDB file.
	if !p.wantsJournal() || p.cfg.Appendonly || p.cfg.PreloadFile != "" || now.Before(p.journal.retryAt) {
		return false
	}
	j := &p.journal
	writer, lacksBase := j.writer.Load(), j.isOrphan.Load() && j.orphanEnd.Load() != p.changes.Journal.End.Load()
	return writer == nil || (!writer.Stalled() && (lacksBase || j.hasMoved || p.journalIsOutgrown()))
}

// saveForJournal starts a snapshot that no client or rule has asked for. It therefore leaves the RDB file alone,
// supersedes none but the server's own, gives way to SAVE and BGSAVE, and stops no writes if it fails. w must hold the
// gate exclusively.
func (p *Persistence) saveForJournal(w *keyspace.Worker) {
	j := &p.journal
	if j.isOrphan.Load() {
		p.dir.RenewJournal()
	}
	if err := p.configuredDir().CheckRDB(); err != nil {
		j.hasMoved = false
		if j.writer.Load() == nil || p.journalIsOutgrown() {
			p.failJournal(err)
		}
		return
	}
	p.followRDBPath()
	if _, ok := p.newJournal(); ok {
		p.log.Noticef("The journal needs a new snapshot. Saving...")
		p.startSave(w, true)
	}
}

// postponeJournal is called after a snapshot of saveForJournal has failed. The gate must be held exclusively.
func (p *Persistence) postponeJournal(err error) {
	j := &p.journal
	if j.writer.Load() == nil || !j.hasBase {
		p.failJournal(err)
		return
	}
	j.backOff()
}

// tickJournal runs the periodic work of the journal.
func (p *Persistence) tickJournal(w *keyspace.Worker, now time.Time) {
	writer := p.journal.writer.Load()
	if writer == nil {
		p.journal.mustFree.Store(false)
		return
	}
	writer.Tick(now, p.engine.Cron.Period())
	w.Enter()
	writer.SetMaxBacklog(p.maxJournalBacklog())
	isUnfit := p.journalIsUnfit()
	p.checkJournal(writer, now)
	w.Leave()
	if isUnfit {
		w.Exclusively(p.stopUnfitJournal)
	}
}

// checkJournal looks for the files of the journal in the background, once a second. After their loss, only a write asks
// for a new snapshot, because an operator may be about to restart the server from the new files. The caller must hold
// the gate.
func (p *Persistence) checkJournal(writer *journal.Writer, now time.Time) {
	j := &p.journal
	if !j.hasBase || p.saving != nil || j.checkedAt == now.Unix() || j.checking.Swap(true) {
		return
	}
	j.checkedAt = now.Unix()
	dir := p.dir
	go func() {
		defer crash.Guard()
		defer j.checking.Store(false)
		writer.AwaitWritten() // which creates the part
		isLost := !dir.HasJournal() || writer.HasLostFile()
		isOrphan := isLost && j.writer.Load() == writer && writer.Err() == nil && !writer.Stalled()
		if isOrphan && !j.isOrphan.Load() {
			j.orphanEnd.Store(p.changes.Journal.End.Load())
			p.log.Warningf("Another program has removed or replaced %s or its journal. The next write starts a new "+
				"journal. To restore a snapshot, stop the server first.", dir.RDB)
		}
		j.isOrphan.Store(isOrphan)
	}()
}

// infoJournal writes the INFO fields about the journal.
func (p *Persistence) infoJournal(i *infotext.Writer) {
	j := &p.journal
	writer, isWanted := j.writer.Load(), p.wantsJournal()
	isImpaired := writer != nil && (writer.Stalled() || j.isOrphan.Load())
	i.Num("journal_enabled", infotext.Flag(isWanted))
	i.Num("journal_active", infotext.Flag(writer != nil && j.hasBase && !isImpaired))
	i.Word("journal_last_write_status", infotext.OkOrErr(!isWanted || (j.err == nil && !isImpaired)))
	i.Num("journal_current_size", p.journalSize())
}
