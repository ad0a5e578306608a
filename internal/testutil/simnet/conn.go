package simnet

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"slices"
	"syscall"
	"time"

	"vermilion/internal/base/network"
)

const (
	window      = 1 << 20  // unread bytes at which a write blocks
	maxSegment  = 64 << 10 // a longer write arrives in several parts
	minSendSize = 1 << 10  // a blocked write continues when this much of the window is free
)

// A segment is data on its way, or the end of a stream.
type segment struct {
	data []byte
	end  error     // io.EOF for a FIN, ECONNRESET for a reset, nil for data
	due  time.Time // when it arrives; zero while its route is closed
}

func (s *segment) hasArrived() bool { return !s.due.IsZero() && !s.due.After(time.Now()) }

// A stream is one direction of a connection.
type stream struct {
	network  *Network
	sender   *Process
	route    route
	opened   route     // the direction in which the connection was opened
	segments []segment // not read yet, in order
	unread   int       // bytes in segments
	ended    bool      // the last segment ends the stream
	lastDue  time.Time // when the newest segment on an open route arrives
	changed  signal
}

// isOpen reports whether the stream's data can travel. A paused process is not kept from writing, because the writer
// may hold a lock of package tls. Its data is held back instead.
func (s *stream) isOpen() bool {
	return s.network.isOpen(s.route) && !s.network.links[s.opened].Filtered && !s.sender.paused
}

// send puts a segment on its way.
func (s *stream) send(next segment) {
	if s.ended {
		return
	}
	s.ended = next.end != nil
	s.unread += len(next.data)
	s.segments = append(s.segments, next)
	if s.isOpen() {
		s.schedule(&s.segments[len(s.segments)-1])
	}
	s.changed.broadcast()
}

// schedule sets the time at which a segment arrives, which is never before the earlier segments.
func (s *stream) schedule(next *segment) {
	due := s.network.arrival(s)
	if due.Before(s.lastDue) {
		due = s.lastDue
	}
	if bandwidth := s.network.links[s.route].Bandwidth; bandwidth != 0 {
		due = due.Add(time.Duration(len(next.data)) * time.Second / time.Duration(bandwidth))
	}
	next.due, s.lastDue = due, due
}

// reschedule holds back the segments that are on their way if the route is closed, and otherwise releases them.
func (s *stream) reschedule() {
	open := s.isOpen()
	for i := range s.segments {
		switch next := &s.segments[i]; {
		case open && next.due.IsZero():
			s.schedule(next)
		case !open && !next.hasArrived():
			next.due, s.lastDue = time.Time{}, time.Time{}
		}
	}
	s.changed.broadcast()
}

// end returns the segment that ends the stream, if that has arrived.
func (s *stream) end() *segment {
	if s.ended && s.segments[len(s.segments)-1].hasArrived() {
		return &s.segments[len(s.segments)-1]
	}
	return nil
}

// conn is one end of a connection. It implements net.Conn, network.TryWriter and network.Inspector.
type conn struct {
	process       *Process
	peer          *conn
	local, remote netip.AddrPort
	in, out       *stream

	closed   bool
	vanished bool // its host has lost power
	writing  bool // a Write is under way, with which others must not mix their bytes

	keepAlive time.Duration // the interval of its probes, if positive
	probe     *time.Timer   // not nil while a probe is due that will find the connection forgotten

	readDeadline, writeDeadline time.Time
	lastInput, lastOutput       time.Time // lastInput covers only what has been read
}

func newConnPair(client *Process, from netip.AddrPort, server *Process, to netip.AddrPort) (*conn, *conn) {
	n, now := client.network, time.Now()
	up := &stream{network: n, sender: client, route: route{client.host, server.host}}
	down := &stream{network: n, sender: server, route: route{server.host, client.host}}
	up.opened, down.opened = up.route, up.route
	a := &conn{process: client, local: from, remote: to, in: down, out: up, lastInput: now, lastOutput: now}
	b := &conn{process: server, local: to, remote: from, in: up, out: down, lastInput: now, lastOutput: now}
	a.peer, b.peer = b, a
	n.conns[a], n.conns[b] = struct{}{}, struct{}{}
	return a, b
}

