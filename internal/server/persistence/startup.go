package persistence

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"vermilion/internal/base/fsys"
	"vermilion/internal/base/logfile"
	"vermilion/internal/persist/aof"
	"vermilion/internal/persist/datadir"
	"vermilion/internal/persist/journal"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/engine/changelog"
)

// A Startup loads the server's files, and opens them for writing. Its methods must be called in order.
type Startup struct {
	persist    *Persistence
	appendOnly bool

	preloaded bool // preload-file was loaded instead
	choice    datadir.Choice
	parts     []journal.Part // those that were replayed
	commands  int64          // in those parts
}

// NewStartup records which files to load. The server accepts clients before it loads its data, and one that changes
// appendonly or dbfilename must not make it load the wrong files, or none.
func (p *Persistence) NewStartup() *Startup {
	p.dir = datadir.New(p.engine.FS, p.rdbPath())
	p.firstRDBPath = p.dir.RDB
	return &Startup{persist: p, appendOnly: p.cfg.Appendonly}
}

// Load loads the backup in preload-file, the AOF, or the RDB file and its journal. It changes no file, except to repair
// an AOF. It logs any error.
func (s *Startup) Load() (err error) {
	p := s.persist
	state := &Loading{LoadState: engine.LoadState{Began: time.Now()}, isStart: true}
	p.Loaders[0].Exclusively(func() {
		p.changeLoading(state)
		s.preloaded, err = p.openAtStart(s.appendOnly)
	})
	if err != nil {
		return err
	}
	if s.preloaded {
		return p.loadPreloadFile(state)
	}
	if err := s.choose(); err != nil {
		p.log.Warningf("Can't read the journal: %v. Exiting.", err)
		return err
	}
	if s.choice.AOF {
		return p.startFromAOF(state, p.AOF.Set)
	}
	p.setKnownFile(p.dir.RDB)
	if !s.hasJournal() {
		err = p.startFromRDB(state, p.dir.RDB)
	} else {
		err = s.loadWithJournal(state)
	}
	p.savedImportMode.Store(state.importMode.Load())
	if p.loaded.Keys != 0 && s.appendOnly && !p.engine.InGroup() && !p.AOF.Set.Exists() {
		p.log.Warningf("No append-only file found. Creating one from the data in the RDB file.")
	}
	return err
}

// choose decides which files to load.
func (s *Startup) choose() error {
	p := s.persist
	var aofPaths []string
	if p.AOF.Set.Exists() {
		aofPaths = p.AOF.Set.Paths()
	}
	var err error
	// A shutdown in between would take the unread record for an empty one, and remove it.
	p.Loaders[0].Exclusively(func() {
		err = p.dir.Open()
		s.choice = p.dir.Choose(aofPaths, s.appendOnly)
	})
	if err != nil && !errors.Is(err, fsys.ErrLocked) {
		return err
	}
	rdbName, aofName := filepath.Base(p.dir.RDB), p.AOF.Set.DirName
	const overruled = "Loading %s although appendonly is %s, because %s. To load %s instead, move %[1]s away."
	if s.choice.Reason != "" && s.choice.AOF {
		p.log.Warningf(overruled, aofName, "no", s.choice.Reason, rdbName)
	} else if s.choice.Reason != "" {
		p.log.Warningf(overruled, rdbName, "yes", s.choice.Reason, aofName)
	}
	if s.choice.AOF {
		s.choice.Base = ""
	} else if s.choice.Journal.Part != 0 {
		s.parts, err = p.dir.Find(s.choice.Journal)
		return err
	}
	return nil
}

// hasJournal reports whether the journal has data that the RDB file may lack.
func (s *Startup) hasJournal() bool { return len(s.parts) != 0 || s.choice.Base != "" }

// basePath returns the path of the snapshot that the journal continues.
func (s *Startup) basePath() string { return cmp.Or(s.choice.Base, s.persist.dir.RDB) }

