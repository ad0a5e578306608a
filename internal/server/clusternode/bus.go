package clusternode

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/cluster"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/listen"
)

// busLink is a connection of the bus. One goroutine reads it, and one writes what waits for it.
type busLink struct {
	m    *Node
	link *cluster.Link
	conn net.Conn // nil: it is being made

	mu      sync.Mutex // a leaf
	wake    *sync.Cond // something waits, or the link is closed
	waiting []byte
	after   *promise // that must be kept before they leave; nil: none
	writing int      // bytes that the writer has taken
	closed  bool
}

// linkMemory is what a link takes without what waits for it: the buffers of its reader and writer.
const linkMemory = 4096 + 1024

func (m *Node) newLink(l *cluster.Link) *busLink {
	b := &busLink{m: m, link: l}
	b.wake = sync.NewCond(&b.mu)
	m.links[l] = b
	return b
}

// listen takes the port of the bus.
func (m *Node) listen() error {
	cfg := m.part.Cfg
	m.port = busPort(cfg)
	if m.port > 65535 {
		return &listen.ListenError{Text: "Redis port number too high. Cluster communication port is 10,000 port numbers higher than your Redis port. " +
			"Your Redis port number must be 55535 or less."}
	}
	if len(cfg.Bind) == 0 {
		return &listen.ListenError{Text: "No bind address is configured, but it is required for the Cluster bus."}
	}
	var err error
	m.listeners, err = listen.BindAll(m.part.Log, cfg.Bind, m.port, func(network, addr string) (net.Listener, error) {
		return net.Listen(network, strings.Replace(addr, "*", "", 1))
	})
	if err != nil {
		return &listen.ListenError{Text: fmt.Sprintf("Failed listening on port %d (cluster), aborting.", m.port)}
	}
	return nil
}

// accept takes connections of other nodes.
func (m *Node) accept(ln net.Listener) {
	for {
		conn, err := ln.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			m.part.Log.Verbosef("Error accepting cluster node: %v", err)
			time.Sleep(acceptPause)
			continue
		}
		m.part.Log.Verbosef("Accepting cluster node connection from %s", conn.RemoteAddr())
		m.done.Go(func() {
			defer crash.Guard()
			m.welcome(conn)
		})
	}
}

// welcome makes a link of an accepted connection, after the handshake of TLS if the bus is encrypted.
func (m *Node) welcome(conn net.Conn) {
	if m.encrypted.Load() {
		ctx, cancel := context.WithTimeout(m.ctx, listen.HandshakeTimeout)
		defer cancel()
		var err error
		if conn, err = m.part.Ports.Accept(ctx, conn, tls.RequireAndVerifyClientCert); err != nil {
			m.part.Log.Verbosef("Error accepting cluster node connection: %v", err)
			return
		}
	}
	ok := m.post(func(s *cluster.State) {
		l := s.NewLink(hostOf(conn.RemoteAddr()), hostOf(conn.LocalAddr()))
		m.newLink(l).open(conn)
	})
	if !ok {
		hangUp(conn)
	}
}

// acceptPause is the time after a failure to accept, which may last, such as too many open files.
const acceptPause = 100 * time.Millisecond

func hostOf(a net.Addr) string {
	host, _, _ := net.SplitHostPort(a.String())
	return host
}

// post gives an event to the goroutine that serves the bus, and says whether there is one.
func (m *Node) post(event func(*cluster.State)) bool {
	select {
	case m.events <- event:
		m.wake()
		return true
	case <-m.ctx.Done():
		return false
	}
}

// dial connects to a node. Under mu.
func (m *Node) dial(l *cluster.Link) {
	if m.left {
		return
	}
	b, address := m.newLink(l), net.JoinHostPort(l.Node.IP, strconv.Itoa(l.Node.BusPort))
	timeout := time.Duration(max(m.state.NodeTimeout, 1000)) * time.Millisecond
	d := net.Dialer{}
	if ip := net.ParseIP(m.source); ip != nil {
		d.LocalAddr = &net.TCPAddr{IP: ip}
	}
	m.done.Go(func() {
		defer crash.Guard()
		ctx, cancel := context.WithTimeout(m.ctx, timeout)
		defer cancel()
		conn, err := d.DialContext(ctx, "tcp", address)
		if err == nil && m.encrypted.Load() {
			conn, err = m.part.Ports.Connect(ctx, conn)
		}
		ok := m.post(func(s *cluster.State) {
			switch {
			case err != nil:
				m.part.Log.Debugf("Unable to connect to Cluster Node [%s] -> %v", address, err)
				m.drop(l)
				s.Unreachable(l)
			case m.links[l] == nil: // it is not wanted any more
				hangUp(conn)
			default:
				l.RemoteIP, l.LocalIP = hostOf(conn.RemoteAddr()), hostOf(conn.LocalAddr())
				b.open(conn)
				s.Connected(l)
			}
		})
		if !ok && err == nil {
			hangUp(conn)
		}
	})
}

// hangUp closes a connection of the bus at once: TLS would say goodbye first, and wait for a node that does not read.
func hangUp(conn net.Conn) {
	if secured, ok := conn.(*tls.Conn); ok {
		conn = secured.NetConn()
	}
	conn.Close()
}

