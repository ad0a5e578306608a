//go:build !unix

package logfile

import (
	"os"
	"runtime/debug"
)

// appendOnly does nothing, because this system cannot set O_APPEND on an open file.
func appendOnly(*os.File) {}

// replaceStderr copies the runtime's crash output to f. Other output still goes only to standard error.
func replaceStderr(f *os.File) { _ = debug.SetCrashOutput(f, debug.CrashOptions{}) }
