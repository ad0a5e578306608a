package clusternode

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/preauth"
	"vermilion/internal/protocol/gossip"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/listen"
)

// busLink is the network connection behind a gossip.Link. One goroutine reads from the connection, and another writes
// the send buffer to it.
type busLink struct {
	m    *Node
	link *gossip.Link
	conn net.Conn // nil while the link is being dialed
	// ticket is nil for an outbound link. An inbound link counts as authenticated once a known node has sent a
	// message on it.
	ticket *preauth.Ticket

	mu      sync.Mutex // guards the fields below; no other lock is taken while it is held
	wake    *sync.Cond // signaled when sendBuf has data or the link is closed
	sendBuf []byte
	waitFor *pendingSync // if not nil, a write of nodes.conf that must be durable before sendBuf is sent
	writing int          // bytes that the writer goroutine has taken from sendBuf and is still sending
	closed  bool
}

// linkMemory is the size in bytes of a link's fixed read and write buffers.
const linkMemory = 4096 + 1024

func (m *Node) newLink(l *gossip.Link) *busLink {
	b := &busLink{m: m, link: l}
	b.wake = sync.NewCond(&b.mu)
	m.links[l] = b
	return b
}

// listen binds the cluster bus port.
func (m *Node) listen() error {
	cfg := m.membership.cfg
	m.port = busPort(cfg)
	if m.port > 65535 {
		return &listen.ListenError{Text: "Redis port number too high. " +
			"Cluster communication port is 10,000 port numbers higher than your Redis port. " +
			"Your Redis port number must be 55535 or less."}
	}
	if len(cfg.Bind) == 0 {
		return &listen.ListenError{Text: "No bind address is configured, but it is required for the Cluster bus."}
	}
	var err error
	m.listeners, err = m.membership.engine.Ports.ListenTCP(m.port, "cluster")
	return err
}

// accept accepts connections from other nodes until the listener is closed.
func (m *Node) accept(ln net.Listener) {
	for {
		conn, err := ln.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			m.membership.log.Verbosef("Error accepting cluster node: %v", err)
			time.Sleep(acceptPause)
			continue
		}
		m.membership.log.Verbosef("Accepting cluster node connection from %s", conn.RemoteAddr())
		if ticket := m.membership.engine.Ports.Preauth.Accept(conn); ticket != nil {
			m.goroutines.Go(crash.Guarded(func() { m.addInbound(conn, ticket) }))
		}
	}
}

// addInbound creates the link for an accepted connection. If the bus uses TLS, it performs the handshake first.
func (m *Node) addInbound(conn net.Conn, ticket *preauth.Ticket) {
	if m.encrypted.Load() {
		ctx, cancel := context.WithTimeout(m.ctx, listen.HandshakeTimeout)
		defer cancel()
		var err error
		conn, err = m.membership.engine.Ports.AcceptPeer(ctx, ticket.Meter(conn))
		if err != nil {
			ticket.Close()
			m.membership.log.Verbosef("Error accepting cluster node connection: %v", err)
			return
		}
	}
	ok := m.post(func(s *gossip.State) {
		l := s.NewLink(hostOf(conn.RemoteAddr()), hostOf(conn.LocalAddr()))
		b := m.newLink(l)
		b.ticket = ticket
		b.open(conn)
	})
	if !ok {
		closeNow(conn)
	}
}

// acceptPause is the delay after a failed accept. The cause, such as too many open files, may persist for a while.
const acceptPause = 100 * time.Millisecond

func hostOf(a net.Addr) string {
	host, _, _ := net.SplitHostPort(a.String())
	return host
}

// post queues an event for the bus goroutine (Node.run), which applies it to the cluster state. It returns false if the
// node has shut down.
func (m *Node) post(event func(*gossip.State)) bool {
	select {
	case m.events <- event:
		m.wake()
		return true
	case <-m.ctx.Done():
		return false
	}
}