// drop closes a link. Under mu.
func (m *Node) drop(l *cluster.Link) {
	if b := m.links[l]; b != nil {
		delete(m.links, l)
		b.close()
	}
}

// open begins to use a connection.
func (b *busLink) open(conn net.Conn) {
	if b.m.left { // the node has left: the connection would never be closed
		hangUp(conn)
		return
	}
	b.conn = conn
	b.m.done.Go(crash.Guarded(b.read))
	b.m.done.Go(crash.Guarded(b.write))
}

func (b *busLink) close() {
	b.stopWriter()
	if b.conn != nil {
		hangUp(b.conn)
	}
}

func (b *busLink) stopWriter() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.closed = true
	b.wake.Signal()
}

// read hands over what arrives, one message at a time, until the connection ends.
func (b *busLink) read() {
	m, in := b.m, bufio.NewReader(b.conn)
	if b.link.Inbound && isInternal(in) {
		b.acceptInternal(in)
		return
	}
	var err error
	for err == nil {
		var data []byte
		if data, err = readMessage(in); err == nil && !m.post(func(s *cluster.State) { m.receive(s, b.link, data) }) {
			return
		}
	}
	if err == cluster.ErrNoMessage {
		m.part.Log.Warningf("Bad message length or signature received from Cluster bus.")
	}
	m.post(func(s *cluster.State) {
		if m.links[b.link] == b {
			m.part.Log.Debugf("I/O error reading from node link: %v", err)
			m.drop(b.link)
			s.Disconnected(b.link)
		}
	})
}

func readMessage(in *bufio.Reader) ([]byte, error) {
	prefix, err := in.Peek(cluster.PrefixLen)
	if err != nil {
		return nil, err
	}
	n, err := cluster.MessageLen(prefix)
	if err != nil {
		return nil, err
	}
	// Memory is taken as the bytes arrive: otherwise a stranger's header alone could claim gigabytes.
	data := make([]byte, 0, min(n, 64<<10))
	for len(data) < n {
		from, more := len(data), min(n-len(data), max(len(data), 64<<10))
		data = slices.Grow(data, more)[:from+more]
		if _, err := io.ReadFull(in, data[from:]); err != nil {
			return nil, err
		}
	}
	return data, nil
}

func (m *Node) receive(s *cluster.State, l *cluster.Link, data []byte) {
	if m.links[l] == nil {
		return
	}
	if p := s.Receive(l, data); p != nil {
		m.hearFromBus(p)
	}
}

// send puts a message behind what waits for the link. It leaves after a promise is kept, if there is one.
func (b *busLink) send(data []byte, after *promise) {
	b.mu.Lock()
	b.waiting = append(b.waiting, data...)
	if after != nil {
		b.after = after
	}
	b.wake.Signal()
	b.mu.Unlock()
}

// write sends what waits.
func (b *busLink) write() {
	var out []byte
	for {
		b.mu.Lock()
		b.writing = 0
		for len(b.waiting) == 0 && !b.closed {
			b.wake.Wait()
		}
		if b.closed {
			b.mu.Unlock()
			return
		}
		out, b.waiting = b.waiting, out[:0]
		if cap(b.waiting) > engine.MessageKeep {
			b.waiting = nil
		}
		b.writing = len(out)
		after := b.after
		b.after = nil
		b.mu.Unlock()
		if after != nil {
			select {
			case <-after.kept:
			case <-b.m.ctx.Done():
				return
			}
		}
		if _, err := b.conn.Write(out); err != nil {
			hangUp(b.conn) // the reader tells
			return
		}
	}
}

// unsent is how many bytes wait for the link, and room how much memory is there for them.
func (b *busLink) unsent() (bytes, room int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return int64(len(b.waiting) + b.writing), int64(cap(b.waiting) + b.writing)
}

// strangerRoom is how many bytes may wait for a peer that is not a known node, such as pongs that it does not read.
const strangerRoom = 1 << 20

// checkLinks closes the links whose send buffers are larger than cluster-link-sendbuf-limit allows.
func (m *Node) checkLinks(s *cluster.State) {
	for l, b := range m.links {
		limit, id := int64(m.part.Cfg.ClusterLinkSendbufLimit), "unknown"
		if l.Node != nil {
			id = l.Node.ID
		} else {
			limit = strangerRoom
		}
		_, room := b.unsent()
		if limit == 0 || room <= limit {
			continue
		}
		way := "to"
		if l.Inbound {
			way = "from"
		}
		m.part.Log.Warningf("Freeing cluster link(%s node %s, used memory: %d) due to exceeding send buffer memory limit.", way, id, room)
		m.overfull++
		m.drop(l)
		s.Disconnected(l)
	}
}

// ClusterMemory is what the links of the bus take, and what waits for them.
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

// ClusterConnections is how many sockets the bus needs: one to each other node, and one from it.
func (ms *Membership) ClusterConnections() int64 {
	m := ms.Node
	if m == nil {
		return 0
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return 2 * int64(len(m.state.Nodes())-1)
}
