package persistence

import (
	"errors"
	"path/filepath"
	"strings"
	"time"

	"vermilion/internal/base/logfile"
	"vermilion/internal/persist/aof"
	"vermilion/internal/persist/datadir"
	"vermilion/internal/persist/journal"
	"vermilion/internal/protocol/replication"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/engine/changelog"
)

// A Startup carries out the plan of package datadir: it loads the server's files, and opens them for writing. Its
// methods must be called in order.
type Startup struct {
	persist  *Persistence
	settings datadir.Settings
	aof      aof.Options

	plan       datadir.Plan
	parts      []journal.Part // those that were replayed
	commands   int64          // in those parts
	replayTime time.Duration
}

// NewStartup records which files to load. The server accepts clients before it loads its data, and one that changes
// appendonly or dbfilename must not make it load the wrong files, or none.
func (p *Persistence) NewStartup() *Startup {
	p.dir = p.configuredDir()
	p.atStart = datadir.Settings{AppendOnly: p.cfg.Appendonly, Preload: p.cfg.PreloadFile}
	return &Startup{persist: p, settings: p.atStart, aof: p.aofLocation()}
}

// Load loads the backup in preload-file, the AOF, or the RDB file and its journal. It changes no file, except to repair
// an AOF. It logs any error.
func (s *Startup) Load() (err error) {
	p := s.persist
	state := &Loading{LoadState: engine.LoadState{Began: time.Now()}, isStart: true}
	p.Loaders[0].Exclusively(func() {
		p.changeLoading(state)
		err = s.open()
	})
	if err != nil {
		for line := range strings.Lines("Can't start: " + err.Error()) {
			p.log.Log(logfile.Warning, strings.TrimSpace(line))
		}
		return err
	}
	s.logPlan()
	switch s.plan.Source {
	case datadir.FromPreload:
		return p.loadPreloadFile(state, s.settings.Preload)
	case datadir.FromAOF:
		return p.startFromAOF(state, p.AOF.Set)
	case datadir.FromJournal:
		if s.parts, err = p.dir.Find(s.plan.Journal, s.plan.LastPart); err != nil {
			p.log.Warningf("Can't read the journal: %v. Exiting.", err)
			return err
		}
	}
	if s.hasJournal() {
		err = s.loadWithJournal(state)
	} else if !s.plan.SkipsRDB {
		err = p.startFromRDB(state, p.dir.RDB)
	}
	p.savedImportMode.Store(state.importMode.Load())
	if p.loaded.Keys != 0 && s.settings.AppendOnly && !p.engine.InGroup() && !p.AOF.Set.Exists() {
		p.log.Warningf("No append-only file found. Creating one from the data in the RDB file.")
	}
	return err
}

// open gets the plan, and reads the manifest of the AOF. The gate must be held exclusively.
func (s *Startup) open() (err error) {
	p := s.persist
	if err = aof.RecoverStaged(s.aof); err != nil {
		return err
	}
	p.AOF.Set = aof.NewSet(s.aof)
	if s.plan, err = p.dir.Open(s.settings); err == nil && s.plan.Source != datadir.FromPreload {
		p.AOF.Set, err = aof.OpenSet(s.aof)
	}
	return err
}

// logPlan explains where the plan departs from the configuration.
func (s *Startup) logPlan() {
	log, rdbName, aofName := s.persist.log, filepath.Base(s.persist.dir.RDB), s.aof.DirName
	if s.plan.IgnoresPreload {
		log.Warningf("Ignoring preload-file and loading the append-only file, which was created from %s. "+
			"To restore the backup again, move the directory %s away.", s.settings.Preload, aofName)
	}
	const overruled = "Loading %s although appendonly is %s, because %s. To load %s instead, move %[1]s away."
	if s.plan.Reason != "" && s.plan.Source == datadir.FromAOF {
		log.Warningf(overruled, aofName, "no", s.plan.Reason, rdbName)
	} else if s.plan.Reason != "" {
		log.Warningf(overruled, rdbName, "yes", s.plan.Reason, aofName)
	}
	if s.plan.Start == datadir.Restored && s.plan.Replicas > 0 {
		log.Noticef("The files are not those that this server has left, so they count as a restore.")
	}
}

