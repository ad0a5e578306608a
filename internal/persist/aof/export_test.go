package aof

// Settle waits until the goroutines of the Log have nothing more to do before the next call or Tick, so that what
// happens in a test follows from its seed alone.
func (l *Log) Settle() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for !l.closed && (l.busy || l.syncing > 0 || len(l.jobs) > 0 || l.hasWork()) {
		l.wakeWriter()
		l.changed.Wait()
	}
}

// WaitSynced waits until a position is on the disk, or can't come there for a fatal error. Under everysec and no it
// waits for the next sync.
func (l *Log) WaitSynced(position int64) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.wakeWriter()
	for l.synced < position {
		if l.fatal != nil {
			return l.fatal
		}
		if l.closed {
			return errNotWritten
		}
		l.changed.Wait()
	}
	return nil
}
