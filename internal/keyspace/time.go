package keyspace

import "time"

// Now returns the time by which keys expire: the system time plus ClockOffset. Worker.Now is always derived from it.
func (s *Space) Now() time.Time { return time.Now().Add(s.ClockOffset()) }

// ClockOffset returns the offset of the keyspace's clock from the system clock.
func (s *Space) ClockOffset() time.Duration { return time.Duration(s.clockOffset.Load()) }

// SetClockOffset sets that offset, so that tests need not wait for keys to expire. It may be negative.
func (s *Space) SetClockOffset(d time.Duration) { s.clockOffset.Store(int64(d)) }
