package faulty

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"vermilion/internal/base/fsys"
)

// WriteFile creates or overwrites a file, creates its missing parents, and makes all of that durable. It is for a test
// to prepare the files that the code under test finds.
func (f *FS) WriteFile(name string, data []byte) error {
	if err := fsys.MkdirAll(f, filepath.Dir(name), 0o755); err != nil {
		return err
	}
	file, err := f.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o644)
	if err != nil {
		return err
	}
	_, err = file.Write(data)
	err = errors.Join(err, file.Sync(), file.Close())
	for err == nil && filepath.Dir(name) != name {
		name = filepath.Dir(name)
		err = f.SyncDir(name)
	}
	return err
}

// Chtimes sets the access and modification times of a file, as touch and cp -p do.
func (f *FS) Chtimes(name string, accessed, modified time.Time) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	_, _, n, err := f.find(name)
	if err != nil || n == nil {
		return pathError("chtimes", name, syscall.ENOENT)
	}
	n.accessed, n.modified, n.changed = accessed, modified, time.Now()
	return nil
}