// dial connects an outbound link in the background. The caller must hold m.mu.
func (m *Node) dial(l *gossip.Link) {
	if m.left {
		return
	}
	b, address := m.newLink(l), net.JoinHostPort(l.Host, strconv.Itoa(l.Node.BusPort))
	timeout := time.Duration(max(m.state.NodeTimeout, 1000)) * time.Millisecond
	m.goroutines.Go(func() {
		defer crash.Guard()
		target := listen.Target{Address: address, TLS: m.encrypted.Load(), Timeout: timeout}
		conn, err := m.membership.engine.Ports.Dial(m.ctx, target)
		ok := m.post(func(s *gossip.State) {
			switch {
			case err != nil:
				m.membership.log.Debugf("Unable to connect to Cluster Node [%s] -> %v", address, err)
				m.drop(l)
				s.Unreachable(l)
			case m.links[l] == nil: // the link was closed in the meantime
				closeNow(conn)
			default:
				l.RemoteIP, l.LocalIP = hostOf(conn.RemoteAddr()), hostOf(conn.LocalAddr())
				b.open(conn)
				s.Connected(l)
			}
		})
		if !ok && err == nil {
			closeNow(conn)
		}
	})
}

// closeNow closes a bus connection without blocking. Closing a TLS connection normally sends an alert first, which
// blocks if the peer does not read.
func closeNow(conn net.Conn) {
	if secured, ok := conn.(*tls.Conn); ok {
		conn = secured.NetConn()
	}
	conn.Close()
}

// drop closes a link. The caller must hold m.mu.
func (m *Node) drop(l *gossip.Link) {
	if b := m.links[l]; b != nil {
		delete(m.links, l)
		b.close()
	}
}

// open starts the reader and writer goroutines on an established connection.
func (b *busLink) open(conn net.Conn) {
	if b.m.left { // the node has shut down, so nothing else would close the connection
		closeNow(conn)
		return
	}
	b.conn = conn
	b.m.goroutines.Go(crash.Guarded(b.read))
	b.m.goroutines.Go(crash.Guarded(b.write))
}

func (b *busLink) close() {
	b.stopWriter()
	if b.conn != nil {
		closeNow(b.conn)
	}
	b.ticket.Close()
}

func (b *busLink) stopWriter() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.closed = true
	b.wake.Signal()
}

// read posts each incoming message to the bus goroutine until the connection ends.
func (b *busLink) read() {
	m, in := b.m, bufio.NewReader(b.conn)
	if b.link.Inbound && isPeerConnection(in) {
		b.acceptPeer(in)
		return
	}
	var err error
	for err == nil {
		var data []byte
		data, err = readMessage(in, b.ticket)
		if err == nil && !b.deliver(data) {
			return
		}
	}
	if errors.Is(err, gossip.ErrNoMessage) {
		m.membership.log.Warningf("Bad message length or signature received from Cluster bus.")
	}
	m.post(func(s *gossip.State) {
		if m.links[b.link] == b {
			m.membership.log.Debugf("I/O error reading from node link: %v", err)
			m.drop(b.link)
			s.Disconnected(b.link)
		}
	})
}

// deliver posts a message to the bus goroutine. It returns false if the node has shut down.
func (b *busLink) deliver(data []byte) bool {
	m := b.m
	if !b.ticket.IsPending() {
		return m.post(func(s *gossip.State) { m.receive(s, b.link, data) })
	}
	// The message may identify the node, whose next one must not be charged, because it can be of any size.
	done := make(chan struct{})
	m.post(func(s *gossip.State) {
		defer close(done)
		m.receive(s, b.link, data)
		b.ticket.Charge(-int64(len(data)))
		if b.link.Node != nil {
			b.ticket.Authenticated()
		}
	})
	select {
	case <-done:
		return true
	case <-m.ctx.Done():
		return false
	}
}

