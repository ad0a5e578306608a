package persistence

import (
	"fmt"
	"io"
	"os"
	"path/filepath"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/fsys"
	"vermilion/internal/base/logfile"
)

// saveError describes a failure to write a file, in the wording of Redis's log.
type saveError struct {
	text  string
	cause error
}

func (e saveError) Error() string { return e.text }
func (e saveError) Unwrap() error { return e.cause }

// saveErrorf returns a saveError whose text ends with that of cause.
func saveErrorf(cause error, format string, args ...any) error {
	return saveError{fmt.Sprintf(format, args...) + ": " + logfile.Strerror(cause), cause}
}

// File is an RDB file or AOF base file being written. It has a temporary name until all of its content is on disk.
type File struct {
	fs              fsys.FS
	dir             string
	tempName        string
	f               fsys.File
	syncing         *fsys.SyncingWriter // writes to f if incrementalSync is set
	incrementalSync bool                // rdb-save-incremental-fsync
	base            bool                // the file is a new AOF base, not the RDB file
	onError         func(error)         // is told of failed writes; may be nil
}

// CreateRDB creates a temporary file named tempName in dir, for the snapshot of a master. Any goroutine may call it.
func (p *Persistence) CreateRDB(dir, tempName string, incrementalSync bool) (*File, error) {
	r, err := p.createRDB(dir, tempName, incrementalSync)
	if err == nil {
		r.onError = p.noteWriteError // for the next attempt
	}
	return r, err
}

func (p *Persistence) createRDB(dir, tempName string, incrementalSync bool) (*File, error) {
	r := &File{fs: p.engine.FS, dir: dir, tempName: tempName, incrementalSync: incrementalSync}
	if err := r.create(); err != nil {
		return nil, saveErrorf(err, "Failed opening the temp RDB file %s (in server root dir %s) for saving",
			tempName, dir)
	}
	p.tempDir.Store(&dir)
	return r, nil
}

// create opens the file under its temporary name.
func (r *File) create() (err error) {
	r.f, err = r.fs.OpenFile(filepath.Join(r.dir, r.tempName), os.O_RDWR|os.O_CREATE|os.O_TRUNC, fsys.DataFileMode)
	if err == nil {
		_ = r.f.Lock() // tells a server that starts that the file is in use
	}
	r.syncing = fsys.NewSyncingWriter(r.f)
	return err
}

// Write appends b to the file.
func (r *File) Write(b []byte) error {
	var out io.Writer = r.f
	if r.incrementalSync {
		out = r.syncing
	}
	if _, err := out.Write(b); err != nil {
		return r.writeError("rdbSaveRio", err)
	}
	return nil
}

// Finish stores the RDB format version in the file and then calls Sync. The version can depend on the data, so it is
// final only once the snapshot is complete.
func (r *File) Finish(encoder snapshotEncoder) error {
	if err := encoder.SetVersion(r.f); err != nil {
		return r.writeError("rdbSaveRio", err)
	}
	return r.Sync()
}

// awaitSync waits for the incremental sync that is running, and returns an error if any has failed.
func (r *File) awaitSync() error {
	if err := r.syncing.Wait(); err != nil {
		return r.writeError("fsync", err)
	}
	return nil
}

// Sync fsyncs and closes the file.
func (r *File) Sync() error {
	if err := r.awaitSync(); err != nil {
		return err
	}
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

// Rename gives the file its final name and syncs the directory. It must be called after Sync.
func (r *File) Rename(name string) error {
	release := fsys.Hold(r.fs, filepath.Join(r.dir, name))
	defer func() { go crash.Guarded(release)() }()
	if err := r.fs.Rename(filepath.Join(r.dir, r.tempName), filepath.Join(r.dir, name)); err != nil {
		return saveErrorf(err, "Error moving temp DB file %s on the final destination %s (in server root dir %s)",
			r.tempName, name, r.dir)
	}
	if err := r.fs.SyncDir(r.dir); err != nil {
		return r.writeError("fsyncFileDir", err)
	}
	return nil
}

// Remove deletes the temporary file. It has no effect after Rename.
func (r *File) Remove() {
	if r.f != nil {
		_ = r.syncing.Wait() // the content is no longer needed
		_ = r.f.Close()
	}
	_ = r.fs.Remove(filepath.Join(r.dir, r.tempName)) // the file may already be gone
}

// writeError returns the error for a failed write. step is the name that Redis's log uses for the failed operation,
// such as "fsync".
func (r *File) writeError(step string, err error) error {
	if r.onError != nil {
		r.onError(err)
	}
	if r.base {
		return saveErrorf(err, "Write error writing append only file on disk")
	}
	return saveErrorf(err, "Write error saving DB on disk(%s)", step)
}

// RemoveTemp removes the temporary snapshot files before an immediate exit. Any goroutine may call it.
func (p *Persistence) RemoveTemp() {
	if dir := p.tempDir.Load(); dir != nil {
		_ = p.engine.FS.Remove(filepath.Join(*dir, tempRDB())) // usually at least one of the two files does not exist
		_ = p.engine.FS.Remove(filepath.Join(*dir, tempBackgroundRDB()))
	}
}
