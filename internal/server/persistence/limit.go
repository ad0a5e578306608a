package persistence

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"time"

	"vermilion/internal/base/fsys"
	"vermilion/internal/keyspace"
	"vermilion/internal/server/engine"
)

// A limitRecord implements "maxmemory-load-eviction no". The size of the data cannot tell whether a restart has lowered
// the limit, because a full cache is often above it too. So a file next to the RDB file records the maxmemory that is
// in force. A lower one is unconfirmed until the complete data has been seen to fit, or until CONFIG SET names it.
//
// After startup, only the cron changes the fields.
type limitRecord struct {
	engine       *engine.Engine
	path         string
	isRebuilding func() bool
	wasMissing   bool   // the server has started without a valid file
	saved        string // what this process has last written to the file
	hasWarned    bool   // about data that does not fit
	hasFailed    bool   // the last write
}

const limitFormat = "maxmemory %d\n"

// WatchMemoryLimit keeps a lowered maxmemory from evicting keys, if maxmemory-load-eviction is off. isRebuilding
// reports whether the indexes of the loaded data are still growing. It must be called before the server starts.
func (p *Persistence) WatchMemoryLimit(isRebuilding func() bool) {
	e := p.engine
	if e.Cfg.MaxmemoryLoadEviction || e.InGroup() { // only a command changes the limit of a group
		return
	}
	path := filepath.Join(e.Cfg.Dir(), e.Cfg.Dbfilename+".maxmemory")
	r := &limitRecord{engine: e, path: path, isRebuilding: isRebuilding}
	previous, err := r.read()
	r.wasMissing = err != nil
	e.Lifecycle.LimitUnconfirmed.Store(r.wasMissing || previous == 0 || e.Cfg.Maxmemory < previous)
	e.Hooks.CronPeriodic = append(e.Hooks.CronPeriodic, r.tick)
	if r.wasMissing {
		// A new server has its record before the first write, which may exceed the limit.
		saveFirst := sync.OnceFunc(func() { r.save(r.review()) })
		e.Hooks.LoadingEnded = append(e.Hooks.LoadingEnded, saveFirst, func() {
			if e.IsReplica() { // a new node of a cluster has confirmed the limit as an empty master
				e.Lifecycle.LimitUnconfirmed.Store(true)
			}
		})
	}
}

func (r *limitRecord) tick(w *keyspace.Worker, _ time.Time) {
	w.Enter()
	content := r.review()
	w.Leave()
	r.save(content)
}

// review tries to confirm the limit, and returns what to save. The caller must hold the gate.
func (r *limitRecord) review() (content string) {
	e := r.engine
	if e.Lifecycle.LimitUnconfirmed.Load() {
		r.confirmIfFits()
	}
	if e.Lifecycle.LimitUnconfirmed.Load() {
		return "" // leaves the record of an earlier process, and takes back one that this process has saved
	}
	return fmt.Sprintf(limitFormat, e.Cfg.Maxmemory)
}

func (r *limitRecord) save(content string) {
	if content == r.saved {
		return
	}
	err := r.write(content)
	if err == nil {
		r.saved = content
	} else if !r.hasFailed {
		r.engine.Log.Warningf("Can't record maxmemory in %s: %v", r.path, err)
	}
	r.hasFailed = err != nil
}

// confirmIfFits confirms the limit if the data is complete and fits. The caller must hold the gate.
func (r *limitRecord) confirmIfFits() {
	e := r.engine
	if e.Cfg.Maxmemory == 0 {
		e.Lifecycle.LimitUnconfirmed.Store(false)
		return
	}
	const incomplete = engine.IsLoading | engine.MasterLinkDown | engine.AwaitsReplicas | engine.Yielding
	if e.Conditions.Any(incomplete) || r.isRebuilding() {
		return
	}
	var tolerance int64
	if r.wasMissing { // a new replica of a full cache may never be below the limit
		tolerance = int64(e.Cfg.Maxmemory / 20)
	}
	excess := e.MemoryOverLimit()
	if excess <= tolerance {
		e.Lifecycle.LimitUnconfirmed.Store(false)
	} else if !r.hasWarned {
		r.hasWarned = true
		e.Log.Warningf("WARNING: The data exceeds a new maxmemory by %.2f Mb. As a master, this server evicts no keys "+
			"and refuses writes until the data fits. Raise the limit, or confirm it with CONFIG SET maxmemory %d.",
			float64(excess)/(1<<20), e.Cfg.Maxmemory)
	}
}

func (r *limitRecord) read() (limit uint64, err error) {
	const maxSize = 64
	f, err := r.engine.FS.OpenFile(r.path, os.O_RDONLY, 0)
	if err != nil {
		return 0, err
	}
	defer f.Close() //nolint:errcheck // the file is only read
	_, err = fmt.Fscanf(io.LimitReader(f, maxSize), limitFormat, &limit)
	return limit, err
}

func (r *limitRecord) write(content string) error {
	f, err := r.engine.FS.OpenFile(r.path, os.O_RDWR|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	return errors.Join(fsys.Overwrite(f, []byte(content)), f.Close(), r.engine.FS.SyncDir(filepath.Dir(r.path)))
}
