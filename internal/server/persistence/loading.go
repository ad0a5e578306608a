package persistence

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"vermilion/internal/base/logfile"
	"vermilion/internal/keyspace"
	"vermilion/internal/persist/aof"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/persist/snapshot"
	"vermilion/internal/script"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/ft"
)

// Loading is the state of a server whose data is not all there. Clients are served, but get no data, and what is on
// disk stays as it is.
//
// A server is in this state from New until LoadData has put its data in force, and a replica while it takes over the
// data of its master. Code that answers from data, saves it or removes some checks [engine.Engine.Loading] first.
type Loading struct {
	engine.LoadState
	expired func(db int, name []byte) // is told of keys that are left out, in place of Stream; or nil
	used    atomic.Int64              // rdb_used_mem: what the data took when it was saved
	Stream  savedStream

	Functions *script.Libraries // where those of the file go
	Indexes   []string          // the definitions of search indexes, if they have to wait for the end
}

// noteExpired is called for each key that is not loaded because it has expired.
func (l *Loading) noteExpired(db int, name []byte) {
	if l.expired != nil {
		l.expired(db, name)
	} else {
		l.Stream.expire(db, name)
	}
}

// ChangeLoading begins or, without a state, ends loading; the gate must be closed. What CONFIG SET has made of the
// append-only file while the data was loaded happens at the end.
func (p *Persistence) ChangeLoading(state *Loading) {
	p.SetLoading(state)
	p.savedDirty = p.dirty()
	if state == nil {
		p.Conditions.Set(engine.IsHollow, false)
		_ = p.SetAppendOnly(p.Cfg.Appendonly) // logged
		p.ResumePostponed()
	}
}

// SetLoading is the part of ChangeLoading that sets what [engine.Engine.Loading] and INFO report.
func (p *Persistence) SetLoading(state *Loading) {
	p.Load.Store(state)
	if state == nil {
		p.Engine.LoadState.Store(nil)
	} else {
		p.Engine.LoadState.Store(&state.LoadState)
	}
	p.Conditions.Set(engine.IsLoading, state != nil)
	if state == nil {
		p.indexes.Refill()
	}
}

// LoadRDBAtStart loads the RDB file, if there is one.
func (p *Persistence) LoadRDBAtStart(state *Loading, path string) error {
	p.Known.note(p.FS, path)
	return p.startFromRDB(state, path)
}

func (p *Persistence) startFromRDB(state *Loading, path string) error {
	how := loadData
	if p.IsReplica() {
		how = LoadReplica
	}
	done, found, err := p.loadRDB(path, p.Loaders, how)
	p.noteLoaded(p.Loaders[0], done)
	if err != nil {
		p.logRefusal(err)
		return err
	}
	if found {
		p.Log.Noticef("DB loaded from disk: %.3f seconds", time.Since(state.Began).Seconds())
		if p.IsReplica() {
			p.Resume(state.Stream.Place)
		} else {
			p.continueStream(p.Loaders[0], &state.Stream)
		}
	}
	return nil
}

// LoadLogAtStart loads the append-only file.
func (p *Persistence) LoadLogAtStart(state *Loading) error { return p.startFromLog(state, p.AOF.Set) }

func (p *Persistence) startFromLog(state *Loading, set *aof.Set) error {
	switch p.loadLog(set, p.Loaders, state) {
	case aof.Failed, aof.OpenError:
		return errLoadLog
	case aof.Loaded, aof.Truncated:
		p.Log.Noticef("DB loaded from append only file: %.3f seconds", time.Since(state.Began).Seconds())
	}
	w := p.Loaders[0]
	w.Alone(func() { p.Changes.Restart(p.Changes.Stream.State().History, max(set.End(), 0)) })
	return nil
}

// loadRDB loads a file, if it is there, and logs what there is to say of it.
func (p *Persistence) loadRDB(path string, workers []*keyspace.Worker, how loadMode) (done snapshot.Loaded, found bool, err error) {
	f, err := p.FS.OpenFile(path, os.O_RDONLY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return done, false, nil
	}
	if err != nil {
		p.Log.Warningf("Can't open the RDB file %s: %s", path, logfile.Strerror(err))
		return done, false, err
	}
	defer f.Close()
	state := p.Load.Load()
	if state == nil { // DEBUG RELOAD
		state = &Loading{Functions: p.scripts.Lua.Libraries}
		// Replicas and the append-only file still have the keys that are left out. There is one worker.
		state.expired = func(db int, name []byte) { workers[0].Log(db, []byte("DEL"), name) }
	}
	if info, err := f.Stat(); err == nil {
		state.Total.Store(info.Size())
	}
	done, err = p.LoadFrom(f, state, workers, how)
	return done, true, err
}

