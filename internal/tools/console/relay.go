package console

import (
	"net/http"
	"sync"
	"time"
)

const (
	waitingMax = 16 << 20         // unread bytes that are kept for a visitor
	writeMax   = time.Minute      // for the network to take some
	aliveEvery = 10 * time.Second // an empty line tells that the server lives
)

const errSlow = "Ended: there were more messages than this page can take."

// outbox has the lines that wait for a visitor. The goroutine that reads them from the server never waits for the
// visitor, but stops when there are too many: a server keeps all that is not read, and for MONITOR without any limit.
type outbox struct {
	fresh chan struct{} // has an element if something has changed

	mu    sync.Mutex
	lines []byte
	ended bool
}

func newOutbox() *outbox { return &outbox{fresh: make(chan struct{}, 1)} }

// put adds a line. It reports whether there may be more.
func (o *outbox) put(line []byte) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.lines) >= waitingMax {
		return false
	}
	o.add(line)
	return true
}

// end adds the last line, if there is one more.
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
	case o.fresh <- struct{}{}:
	default:
	}
}

func (o *outbox) take() (lines []byte, ended bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	lines, o.lines = o.lines, nil
	return lines, o.ended
}

// relay writes the lines as they come, until the last one.
func relay(w http.ResponseWriter, o *outbox, v *session) {
	w.Header().Set("Content-Type", "application/x-ndjson")
	out := http.NewResponseController(w)
	out.SetReadDeadline(time.Time{}) // it may take longer than any other request
	alive := time.NewTicker(aliveEvery)
	defer alive.Stop()
	for ended := false; !ended; {
		lines := []byte("\n")
		select {
		case <-o.fresh:
			lines, ended = o.take()
		case <-alive.C:
			v.touch() // the session is in use
		}
		out.SetWriteDeadline(time.Now().Add(writeMax))
		if _, err := w.Write(lines); err != nil || out.Flush() != nil {
			return
		}
	}
}
