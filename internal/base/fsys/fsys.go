package fsys

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"sync/atomic"
	"syscall"
	"time"
)

// FS is a file system. Its methods are safe for concurrent use. Names are operating system paths.
type FS interface {
	// OpenFile opens a file as os.OpenFile does; flag is a combination of os.O_RDONLY, O_WRONLY, O_RDWR, O_APPEND,
	// O_CREATE, O_EXCL and O_TRUNC.
	OpenFile(name string, flag int, perm fs.FileMode) (File, error)
	// OpenDirect opens a file for reading from the disk instead of the page cache. If that is impossible, it or Read
	// returns errors.ErrUnsupported.
	OpenDirect(name string) (io.ReadCloser, error)
	// OpenScratch creates an empty file in dir that only the caller can reach. It disappears when it is closed, and on
	// Unix also when the process dies.
	OpenScratch(dir string) (ScratchFile, error)
	// Rename renames a file, replacing any existing file with the new name.
	Rename(oldname, newname string) error
	// Link gives a file a second name, as a hard link.
	Link(oldname, newname string) error
	// Remove removes a file or an empty directory.
	Remove(name string) error
	// Mkdir creates a directory; its parent must exist.
	Mkdir(name string, perm fs.FileMode) error
	// ReadDir lists a directory, sorted by name.
	ReadDir(name string) ([]fs.DirEntry, error)
	// Stat describes a file or directory.
	Stat(name string) (fs.FileInfo, error)
	// Truncate changes a file's size.
	Truncate(name string, size int64) error
	// SyncDir makes the entries of a directory durable. It does nothing on systems that cannot sync directories.
	SyncDir(name string) error
	// Target returns name with its symbolic links resolved, or name itself if there is no such file. To replace a file,
	// rename the new one to that path: renaming it to name would replace the link instead.
	Target(name string) string
	// Available returns the bytes that this process can still write to the file system of dir. known is false if the
	// system does not tell.
	Available(dir string) (bytes int64, known bool)
	// Times returns the times of a file that Stat does not.
	Times(name string) Times
}

// Times are Unix times in nanoseconds, or 0 where the system does not tell.
type Times struct {
	Born     int64 // when the file was created; no program can give this time to a copy
	Accessed int64
	Changed  int64 // when it was last written, renamed or given other attributes; no program can set this time
}

// File is an open file. It is not safe for concurrent use, except that Sync may run concurrently with any method but
// Close.
type File interface {
	io.Reader
	io.ReaderAt
	io.Writer
	io.Seeker
	io.Closer
	// Sync makes the file's contents, size, permissions and owner durable, but of its times only one that was set.
	Sync() error
	// Truncate changes the file's size, but not the file offset.
	Truncate(size int64) error
	Stat() (fs.FileInfo, error)
	Chmod(mode fs.FileMode) error
	Chown(uid, gid int) error
	SetModTime(t time.Time) error
	// Lock takes an advisory lock on the file or directory until it is closed. It returns ErrLocked instead of waiting.
	// On NFS, other machines see only the lock of a regular file that is open for writing.
	Lock() error
	// Map gives an empty file, which is open for reading and writing, a size. If it succeeds, the result owns the file.
	Map(size int64) (Mapping, error)
}

// OS is the operating system's file system.
var OS FS = system{}

type system struct{}

// file wraps os.File to use fdatasync where it is available.
type file struct {
	*os.File
	needsFullSync atomic.Bool // an attribute has been set, which fdatasync does not cover
}

func (f *file) Sync() error {
	if f.needsFullSync.Load() {
		return f.File.Sync()
	}
	return syncData(f.File)
}

func (f *file) Chmod(mode fs.FileMode) error {
	f.needsFullSync.Store(true)
	return f.File.Chmod(mode)
}

func (f *file) Chown(uid, gid int) error {
	f.needsFullSync.Store(true)
	return f.File.Chown(uid, gid)
}

func (f *file) SetModTime(t time.Time) error {
	f.needsFullSync.Store(true)
	return os.Chtimes(f.Name(), time.Time{}, t)
}

func (f *file) Lock() error { return Lock(f.File) }

func (system) OpenFile(name string, flag int, perm fs.FileMode) (File, error) {
	f, err := os.OpenFile(name, flag, perm)
	if err != nil {
		return nil, err
	}
	return &file{File: f}, nil
}

