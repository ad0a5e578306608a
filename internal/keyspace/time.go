package keyspace

import "time"

// Now returns the keyspace's current time, which is the system time plus ClockOffset. Key expiry uses this clock, and
// Worker.Now is always derived from it.
func (s *Space) Now() time.Time { return time.Now().Add(s.ClockOffset()) }

// ClockOffset returns the offset of the keyspace's clock from the system clock.
func (s *Space) ClockOffset() time.Duration { return time.Duration(s.clockOffset.Load()) }

// SetClockOffset sets the offset of the keyspace's clock, so that tests need not wait for keys to expire. The offset
// may be negative.
func (s *Space) SetClockOffset(d time.Duration) { s.clockOffset.Store(int64(d)) }
