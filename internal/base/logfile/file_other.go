//go:build !unix

package logfile

import (
	"os"
	"runtime/debug"
)

// appendOnly does nothing: the flag can only be given when a file is opened here.
func appendOnly(*os.File) {}

// replaceStderr gives f the reports of Go's runtime. Standard error keeps the rest.
func replaceStderr(f *os.File) { _ = debug.SetCrashOutput(f, debug.CrashOptions{}) }
