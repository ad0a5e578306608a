//go:build !unix

package fsys

import "os"

// inheritOwner does nothing, because this system has no Unix file ownership.
func inheritOwner(File, os.FileInfo) (keptGroup bool) { return true }
