package fsys

import (
	"os"
	"path/filepath"
)

// These helpers are for replacing a user's file by renaming a new file over it, while preserving symbolic links,
// permissions and ownership.

func (system) Target(name string) string {
	if target, err := filepath.EvalSymlinks(name); err == nil {
		return target
	}
	return name // the file does not exist yet
}

// Inherit copies the permissions of the replaced file, described by old, to f. It also copies the owner and group if
// the process is permitted to. If it cannot keep the group, only the owner has access, because the permissions would
// otherwise apply to different accounts.
func Inherit(f File, old os.FileInfo) error {
	mode := old.Mode().Perm()
	if !inheritOwner(f, old) {
		mode &= PrivateFileMode
	}
	return f.Chmod(mode)
}
