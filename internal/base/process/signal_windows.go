package process

// StopSelf does nothing: there are no such signals here.
func StopSelf() {}