// readMessage reads a message, and charges its length to the ticket.
func readMessage(in *bufio.Reader, ticket *preauth.Ticket) ([]byte, error) {
	prefix, err := in.Peek(gossip.PrefixLen)
	if err != nil {
		return nil, err
	}
	n, err := gossip.MessageLen(prefix)
	if err != nil {
		return nil, err
	}
	// Grow the buffer as the bytes arrive. Otherwise an unauthenticated header alone could allocate gigabytes.
	var data []byte
	for len(data) < n {
		from, more := len(data), min(n-len(data), max(len(data), 64<<10))
		ticket.Charge(int64(more))
		if ticket.IsEvicted() {
			return nil, net.ErrClosed
		}
		data = slices.Grow(data, more)[:from+more]
		if _, err := io.ReadFull(in, data[from:]); err != nil {
			return nil, err
		}
	}
	return data, nil
}

func (m *Node) receive(s *gossip.State, l *gossip.Link, data []byte) {
	if m.links[l] == nil {
		return
	}
	if p := s.Receive(l, data); p != nil {
		m.deliverPublished(p)
	}
}

// send appends a message to the send buffer. If waitFor is not nil, the message is held until that write of nodes.conf
// is durable.
func (b *busLink) send(data []byte, waitFor *pendingSync) {
	b.ticket.Charge(int64(len(data))) // an unknown peer could send pings and never read the pongs
	b.mu.Lock()
	b.sendBuf = append(b.sendBuf, data...)
	if waitFor != nil {
		b.waitFor = waitFor
	}
	b.wake.Signal()
	b.mu.Unlock()
}

// write sends the content of the send buffer until the link is closed.
func (b *busLink) write() {
	var out []byte
	for {
		b.mu.Lock()
		b.writing = 0
		for len(b.sendBuf) == 0 && !b.closed {
			b.wake.Wait()
		}
		if b.closed {
			b.mu.Unlock()
			return
		}
		out, b.sendBuf = b.sendBuf, out[:0]
		if cap(b.sendBuf) > engine.MaxRetainedBuffer {
			b.sendBuf = nil
		}
		b.writing = len(out)
		waitFor := b.waitFor
		b.waitFor = nil
		b.mu.Unlock()
		if waitFor != nil {
			select {
			case <-waitFor.durable:
			case <-b.m.ctx.Done():
				return
			}
		}
		if _, err := b.conn.Write(out); err != nil {
			closeNow(b.conn) // the reader goroutine then fails too, and reports the disconnection
			return
		}
	}
}

// unsent returns the number of unsent bytes and the size of the buffers that hold them.
func (b *busLink) unsent() (bytes, allocated int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return int64(len(b.sendBuf) + b.writing), int64(cap(b.sendBuf) + b.writing)
}

// checkLinks closes the links whose send buffers are larger than cluster-link-sendbuf-limit allows.
func (m *Node) checkLinks(s *gossip.State) {
	for l, b := range m.links {
		limit, id := int64(m.membership.cfg.ClusterLinkSendbufLimit), "unknown"
		if l.Node != nil {
			id = l.Node.ID
		}
		_, allocated := b.unsent()
		if limit == 0 || allocated <= limit {
			continue
		}
		direction := "to"
		if l.Inbound {
			direction = "from"
		}
		m.membership.log.Warningf("Freeing cluster link(%s node %s, used memory: %d) "+
			"due to exceeding send buffer memory limit.", direction, id, allocated)
		m.bufferLimitCloses++
		m.drop(l)
		s.Disconnected(l)
	}
}

// ClusterMemory returns the bytes used by the bus links, including their unsent messages.
func (ms *Membership) ClusterMemory() (bytes int64) {
	m := ms.Node
	if m == nil {
		return 0
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, b := range m.links {
		waiting, _ := b.unsent()
		bytes += linkMemory + waiting
	}
	return bytes
}

// ClusterConnections returns the number of sockets that the bus needs: two for each other node.
func (ms *Membership) ClusterConnections() int64 {
	m := ms.Node
	if m == nil {
		return 0
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return 2 * int64(len(m.state.Nodes())-1)
}
