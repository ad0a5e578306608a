package sentinel

// saving tracks the asynchronous saving of the configuration file. Only information that must survive a crash waits for
// the disk:
//
//   - A vote is sent, and its epoch announced, only once it is on disk.
//   - A candidate requests votes and acts as the leader only once its own vote is on disk.
//   - Everything else continues: PING, INFO, queries whether a master is down, and hellos with the last saved epoch.
type saving struct {
	due     int64 // when the next save should start; 0 if there is nothing more to save
	running bool  // Env.Save is in progress

	epoch   uint64 // the highest epoch on disk
	written uint64 // the highest epoch in the save in progress

	// Callbacks for the end of the save in progress, and for the end of the next save.
	now, next []func(ok bool)
}

// saveRetry is the delay in ms before a failed save is retried.
const saveRetry = 10_000

// save marks the state as changed, so that the next Flush starts a save.
func (s *Sentinel) save() { s.saving.due = s.now }

// Flush starts saving the state if it has changed. Call it after each event or batch of events.
func (s *Sentinel) Flush() {
	f := &s.saving
	if f.due == 0 || s.now < f.due || f.running {
		return
	}
	f.due, f.running, f.written = 0, true, s.epoch
	f.now, f.next = f.next, nil
	s.env.Save()
}

// Saved must be called when Env.Save has finished. After a failure the Sentinel continues and retries later, because
// stopping could prevent a needed failover.
func (s *Sentinel) Saved(now int64, ok bool) {
	s.setTime(now)
	f := &s.saving
	f.running, f.epoch = false, f.written
	if !ok && f.due == 0 {
		f.due = now + saveRetry
	}
	ended := f.now
	f.now = nil
	for _, call := range ended {
		call(ok)
	}
}

// WhenSaved calls f once all changes so far are on disk, or saving them has failed.
func (s *Sentinel) WhenSaved(f func(ok bool)) {
	switch {
	case s.saving.due != 0 && s.saving.due <= s.now:
		s.saving.next = append(s.saving.next, f)
	case s.saving.running:
		s.saving.now = append(s.saving.now, f)
	default:
		f(s.saving.due == 0)
	}
}
