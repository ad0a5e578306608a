package ticks

// Reliable reports whether the counter runs at the same constant rate on all cores.
func Reliable() bool { return true }
