package keyspace

import "time"

// Now is the time by which keys expire: the system's, unless SetClockOffset has moved it. Worker.Now is always set from
// it.
func (s *Space) Now() time.Time { return time.Now().Add(s.ClockOffset()) }

// ClockOffset is how far that time is ahead of the system's.
func (s *Space) ClockOffset() time.Duration { return time.Duration(s.clockOffset.Load()) }

// SetClockOffset moves the time for tests, which can't wait for a key to expire. It may go backwards.
func (s *Space) SetClockOffset(d time.Duration) { s.clockOffset.Store(int64(d)) }
