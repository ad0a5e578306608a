package persistence

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"vermilion/internal/base/logfile"
	"vermilion/internal/base/version"
	"vermilion/internal/keyspace"
	"vermilion/internal/persist/aof"
	"vermilion/internal/persist/datadir"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/persist/snapshot"
	"vermilion/internal/protocol/replication"
	"vermilion/internal/search/rdbimport"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/engine/dataset"
)

// Loading is the state of a server that is loading its dataset. In this state, clients can connect and run commands
// that do not access data. Files on disk are not modified.
//
// A server is in this state from its creation until the initial load has finished. A replica is also in this state
// while it loads its master's snapshot. Code that reads, saves or removes data checks [engine.Engine.Loading] first.
type Loading struct {
	engine.LoadState
	// expired, if not nil, is called for each key that is skipped because it has expired. If the function is nil, such
	// keys are recorded in Stream, so that their deletion can be sent to replicas later.
	expired         func(db int, name []byte)
	expiredAt       int64        // if not 0, the Unix time in milliseconds by which keys count as expired
	savedUsedMemory atomic.Int64 // rdb_used_mem: memory usage in bytes when the file was saved
	importMode      atomic.Bool  // the data was saved, or is loaded, in import-mode
	reportsExpiry   atomic.Bool  // the data has an expiry stream
	isStart         bool         // the server is starting
	Stream          savedStream

	// staged, if not nil, receives the state outside the keys, in place of the live sections.
	staged dataset.Staged

	FromRedis812 bool // the file was written by Redis 8.12 or later
}

// keepsExpired reports whether expired keys must be loaded even by a master.
func (l *Loading) keepsExpired() bool { return l.importMode.Load() || l.reportsExpiry.Load() }

// noteExpired is called for each key that is skipped because it has expired.
func (l *Loading) noteExpired(db int, name []byte) {
	if l.expired != nil {
		l.expired(db, name)
	} else {
		l.Stream.expire(db, name)
	}
}

// changeLoading enters the loading state, or leaves it if state is nil. On leaving, it applies any change to appendonly
// that was made in the meantime. The gate must be held exclusively.
func (p *Persistence) changeLoading(state *Loading) {
	p.SetLoading(state)
	p.savedDirty = p.dirty()
	if state == nil {
		p.engine.Conditions.Set(engine.DataDiscarded, false)
		_ = p.SetAppendOnly(p.cfg.Appendonly) // the error has been logged
		p.engine.ResumePostponed()
	}
}

// SetLoading sets the loading state that [engine.Engine.Loading] and INFO report. Unlike changeLoading, it does not
// apply deferred changes.
func (p *Persistence) SetLoading(state *Loading) {
	p.Load.Store(state)
	if state == nil {
		p.engine.Lifecycle.Loading.Store(nil)
	} else {
		p.engine.Lifecycle.Loading.Store(&state.LoadState)
	}
	p.engine.Conditions.Set(engine.IsLoading, state != nil)
	if state == nil {
		for _, f := range p.engine.Hooks.LoadingEnded {
			f()
		}
	}
}

// startFromRDB loads an RDB file at startup, if there is one.
func (p *Persistence) startFromRDB(state *Loading, path string) error {
	mode := loadData
	if p.engine.IsReplica() {
		mode = loadReplica
	}
	found, err := p.loadRDBAtStart(state, path, mode)
	if found && err == nil {
		p.Loaders[0].Exclusively(func() { p.continueFromRDB(&state.Stream) })
	}
	return err
}

func (p *Persistence) loadRDBAtStart(state *Loading, path string, mode loadMode) (found bool, err error) {
	stats, found, err := p.loadRDB(path, p.Loaders, mode)
	p.setLoadStats(p.Loaders[0], stats)
	if err != nil {
		p.logFatalLoadError(err)
	} else if found {
		p.log.Noticef("DB loaded from disk: %.3f seconds", time.Since(state.Began).Seconds())
	}
	return found, err
}

