package faulty

import (
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"slices"
	"syscall"
	"time"

	"vermilion/internal/base/fsys"
)

// file implements fsys.File.
type file struct {
	fs     *FS
	node   *node
	name   string
	flag   int
	epoch  int // FS.epoch when the file was opened; a restart increments FS.epoch and so invalidates the handle
	pos    int64
	closed bool
}

// begin starts an operation on the file. If it returns no error, the file system's mutex is held.
func (f *file) begin(op Op) (crashing bool, err error) {
	crashing, err = f.fs.begin(op, f.name)
	if err != nil {
		return false, err
	}
	if f.epoch != f.fs.epoch {
		err = ErrCrashed
	} else if f.closed {
		err = fs.ErrClosed
	}
	if err != nil {
		f.fs.mu.Unlock()
		return false, pathError(string(op), f.name, err)
	}
	return crashing, nil
}

func (f *file) Read(p []byte) (int, error) {
	crashing, err := f.begin(Read)
	if err != nil {
		return 0, err
	}
	defer f.fs.mu.Unlock()
	n, err := f.readAt(crashing, p, f.pos)
	f.pos += int64(n)
	if n > 0 {
		err = nil // the next call reports EOF
	}
	return n, err
}

func (f *file) ReadAt(p []byte, off int64) (int, error) {
	crashing, err := f.begin(Read)
	if err != nil {
		return 0, err
	}
	defer f.fs.mu.Unlock()
	return f.readAt(crashing, p, off)
}

func (f *file) readAt(crashing bool, p []byte, off int64) (int, error) {
	switch {
	case crashing:
		return 0, pathError("read", f.name, ErrCrashed)
	case f.node.dir:
		return 0, pathError("read", f.name, syscall.EISDIR)
	case f.flag&os.O_WRONLY != 0:
		return 0, pathError("read", f.name, syscall.EBADF)
	case off >= f.node.data.size():
		if len(p) == 0 {
			return 0, nil
		}
		return 0, io.EOF
	}
	f.node.noteRead()
	n := copy(p, f.node.data.bytes[off:])
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

func (f *file) Write(p []byte) (int, error) {
	crashing, err := f.begin(Write)
	if err != nil {
		return 0, err
	}
	defer f.fs.mu.Unlock()
	if f.flag&(os.O_WRONLY|os.O_RDWR) == 0 {
		return 0, pathError("write", f.name, syscall.EBADF)
	}
	if f.flag&os.O_APPEND != 0 {
		f.pos = f.node.data.size()
	}
	n := len(p)
	if free := f.fs.free(); free >= 0 {
		// Overwriting existing bytes needs no space.
		n = int(min(int64(n), max(f.node.data.size()-f.pos, 0)+free))
	}
	err = nil
	if n < len(p) {
		err = syscall.ENOSPC
	}
	if crashing {
		n, err = f.fs.rng.IntN(n+1), ErrCrashed
	} else if f.fs.shouldFail() {
		n, err = f.fs.rng.IntN(n+1), f.fs.failErr
	}
	f.node.edit(edit{off: f.pos, data: append([]byte(nil), p[:n]...)})
	f.pos += int64(n)
	return n, pathError("write", f.name, err)
}

// free returns the remaining capacity in bytes, or -1 if there is no limit.
func (f *FS) free() int64 {
	if f.capacity < 0 {
		return -1
	}
	return max(f.capacity-f.scratch-f.root.size(map[*node]bool{}), 0)
}

// size returns the total size of the files in the tree rooted at n, including data that has not been synced. A file
// with several names counts once.
func (n *node) size(counted map[*node]bool) int64 {
	if counted[n] {
		return 0
	}
	counted[n] = true
	size := n.data.size()
	for _, child := range n.names[visible] {
		size += child.size(counted)
	}
	return size
}

func (f *file) Seek(offset int64, whence int) (int64, error) {
	f.fs.mu.Lock()
	defer f.fs.mu.Unlock()
	switch whence {
	case io.SeekCurrent:
		offset += f.pos
	case io.SeekEnd:
		offset += f.node.data.size()
	}
	if offset < 0 {
		return 0, pathError("seek", f.name, syscall.EINVAL)
	}
	f.pos = offset
	return offset, nil
}

func (f *file) Sync() error {
	crashing, err := f.begin(Sync)
	if err != nil {
		f.syncFailed()
		return err
	}
	defer f.fs.mu.Unlock()
	if crashing && f.fs.rng.IntN(2) == 0 {
		return pathError("sync", f.name, ErrCrashed)
	}
	f.node.sync()
	if crashing {
		return pathError("sync", f.name, ErrCrashed)
	}
	return nil
}

// syncFailed implements FS.DropPagesOnFailedSync.
func (f *file) syncFailed() {
	f.fs.mu.Lock()
	defer f.fs.mu.Unlock()
	if f.fs.dropsPages && !f.fs.crashed && f.epoch == f.fs.epoch {
		f.node.dropWrites()
	}
}

func (f *file) Truncate(size int64) error {
	crashing, err := f.begin(Truncate)
	if err != nil {
		return err
	}
	defer f.fs.mu.Unlock()
	if crashing && f.fs.rng.IntN(2) == 0 {
		return pathError("truncate", f.name, ErrCrashed)
	}
	f.node.edit(edit{off: size, truncate: true})
	if crashing {
		return pathError("truncate", f.name, ErrCrashed)
	}
	return nil
}

func (f *file) Stat() (fs.FileInfo, error) {
	crashing, err := f.begin(Stat)
	if err != nil {
		return nil, err
	}
	defer f.fs.mu.Unlock()
	if crashing {
		return nil, pathError("stat", f.name, ErrCrashed)
	}
	return f.node.info(f.name), nil
}

func (f *file) Chmod(mode fs.FileMode) error {
	return f.setAttribute(func() { f.node.perm = mode.Perm() })
}

func (f *file) SetModTime(t time.Time) error {
	return f.setAttribute(func() { f.node.modified = t })
}

func (f *file) setAttribute(set func()) error {
	crashing, err := f.begin(Chmod)
	if err != nil {
		return err
	}
	defer f.fs.mu.Unlock()
	f.node.changed = time.Now()
	return pathError("chmod", f.name, f.fs.applyUnlessLost(crashing, set))
}

// Chown fails, because files have no owners here.
func (f *file) Chown(_, _ int) error { return pathError("chown", f.name, errors.ErrUnsupported) }

func (f *file) Lock() error {
	crashing, err := f.begin(Lock)
	if err != nil {
		return err
	}
	defer f.fs.mu.Unlock()
	if crashing {
		return pathError("lock", f.name, ErrCrashed)
	}
	// As on NFS, where the lock of a directory would not reach other machines either.
	if f.flag&(os.O_WRONLY|os.O_RDWR) == 0 {
		return pathError("lock", f.name, syscall.EBADF)
	}
	if holder := f.node.lockedBy; holder != nil && holder != f && !holder.closed && holder.epoch == f.epoch {
		return fsys.ErrLocked
	}
	f.node.lockedBy = f
	return nil
}

func (f *file) Close() error {
	crashing, err := f.begin(Close)
	if err != nil {
		return err
	}
	defer f.fs.mu.Unlock()
	f.closed = true
	if crashing {
		return pathError("close", f.name, ErrCrashed)
	}
	return nil
}

func sortedNames(names map[string]*node) []string { return slices.Sorted(maps.Keys(names)) }
