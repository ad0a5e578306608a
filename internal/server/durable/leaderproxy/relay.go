package leaderproxy

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-yamux/v5"

	"vermilion/internal/base/crash"
	"vermilion/internal/net/netpoll"
)

const (
	// A relay has a buffer for each direction. It reads no more until it has written the buffer, so a slow reader
	// exerts backpressure as it does without a relay.
	minBufferSize = 2 << 10
	maxBufferSize = 32 << 10
	// drainTimeout is how long a relay that has been told to end may go on forwarding replies.
	drainTimeout = 5 * time.Second
	// stallTimeout is how long a client may refuse to read its replies. The relay cannot notice meanwhile that the
	// leader has disconnected that client.
	stallTimeout = time.Minute
	// checkInterval is the longest time between two checks of a client whose input the leader does not read.
	checkInterval = netpoll.ShortestTimeout / 2
	// lingerTimeout is how long the input of a client is discarded before its connection is closed.
	lingerTimeout = 100 * time.Millisecond
)

// relay copies bytes between a client and the leader, with one goroutine for each direction.
//
// It ignores the errors of its connections, because each of them just ends one direction, which the peer then notices.
type relay struct {
	client net.Conn
	socket net.Conn // for reading and writing client
	link   *uplink
	leader *yamux.Stream

	maxSilence atomic.Int64 // the longest wait for a reply, as a time.Duration; 0 for no limit
	activeAt   atomic.Int64 // the value of link.pings when input was last forwarded
	checkedAt  atomic.Int64 // the last call of checkClient, since link.began
	stalledAt  atomic.Int64 // when the input was last held up by a long stall, since link.began; 0 if never
	reported   sync.Once    // the client's hangup
	gaveUp     atomic.Bool  // see netpoll.Hangup
	nextCheck  time.Time    // the write deadline of leader; used only by requestWriter
	delivered  uint64       // see netpoll.Delivered; used only by noteReading

	requestsEnded, repliesEnded chan struct{}
}

func newRelay(client net.Conn, link *uplink, leader *yamux.Stream) *relay {
	return &relay{
		client: client, socket: netpoll.WithRawIO(client), link: link, leader: leader,
		requestsEnded: make(chan struct{}), repliesEnded: make(chan struct{}),
	}
}

// start starts to copy.
func (r *relay) start() {
	go func() {
		defer crash.Guard()
		defer close(r.requestsEnded)
		if err := forward(requestWriter{r}, r.socket); !errors.Is(err, os.ErrDeadlineExceeded) { // see stopRequests
			r.reportHangup()
		}
		closeWrite(r.leader)
	}()
	go func() {
		defer crash.Guard()
		defer close(r.repliesEnded)
		_ = forward(replyWriter{r}, replyReader{r})
	}()
}

// forward copies until an error or the end of src. Its buffer grows with the reads, because most clients are idle or
// send small commands.
func forward(dst io.Writer, src io.Reader) error {
	for buf := make([]byte, minBufferSize); ; {
		n, err := src.Read(buf)
		if n > 0 { // yamux returns an error with bytes that have outlived their link; any other error recurs
			_, err = dst.Write(buf[:n])
		}
		if err != nil {
			return err
		}
		if n == len(buf) && n < maxBufferSize {
			buf = make([]byte, 4*n)
		}
	}
}

// requestWriter writes to the leader, unless the client has given up.
type requestWriter struct{ *relay }

var errGaveUp = errors.New("the client has given up")

// Write implements io.Writer. It keeps watching the client while the leader does not read.
func (r requestWriter) Write(p []byte) (written int, err error) {
	for {
		r.activeAt.Store(r.link.pings.Load())
		r.checkClient()
		if r.gaveUp.Load() {
			return written, errGaveUp
		}
		if now := time.Now(); r.nextCheck.Sub(now) < checkInterval/2 { // each deadline costs a new timer
			r.nextCheck = now.Add(checkInterval)
			_ = r.leader.SetWriteDeadline(r.nextCheck)
		}
		n, err := r.leader.Write(p[written:])
		written += n
		if !errors.Is(err, yamux.ErrTimeout) {
			return written, err
		}
	}
}

// checkClient is like checkHangup, for a client that may be waiting for the relay.
func (r *relay) checkClient() {
	now := time.Since(r.link.began)
	r.checkedAt.Store(int64(now))
	if r.link.hasStalled(now) {
		r.noteStall()
	}
	r.checkHangup()
}

// checkHangup tells the leader if the client has hung up.
func (r *relay) checkHangup() {
	if netpoll.HasHungUp(r.client) {
		r.reportHangup()
	}
}

func (r *relay) noteStall() { r.stalledAt.Store(int64(time.Since(r.link.began))) }

func (r *relay) reportHangup() {
	r.reported.Do(func() {
		h := netpoll.DescribeHangup(r.client)
		// The rest of a large value, and the FIN behind it, arrive some time after the stall.
		now, stalledAt := time.Since(r.link.began), time.Duration(r.stalledAt.Load())
		if r.link.hasStalled(now) || (stalledAt != 0 && now-stalledAt < min(h.Unanswered, drainTimeout)) {
			h.Waited = netpoll.LongStall
		}
		r.gaveUp.Store(h.GaveUp())
		r.link.send(report{r.leader.StreamID(), h})
	})
}

// replyReader reads from the leader, within relay.maxSilence.
type replyReader struct{ *relay }

// Read implements io.Reader.
func (r replyReader) Read(p []byte) (int, error) {
	if limit := time.Duration(r.maxSilence.Load()); limit != 0 {
		_ = r.leader.SetReadDeadline(time.Now().Add(limit))
	}
	return r.leader.Read(p)
}

// replyWriter writes to the client, within stallTimeout.
type replyWriter struct{ *relay }

// Write implements io.Writer.
func (r replyWriter) Write(p []byte) (int, error) {
	// A late reply would hide for how long the client has waited.
	if time.Since(r.link.began)-time.Duration(r.checkedAt.Load()) >= netpoll.ShortestTimeout {
		r.checkClient()
	}
	r.client.SetWriteDeadline(time.Now().Add(stallTimeout))
	return r.socket.Write(p)
}

// noteReading restarts stallTimeout if the client has received more since the last call.
func (r *relay) noteReading() {
	if delivered := netpoll.Delivered(r.client); delivered != r.delivered {
		r.delivered = delivered
		r.client.SetWriteDeadline(time.Now().Add(stallTimeout))
	}
}

// limitSilence makes the relay end once the leader has sent nothing for the given time.
func (r *relay) limitSilence(limit time.Duration) {
	r.maxSilence.Store(int64(limit))
	_ = r.leader.SetReadDeadline(time.Now().Add(limit))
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
	closeWrite(r.client) // first, because the link may be stuck
	_ = r.leader.Reset()
	<-r.repliesEnded
	<-r.requestsEnded
	r.link.remove(r)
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

// closeWrite half-closes a connection. For TLS it also half-closes the socket.
func closeWrite(conn net.Conn) {
	if c, ok := conn.(interface{ CloseWrite() error }); ok {
		_ = c.CloseWrite() // fails if the connection has ended
	}
	if c, ok := conn.(*tls.Conn); ok {
		closeWrite(c.NetConn())
	}
}
