package clusternode

import (
	"errors"
	"os"
)

var errLocked = errors.New("locked by another process")

// lockFile does nothing. A lock would require keeping the file open, and Windows cannot rename an open file.
func lockFile(*os.File) error { return nil }

// replaceFile renames f from tempPath to path, replacing oldFile. Windows requires closing both files first.
func replaceFile(f, oldFile *os.File, tempPath, path string) error {
	_ = oldFile.Close() // it may already have been closed by the previous replacement
	if err := f.Close(); err != nil {
		return err
	}
	return os.Rename(tempPath, path)
}