func (system) Rename(oldname, newname string) error       { return os.Rename(oldname, newname) }
func (system) Link(oldname, newname string) error         { return os.Link(oldname, newname) }
func (system) Remove(name string) error                   { return os.Remove(name) }
func (system) Mkdir(name string, perm fs.FileMode) error  { return os.Mkdir(name, perm) }
func (system) ReadDir(name string) ([]fs.DirEntry, error) { return os.ReadDir(name) }
func (system) Stat(name string) (fs.FileInfo, error)      { return os.Stat(name) }
func (system) Truncate(name string, size int64) error     { return os.Truncate(name, size) }
func (system) SyncDir(name string) error                  { return syncDir(name) }

// MkdirIfMissing creates a directory unless it exists. It returns ENOTDIR if name exists but is not a directory. A new
// directory is durable only after SyncDir of its parent.
func MkdirIfMissing(fsys FS, name string, perm fs.FileMode) error {
	err := fsys.Mkdir(name, perm)
	if err == nil || !errors.Is(err, fs.ErrExist) {
		return err
	}
	if !IsDir(fsys, name) {
		return &fs.PathError{Op: "mkdir", Path: name, Err: syscall.ENOTDIR}
	}
	return nil
}

// MkdirAll is like MkdirIfMissing, but also creates missing parents.
func MkdirAll(fsys FS, name string, perm fs.FileMode) error {
	if parent := filepath.Dir(name); parent != name && !IsDir(fsys, parent) {
		if err := MkdirAll(fsys, parent, perm); err != nil {
			return err
		}
	}
	return MkdirIfMissing(fsys, name, perm)
}

// RemoveAll removes a file, or a directory with all that it contains. It does not follow symbolic links. A missing file
// is not an error.
func RemoveAll(fsys FS, name string) error {
	err := fsys.Remove(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if !errors.Is(err, fs.ErrExist) { // only a directory that is not empty causes this error
		return err
	}
	entries, err := fsys.ReadDir(name)
	for _, entry := range entries {
		err = errors.Join(err, RemoveAll(fsys, filepath.Join(name, entry.Name())))
	}
	if err != nil {
		return err
	}
	return fsys.Remove(name)
}

// ReadFile returns the contents of a file.
func ReadFile(fsys FS, name string) ([]byte, error) {
	f, err := fsys.OpenFile(name, os.O_RDONLY, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close() //nolint:errcheck // the file is only read
	return io.ReadAll(f)
}

// SameFile reports whether two results of Stat describe the same file. An FS other than OS identifies its files by the
// value of Sys.
func SameFile(a, b fs.FileInfo) bool {
	return os.SameFile(a, b) || (a.Sys() != nil && a.Sys() == b.Sys())
}

// IsDir reports whether name is a directory.
func IsDir(fsys FS, name string) bool {
	info, err := fsys.Stat(name)
	return err == nil && info.IsDir()
}

// IsRegular reports whether name is a regular file.
func IsRegular(fsys FS, name string) bool {
	info, err := fsys.Stat(name)
	return err == nil && info.Mode().IsRegular()
}

// Overwrite replaces the contents of an open file in place, and syncs it. It is for files that Rename cannot replace
// because they are mount points, such as single files mounted into a container. A crash can leave a mix of old and new
// contents, so the caller must keep a complete copy elsewhere until Overwrite returns. After an error, Overwrite tries
// to restore the old contents.
func Overwrite(f File, content []byte) error {
	if _, err := f.Seek(0, io.SeekStart); err != nil {
		return err
	}
	old, err := io.ReadAll(f)
	if err != nil {
		return err
	}
	if err = overwrite(f, content); err != nil {
		_ = overwrite(f, old)
	}
	return err
}

func overwrite(f File, content []byte) error {
	if _, err := f.Seek(0, io.SeekStart); err != nil {
		return err
	}
	if _, err := f.Write(content); err != nil {
		return err
	}
	if err := f.Truncate(int64(len(content))); err != nil {
		return err
	}
	return f.Sync()
}

// SyncFile syncs a file by name. It is for files that are not open, or that another process has written.
func SyncFile(fsys FS, name string) error {
	flag := os.O_RDONLY
	if runtime.GOOS == "windows" {
		flag = os.O_RDWR // Windows can only sync files that are open for writing
	}
	f, err := fsys.OpenFile(name, flag, 0)
	if err != nil {
		return err
	}
	err = f.Sync()
	if closeErr := f.Close(); err == nil {
		err = closeErr
	}
	return err
}

// ErrLocked is returned by Lock if another process has locked the file.
var ErrLocked = errors.New("locked by another process")
