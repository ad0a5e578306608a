package persistence

import (
	"errors"
	"path/filepath"
	"strings"

	"vermilion/internal/base/fsys"
	"vermilion/internal/base/logfile"
	"vermilion/internal/persist/aof"
)

// openAtStart opens the AOF file set at startup. appendOnly is the value of the appendonly parameter at startup. The
// gate must be held exclusively.
//
// openAtStart reports whether the server should restore the backup named by the preload-file parameter instead of
// loading its own files. In that case the AOF is not read at all, because it may hold the damaged data that the backup
// is meant to replace. startAOF later preserves the unread AOF under another name.
//
// The backup is not restored if the AOF was created from that same backup. If the server crashes after a restore, a
// supervisor may restart it with the same parameters, including preload-file. Restoring the backup again would lose the
// writes made since the first restore. This exception ends once the server has been started without preload-file.
func (p *Persistence) openAtStart(appendOnly bool) (preload bool, err error) {
	if err = aof.RecoverStaged(p.aofLocation()); err != nil {
		return false, err
	}
	set := aof.NewSet(p.aofLocation())
	p.preloadFile = p.cfg.PreloadFile
	switch file := p.preloadFile; {
	case file == "":
		set.ClearOrigin()
	case appendOnly && set.Origin() == file:
		p.log.Warningf("Ignoring preload-file and loading the append-only file, which was created from %s. "+
			"To restore the backup again, move the directory %s away.", file, p.cfg.Appenddirname)
	case appendOnly && p.isSameFile(strings.TrimPrefix(file, "aof:"), aof.ManifestPath(p.aofLocation())):
	default:
		p.AOF.Set = set
		return true, nil
	}
	p.AOF.Set, err = p.openSet()
	return false, err
}

// isSameFile reports whether both paths refer to the same existing file.
func (p *Persistence) isSameFile(a, b string) bool {
	first, err := p.engine.FS.Stat(a)
	if err != nil {
		return false
	}
	second, err := p.engine.FS.Stat(b)
	return err == nil && (filepath.Clean(a) == filepath.Clean(b) || fsys.SameFile(first, second))
}

// loadPreloadFile loads the file named by preload-file, which must exist. The file is not modified.
func (p *Persistence) loadPreloadFile(state *Loading) error {
	kind, file, _ := strings.Cut(p.cfg.PreloadFile, ":")
	if err := p.loadBackup(state, kind, file); err != nil {
		p.log.Warningf("The preload-file %s can't be loaded: %s. Exiting.", file, logfile.Strerror(err))
		return err
	}
	if kind == "rdb" && p.isSameFile(file, p.dir.RDB) {
		p.setKnownFile(p.dir.RDB)
	} else {
		p.passedOver = "has started from a backup"
	}
	p.log.Warningf("Loaded the data from the preload-file %s instead of the files in %s. "+
		"Remove preload-file before the next start.", file, p.cfg.Dir())
	return nil
}

// clearPreloadFile resets preload-file once the server's own files hold the data, so that CONFIG REWRITE removes the
// parameter. The gate must be held exclusively.
func (p *Persistence) clearPreloadFile() { p.cfg.PreloadFile = "" }

func (p *Persistence) loadBackup(state *Loading, kind, file string) error {
	if _, err := p.engine.FS.Stat(file); err != nil {
		return err
	}
	if kind == "rdb" {
		return p.startFromRDB(state, file)
	}
	files := p.aofLocation()
	files.Dir = filepath.Dir(file)
	files.DirName = ""
	files.FileName = filepath.Base(file)
	set, err := aof.OpenBackup(files)
	if err != nil {
		return err
	}
	if err = p.startFromAOF(state, set); err == nil && state.Loaded.Load() == 0 {
		return errEmptyBackup
	}
	return err
}

var errEmptyBackup = errors.New("the backup is empty")
