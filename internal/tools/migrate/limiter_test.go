package migrate

import (
	"testing"
	"time"
)

// The limiter reaches its rate although every sleep lasts a millisecond too long. The clock is simulated.
func TestLimiterMakesUpForLongSleeps(t *testing.T) {
	const rate = 10000
	l := &limiter{perSecond: rate}
	start := time.Unix(1000, 0)
	count := 0
	for now := start; now.Sub(start) < time.Second; count++ {
		if delay := l.reserve(now, 1); delay > 0 {
			now = now.Add(delay + time.Millisecond)
		}
	}
	if count < rate || count > rate*11/10 {
		t.Errorf("%d operations in a second, want about %d", count, rate)
	}
}