// loadMode says what a file is loaded for.
type loadMode uint8

const (
	loadData     loadMode = iota
	loadMerge             // keys of the file replace others: DEBUG RELOAD MERGE
	loadPreamble          // of an AOF, whose commands decide about what has expired
	LoadReplica           // on a replica, whose master decides about that
)

// LoadFrom loads an RDB stream.
func (p *Persistence) LoadFrom(in io.Reader, state *Loading, workers []*keyspace.Worker, how loadMode) (done snapshot.Loaded, err error) {
	for _, w := range workers {
		w.Quiet = true
		defer func() { w.Quiet = false }()
	}
	var guards []*keyspace.Worker
	server := workers[0]               // the worker that can close the server's gate
	if workers[0].Space() != p.Space { // the master's data is loaded beside the old
		guards = p.Loaders
		server = guards[0]
	}
	var command func(db int, args [][]byte) error
	if guards == nil {
		run, end := p.replayAmongKeys(workers[0])
		defer end()
		command = run
	}
	restore := func(definitions ...string) {
		if len(definitions) == 0 {
			return
		}
		if guards != nil { // until all is there the old data has its own
			state.Indexes = append(state.Indexes, definitions...)
		} else {
			alone(server, func() { p.RestoreIndexes(definitions...) })
		}
	}
	var empty atomic.Int64
	space := workers[0].Space()
	skipper := invalidKeys{log: p.Log}
	done, err = snapshot.Load(space, in, snapshot.LoadOptions{
		Invalid: skipper.handler(p.Cfg.RdbSkipInvalidKeys && how != LoadReplica),
		Cfg:     p.Cfg, Workers: workers, Guards: guards, Merge: how == loadMerge, SkipChecksum: p.Payloads.SkipChecksum,
		DropExpired: how != loadPreamble && how != LoadReplica,
		Progress:    state.Loaded.Store,
		Function:    func(code string) error { return p.scripts.LoadLibrary(server, state.Functions, code, how == loadMerge) },
		Aux: func(name, value string) {
			switch name {
			case rdb.AuxIndex:
				restore(value)
			case rdb.AuxLinks:
				alone(server, func() { p.indexes.ExpectLinks(value) })
			default:
				p.noteAux(state, name, value)
			}
		},
		ModuleAux: func(m *rdb.Module) {
			var definitions []string
			var err error
			switch name, version := m.Type(); name {
			case ft.ModuleType:
				definitions, err = ft.ReadModule(m, version)
			case ft.DictionariesType:
				definitions, err = ft.ReadDictionaries(m.Next)
			}
			restore(definitions...)
			if err != nil {
				p.Log.Warningf("Can't read all definitions of search indexes: %v", err)
			}
		},
		Expired: state.noteExpired,
		Command: command,
		Empty: func(key string) {
			if empty.Add(1) <= emptyKeysNamed {
				p.Log.Noticef("rdbLoadObject skipping empty key: %s", key)
			}
		},
	})
	alone(workers[0], func() { space.Loaded(workers[0]) })
	if err != nil {
		p.logDamage(err)
		return done, err
	}
	skipper.finish(state)
	if done.Empty != 0 {
		p.Log.Noticef("Done loading RDB, keys loaded: %d, keys expired: %d, empty keys skipped: %d.", done.Keys, done.Expired, done.Empty)
	} else {
		p.Log.Noticef("Done loading RDB, keys loaded: %d, keys expired: %d.", done.Keys, done.Expired)
	}
	return done, nil
}

// RestoreIndexes makes search indexes as files define them; the gate must be closed. A definition that is of no use is
// logged: the keys are worth more than it.
func (p *Persistence) RestoreIndexes(definitions ...string) {
	for _, text := range definitions {
		if err := p.indexes.Restore(text); err != nil {
			p.Log.Warningf("Can't restore a %v", err)
		}
	}
}

// ForgetDefinitions removes all search indexes and dictionaries with their versions, for data that takes the place of
// all; the gate must be closed.
func (p *Persistence) ForgetDefinitions() { p.indexes.ForgetDefinitions() }

