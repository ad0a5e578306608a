package fsys_test

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"vermilion/internal/base/fsys"
)

func TestDropCacheKeepsTheEnd(t *testing.T) {
	const size = 5 << 20
	path := filepath.Join(t.TempDir(), "log")
	f, err := fsys.OS.OpenFile(path, os.O_RDWR|os.O_CREATE, fsys.DataFileMode)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.Write(make([]byte, size)); err != nil || f.Sync() != nil {
		t.Fatal("can't write the file:", err)
	}
	fsys.DropCache(f)

	reader, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	var system unix.Statfs_t
	if unix.Fstatfs(int(reader.Fd()), &system) != nil || system.Type != unix.EXT4_SUPER_MAGIC {
		t.Skip("other file systems may ignore the advice")
	}
	var stat unix.Cachestat_t
	if err := unix.Cachestat(uint(reader.Fd()), &unix.CachestatRange{}, &stat, 0); err != nil {
		t.Skip("the kernel does not report its cache:", err)
	}
	if cached := int(stat.Cache) * os.Getpagesize(); cached == 0 || cached == size {
		t.Errorf("%d of %d bytes are cached", cached, size)
	}
}
