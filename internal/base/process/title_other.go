//go:build !linux

package process

// ReserveTitle does nothing: this system has no title that a process could set without C.
func ReserveTitle() {}

// SetTitle does nothing.
func SetTitle(string) {}
