package persistence

import (
	"fmt"
	"path/filepath"
	"time"

	"vermilion/internal/base/fsys"
	"vermilion/internal/base/logfile"
)

// Data on disk is never replaced by much less than it held, unless a user has asked for it. Without any command two
// things would do so:
//
//   - a save over an RDB file that was put there while the server runs, or into a directory that holds the file of
//     another server;
//   - a master that has begun again without its data, and whose replicas would follow.
//
// In both cases what would be lost is kept in a file of another name first, KeptName, and the log names it.
// docs/reliability.md tells operators.

// MuchLess is by how many times something has to be smaller than what it replaces.
const MuchLess = 10

// KeptName is a name that nothing in dir has, for what had, or would have, the given one.
func (p *Persistence) KeptName(dir, name string) string {
	for at := time.Now().Unix(); ; at++ {
		kept := fmt.Sprintf("%s.kept-%d", name, at)
		if _, err := p.FS.Stat(filepath.Join(dir, kept)); err != nil { // any other error will come again
			return kept
		}
	}
}

// FileVersion tells whether an RDB file is the one that this server has loaded or written last. It is used by one
// goroutine at a time: see Persistence.naming.
type FileVersion struct {
	size    int64
	changed time.Time
}

// note remembers the file that there is now.
func (v *FileVersion) note(files fsys.FS, path string) {
	*v = FileVersion{}
	if info, err := files.Stat(path); err == nil {
		*v = FileVersion{info.Size(), info.ModTime()}
	}
}

// NameRDB gives a complete file the name of the server's RDB file. It waits until a snapshot that was cut too late has
// given it to its own.
func (p *Persistence) NameRDB(file *File, name string) error {
	p.naming.Lock()
	defer p.naming.Unlock()
	return p.nameRDB(file, name)
}

// nameRDB is NameRDB with naming held.
func (p *Persistence) nameRDB(file *File, name string) error {
	if err := p.keepStranger(file, name); err != nil {
		return err
	}
	if err := file.Name(name); err != nil {
		return err
	}
	p.Known.note(p.FS, filepath.Join(file.dir, name))
	p.unread = false
	return nil
}

// keepStranger gives the file that is about to be replaced another name, if the server knows nothing of it, and it
// holds much more or the server was told to start from another.
func (p *Persistence) keepStranger(file *File, name string) error {
	path := filepath.Join(file.dir, name)
	old, err := p.FS.Stat(path)
	if err != nil || !old.Mode().IsRegular() || p.Known == (FileVersion{old.Size(), old.ModTime()}) {
		return nil
	}
	now, err := p.FS.Stat(filepath.Join(file.dir, file.temp))
	if err != nil || old.Size() < MuchLess*now.Size() && !p.unread {
		return nil // naming the file will tell what is wrong with it
	}
	kept := p.KeptName(file.dir, name)
	if err := p.FS.Rename(path, filepath.Join(file.dir, kept)); err != nil {
		return saveErrorf("The file %s holds data that this server has never loaded, and can't be kept as %s: %s", name, kept, logfile.Strerror(err))
	}
	has := "much less data"
	if p.unread {
		has = "begun with a backup"
	}
	p.Log.Warningf("The file %s (%d bytes) was not written by this server, which has %s (%d bytes). It is kept as %s",
		name, old.Size(), has, now.Size(), kept)
	return nil
}

// SavesItself says that data goes to disk without a command that asks for it. Inside the gate.
func (p *Persistence) SavesItself() bool { return len(p.Cfg.Save) != 0 || p.Cfg.Appendonly }
