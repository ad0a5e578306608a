//go:build !unix

package fsys

// Hold does nothing. On Unix it keeps a file open to make its removal fast, but this system cannot remove or replace an
// open file.
func Hold(FS, string) (release func()) { return func() {} }
