package migrate

import (
	"io"
	"sync"
	"time"
)

// limiter is a rate limiter. It is safe for concurrent use.
type limiter struct {
	perSecond int64 // 0 means no limit

	mu   sync.Mutex
	next time.Time // when the next operation may start
}

// wait blocks until n more units of work are allowed.
func (l *limiter) wait(n int) {
	if l.perSecond == 0 || n == 0 {
		return
	}
	time.Sleep(l.reserve(time.Now(), n))
}

// maxCredit is how much unused time a limiter makes up for. A short sleep lasts much longer than requested, so without
// credit a high limit would never be reached.
const maxCredit = 50 * time.Millisecond

// reserve schedules n units of work, and returns how long they must wait. The result may be negative.
func (l *limiter) reserve(now time.Time, n int) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if earliest := now.Add(-maxCredit); l.next.Before(earliest) {
		l.next = earliest
	}
	delay := l.next.Sub(now)
	l.next = l.next.Add(time.Duration(float64(n) / float64(l.perSecond) * float64(time.Second)))
	return delay
}

// limitedReader is a reader that is limited to a number of bytes per second.
type limitedReader struct {
	io.Reader
	limit *limiter
}

func (l *limitedReader) Read(p []byte) (int, error) {
	n, err := l.Reader.Read(p[:min(len(p), 64<<10)])
	l.limit.wait(n)
	return n, err
}
