//go:build !linux

package fsys

// Times reports that the times are unknown on this system.
func (system) Times(string) Times { return Times{} }
