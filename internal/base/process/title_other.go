//go:build !linux

package process

// ReserveTitle does nothing, because setting the title on this system would require cgo.
func ReserveTitle() {}

// SetTitle does nothing.
func SetTitle(string) {}
