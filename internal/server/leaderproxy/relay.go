package leaderproxy

import (
	"bytes"
	"crypto/tls"
	"io"
	"net"
	"sync/atomic"
	"time"

	"vermilion/internal/base/crash"
)

const (
	// bufferSize is the number of bytes that a relay holds for each direction. It reads no more until it has written
	// them, so a slow reader exerts backpressure as it does without a relay.
	bufferSize = 16 << 10
	// drainTimeout is how long a relay that has been told to end may go on forwarding replies.
	drainTimeout = 5 * time.Second
	// stallTimeout is how long a client may refuse to read its replies. The relay cannot notice meanwhile that the
	// leader has disconnected that client.
	stallTimeout = time.Minute
	// lingerTimeout is how long the input of a client is discarded before its connection is closed.
	lingerTimeout = 100 * time.Millisecond
)

// relay copies bytes between a client and the leader, with one goroutine for each direction.
//
// It ignores the errors of its connections, because each of them just ends one direction, which the peer then notices.
type relay struct {
	client, leader net.Conn
	maxSilence     atomic.Int64 // the longest wait for a reply, as a time.Duration; 0 for no limit

	requestsEnded, repliesEnded chan struct{}
}

// startRelay starts to copy. early holds the first bytes from the leader.
func startRelay(client, leader net.Conn, early []byte) *relay {
	r := &relay{client: client, leader: leader, requestsEnded: make(chan struct{}), repliesEnded: make(chan struct{})}
	go func() {
		defer crash.Guard()
		defer close(r.requestsEnded)
		forward(leader, client)
		closeWrite(leader)
	}()
	go func() {
		defer crash.Guard()
		defer close(r.repliesEnded)
		forward(replyWriter{r}, io.MultiReader(bytes.NewReader(early), replyReader{r}))
	}()
	return r
}

// forward copies until an error or the end of src. io.Copy would use splice(2), whose pipes take four more file
// descriptors per relay.
func forward(dst io.Writer, src io.Reader) {
	_, _ = io.CopyBuffer(struct{ io.Writer }{dst}, struct{ io.Reader }{src}, make([]byte, bufferSize))
}

// replyReader reads from the leader, within relay.maxSilence.
type replyReader struct{ *relay }

// Read implements io.Reader.
func (r replyReader) Read(p []byte) (int, error) {
	if limit := time.Duration(r.maxSilence.Load()); limit != 0 {
		r.leader.SetReadDeadline(time.Now().Add(limit))
	}
	return r.leader.Read(p)
}

// replyWriter writes to the client, within stallTimeout.
type replyWriter struct{ *relay }

// Write implements io.Writer.
func (r replyWriter) Write(p []byte) (int, error) {
	r.client.SetWriteDeadline(time.Now().Add(stallTimeout))
	return r.client.Write(p)
}

// limitSilence makes the relay end once the leader has sent nothing for the given time.
func (r *relay) limitSilence(limit time.Duration) {
	r.maxSilence.Store(int64(limit))
	r.leader.SetReadDeadline(time.Now().Add(limit))
}

// stopRequests makes the leader see the end of the client's input. The leader then sends the replies to the commands
// that it has executed, and closes the connection.
func (r *relay) stopRequests() { r.client.SetReadDeadline(time.Now()) }

// finish waits for the end of the replies, but at most for drainTimeout, and closes both connections.
func (r *relay) finish() {
	select {
	case <-r.repliesEnded:
	case <-time.After(drainTimeout):
		r.client.Close()
	}
	r.stopRequests()
	r.leader.Close()
	<-r.repliesEnded
	<-r.requestsEnded
	closeGracefully(r.client)
}

// closeGracefully closes a connection without losing its last output. If a socket with unread input is closed, the
// kernel resets the connection and discards what it has not sent.
func closeGracefully(conn net.Conn) {
	closeWrite(conn)
	conn.SetReadDeadline(time.Now().Add(lingerTimeout))
	_, _ = io.Copy(io.Discard, conn) // ends with the deadline, unless the client closes first
	conn.Close()
}

// closeWrite half-closes a connection. For TLS it also half-closes the socket, because the leader does not read from a
// blocked client, and would not notice the alert.
func closeWrite(conn net.Conn) {
	if c, ok := conn.(interface{ CloseWrite() error }); ok {
		_ = c.CloseWrite() // fails if the connection has ended
	}
	if c, ok := conn.(*tls.Conn); ok {
		closeWrite(c.NetConn())
	}
}
