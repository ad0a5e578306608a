//go:build unix

package clusternode

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// errLocked is returned if another process has locked the file.
var errLocked = errors.New("locked by another process")

// lockFile locks a file until it is closed.
func lockFile(f *os.File) error {
	err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	if errors.Is(err, unix.EWOULDBLOCK) {
		return errLocked
	}
	return err
}

// replaceFile renames the open file f from name to as, and closes old, the file that it replaces.
func replaceFile(f, old *os.File, name, as string) error {
	if err := os.Rename(name, as); err != nil {
		return err
	}
	return old.Close()
}
