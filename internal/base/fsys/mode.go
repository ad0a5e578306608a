package fsys

import "io/fs"

// The permissions of the files and directories that hold a user's data. Other accounts have no access. The owner's
// group may read, so that a backup job needs no access to the server's account; a umask of 077 takes that away.
const (
	DataFileMode fs.FileMode = 0o640
	DataDirMode  fs.FileMode = 0o750
)

// The permissions of the files and directories that only their owner needs, or that may hold passwords.
const (
	PrivateFileMode fs.FileMode = 0o600
	PrivateDirMode  fs.FileMode = 0o700
)
