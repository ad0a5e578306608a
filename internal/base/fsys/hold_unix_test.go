//go:build unix

package fsys

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
)

// TestHold checks that only a fully unlinked file is truncated.
func TestHold(t *testing.T) {
	content := bytes.Repeat([]byte("x"), 3*releaseStep+1)
	path := filepath.Join(t.TempDir(), "f")
	for name, test := range map[string]struct {
		change func() error
		kept   string // path at which the contents must survive
	}{
		"removed":               {func() error { return os.Remove(path) }, ""},
		"removed, still linked": {func() error { _ = os.Link(path, path+"2"); return os.Remove(path) }, path + "2"},
		"not removed":           {func() error { return nil }, path},
	} {
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		other, err := os.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		release := Hold(OS, path)
		if err := test.change(); err != nil {
			t.Fatal(err)
		}
		release()
		info, err := other.Stat()
		if err != nil {
			t.Fatal(err)
		}
		other.Close()
		if test.kept == "" {
			if info.Size() > releaseStep {
				t.Errorf("%s: %d bytes are left", name, info.Size())
			}
		} else if got, err := os.ReadFile(test.kept); err != nil || !bytes.Equal(got, content) {
			t.Errorf("%s: the content has changed: %v", name, err)
		}
	}
	Hold(OS, path+"3")() // a missing file is no error
}