func (p *Persistence) startFromAOF(state *Loading, set *aof.Set) error {
	switch p.loadAOF(set, p.Loaders, state) {
	case aof.Failed, aof.OpenError:
		return errLoadAOF
	case aof.Loaded, aof.Truncated:
		p.log.Noticef("DB loaded from append only file: %.3f seconds", time.Since(state.Began).Seconds())
	}
	p.Loaders[0].Exclusively(func() { p.continueFromAOF(state.Stream.lineage, set.End()) })
	return nil
}

// loadRDB loads the RDB file at path, if it exists, and logs the result.
func (p *Persistence) loadRDB(
	path string, workers []*keyspace.Worker, mode loadMode,
) (stats snapshot.Loaded, found bool, err error) {
	f, err := p.engine.FS.OpenFile(path, os.O_RDONLY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return stats, false, nil
	}
	if err != nil {
		p.log.Warningf("Can't open the RDB file %s: %s", path, logfile.Strerror(err))
		return stats, false, err
	}
	defer f.Close() //nolint:errcheck // the file is only read
	state := p.Load.Load()
	if state == nil { // only DEBUG RELOAD loads a file outside the loading state
		state = &Loading{}
		// Expired keys are not loaded, but replicas and the AOF still have them, so propagate their deletion. Using
		// workers[0] is safe, because DEBUG RELOAD has only that one worker.
		state.expired = func(db int, name []byte) { workers[0].Log(db, []byte("DEL"), name) }
	}
	if info, err := f.Stat(); err == nil {
		state.Total.Add(info.Size())
	}
	stats, err = p.loadFrom(f, state, workers, mode)
	return stats, true, err
}

// loadMode is the purpose of a load.
type loadMode uint8

const (
	loadData  loadMode = iota
	loadMerge          // keys in the file replace existing keys (DEBUG RELOAD MERGE)
	// AOF preamble; expired keys are loaded too, because the commands that follow in the AOF delete them
	loadPreamble
	loadReplica // on a replica; expired keys are kept until the master deletes them
)

// loadFrom loads an RDB stream into the keyspace that the workers belong to.
func (p *Persistence) loadFrom(
	in io.Reader, state *Loading, workers []*keyspace.Worker, mode loadMode,
) (stats snapshot.Loaded, err error) {
	for _, w := range workers {
		before := w.NoEvents // set if a log follows
		w.NoEvents = true
		defer func() { w.NoEvents = before }()
	}
	var guards []*keyspace.Worker
	liveWorker := workers[0] // a worker of the live keyspace, whose gate protects the server's state
	// The workers may belong to a staging keyspace, which replaces the live one after the load.
	if workers[0].Space() != p.space {
		guards = p.Loaders
		liveWorker = guards[0]
	}
	var command func(db int, args [][]byte) error
	if guards == nil {
		run, end := p.embeddedCommandRunner(workers[0])
		defer end()
		command = run
	}
	space := workers[0].Space()
	records := recordLoader{p, state, space, liveWorker, mode == loadMerge}
	var empty atomic.Int64
	skipper := invalidKeys{log: p.log}
	state.importMode.Store(p.cfg.ImportMode && mode != loadReplica) // a replica takes the mode of its master
	dropsExpired, now := mode != loadPreamble && mode != loadReplica, cmp.Or(state.expiredAt, p.space.Now().UnixMilli())
	var reclaim func(*keyspace.Worker, int64) bool
	if state.isStart && !p.cfg.ValueCompressionEager { // compressing takes several times as long as loading
		reclaim = func(w *keyspace.Worker, before int64) bool {
			p.engine.CatchUpCompression(w, before, true)
			return !p.engine.Memory().IsHalfFull() // values that are compressed later leave holes in their slabs
		}
	}
	stats, err = snapshot.Load(space, in, snapshot.LoadOptions{
		Invalid:      skipper.handler(p.cfg.RdbSkipInvalidKeys && mode != loadReplica),
		Cfg:          p.cfg,
		Workers:      workers,
		Guards:       guards,
		Merge:        mode == loadMerge,
		SkipChecksum: p.engine.Payloads.SkipChecksum,
		DropExpired:  dropsExpired,
		Now:          now,
		KeepExpired:  state.keepsExpired,
		Reclaim:      reclaim,
		Progress:     state.Loaded.Store,
		Function:     records.library,
		Aux:          records.aux,
		ModuleAux:    records.moduleAux,
		Expired:      state.noteExpired,
		Command:      command,
		Empty: func(key string) {
			if empty.Add(1) <= maxEmptyKeysLogged {
				p.log.Noticef("rdbLoadObject skipping empty key: %s", key)
			}
		},
	})
	exclusively(workers[0], func() { space.Loaded(workers[0]) })
	if err != nil {
		p.logCorruption(err)
		return stats, err
	}
	skipper.finish(state)
	p.loadedAt = now
	if !dropsExpired || state.keepsExpired() {
		p.loadedAt = 0
	}
	p.adoptImportMode(liveWorker, state.importMode.Load())
	if stats.Empty != 0 {
		p.log.Noticef("Done loading RDB, keys loaded: %d, keys expired: %d, empty keys skipped: %d.",
			stats.Keys, stats.Expired, stats.Empty)
	} else {
		p.log.Noticef("Done loading RDB, keys loaded: %d, keys expired: %d.", stats.Keys, stats.Expired)
	}
	return stats, nil
}

