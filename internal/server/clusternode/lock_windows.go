package clusternode

import (
	"errors"
	"os"
)

var errLocked = errors.New("locked by another process")

// lockFile does nothing: here an open file can't be renamed.
func lockFile(*os.File) error { return nil }

func replaceFile(f, old *os.File, name, as string) error {
	_ = old.Close() // it was closed when it got its name
	if err := f.Close(); err != nil {
		return err
	}
	return os.Rename(name, as)
}
