//go:build unix

package fsys

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"testing"
)

// TestHoldLeavesContentToReaders checks that a program that is copying a file gets all of it after its removal.
func TestHoldLeavesContentToReaders(t *testing.T) {
	content := bytes.Repeat([]byte("x"), 3<<20)
	path := filepath.Join(t.TempDir(), "f")
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	reader, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	release := Hold(OS, path)
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	release()
	if got, err := io.ReadAll(reader); err != nil || !bytes.Equal(got, content) {
		t.Errorf("read %d of %d bytes: %v", len(got), len(content), err)
	}
	Hold(OS, path)() // a missing file is no error
}
