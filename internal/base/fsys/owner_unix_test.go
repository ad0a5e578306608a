//go:build unix

package fsys

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

// foreignGroupFile is a file whose process is not a member of the group that it is to get.
type foreignGroupFile struct{ File }

func (foreignGroupFile) Chown(int, int) error { return fs.ErrPermission }

func TestInheritGivesNoAccessToAnotherGroup(t *testing.T) {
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
	for want, f := range map[fs.FileMode]File{0o660: create("same"), 0o600: foreignGroupFile{create("other")}} {
		if err := Inherit(f, old); err != nil {
			t.Fatal(err)
		}
		if info, err := f.Stat(); err != nil || info.Mode().Perm() != want {
			t.Errorf("got %+v, %v; want mode %v", info, err, want)
		}
	}
}
