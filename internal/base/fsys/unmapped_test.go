package fsys

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// Other systems and older kernels store with a system call.
func TestStoreWithoutAMapping(t *testing.T) {
	f, err := os.Create(filepath.Join(t.TempDir(), "ring"))
	if err != nil {
		t.Fatal(err)
	}
	m := unmapped{f}
	defer m.Close()
	if err := errors.Join(m.Store(0, []byte("first lap")), m.Store(2, []byte("next"))); err != nil {
		t.Fatal(err)
	}
	if data, err := os.ReadFile(f.Name()); err != nil || string(data) != "finextlap" {
		t.Errorf("the file has %q: %v", data, err)
	}
}
