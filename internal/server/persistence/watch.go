package persistence

import (
	"errors"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/fsys"
	"vermilion/internal/base/simtime"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/observe/infotext"
	"vermilion/internal/persist/datadir"
	"vermilion/internal/server/engine"
)

// dirWatch is the state of the checks that keep the record of package datadir up to date, in the background.
type dirWatch struct {
	// unloggedFrom has the change count of each event loop while the next write outdates the AOF, and is nil otherwise.
	unloggedFrom atomic.Pointer[[]int64]

	// Used only by the cron; see RecordReplicas.
	replicas int
	servedID string

	mu        simtime.Mutex // held during a check; guards the fields below
	checkedAt time.Time
	last      datadir.Status
	hasFailed bool
	isStopped bool
}

// RecordReplicas says how many replicas the server has. The cron must call it, with the gate held.
func (p *Persistence) RecordReplicas(count int) {
	if p.engine.IsReplica() || p.engine.InGroup() || p.cfg.ReplRollbackProtection == config.RollbackProtectionNo {
		count = -1
	}
	p.watch.replicas, p.watch.servedID = count, p.changes.Stream.State().ID
}

// tickDir starts a check once a second, and whenever the record has to change.
func (p *Persistence) tickDir(w *keyspace.Worker, now time.Time) {
	watch := &p.watch
	w.Enter()
	defer w.Leave()
	if p.cfg.Sentinel || !watch.mu.TryLock() {
		return
	}
	status := datadir.Status{LastPart: p.journal.nextPart - 1, Replicas: watch.replicas, ServedID: watch.servedID}
	last := watch.last
	isDue := now.Sub(watch.checkedAt).Abs() >= time.Second-p.engine.Cron.Period() ||
		status.LastPart != last.LastPart || status.Replicas != last.Replicas || status.ServedID != last.ServedID
	if !isDue || watch.isStopped || p.engine.Loading() {
		watch.mu.Unlock()
		return
	}
	if log := p.AOF.Log; log != nil {
		status.UnsyncedAOF = func() int64 { return max(0, p.changes.File.End.Load()-log.Synced()) }
		if p.cfg.Appendfsync == config.FsyncNo {
			// An AOF that is never synced would match any backup. This way, a power failure looks like a restore.
			status.UnsyncedAOF = func() int64 { return 0 }
		}
	}
	watch.checkedAt, watch.last = now, status
	go p.checkDirs(p.dir, slices.Collect(maps.Values(p.dirs)), status)
}

// checkDirs runs on its own goroutine, and unlocks watch.mu.
func (p *Persistence) checkDirs(current *datadir.Dir, all []*datadir.Dir, status datadir.Status) {
	defer crash.Guard()
	defer p.watch.mu.Unlock()
	err := current.Watch(status)
	if err != nil && !p.watch.hasFailed && !errors.Is(err, fsys.ErrLocked) {
		p.log.Warningf("Can't update the record of %s, so a crash may end as it does in Redis: %v", current.RDB, err)
	}
	p.watch.hasFailed = err != nil
	for _, dir := range all {
		dir.CountKept()
	}
}

// StopWatching waits for a check that is running, and prevents further ones.
func (p *Persistence) StopWatching() {
	p.watch.mu.Lock()
	defer p.watch.mu.Unlock()
	p.watch.isStopped = true
}

// InfoKeptFiles writes the INFO fields about the files that have been kept, as far as they still exist. The caller must
// hold the gate.
func (p *Persistence) InfoKeptFiles(i *infotext.Writer) {
	var count, size int64
	for _, dir := range p.dirs {
		n, bytes := dir.Kept()
		count, size = count+n, size+bytes
	}
	i.Num("repl_kept_copies", count)
	i.Num("repl_kept_copies_bytes", size)
}

// expectUnloggedWrite is called when the server goes on without its AOF. Unless a journal takes over, the next write
// outdates the AOF. The gate must be held exclusively.
func (p *Persistence) expectUnloggedWrite() {
	if p.wantsJournal() {
		return
	}
	var counts []int64
	for _, l := range p.engine.Loops {
		counts = append(counts, l.Worker.Dirty)
	}
	p.watch.unloggedFrom.Store(&counts)
}

// maxOutdateWait is how long a reply waits for a disk that hangs.
const maxOutdateWait = 250 * time.Millisecond

// outdateAOFAfterWrite records that the AOF is outdated, before the first write that it lacks is acknowledged. It runs
// at the end of each turn of an event loop, without the gate.
func (p *Persistence) outdateAOFAfterWrite(l *engine.Loop) {
	counts := p.watch.unloggedFrom.Load()
	if counts == nil || (*counts)[l.Index] == l.Worker.Dirty {
		return
	}
	l.Worker.Enter()
	dir, closed, isOff := p.dir, p.AOF.closed, !p.AOF.Enabled()
	l.Worker.Leave()
	defer p.watch.unloggedFrom.CompareAndSwap(counts, nil)
	if !isOff {
		return
	}
	done := make(chan struct{})
	go func() {
		defer crash.Guard()
		defer close(done)
		if closed != nil {
			<-closed
		}
		p.reportRecordError(dir.OutdateAOF())
	}()
	select {
	case <-done:
	case <-time.After(maxOutdateWait):
	}
}
