package faulty

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"vermilion/internal/base/fsys"
)

// ErrCrashed is the error of every operation after a crash, until Restart.
var ErrCrashed = errors.New("the machine has crashed")

// Op names an operation for a Hook.
type Op string

// The operations.
const (
	Open     Op = "open"
	Read     Op = "read"
	Write    Op = "write"
	Store    Op = "store"
	Sync     Op = "sync"
	Truncate Op = "truncate"
	Allocate Op = "allocate"
	Close    Op = "close"
	Rename   Op = "rename"
	Link     Op = "link"
	Chmod    Op = "chmod"
	Lock     Op = "lock"
	Remove   Op = "remove"
	Mkdir    Op = "mkdir"
	ReadDir  Op = "readdir"
	Stat     Op = "stat"
	SyncDir  Op = "syncdir"
)

// FS implements fsys.FS. The current directory is its root: "a", "./a" and "/a" are the same file.
type FS struct {
	mu       sync.Mutex
	rng      *rand.Rand
	root     *node
	unsynced []change // directory changes that are not durable yet, oldest first
	capacity int64    // limit on the total file size in bytes; negative means no limit
	scratch  int64    // total size of the open scratch files
	readOnly bool
	hook     func(op Op, name string) error
	ops      int // operations so far
	crashAt  int // number of the operation that crashes, or 0
	crashed  bool
	epoch    int // number of restarts; files opened in an earlier epoch are invalid
	failRate float64
	failErr  error

	dropsPages bool // see DropPagesOnFailedSync
}

var _ fsys.FS = (*FS)(nil)

// New returns an empty file system whose random decisions derive from seed.
func New(seed uint64) *FS {
	return &FS{rng: rand.New(rand.NewPCG(seed, 0)), root: newDir(0o755), capacity: -1}
}

// SetHook installs a function that is called before each operation. It runs without locks and may block. If it returns
// an error, the operation fails with that error and has no effect. Names are cleaned and have no leading slash.
func (f *FS) SetHook(hook func(op Op, name string) error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.hook = hook
}

// FailRandomly makes each modifying operation fail with err, with the given probability. A failed write may be partial.
func (f *FS) FailRandomly(probability float64, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.failRate, f.failErr = probability, err
}

// DropPagesOnFailedSync makes a failed Sync give up on the file's pending writes. A later Sync makes the file's size
// durable, but leaves the old contents, or zeros, in their place. The setting outlasts Kill and Restart.
func (f *FS) DropPagesOnFailedSync() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.dropsPages = true
}

// SetCapacity limits the total size of all files. A write beyond the limit is partial and fails with ENOSPC. A negative
// value means no limit.
func (f *FS) SetCapacity(bytes int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.capacity = bytes
}

// SetReadOnly makes operations that change something fail with EROFS.
func (f *FS) SetReadOnly(on bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.readOnly = on
}

// Ops returns the number of operations so far.
func (f *FS) Ops() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.ops
}

// CrashAt schedules a crash at the nth operation from now, where 1 is the next. 0 cancels it.
func (f *FS) CrashAt(n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.crashAt = 0
	if n > 0 {
		f.crashAt = f.ops + n
	}
}

// Crash crashes the machine now.
func (f *FS) Crash() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.crashed = true
}

// Restart simulates a reboot after a crash, and randomly discards unsynced data. It resets faults, limits and the hook.
func (f *FS) Restart() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, c := range f.unsynced {
		if f.rng.IntN(2) == 0 {
			c.apply(durable)
		}
	}
	f.unsynced = nil
	f.root.simulateCrash(f.rng, map[*node]bool{})
	f.reset()
}

// Kill simulates a process crash without a machine crash: written data survives, but open files become invalid. It
// resets faults, limits and the hook.
func (f *FS) Kill() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.reset()
}

func (f *FS) reset() {
	f.crashed = false
	f.crashAt = 0
	f.hook = nil
	f.capacity = -1
	f.scratch = 0
	f.readOnly = false
	f.failRate = 0
	f.epoch++
}

