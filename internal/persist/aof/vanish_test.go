package aof

import (
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"vermilion/internal/base/fsys"
	"vermilion/internal/base/logfile"
	"vermilion/internal/config"
)

// vanishing is the real file system, except that it deletes a directory just before syncing it.
type vanishing struct {
	fsys.FS
	dir  string
	left atomic.Int64 // syncs remaining before the deletion
}

func (v *vanishing) SyncDir(name string) error {
	if name == v.dir && v.left.Add(-1) == 0 {
		os.RemoveAll(name)
	}
	return v.FS.SyncDir(name)
}

// TestDirectoryVanishesDuringRewrite deletes the AOF directory at each step of a rewrite, and checks that the next
// rewrite recreates all files.
func TestDirectoryVanishesDuringRewrite(t *testing.T) {
	for step, reached := int64(1), true; reached; step++ {
		dir := t.TempDir()
		disk := &vanishing{FS: fsys.OS, dir: filepath.Join(dir, "d")}
		quiet := func(logfile.Level, string, ...any) {}
		set, err := OpenSet(Options{FS: disk, Dir: dir, DirName: "d", FileName: "a", Logf: quiet})
		if err != nil {
			t.Fatal(err)
		}
		always := LogOptions{Settings: Settings{Fsync: config.FsyncAlways}}
		log, err := set.Open(always, false, func(fsys.File) error { return nil })
		if err != nil {
			t.Fatal(err)
		}
		rewrite := func() error {
			r, err := log.BeginRewrite(0)
			if err == nil {
				err = os.WriteFile(filepath.Join(dir, "temp"), nil, 0o644)
			}
			if err != nil {
				return err
			}
			return r.Commit("temp", false)
		}
		disk.left.Store(step)
		_ = rewrite() // fails for most steps
		reached = disk.left.Swap(0) <= 0
		if err := rewrite(); err != nil || set.findMissing() != "" {
			t.Errorf("after sync %d: the next rewrite ends with %v, and %q is missing", step, err, set.findMissing())
		}
		log.Close()
	}
}
