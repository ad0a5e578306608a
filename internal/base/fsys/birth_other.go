//go:build !linux

package fsys

import "io/fs"

// BirthTime reports that the time is unknown on this system.
func (system) BirthTime(string) int64 { return 0 }

// ChangeTime returns the modification time of a file on this system, as Unix time in nanoseconds.
func ChangeTime(info fs.FileInfo) int64 { return info.ModTime().UnixNano() }