// begin starts an operation. If it returns no error, f.mu is held. crashing reports whether the machine crashes during
// this operation.
func (f *FS) begin(op Op, name string) (crashing bool, err error) {
	f.mu.Lock()
	hook := f.hook
	f.mu.Unlock()
	if hook != nil {
		if err := hook(op, strings.Join(split(name), "/")); err != nil {
			return false, &fs.PathError{Op: string(op), Path: name, Err: err}
		}
	}
	f.mu.Lock()
	f.ops++
	if f.crashAt > 0 && f.ops >= f.crashAt {
		crashing = true
		f.crashAt = 0
		f.crashed = true
		return crashing, nil
	}
	if f.crashed {
		err = ErrCrashed
	} else if f.isMutation(op) && f.readOnly {
		err = syscall.EROFS
	} else if f.isMutation(op) && op != Write && f.shouldFail() {
		err = f.failErr
	}
	if err != nil {
		f.mu.Unlock()
		return false, &fs.PathError{Op: string(op), Path: name, Err: err}
	}
	return false, nil
}

// shouldFail randomly decides whether an operation fails.
func (f *FS) shouldFail() bool { return f.failRate > 0 && f.rng.Float64() < f.failRate }

func (f *FS) isMutation(op Op) bool {
	switch op {
	case Write, Store, Sync, Truncate, Allocate, Rename, Link, Chmod, Remove, Mkdir, SyncDir:
		return true
	}
	return false
}

func split(name string) []string {
	name = strings.Trim(filepath.ToSlash(filepath.Clean(name)), "/")
	if name == "." || name == "" {
		return nil
	}
	return strings.Split(name, "/")
}

// find returns the parent directory, base name and node of a path. n is nil if only the parent exists.
func (f *FS) find(name string) (dir *node, base string, n *node, err error) {
	dir, n = nil, f.root
	for _, component := range split(name) {
		if n == nil {
			return nil, "", nil, syscall.ENOENT
		}
		if !n.dir {
			return nil, "", nil, syscall.ENOTDIR
		}
		dir, base = n, component
		n = dir.names[visible][component]
	}
	return dir, base, n, nil
}

// change applies a directory change to the visible state and records it for SyncDir.
func (f *FS) change(c change) {
	c.apply(visible)
	if c.node != nil {
		c.node.changed = time.Now()
	}
	f.unsynced = append(f.unsynced, c)
}

// OpenFile implements fsys.FS.
func (f *FS) OpenFile(name string, flag int, perm fs.FileMode) (fsys.File, error) {
	crashing, err := f.begin(Open, name)
	if err != nil {
		return nil, err
	}
	defer f.mu.Unlock()
	fail := func(err error) (fsys.File, error) {
		return nil, &fs.PathError{Op: "open", Path: name, Err: err}
	}
	dir, base, n, err := f.find(name)
	writes := flag&(os.O_WRONLY|os.O_RDWR) != 0
	switch {
	case err != nil:
		return fail(err)
	case n != nil && flag&os.O_CREATE != 0 && flag&os.O_EXCL != 0:
		return fail(syscall.EEXIST)
	case n == nil && flag&os.O_CREATE == 0:
		return fail(syscall.ENOENT)
	case n != nil && n.dir && writes:
		return fail(syscall.EISDIR)
	case f.readOnly && (writes || n == nil):
		return fail(syscall.EROFS)
	}
	if crashing && f.rng.IntN(2) == 0 {
		return fail(ErrCrashed)
	}
	if n == nil {
		now := time.Now()
		n = &node{perm: perm, times: times{now, now, now, now}}
		f.change(change{dir: dir, name: base, node: n})
	} else if flag&os.O_TRUNC != 0 && writes {
		n.edit(edit{off: 0, truncate: true})
	}
	if crashing {
		return fail(ErrCrashed)
	}
	return &file{fs: f, node: n, name: name, flag: flag, epoch: f.epoch}, nil
}