// emptyKeysNamed is how many keys without elements are named in the log.
const emptyKeysNamed = 10

// noteAux logs what a file says of itself.
func (p *Persistence) noteAux(state *Loading, name, value string) {
	n, _ := strconv.ParseInt(value, 10, 64) // Redis takes what is no number for 0
	switch name {
	case "redis-ver":
		p.Log.Noticef("Loading RDB produced by version %s", value)
	case "valkey-ver":
		p.Log.Noticef("Loading RDB produced by Valkey version %s", value)
	case "ctime":
		p.Log.Noticef("RDB age %d seconds", max(time.Now().Unix()-n, 0))
	case "used-mem":
		p.Log.Noticef("RDB memory usage when created %.2f Mb", float64(n)/(1<<20))
		state.used.Store(n)
	case "aof-preamble":
		if n != 0 {
			p.Log.Noticef("RDB has an AOF tail")
		}
	case "aof-base":
		if n != 0 {
			p.Log.Noticef("RDB is base AOF")
		}
	case "repl-id":
		state.Stream.ID = value
	case "repl-offset":
		state.Stream.Offset = n
	case "repl-stream-db":
		state.Stream.DB = int(n)
	case "redis-bits":
	default:
		if strings.HasPrefix(name, "%") {
			p.Log.Noticef("RDB '%s': %s", name, value)
		} else {
			p.Log.Debugf("Unrecognized RDB AUX field: '%s'", name)
		}
	}
}

// logRefusal says that the server ends because it can't load its file.
func (p *Persistence) logRefusal(err error) {
	var damage *rdb.Error
	switch {
	case errors.Is(err, rdb.ReasonSignature), errors.Is(err, rdb.ReasonVersion):
		err = syscall.EINVAL
	case errors.As(err, &damage), errors.Is(err, snapshot.ErrUnsupported), isInvalidKey(err):
		p.Log.Warningf("Terminating server after rdb file reading failure.")
		return
	}
	p.Log.Warningf("Fatal error loading the DB: %s. Exiting.", logfile.Strerror(err))
}

// logDamage tells what is wrong with a file: in Redis's words, then at which offset and key.
func (p *Persistence) logDamage(err error) {
	if isInvalidKey(err) {
		defer p.Log.Warningf("%s", rescueHint)
	}
	var damage *rdb.Error
	if !errors.As(err, &damage) {
		p.Log.Warningf("%v", err)
		return
	}
	switch damage.Reason {
	case rdb.ReasonSignature, rdb.ReasonVersion:
		p.Log.Warningf("%s", damage.Text())
		return
	case rdb.ReasonEOF:
		p.Log.Warningf("Short read or OOM loading DB. Unrecoverable error, aborting now.")
	}
	p.Log.Warningf("%s", DamageLine(err))
	p.Log.Warningf("%v", damage)
}

// DamageLine is the line of the log for a file or a payload that is damaged.
func DamageLine(err error) string {
	var damage *rdb.Error
	if !errors.As(err, &damage) {
		return "Internal error in RDB reading -> " + err.Error()
	}
	line := fmt.Sprintf("Internal error in RDB reading offset %d -> %s", damage.Offset, damage.Text())
	if damage.Err != nil && damage.Err != io.EOF {
		line += ": " + damage.Err.Error()
	}
	return line
}

// Reload is DEBUG RELOAD: the data goes through the file and back, while the gate is closed by w.
func (p *Persistence) Reload(w *keyspace.Worker, save, flush, merge bool) error {
	p.CutBackup("debug reload executed")
	p.CutSnapshot()
	if save {
		if err := p.SaveNow(w); err != nil {
			return errors.New("ERR")
		}
	}
	if flush {
		p.Space.FlushAll(w, false)
		p.ForgetDefinitions()
		p.scripts.Lua.Clear()
	}
	how := loadData
	if merge {
		how = loadMerge
	}
	done, found, err := p.loadRDB(filepath.Join(p.Cfg.Dir(), p.Cfg.Dbfilename), []*keyspace.Worker{w}, how)
	p.Loaded = done
	if err != nil || !found {
		return errors.New("ERR Error trying to load the RDB dump, check server logs")
	}
	p.Log.Noticef("DB reloaded by DEBUG RELOAD")
	return nil
}
