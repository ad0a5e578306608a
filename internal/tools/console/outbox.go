package console

import (
	"net/http"
	"sync"
	"time"
)

const (
	maxOutboxBytes    = 16 << 20         // unsent bytes buffered per stream
	writeTimeout      = time.Minute      // per write to the browser
	keepAliveInterval = 10 * time.Second // interval between keep-alive lines
)

const overflowText = "Stopped: messages arrived faster than the page could read them."

// outbox is a bounded buffer of lines waiting to be sent to the browser. The goroutine that reads from the Redis server
// never blocks on the outbox. When the outbox is full, that goroutine closes its server connection. If the goroutine
// blocked instead, the server would have to buffer the unread output, and for MONITOR that buffer has no limit.
type outbox struct {
	changed chan struct{} // signaled when lines are added or the stream ends

	mu    sync.Mutex
	lines []byte
	ended bool
}

func newOutbox() *outbox { return &outbox{changed: make(chan struct{}, 1)} }

// put appends a line. It returns false, and drops the line, if the buffer is full.
func (o *outbox) put(line []byte) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.lines) >= maxOutboxBytes {
		return false
	}
	o.add(line)
	return true
}

// end appends a final line, unless line is nil, and marks the stream as ended.
func (o *outbox) end(line []byte) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.ended = true
	o.add(line)
}

func (o *outbox) add(line []byte) {
	if line != nil {
		o.lines = append(append(o.lines, line...), '\n')
	}
	select {
	case o.changed <- struct{}{}:
	default:
	}
}

func (o *outbox) take() (lines []byte, ended bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	lines, o.lines = o.lines, nil
	return lines, o.ended
}

// relay writes the lines of o to w as they arrive, until the stream ends.
func relay(w http.ResponseWriter, o *outbox, v *session) {
	w.Header().Set("Content-Type", "application/x-ndjson")
	out := http.NewResponseController(w)
	out.SetReadDeadline(time.Time{}) // a stream has no time limit
	alive := time.NewTicker(keepAliveInterval)
	defer alive.Stop()
	for ended := false; !ended; {
		lines := []byte("\n")
		select {
		case <-o.changed:
			lines, ended = o.take()
		case <-alive.C:
			v.touch() // an open stream keeps the session alive
		}
		out.SetWriteDeadline(time.Now().Add(writeTimeout))
		if _, err := w.Write(lines); err != nil || out.Flush() != nil {
			return
		}
	}
}
