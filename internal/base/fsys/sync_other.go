//go:build !linux

package fsys

import "os"

// syncData uses a full fsync, because fdatasync is used only on Linux.
func syncData(f *os.File) error { return f.Sync() }

// DropCache does nothing on this system.
func DropCache(File) {}
