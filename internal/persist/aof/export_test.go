package aof

// Settle waits until the Log's goroutines are idle, so that a test's behavior depends only on its seed.
func (l *Log) Settle() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for !l.closed && (l.busy || l.syncing > 0 || len(l.jobs) > 0 || l.hasWork()) {
		l.wakeWriter()
		l.changed.Wait()
	}
}

// WaitSynced waits until position has been synced or a fatal error has occurred. With appendfsync everysec or no, it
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