// adoptImportMode is Engine.AdoptImportMode during a load. w must hold the gate either exclusively or not at all.
func (p *Persistence) adoptImportMode(w *keyspace.Worker, on bool) {
	exclusively(w, func() {
		replays := p.space.ExpiryMode() == keyspace.ExpireKeep
		p.engine.AdoptImportMode(on)
		if replays { // the commands that follow must still find the expired keys
			p.space.SetExpiryMode(keyspace.ExpireKeep)
		}
	})
}

// recordLoader passes the records of an RDB file that are not keys to the sections of the dataset.
type recordLoader struct {
	persist *Persistence
	state   *Loading
	space   *keyspace.Space  // receives the keys
	w       *keyspace.Worker // a worker of the live keyspace
	replace bool             // see dataset.Record
}

func (l recordLoader) load(r dataset.Record) (ok bool, err error) {
	var sections dataset.Loader = l.persist.engine.Hooks.Sections
	if l.state.staged != nil {
		sections = l.state.staged
	}
	r.Replace = l.replace
	exclusively(l.w, func() { ok, err = sections.Load(r) })
	return ok, err
}

func (l recordLoader) library(code string) error {
	_, err := l.load(dataset.Record{Value: code, IsLibrary: true})
	return err
}

func (l recordLoader) aux(name, value string) error {
	if name == rdb.AuxImportMode {
		l.state.importMode.Store(true)
		return nil
	}
	if name == rdb.AuxExpiryStreams {
		l.state.reportsExpiry.Store(true)
		return nil
	}
	if name == rdb.AuxCompression {
		exclusively(l.w, func() {
			l.persist.engine.Hooks.Compression.Adopt(true)
			l.space.ConfigChanged() // a staging keyspace is not notified; its workers also hold the live gate
		})
		return nil
	}
	ok, err := l.load(dataset.Record{Name: name, Value: value})
	if !ok && err == nil {
		l.persist.handleAux(l.state, name, value)
	}
	return err
}

// moduleAux loads the index and dictionary definitions that Redis's search module has stored in m. It reports the data
// of other modules.
func (l recordLoader) moduleAux(m *rdb.Module) {
	definitions, err := rdbimport.Read(m)
	for _, definition := range definitions {
		err = errors.Join(err, l.aux(rdb.AuxIndex, definition))
	}
	if err != nil {
		l.persist.engine.ReportSkippedDefinition(err)
	}
}

// maxEmptyKeysLogged limits how many empty keys (collections without elements, which are skipped) are named in the
// server log.
const maxEmptyKeysLogged = 10