func (c *conn) LocalAddr() net.Addr  { return net.TCPAddrFromAddrPort(c.local) }
func (c *conn) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(c.remote) }

func (c *conn) opError(op string, err error) error {
	if errno, ok := err.(syscall.Errno); ok { //nolint:errorlint // nothing has wrapped it yet
		err = os.NewSyscallError(op, errno)
	}
	return &net.OpError{Op: op, Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: err}
}

// check returns an error if the operation cannot go on.
func (c *conn) check(op string, deadline *time.Time) error {
	if c.closed {
		return c.opError(op, net.ErrClosed)
	}
	if !deadline.IsZero() && !deadline.After(time.Now()) {
		return c.opError(op, os.ErrDeadlineExceeded)
	}
	return nil
}

// earlier returns the earlier of two times, where zero means never.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || (!b.IsZero() && b.Before(a)) {
		return b
	}
	return a
}

func (c *conn) Read(p []byte) (int, error) {
	mu := &c.process.network.mu
	mu.Lock()
	defer mu.Unlock()
	for {
		c.process.awaitRunning()
		if err := c.check("read", &c.readDeadline); err != nil || len(p) == 0 {
			return 0, err
		}
		if len(c.in.segments) == 0 {
			c.in.changed.wait(mu, c.readDeadline)
			continue
		}
		switch first := &c.in.segments[0]; {
		case !first.hasArrived():
			c.in.changed.wait(mu, earlier(c.readDeadline, first.due))
		case first.end == io.EOF:
			return 0, io.EOF
		case first.end != nil:
			return 0, c.opError("read", first.end)
		default:
			return c.take(p), nil
		}
	}
}

// take moves the data that has arrived to p, and returns its length.
func (c *conn) take(p []byte) (n int) {
	s := c.in
	for n < len(p) && len(s.segments) > 0 && s.segments[0].end == nil && s.segments[0].hasArrived() {
		first := &s.segments[0]
		copied := copy(p[n:], first.data)
		n += copied
		first.data = first.data[copied:]
		c.lastInput = first.due
		if len(first.data) == 0 {
			*first = segment{}
			s.segments = s.segments[1:]
		}
	}
	s.unread -= n
	s.changed.broadcast()
	return n
}

func (c *conn) Write(p []byte) (n int, err error) {
	mu := &c.process.network.mu
	mu.Lock()
	defer mu.Unlock()
	for c.writing {
		c.out.changed.wait(mu, time.Time{})
	}
	c.writing = true
	defer func() {
		c.writing = false
		c.out.changed.broadcast()
	}()
	for {
		if err := c.checkWritable(); err != nil || n == len(p) {
			return n, err
		}
		sent := c.sendSegment(p[n:])
		if sent == 0 {
			c.out.changed.wait(mu, earlier(c.writeDeadline, c.hangupDue()))
		}
		n += sent
		if n == len(p) {
			return n, nil
		}
	}
}

// TryWrite implements network.TryWriter.
func (c *conn) TryWrite(p []byte) int {
	c.process.network.mu.Lock()
	defer c.process.network.mu.Unlock()
	if c.checkWritable() != nil || len(p) == 0 {
		return 0
	}
	return c.sendSegment(p)
}

// sendSegment sends the beginning of p, and returns its length. That is 0 while the window is full.
func (c *conn) sendSegment(p []byte) int {
	free := window - c.out.unread
	if free < minSendSize {
		return 0
	}
	data := p[:min(len(p), free, maxSegment)]
	c.out.send(segment{data: slices.Clone(data)})
	c.lastOutput = time.Now()
	c.resetIfForgotten()
	return len(data)
}

func (c *conn) checkWritable() error {
	if err := c.check("write", &c.writeDeadline); err != nil {
		return err
	}
	if c.out.ended || (c.in.end() != nil && !c.peerStillReads()) {
		return c.opError("write", syscall.EPIPE)
	}
	return nil
}

// peerStillReads reports whether the input, which must have ended, was ended by CloseWrite alone.
func (c *conn) peerStillReads() bool {
	return !c.peer.closed && errors.Is(c.in.segments[len(c.in.segments)-1].end, io.EOF)
}