// hasJournal reports whether the journal has data that the RDB file may lack.
func (s *Startup) hasJournal() bool { return len(s.parts) != 0 || s.plan.UsesBase }

// basePath returns the path of the snapshot that the journal continues.
func (s *Startup) basePath() string {
	if s.plan.UsesBase {
		return s.persist.dir.BasePath(s.plan.Journal.Part)
	}
	return s.persist.dir.RDB
}

// loadWithJournal loads the snapshot as the writes of the journal have found it, and replays them.
func (s *Startup) loadWithJournal(state *Loading) (err error) {
	p := s.persist
	mode := loadPreamble
	state.expiredAt = s.plan.LoadedAt
	if state.expiredAt != 0 {
		mode = loadData
	} else if p.engine.IsReplica() {
		mode = loadReplica
	}
	for _, part := range s.parts {
		state.Total.Add(part.Size)
	}
	var lineage changelog.LineageReader
	p.replay(engine.FromJournal, p.Loaders, state, &lineage, func(h *aof.Handler) {
		if s.plan.UsesBase || !s.plan.SkipsRDB {
			if _, err = p.loadRDBAtStart(state, s.basePath(), mode); err != nil {
				return
			}
		}
		lineage.Base(state.Stream.Lineage())
		began := time.Now()
		err = s.replayParts(h)
		s.replayTime = time.Since(began)
	})
	if err != nil {
		return err
	}
	p.log.Noticef("DB loaded from the journal, with %d commands since the last snapshot: %.3f seconds. "+
		"SHUTDOWN NOSAVE discards the journal.", s.commands, time.Since(state.Began).Seconds())
	p.Loaders[0].Exclusively(func() {
		if s.commands == 0 {
			p.continueFromRDB(&state.Stream)
		} else {
			p.continueFromJournal(&state.Stream, &lineage)
		}
	})
	return nil
}

func (s *Startup) replayParts(h *aof.Handler) error {
	p, run := s.persist, h.Command
	h.Command = func(args [][]byte) error {
		s.commands++
		return run(args)
	}
	for _, part := range s.parts {
		path := p.dir.Path(part.Number)
		if err := p.dir.Replay(part, h); err != nil {
			p.log.Warningf("Can't replay the journal %s: %v. To start without its writes, move %s.journal.* away.",
				path, err, p.dir.RDB)
			return err
		}
	}
	return nil
}

// OpenFiles sets aside what the loaded data does not include, and starts the AOF or the journal. It logs any error.
func (s *Startup) OpenFiles() error {
	p, w, hasLoadedAOF := s.persist, s.persist.Loaders[0], s.plan.Source == datadir.FromAOF
	if s.plan.HasForeignAOF && s.settings.AppendOnly && p.hasLoadedAllOf(p.dir.RDB) { // only the loaded data tells that
		s.plan.KeepsRDB = false
	}
	var beginErr error
	w.Exclusively(func() {
		if !p.engine.Lifecycle.Exiting.Load() {
			s.noteRestart()
			beginErr = p.dir.Begin(s.plan, s.parts, p.crashed || p.restart.Empty)
		}
		p.journal.nextPart = max(s.plan.Journal.Part+int64(len(s.parts)), 1)
	})
	p.AOF.Owned = hasLoadedAOF || s.settings.AppendOnly
	var err error
	switch {
	case p.engine.Lifecycle.Exiting.Load():
	case s.settings.AppendOnly:
		err = s.openAOF()
	case hasLoadedAOF:
		s.leaveAOF()
	case s.plan.Source != datadir.FromPreload:
		w.Exclusively(func() { s.openJournal(beginErr) })
	}
	w.Exclusively(func() {
		if err == nil && !p.engine.Lifecycle.Exiting.Load() {
			p.reportRecordError(p.dir.Store(p.journal.nextPart - 1))
		}
	})
	return err
}

