package persistence

import (
	"errors"
	"path/filepath"
	"strings"

	"vermilion/internal/base/logfile"
	"vermilion/internal/persist/aof"
)

// loadPreloadFile loads the file named by preload-file, which must exist. The file is not modified. The server's own
// AOF is not read at all, because it may hold the damaged data that the backup is meant to replace.
func (p *Persistence) loadPreloadFile(state *Loading, preloadFile string) error {
	kind, file, _ := strings.Cut(preloadFile, ":")
	if err := p.loadBackup(state, kind, file); err != nil {
		p.log.Warningf("The preload-file %s can't be loaded: %s. Exiting.", file, logfile.Strerror(err))
		return err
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
