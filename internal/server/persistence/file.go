package persistence

import (
	"fmt"
	"os"
	"path/filepath"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/fsys"
	"vermilion/internal/base/logfile"
)

// saveError is why a file was not written, as Redis logs it.
type saveError string

func (e saveError) Error() string { return string(e) }

func saveErrorf(format string, args ...any) error { return saveError(fmt.Sprintf(format, args...)) }

// File is an RDB file being written: under another name, until all of it is on disk.
type File struct {
	fs       fsys.FS
	dir      string
	temp     string
	f        fsys.File
	written  int64 // since the last Sync
	inPieces bool  // rdb-save-incremental-fsync
	base     bool  // it is the new base of an AOF, not the RDB file
}

// syncStep is how many bytes are written between two syncs, so that the last one is short.
const syncStep = 4 << 20

// CreateRDB begins a file in a directory. Any goroutine may call it.
func (p *Persistence) CreateRDB(dir, temp string, inPieces bool) (*File, error) {
	r := &File{fs: p.FS, dir: dir, temp: temp, inPieces: inPieces}
	if err := r.create(); err != nil {
		return nil, saveErrorf("Failed opening the temp RDB file %s (in server root dir %s) for saving: %s", temp, dir, logfile.Strerror(err))
	}
	p.tempDir.Store(&dir)
	return r, nil
}

// create opens the file under its temporary name.
func (r *File) create() (err error) {
	r.f, err = r.fs.OpenFile(filepath.Join(r.dir, r.temp), os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o644)
	return err
}

// Write appends to the file.
func (r *File) Write(b []byte) error {
	if _, err := r.f.Write(b); err != nil {
		return r.writeError("rdbSaveRio", err)
	}
	r.written += int64(len(b))
	if r.inPieces && r.written >= syncStep {
		r.written = 0
		if err := r.f.Sync(); err != nil {
			return r.writeError("rdbSaveRio", err)
		}
	}
	return nil
}

// End is Sync for a file that has all of a snapshot.
func (r *File) End(of snapshotWriter) error {
	if err := of.SetVersion(r.f); err != nil {
		return r.writeError("rdbSaveRio", err)
	}
	return r.Sync()
}

// Sync ends writing and makes the content durable.
func (r *File) Sync() error {
	if err := r.f.Sync(); err != nil {
		return r.writeError("fsync", err)
	}
	err := r.f.Close()
	r.f = nil
	if err != nil {
		return r.writeError("fclose", err)
	}
	return nil
}

// Name gives the file its name, after Sync.
func (r *File) Name(name string) error {
	release := fsys.Hold(r.fs, filepath.Join(r.dir, name))
	defer func() { go crash.Guarded(release)() }()
	if err := r.fs.Rename(filepath.Join(r.dir, r.temp), filepath.Join(r.dir, name)); err != nil {
		return saveErrorf("Error moving temp DB file %s on the final destination %s (in server root dir %s): %s",
			r.temp, name, r.dir, logfile.Strerror(err))
	}
	if err := r.fs.SyncDir(r.dir); err != nil {
		return r.writeError("fsyncFileDir", err)
	}
	return nil
}

// Remove drops what was written, if the file has not got its name.
func (r *File) Remove() {
	if r.f != nil {
		_ = r.f.Close()
	}
	_ = r.fs.Remove(filepath.Join(r.dir, r.temp)) // it may be gone
}

// writeError names the step that failed as Redis names its own.
func (r *File) writeError(step string, err error) error {
	if r.base {
		return saveErrorf("Write error writing append only file on disk: %s", logfile.Strerror(err))
	}
	return saveErrorf("Write error saving DB on disk(%s): %s", step, logfile.Strerror(err))
}

// RemoveTemp removes the temporary files of snapshots, for a process that ends without waiting for anything. Any
// goroutine may call it.
func (p *Persistence) RemoveTemp() {
	if dir := p.tempDir.Load(); dir != nil {
		_ = p.FS.Remove(filepath.Join(*dir, tempRDB())) // most likely one of them is not there
		_ = p.FS.Remove(filepath.Join(*dir, tempBackgroundRDB()))
	}
}
