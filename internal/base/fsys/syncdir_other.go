//go:build !unix

package fsys

// syncDir does nothing, because this system cannot open a directory for syncing.
func syncDir(string) error { return nil }
