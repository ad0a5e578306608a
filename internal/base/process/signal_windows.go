package process

// StopSelf does nothing, because Windows has no SIGSTOP.
func StopSelf() {}
