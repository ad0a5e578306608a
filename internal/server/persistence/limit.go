package persistence

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"sync"
	"time"

	"vermilion/internal/base/fsys"
	"vermilion/internal/keyspace"
	"vermilion/internal/server/engine"
)

// A limitRecord implements maxmemory-shrink-protection. The size of the data cannot tell whether the limit has been
// lowered, because a full cache is often above it too. So the limit under which the data was written is recorded: in
// every snapshot, and for the append-only file in a file of its own. Data without a record counts as written without
// a limit.
//
// A lower limit evicts nothing until CONFIG SET names it, or until the complete data fits. From then on, it takes new
// writes to reach it, and those are what maxmemory-policy is for.
type limitRecord struct {
	persist      *Persistence
	path         string
	isRebuilding func() bool
	hasWarned    bool // about data that does not fit; written by the cron, or with the gate held exclusively

	mu        sync.Mutex
	saved     string // what this process has last written to the file
	hasFailed bool   // the last write
}

const (
	limitFormat = "maxmemory %d\n"
	auxLimit    = "maxmemory"
)

// WatchMemoryLimit keeps a lowered maxmemory from evicting keys, if maxmemory-shrink-protection is on. isRebuilding
// reports whether the indexes of the loaded data are still growing. It must be called before the server starts.
func (p *Persistence) WatchMemoryLimit(isRebuilding func() bool) {
	e := p.engine
	if e.InGroup() { // only a command changes the limit of a group
		return
	}
	path := filepath.Join(e.Cfg.Dir(), e.Cfg.Dbfilename+".maxmemory")
	if !e.Cfg.MaxmemoryShrinkProtection {
		_ = e.FS.Remove(path) // the record would go stale; usually there is none
		return
	}
	r := &limitRecord{persist: p, path: path, isRebuilding: isRebuilding}
	p.limit = r
	r.adopt(r.read())
	e.Hooks.CronPeriodic = append(e.Hooks.CronPeriodic, r.tick)
	e.Hooks.LoadingEnded = append(e.Hooks.LoadingEnded, func() {
		if !e.HasData() {
			e.Lifecycle.PreviousLimit.Store(0)
		}
		r.save(r.current()) // before the first write, which may exceed the limit
	})
}

// adopt notes that the data was written under a limit in bytes, or 0 for none. The gate must be held exclusively.
func (r *limitRecord) adopt(limit uint64) {
	e := r.persist.engine
	previous := cmp.Or(limit, math.MaxInt64)
	if e.Cfg.Maxmemory == 0 || e.Cfg.Maxmemory >= previous {
		previous = 0
	}
	e.Lifecycle.PreviousLimit.Store(previous)
	r.hasWarned = false
}

// current returns the limit to record. The caller must hold the gate.
func (r *limitRecord) current() uint64 {
	e := r.persist.engine
	return cmp.Or(e.Lifecycle.PreviousLimit.Load(), e.Cfg.Maxmemory)
}

func (r *limitRecord) tick(w *keyspace.Worker, _ time.Time) {
	w.Enter()
	r.confirmIfFits()
	limit, isLoading := r.current(), r.persist.engine.Loading()
	w.Leave()
	if !isLoading {
		r.save(limit)
	}
}

// confirmIfFits confirms a lower limit if the data is complete and fits. The caller must hold the gate.
func (r *limitRecord) confirmIfFits() {
	e := r.persist.engine
	const incomplete = engine.IsLoading | engine.MasterLinkDown | engine.AwaitsReplicas | engine.Yielding
	if e.Lifecycle.PreviousLimit.Load() == 0 || e.Conditions.Any(incomplete) || r.isRebuilding() {
		return
	}
	excess := e.MemoryOverLimit() + r.backlogGrowth()
	if excess <= 0 {
		e.Lifecycle.PreviousLimit.Store(0)
	} else if !r.hasWarned {
		r.hasWarned = true
		e.Log.Warningf("WARNING: The data and a full replication backlog exceed a new maxmemory by %.2f Mb. As a "+
			"master, this server refuses writes at the limit instead of evicting keys. CONFIG SET maxmemory ends "+
			"that: %d evicts the excess, and a value well above %d keeps all keys.",
			float64(excess)/(1<<20), e.Cfg.Maxmemory, e.Cfg.Maxmemory+uint64(excess))
	}
}

// backlogGrowth returns by how many bytes the replication backlog can still grow. It does so even if the data does not.
func (r *limitRecord) backlogGrowth() int64 {
	stream := r.persist.changes.Stream.State()
	if !stream.Active {
		return 0
	}
	return max(r.persist.cfg.ReplBacklogSize-(stream.Offset-stream.First), 0)
}

func (r *limitRecord) save(limit uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	content := fmt.Sprintf(limitFormat, limit)
	if content == r.saved {
		return
	}
	err := r.write(content)
	if err == nil {
		r.saved = content
	} else if !r.hasFailed {
		r.persist.log.Warningf("Can't record maxmemory in %s: %v", r.path, err)
	}
	r.hasFailed = err != nil
}

// read returns the limit in the file, or 0 if there is no valid file.
func (r *limitRecord) read() (limit uint64) {
	const maxSize = 64
	f, err := r.persist.engine.FS.OpenFile(r.path, os.O_RDONLY, 0)
	if err != nil {
		return 0
	}
	defer f.Close() //nolint:errcheck // the file is only read
	if _, err := fmt.Fscanf(io.LimitReader(f, maxSize), limitFormat, &limit); err != nil {
		return 0
	}
	return limit
}

func (r *limitRecord) write(content string) error {
	disk := r.persist.engine.FS
	f, err := disk.OpenFile(r.path, os.O_RDWR|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	return errors.Join(fsys.Overwrite(f, []byte(content)), f.Close(), disk.SyncDir(filepath.Dir(r.path)))
}
