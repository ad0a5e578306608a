package fsys_test

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"vermilion/internal/base/fsys"
)

const mappedSize = 1 << 16

func mapFile(t *testing.T) (m fsys.Mapping, path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "mapped")
	f, err := fsys.OS.OpenFile(path, os.O_RDWR|os.O_CREATE, fsys.DataFileMode)
	if err == nil {
		m, err = f.Map(mappedSize)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { m.Close() })
	return m, path
}

func TestStoredBytesAreInTheFile(t *testing.T) {
	m, path := mapFile(t)
	if err := m.Store(mappedSize-3, []byte("end")); err != nil {
		t.Fatal(err)
	}
	if data, err := os.ReadFile(path); err != nil || string(data) != strings.Repeat("\x00", mappedSize-3)+"end" {
		t.Errorf("the file has %d bytes, and ends with %q: %v", len(data), strings.TrimLeft(string(data), "\x00"), err)
	}
}

// A store beyond the end of a mapped file raises SIGBUS, as one does that finds the disk full.
func TestStoreIntoTruncatedFileFailsOrSucceeds(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("an open file cannot be truncated by name")
	}
	m, path := mapFile(t)
	if err := os.Truncate(path, 0); err != nil {
		t.Fatal(err)
	}
	err := m.Store(0, []byte("lost"))
	if data, _ := os.ReadFile(path); (err == nil) != (string(data) == "lost") {
		t.Errorf("the file has %q, and the error is %v", data, err)
	}
}
