//go:build unix

package logfile

import (
	"os"

	"golang.org/x/sys/unix"
)

// appendOnly makes writes to f go to its end, wherever others have written meanwhile. Pipes and terminals
// do not care, and a failure leaves f as it was.
func appendOnly(f *os.File) {
	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return
	}
	if flags, err := unix.FcntlInt(f.Fd(), unix.F_GETFL, 0); err == nil {
		_, _ = unix.FcntlInt(f.Fd(), unix.F_SETFL, flags|unix.O_APPEND)
	}
}

// replaceStderr makes f the standard error. A failure leaves the one that there is.
func replaceStderr(f *os.File) { _ = unix.Dup2(int(f.Fd()), unix.Stderr) }