// OpenDirect implements fsys.FS. It reads the durable contents of the file.
func (f *FS) OpenDirect(name string) (io.ReadCloser, error) {
	crashing, err := f.begin(Open, name)
	if err != nil {
		return nil, err
	}
	defer f.mu.Unlock()
	_, _, n, err := f.find(name)
	switch {
	case crashing:
		err = ErrCrashed
	case err == nil && n == nil:
		err = syscall.ENOENT
	}
	if err != nil {
		return nil, pathError("open", name, err)
	}
	return io.NopCloser(bytes.NewReader(n.disk.share().bytes)), nil
}

// Rename implements fsys.FS.
func (f *FS) Rename(oldname, newname string) error {
	crashing, err := f.begin(Rename, oldname)
	if err != nil {
		return err
	}
	defer f.mu.Unlock()
	fail := func(err error) error {
		return &os.LinkError{Op: "rename", Old: oldname, New: newname, Err: err}
	}
	from, fromBase, n, err := f.find(oldname)
	if err != nil {
		return fail(err)
	}
	to, toBase, target, err := f.find(newname)
	switch {
	case err != nil:
		return fail(err)
	case n == nil || from == nil || to == nil:
		return fail(syscall.ENOENT)
	case target != nil && target.dir && (!n.dir || len(target.names[visible]) > 0):
		return fail(syscall.EISDIR)
	case target != nil && !target.dir && n.dir:
		return fail(syscall.ENOTDIR)
	case target == n:
		return nil
	}
	if crashing && f.rng.IntN(2) == 0 {
		return fail(ErrCrashed)
	}
	f.change(change{dir: to, name: toBase, node: n, fromDir: from, fromName: fromBase})
	if crashing {
		return fail(ErrCrashed)
	}
	return nil
}

// Link implements fsys.FS.
func (f *FS) Link(oldname, newname string) error {
	crashing, err := f.begin(Link, oldname)
	if err != nil {
		return err
	}
	defer f.mu.Unlock()
	_, _, n, oldErr := f.find(oldname)
	dir, base, target, newErr := f.find(newname)
	switch err = cmp.Or(oldErr, newErr); {
	case err != nil:
	case n == nil:
		err = syscall.ENOENT
	case target != nil:
		err = syscall.EEXIST
	case n.dir:
		err = syscall.EPERM
	default:
		err = f.applyUnlessLost(crashing, func() { f.change(change{dir: dir, name: base, node: n}) })
	}
	if err != nil {
		return &os.LinkError{Op: "link", Old: oldname, New: newname, Err: err}
	}
	return nil
}

// Target implements fsys.FS. There are no symbolic links.
func (f *FS) Target(name string) string { return name }

// Available implements fsys.FS. The space is known only if SetCapacity has limited it.
func (f *FS) Available(string) (bytes int64, known bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	free := f.free()
	return max(free, 0), free >= 0
}

// Times implements fsys.FS.
func (f *FS) Times(name string) fsys.Times {
	f.mu.Lock()
	defer f.mu.Unlock()
	_, _, n, err := f.find(name)
	if err != nil || n == nil {
		return fsys.Times{}
	}
	return fsys.Times{Born: n.born.UnixNano(), Accessed: n.accessed.UnixNano(), Changed: n.changed.UnixNano()}
}

// Remove implements fsys.FS.
func (f *FS) Remove(name string) error {
	crashing, err := f.begin(Remove, name)
	if err != nil {
		return err
	}
	defer f.mu.Unlock()
	dir, base, n, err := f.find(name)
	switch {
	case err != nil:
	case n == nil || dir == nil:
		err = syscall.ENOENT
	case n.dir && len(n.names[visible]) > 0:
		err = syscall.ENOTEMPTY
	default:
		err = f.applyUnlessLost(crashing, func() { f.change(change{dir: dir, name: base}) })
	}
	return pathError("remove", name, err)
}

// applyUnlessLost calls apply. If the machine crashes during the operation, it calls apply with probability 1/2 and
// returns ErrCrashed.
func (f *FS) applyUnlessLost(crashing bool, apply func()) error {
	if !crashing {
		apply()
		return nil
	}
	if f.rng.IntN(2) != 0 {
		apply()
	}
	return ErrCrashed
}

