//go:build unix

package fsys

import (
	"os"
	"syscall"
)

// inheritOwner gives f the owner and group of the file that it replaces, as far as the process is permitted to.
func inheritOwner(f File, old os.FileInfo) (keptGroup bool) {
	stat, ok := old.Sys().(*syscall.Stat_t)
	if !ok || f.Chown(int(stat.Uid), int(stat.Gid)) == nil {
		return true
	}
	return f.Chown(-1, int(stat.Gid)) == nil // an unprivileged member of the group can still set the group
}
