//go:build unix

package fsys

import (
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// fileWithoutChown is a file of a process that may not call chown, as under a hardened systemd unit.
type fileWithoutChown struct{ File }

func (fileWithoutChown) Chown(int, int) error { return fs.ErrPermission }

// foreignGroupFile is a file whose process is not a member of the group that it is to get.
type foreignGroupFile struct{ fileWithoutChown }

func (f foreignGroupFile) Stat() (fs.FileInfo, error) {
	info, err := f.File.Stat()
	if err == nil {
		info.Sys().(*syscall.Stat_t).Gid++
	}
	return info, err
}

func TestInheritKeepsTheModeUnlessTheGroupDiffers(t *testing.T) {
	dir := t.TempDir()
	create := func(name string) File {
		f, err := OS.OpenFile(filepath.Join(dir, name), os.O_WRONLY|os.O_CREATE, 0o600)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { f.Close() })
		return f
	}
	replaced := create("old")
	if err := replaced.Chmod(0o660); err != nil {
		t.Fatal(err)
	}
	old, err := replaced.Stat()
	if err != nil {
		t.Fatal(err)
	}
	for f, want := range map[File]fs.FileMode{
		create("same"):                                      0o660,
		fileWithoutChown{create("unit")}:                    0o660,
		foreignGroupFile{fileWithoutChown{create("other")}}: 0o600,
	} {
		if err := Inherit(f, old); err != nil {
			t.Fatal(err)
		}
		if info, err := f.Stat(); err != nil || info.Mode().Perm() != want {
			t.Errorf("got %+v, %v; want mode %v", info, err, want)
		}
	}
}
