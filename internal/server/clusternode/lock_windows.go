package clusternode

import (
	"errors"
	"os"
)

var errLocked = errors.New("locked by another process")

// lockFile does nothing, because Windows cannot rename an open file.
func lockFile(*os.File) error { return nil }

func replaceFile(f, old *os.File, name, as string) error {
	_ = old.Close() // it may already have been closed by the previous replacement
	if err := f.Close(); err != nil {
		return err
	}
	return os.Rename(name, as)
}
