package info

import (
	"net"
	"slices"
	"sync"
	"time"
)

// Time limits for a connection that is being served. They apply only while other connections are waiting to be served.
const (
	httpGrace      = 25 * time.Millisecond // time to send the request
	httpReplyGrace = time.Second           // time to read the reply
)

// httpSlots is a semaphore that limits the number of concurrently served HTTP connections. Each such connection
// occupies one slot of the semaphore. When all slots are occupied, the oldest connection is forced to finish, so that
// idle connections cannot keep a health check waiting.
type httpSlots struct {
	occupied chan struct{} // holds one element per occupied slot

	mu sync.Mutex
	// The connections that occupy slots, oldest first, except those that finishOldest has already cut short.
	open []httpConn
}

type httpConn struct {
	conn  net.Conn
	since time.Time
}

func newHTTPSlots(n int) *httpSlots { return &httpSlots{occupied: make(chan struct{}, n)} }

// acquire waits for a slot for conn.
func (s *httpSlots) acquire(conn net.Conn) {
	for timeout := s.graceLeft(); !s.tryAcquire(timeout); timeout = httpReplyGrace {
		s.finishOldest()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open = append(s.open, httpConn{conn, time.Now()})
}

// tryAcquire waits up to timeout for a free slot and reports whether it got one.
func (s *httpSlots) tryAcquire(timeout time.Duration) bool {
	select {
	case s.occupied <- struct{}{}:
		return true
	default: // try without the timer first, since a select with an expired timer could miss a free slot
	}
	select {
	case s.occupied <- struct{}{}:
		return true
	case <-time.After(timeout):
		return false
	}
}

// graceLeft returns how much longer the oldest connection may take to send its request.
func (s *httpSlots) graceLeft() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.open) == 0 {
		return 0
	}
	return httpGrace - time.Since(s.open[0].since)
}

// release frees the slot of conn.
func (s *httpSlots) release(conn net.Conn) {
	s.mu.Lock()
	s.open = slices.DeleteFunc(s.open, func(c httpConn) bool { return c.conn == conn })
	s.mu.Unlock()
	<-s.occupied
}

// finishOldest closes the read side of the oldest connection and sets its write deadline. A request that has already
// arrived is still answered.
func (s *httpSlots) finishOldest() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.open) == 0 {
		return
	}
	conn := s.open[0].conn
	s.open = slices.Delete(s.open, 0, 1)
	// The errors are ignored, because these calls fail only if the connection has already ended.
	_ = conn.SetWriteDeadline(time.Now().Add(httpReplyGrace))
	if tcp, ok := conn.(*net.TCPConn); ok {
		_ = tcp.CloseRead()
	}
}