// Mkdir implements fsys.FS.
func (f *FS) Mkdir(name string, perm fs.FileMode) error {
	crashing, err := f.begin(Mkdir, name)
	if err != nil {
		return err
	}
	defer f.mu.Unlock()
	dir, base, n, err := f.find(name)
	switch {
	case err != nil:
	case n != nil:
		err = syscall.EEXIST
	default:
		err = f.applyUnlessLost(crashing, func() { f.change(change{dir: dir, name: base, node: newDir(perm)}) })
	}
	return pathError("mkdir", name, err)
}

// ReadDir implements fsys.FS.
func (f *FS) ReadDir(name string) ([]fs.DirEntry, error) {
	crashing, err := f.begin(ReadDir, name)
	if err != nil {
		return nil, err
	}
	defer f.mu.Unlock()
	_, _, n, err := f.find(name)
	switch {
	case crashing:
		err = ErrCrashed
	case err != nil:
	case n == nil:
		err = syscall.ENOENT
	case !n.dir:
		err = syscall.ENOTDIR
	}
	if err != nil {
		return nil, pathError("open", name, err)
	}
	var entries []fs.DirEntry
	for base, child := range n.names[visible] {
		entries = append(entries, fs.FileInfoToDirEntry(child.info(base)))
	}
	slices.SortFunc(entries, func(a, b fs.DirEntry) int { return strings.Compare(a.Name(), b.Name()) })
	return entries, nil
}

// Stat implements fsys.FS.
func (f *FS) Stat(name string) (fs.FileInfo, error) {
	crashing, err := f.begin(Stat, name)
	if err != nil {
		return nil, err
	}
	defer f.mu.Unlock()
	_, base, n, err := f.find(name)
	switch {
	case crashing:
		err = ErrCrashed
	case err == nil && n == nil:
		err = syscall.ENOENT
	}
	if err != nil {
		return nil, pathError("stat", name, err)
	}
	return n.info(base), nil
}

// Truncate implements fsys.FS.
func (f *FS) Truncate(name string, size int64) error {
	crashing, err := f.begin(Truncate, name)
	if err != nil {
		return err
	}
	defer f.mu.Unlock()
	_, _, n, err := f.find(name)
	switch {
	case err != nil:
	case n == nil:
		err = syscall.ENOENT
	case n.dir:
		err = syscall.EISDIR
	default:
		err = f.applyUnlessLost(crashing, func() { n.edit(edit{off: size, truncate: true}) })
	}
	return pathError("truncate", name, err)
}

// SyncDir implements fsys.FS.
func (f *FS) SyncDir(name string) error {
	crashing, err := f.begin(SyncDir, name)
	if err != nil {
		return err
	}
	defer f.mu.Unlock()
	_, _, n, err := f.find(name)
	switch {
	case err != nil:
	case n == nil:
		err = syscall.ENOENT
	case !n.dir:
		err = syscall.ENOTDIR
	default:
		err = f.applyUnlessLost(crashing, func() { f.syncDir(n) })
	}
	return pathError("sync", name, err)
}

// syncDir makes the changes in dir durable. If a file was renamed into dir from another directory, the earlier changes
// to its old name become durable too, so that the file cannot reappear under that name after a crash.
func (f *FS) syncDir(dir *node) {
	due := make([]bool, len(f.unsynced))
	for i, c := range f.unsynced {
		if c.dir != dir && c.fromDir != dir {
			continue
		}
		due[i] = true
		for j, earlier := range f.unsynced[:i] {
			if (c.fromDir != nil && earlier.touches(c.fromDir, c.fromName)) || earlier.touches(c.dir, c.name) {
				due[j] = true
			}
		}
	}
	var rest []change
	for i, c := range f.unsynced {
		if due[i] {
			c.apply(durable)
		} else {
			rest = append(rest, c)
		}
	}
	f.unsynced = rest
}

func pathError(op, name string, err error) error {
	if err == nil {
		return nil
	}
	return &fs.PathError{Op: op, Path: name, Err: err}
}