// loadWithJournal loads the snapshot as the writes of the journal have found it, and replays them.
func (s *Startup) loadWithJournal(state *Loading) (err error) {
	p := s.persist
	mode := loadPreamble
	state.expiredAt = s.choice.LoadedAt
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
		if _, err = p.loadRDBAtStart(state, s.basePath(), mode); err != nil {
			return
		}
		lineage.Base(state.Stream.Lineage())
		err = s.replayParts(h)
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
			p.continueFromAOF(lineage.Lineage(), 0)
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

// OpenFiles starts the AOF or the journal, and sets aside what the loaded data does not include. It logs any error.
func (s *Startup) OpenFiles() error {
	p, w := s.persist, s.persist.Loaders[0]
	w.Exclusively(func() { p.evaluateCrashRecord(s.choice.AOF, s.preloaded) })
	if s.choice.AOF {
		s.passOverRDB()
	}
	partsErr := s.tidyParts()
	p.AOF.Owned = s.choice.AOF || s.appendOnly
	if s.appendOnly {
		return s.openAOF()
	}
	if s.choice.AOF {
		p.recordAOF(p.dir, p.AOF.Set, false, datadir.AOFIsLater)
	}
	var save *BackgroundSave
	w.Exclusively(func() {
		switch {
		case s.preloaded || p.engine.Lifecycle.Exiting.Load():
		case partsErr != nil && p.wantsJournal():
			p.failJournal(partsErr)
		case !s.choice.AOF:
			s.openJournal()
		case p.wantsJournal(): // its base must be complete before the first write
			p.saveForJournal(w)
			save = p.saving
		}
	})
	if save != nil {
		<-save.Done
	}
	return nil
}

// passOverRDB is called if the AOF has been loaded. The next save replaces the RDB file only if that is what the
// configuration intends, and the AOF is known to have all of its data.
func (s *Startup) passOverRDB() {
	p, order := s.persist, s.choice.Order
	hasAll := order == datadir.AOFIsLater || order == datadir.SameData || p.isIncluded(p.dir.RDB, p.restart.Loaded)
	if s.appendOnly && hasAll {
		p.setKnownFile(p.dir.RDB)
	} else if fsys.IsRegular(p.engine.FS, p.dir.RDB) {
		p.passedOver = "has loaded the append-only file instead"
	}
}

// tidyParts removes the parts of the journal that the RDB file supersedes, and sets aside those that were not replayed.
func (s *Startup) tidyParts() error {
	p := s.persist
	if !p.dir.IsClaimed() {
		return nil
	}
	next := s.choice.Journal.Part + int64(len(s.parts))
	p.Loaders[0].Exclusively(func() { p.journal.nextPart = max(next, 1) })
	p.removeParts(p.dir, 0, s.choice.Journal.Part)
	for _, part := range s.parts {
		if !part.Damaged {
			continue
		}
		folder, name := filepath.Split(p.dir.Path(part.Number))
		newName := p.preservedName(folder, name)
		kept := fmt.Sprintf("The file is kept as %s", newName)
		if err := p.engine.FS.Link(p.dir.Path(part.Number), filepath.Join(folder, newName)); err != nil {
			kept = "The file can't be kept beyond the next snapshot: " + logfile.Strerror(err)
		}
		p.log.Warningf("The journal %s is damaged after %d bytes, so the rest was not replayed. %s",
			name, part.Size, kept)
	}
	return p.preserveParts(p.dir, next, lastPart, s.choice.Base)
}

// openAOF starts the AOF, which from then on has all writes.
func (s *Startup) openAOF() error {
	p := s.persist
	err := p.startAOF(s.choice.AOF)
	if p.engine.Lifecycle.Exiting.Load() { // a shutdown may have aborted writing the AOF, which is not a startup error
		return nil
	}
	if err != nil {
		p.log.Warningf("Can't open the append-only file: %s", logfile.Strerror(err))
		return err
	}
	p.reportRecordError(p.dir.Adopt(datadir.Choice{}))
	p.recordAOF(p.dir, p.AOF.Set, true, p.orderOfNewAOF())
	p.removeParts(p.dir, 0, lastPart)
	return nil
}

// openJournal continues or starts the journal on top of the loaded snapshot. The gate must be held exclusively.
func (s *Startup) openJournal() {
	p, choice := s.persist, s.choice
	if choice.Order == datadir.SameData {
		choice.Order = datadir.RDBIsLater
	}
	switch {
	case !p.wantsJournal():
		p.reportRecordError(p.dir.Adopt(choice))
	case !s.hasJournal():
		p.rebaseJournal(choice.Order)
	default:
		if err := p.dir.Adopt(choice); err != nil {
			p.failJournal(err)
			return
		}
		var replayed, last int64
		for _, part := range s.parts {
			replayed, last = replayed+part.Length, part.Length
		}
		p.startJournal(journal.Position{ID: choice.Journal.ID, Part: p.journal.nextPart}, last)
		p.setJournalBase(-replayed, p.identify(s.basePath()).Size)
	}
}

// Finish leaves the loading state. The gate must be held exclusively.
func (s *Startup) Finish() {
	p := s.persist
	p.changeLoading(nil)
	p.LoadedForeignAOF = s.choice.AOF && !s.choice.OwnsAOF
	p.savedDirty -= s.commands // the save rules count the replayed writes too
	if s.choice.Base != "" {
		p.savedDirty -= max(p.loaded.Keys, 1) // any of them may differ from the RDB file
	}
	if p.engine.InGroup() {
		p.closeDir(p.dir, false)
	}
}
