package engine

// HoldSearches keeps searches that are to run beside the loops from beginning, until release is called.
func (e *Engine) HoldSearches() (release func()) {
	over := make(chan struct{})
	for range MostReaders {
		e.taskPool.Go(func() { <-over })
	}
	return func() { close(over) }
}
