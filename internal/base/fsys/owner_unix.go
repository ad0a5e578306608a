//go:build unix

package fsys

import (
	"os"
	"syscall"
)

// inheritOwner gives f the owner and group of the file that it replaces, as far as the process is permitted to.
func inheritOwner(f File, old os.FileInfo) (keptGroup bool) {
	want, ok := old.Sys().(*syscall.Stat_t)
	if !ok || f.Chown(int(want.Uid), int(want.Gid)) == nil {
		return true
	}
	// An unprivileged member of the group can still set the group. Where chown is forbidden altogether, as in a
	// hardened systemd unit, the group is usually right already.
	_ = f.Chown(-1, int(want.Gid))
	info, err := f.Stat()
	return err == nil && info.Sys().(*syscall.Stat_t).Gid == want.Gid
}
