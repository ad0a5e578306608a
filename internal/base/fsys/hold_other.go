//go:build !unix

package fsys

// Hold does nothing, because this system cannot remove or replace an open file.
func Hold(FS, string) (release func()) { return func() {} }
