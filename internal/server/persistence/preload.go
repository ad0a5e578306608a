package persistence

import (
	"errors"
	"os"
	"path/filepath"
	"strings"

	"vermilion/internal/base/logfile"
	"vermilion/internal/persist/aof"
)

// OpenAtStart finds the append-only file of a server that starts, and says whether the server shall load the file of
// preload-file instead. Then the append-only file is not even read: it may be the very thing that a backup has to
// replace. StartLog keeps it under another name. The gate must be closed.
//
// A supervisor starts a server that has crashed with the same parameters. So an append-only file that has begun with
// the same preload-file goes on, until a start without the parameter: it has what was acknowledged since. logged says
// that the server has begun with appendonly yes.
func (p *Persistence) OpenAtStart(logged bool) (preload bool, err error) {
	if err = aof.FinishReplacing(p.logFiles()); err != nil {
		return false, err
	}
	own := aof.NewSet(p.logFiles())
	p.preloadFile = p.Cfg.PreloadFile
	switch file := p.preloadFile; {
	case file == "":
		own.ForgetOrigin()
	case logged && own.Origin() == file:
		p.Log.Warningf("The append-only file has begun with %s, and goes on: preload-file is passed over. To begin "+
			"with the backup again, move %s away.", file, p.Cfg.Appenddirname)
	case logged && p.isSameFile(strings.TrimPrefix(file, "aof:"), aof.ManifestPath(p.logFiles())):
	default:
		p.AOF.Set = own
		return true, nil
	}
	p.AOF.Set, err = p.openSet()
	return false, err
}

// isSameFile says that two paths lead to one file, which is there.
func (p *Persistence) isSameFile(a, b string) bool {
	first, err := p.FS.Stat(a)
	if err != nil {
		return false
	}
	second, err := p.FS.Stat(b)
	return err == nil && (filepath.Clean(a) == filepath.Clean(b) || os.SameFile(first, second))
}

// LoadPreloadFile loads the file of preload-file, which must be there. The file stays as it is.
func (p *Persistence) LoadPreloadFile(state *Loading) error {
	kind, file, _ := strings.Cut(p.Cfg.PreloadFile, ":")
	if err := p.loadBackup(state, kind, file); err != nil {
		p.Log.Warningf("The file of preload-file, %s, can't be loaded: %s. Exiting.", file, logfile.Strerror(err))
		return err
	}
	if own := filepath.Join(p.Cfg.Dir(), p.Cfg.Dbfilename); kind == "rdb" && p.isSameFile(file, own) {
		p.Known.note(p.FS, own)
	} else {
		p.unread = true
	}
	p.Log.Warningf("The data comes from %s, as preload-file asks for, and not from the files in %s. Take the "+
		"parameter away for the next start.", file, p.Cfg.Dir())
	return nil
}

// ownsData notes that the server's own files have the data of preload-file: from now on CONFIG REWRITE takes the
// parameter away. The gate must be closed.
func (p *Persistence) ownsData() { p.Cfg.PreloadFile = "" }

func (p *Persistence) loadBackup(state *Loading, kind, file string) error {
	if _, err := p.FS.Stat(file); err != nil {
		return err
	}
	if kind == "rdb" {
		return p.startFromRDB(state, file)
	}
	files := p.logFiles()
	files.Dir, files.DirName, files.FileName = filepath.Dir(file), "", filepath.Base(file)
	set, err := aof.OpenBackup(files)
	if err != nil {
		return err
	}
	if err = p.startFromLog(state, set); err == nil && state.Loaded.Load() == 0 {
		return errEmptyBackup
	}
	return err
}

var errEmptyBackup = errors.New("there is nothing in it")