// handleAux logs or records an auxiliary field of an RDB file.
func (p *Persistence) handleAux(state *Loading, name, value string) {
	n, _ := strconv.ParseInt(value, 10, 64) // as in Redis, a value that is not a number counts as 0
	switch name {
	case "redis-ver":
		p.log.Noticef("Loading RDB produced by version %s", value)
		state.FromRedis812 = version.IsRedis812(value)
	case "valkey-ver":
		p.log.Noticef("Loading RDB produced by Valkey version %s", value)
	case "ctime":
		p.log.Noticef("RDB age %d seconds", max(time.Now().Unix()-n, 0))
	case "used-mem":
		p.log.Noticef("RDB memory usage when created %.2f Mb", float64(n)/(1<<20))
		state.savedUsedMemory.Store(n)
	case "aof-preamble":
		if n != 0 {
			p.log.Noticef("RDB has an AOF tail")
		}
	case "aof-base":
		if n != 0 {
			p.log.Noticef("RDB is base AOF")
		}
	case "repl-id":
		state.Stream.ID = value
		if state.FromRedis812 {
			p.engine.SetRedis812History(value)
		}
	case auxRedis812History:
		p.engine.SetRedis812History(value)
	case "repl-offset":
		state.Stream.Offset = n
	case "repl-stream-db":
		state.Stream.DB = int(n)
	case auxLineage:
		state.Stream.lineage = replication.ParseLineage(value)
	case "redis-bits":
	default:
		if strings.HasPrefix(name, "%") {
			p.log.Noticef("RDB '%s': %s", name, value)
		} else {
			p.log.Debugf("Unrecognized RDB AUX field: '%s'", name)
		}
	}
}

// logFatalLoadError logs that the server is exiting because it cannot load the RDB file.
func (p *Persistence) logFatalLoadError(err error) {
	var corrupt *rdb.Error
	switch {
	case errors.Is(err, rdb.ReasonSignature), errors.Is(err, rdb.ReasonVersion):
		err = syscall.EINVAL
	case errors.As(err, &corrupt), errors.Is(err, snapshot.ErrUnsupported), isInvalidKey(err):
		p.log.Warningf("Terminating server after rdb file reading failure.")
		return
	}
	p.log.Warningf("Fatal error loading the DB: %s. Exiting.", logfile.Strerror(err))
}

// logCorruption logs a load error, first in Redis's wording and then with the offset and key.
func (p *Persistence) logCorruption(err error) {
	if isInvalidKey(err) {
		defer p.log.Warningf("%s", skipInvalidKeysHint)
	}
	var corrupt *rdb.Error
	if !errors.As(err, &corrupt) {
		p.log.Warningf("%v", err)
		return
	}
	switch corrupt.Reason {
	case rdb.ReasonSignature, rdb.ReasonVersion:
		p.log.Warningf("%s", corrupt.Text())
		return
	case rdb.ReasonEOF:
		p.log.Warningf("Short read or OOM loading DB. Unrecoverable error, aborting now.")
	}
	p.log.Warningf("%s", CorruptionMessage(err))
	p.log.Warningf("%v", corrupt)
}

// CorruptionMessage returns the log line for a corrupt file or DUMP payload.
func CorruptionMessage(err error) string {
	var corrupt *rdb.Error
	if !errors.As(err, &corrupt) {
		return "Internal error in RDB reading -> " + err.Error()
	}
	line := fmt.Sprintf("Internal error in RDB reading offset %d -> %s", corrupt.Offset, corrupt.Text())
	if corrupt.Err != nil && corrupt.Err != io.EOF {
		line += ": " + corrupt.Err.Error()
	}
	return line
}

// Reload implements DEBUG RELOAD: it saves the dataset to the RDB file and loads it again. w must hold the gate
// exclusively.
func (p *Persistence) Reload(w *keyspace.Worker, save, flush, merge bool) error {
	p.CancelBackup("debug reload executed")
	p.CancelSave()
	if p.wantsJournal() {
		w.SplitUnit() // the file has the earlier writes of a transaction, or has discarded them
		w.Commit()
	}
	if save {
		if err := p.SaveNow(w); err != nil {
			return errors.New("ERR")
		}
	}
	p.followRDBPath()
	p.stopJournal(lastPart)
	if flush {
		p.clearDataset(w, false)
	}
	mode := loadData
	if merge {
		mode = loadMerge
	}
	stats, found, err := p.loadRDB(p.dir.RDB, []*keyspace.Worker{w}, mode)
	p.loaded = stats
	if err != nil || !found {
		p.dir.Disown()
		return errors.New("ERR Error trying to load the RDB dump, check server logs")
	}
	if flush {
		p.rebaseJournal(datadir.RDBIsLater)
	}
	p.log.Noticef("DB reloaded by DEBUG RELOAD")
	return nil
}
