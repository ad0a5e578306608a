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

// replaceFile renames the open file f from tempPath to path. It then closes oldFile, which is the file that f has
// replaced.
func replaceFile(f, oldFile *os.File, tempPath, path string) error {
	if err := os.Rename(tempPath, path); err != nil {
		return err
	}
	return oldFile.Close()
}
