package migrate

import (
	"io"
	"sync"
	"time"
)

// limiter spreads work over time. Several goroutines may use it.
type limiter struct {
	perSecond int64 // 0: no limit

	mu   sync.Mutex
	free time.Time // when the next work may begin
}

// wait returns when n more units of work may be done.
func (l *limiter) wait(n int) {
	if l.perSecond == 0 || n == 0 {
		return
	}
	l.mu.Lock()
	now := time.Now()
	if l.free.Before(now) {
		l.free = now
	}
	until := l.free
	l.free = l.free.Add(time.Duration(float64(n) / float64(l.perSecond) * float64(time.Second)))
	l.mu.Unlock()
	time.Sleep(until.Sub(now))
}

// limited is a reader whose bytes are work.
type limited struct {
	io.Reader
	limit *limiter
}

func (l *limited) Read(p []byte) (int, error) {
	n, err := l.Reader.Read(p[:min(len(p), 64<<10)])
	l.limit.wait(n)
	return n, err
}
