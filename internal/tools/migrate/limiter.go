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
	l.mu.Lock()
	now := time.Now()
	if l.next.Before(now) {
		l.next = now
	}
	until := l.next
	l.next = l.next.Add(time.Duration(float64(n) / float64(l.perSecond) * float64(time.Second)))
	l.mu.Unlock()
	time.Sleep(until.Sub(now))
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