// noteRestart tells rollback protection what the server has found. The gate must be held exclusively.
func (s *Startup) noteRestart() {
	p, r := s.persist, &s.persist.restart
	r.Empty = !p.engine.HasData() && !r.Loaded.Known() && s.plan.Source != datadir.FromPreload
	r.Replicas, r.ServedID = s.plan.Replicas, s.plan.ServedID
	p.MayBeRestored = r.Replicas > 0 && s.plan.Start == datadir.Restored && !r.Empty
	p.crashed = r.Replicas > 0 && s.plan.Start == datadir.Crashed
}

// Restart returns what the server has found at startup. mayLackWrites is true if it has crashed while it was a master
// with replicas, or has started empty.
func (p *Persistence) Restart() (r replication.Restart, mayLackWrites bool) {
	return p.restart, p.crashed || p.restart.Empty
}

// openAOF starts the AOF, which from then on has all writes.
func (s *Startup) openAOF() error {
	p, order := s.persist, s.plan.Order
	if s.plan.Source != datadir.FromAOF {
		p.dir.SupersedeAOF(p.AOF.Set)
		order = datadir.AOFIsLater
	}
	err := p.startAOF()
	if err == nil {
		err = p.AOF.Set.SetOrigin(s.settings.Preload)
	}
	if p.engine.Lifecycle.Exiting.Load() { // a shutdown may have aborted writing the AOF, which is not a startup error
		return nil
	}
	if err != nil {
		p.log.Warningf("Can't open the append-only file: %s", logfile.Strerror(err))
		return err
	}
	p.recordAOF(p.dir, p.AOF.Set, true, order)
	p.removeParts(p.dir, 0, lastPart)
	return nil
}

// leaveAOF goes on without the AOF that the server has loaded.
func (s *Startup) leaveAOF() {
	p, w := s.persist, s.persist.Loaders[0]
	_ = p.AOF.Set.SetOrigin("") // cannot fail
	p.recordAOF(p.dir, p.AOF.Set, false, datadir.AOFIsLater)
	var save *BackgroundSave
	w.Exclusively(func() {
		p.expectUnloggedWrite()
		if p.wantsJournal() && !p.engine.Lifecycle.Exiting.Load() { // its base must be complete before the first write
			p.saveForJournal(w)
			save = p.saving
		}
	})
	if save != nil {
		<-save.Done
	}
}

// openJournal continues or starts the journal on top of the loaded snapshot, unless err says that other parts are in
// its way. The gate must be held exclusively.
func (s *Startup) openJournal(err error) {
	p := s.persist
	if !p.wantsJournal() || p.engine.Lifecycle.Exiting.Load() {
		return
	}
	if err == nil && !s.hasJournal() {
		p.rebaseJournal(s.plan.Order)
		return
	}
	if err = errors.Join(err, p.dir.Store(p.journal.nextPart)); err != nil {
		p.failJournal(err)
		return
	}
	var replayed, last int64
	for _, part := range s.parts {
		replayed, last = replayed+part.Length, part.Length
	}
	p.startJournal(journal.Position{ID: s.plan.Journal.ID, Part: p.journal.nextPart}, last)
	now := p.markJournal()
	p.setJournalBase(journalMark{now.position - replayed, now.work - s.replayTime}, p.fileSize(s.basePath()))
}

// Finish leaves the loading state. The gate must be held exclusively.
func (s *Startup) Finish() {
	p := s.persist
	p.changeLoading(nil)
	p.LoadedForeignAOF = s.plan.HasForeignAOF
	p.savedDirty -= s.commands // the save rules count the replayed writes too
	if s.plan.UsesBase {
		p.savedDirty -= max(p.loaded.Keys, 1) // any of them may differ from the RDB file
	}
}