// hangupDue returns when writing begins to fail, or zero if that is unknown.
func (c *conn) hangupDue() time.Time {
	if !c.in.ended || c.peerStillReads() {
		return time.Time{}
	}
	return c.in.segments[len(c.in.segments)-1].due
}

// resetIfForgotten answers with a reset if the peer's host has restarted, and gets data or a keepalive probe for this
// connection.
func (c *conn) resetIfForgotten() {
	switch {
	case !c.peer.vanished || !c.out.isOpen():
	case c.out.unread > 0:
		c.receiveReset()
	case c.keepAlive > 0 && c.probe == nil:
		c.probe = time.AfterFunc(c.keepAlive, c.sendProbe)
	}
}

func (c *conn) sendProbe() {
	c.process.network.mu.Lock()
	defer c.process.network.mu.Unlock()
	c.probe = nil
	if c.out.isOpen() { // otherwise, the change that opens the route schedules another probe
		c.receiveReset()
	}
}

func (c *conn) receiveReset() {
	c.in.send(segment{end: syscall.ECONNRESET})
	c.out.changed.broadcast()
}

func (c *conn) Close() error {
	c.process.network.mu.Lock()
	defer c.process.network.mu.Unlock()
	if c.closed {
		return c.opError("close", net.ErrClosed)
	}
	c.close()
	return nil
}

// CloseWrite ends the output, and leaves the input open, like the method of net.TCPConn.
func (c *conn) CloseWrite() error {
	c.process.network.mu.Lock()
	defer c.process.network.mu.Unlock()
	if c.closed {
		return c.opError("close", net.ErrClosed)
	}
	c.out.send(segment{end: io.EOF})
	return nil
}

func (c *conn) close() {
	if !c.closed {
		c.out.send(segment{end: io.EOF})
		c.release()
	}
}

// vanish closes the connection without telling the peer. What has not arrived there is lost.
func (c *conn) vanish() {
	s := c.out
	for len(s.segments) > 0 && !s.segments[len(s.segments)-1].hasArrived() {
		s.unread -= len(s.segments[len(s.segments)-1].data)
		s.segments, s.ended = s.segments[:len(s.segments)-1], false
	}
	c.vanished = true
	c.release()
}

// release marks the connection as closed. The network keeps it until the peer has closed too, because its last data may
// still be held back.
func (c *conn) release() {
	c.closed = true
	c.in.changed.broadcast()
	c.out.changed.broadcast()
	if c.peer.closed {
		delete(c.process.network.conns, c)
		delete(c.process.network.conns, c.peer)
	}
}

// abort replaces the input with a reset that has arrived.
func (c *conn) abort() {
	c.in.segments = []segment{{end: syscall.ECONNRESET, due: time.Now()}}
	c.in.unread, c.in.ended = 0, true
	c.in.changed.broadcast()
	c.out.changed.broadcast()
}

func (c *conn) SetDeadline(t time.Time) error {
	c.setDeadline(&c.readDeadline, c.in, t)
	c.setDeadline(&c.writeDeadline, c.out, t)
	return nil
}

func (c *conn) SetReadDeadline(t time.Time) error {
	c.setDeadline(&c.readDeadline, c.in, t)
	return nil
}

func (c *conn) SetWriteDeadline(t time.Time) error {
	c.setDeadline(&c.writeDeadline, c.out, t)
	return nil
}

func (c *conn) setDeadline(deadline *time.Time, s *stream, t time.Time) {
	c.process.network.mu.Lock()
	defer c.process.network.mu.Unlock()
	*deadline = t
	s.changed.broadcast()
}

// Inspect implements network.Inspector.
func (c *conn) Inspect() network.State {
	n := c.process.network
	n.mu.Lock()
	defer n.mu.Unlock()
	end := c.in.end()
	if end == nil {
		return network.State{}
	}
	lastInput := c.lastInput
	if count := len(c.in.segments); count > 1 {
		lastInput = c.in.segments[count-2].due
	}
	return network.State{
		HungUp: true, SinceHangup: time.Since(end.due),
		SinceInput: time.Since(lastInput), SinceOutput: time.Since(c.lastOutput),
		RoundTrip: 2*DefaultDelay + n.links[c.in.route].Delay + n.links[c.out.route].Delay,
	}
}
