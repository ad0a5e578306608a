//go:build unix

package logfile

import (
	"os"

	"golang.org/x/sys/unix"
)

// appendOnly sets O_APPEND on f if it is a regular file, so that writes to f do not overwrite the output of other
// writers. Errors are ignored.
func appendOnly(f *os.File) {
	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return
	}
	if flags, err := unix.FcntlInt(f.Fd(), unix.F_GETFL, 0); err == nil {
		_, _ = unix.FcntlInt(f.Fd(), unix.F_SETFL, flags|unix.O_APPEND)
	}
}

// replaceStderr redirects standard error to f. On failure, standard error is unchanged.
func replaceStderr(f *os.File) { _ = unix.Dup2(int(f.Fd()), unix.Stderr) }
