package sentinelserver

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"strconv"
	"syscall"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/num"
	"vermilion/internal/net/netpoll"
	"vermilion/internal/net/resp"
	"vermilion/internal/protocol/sentinel"
	"vermilion/internal/server/listen"
)

// socket is an outbound connection to a monitored instance. A goroutine dials it, and then the server's event loop
// reads and writes it like a client connection. It has no reader goroutine of its own: with hundreds of masters there
// are thousands of mostly idle connections, and waking a goroutine for each reply would cost more than handling the
// reply.
type socket struct {
	s        *Sentinel
	peer     *sentinel.Conn
	stop     context.CancelFunc // cancels the dial
	conn     *netpoll.Conn      // nil until connected
	out      []byte             // commands buffered until the connection is established
	closed   bool               // the Sentinel has closed the connection
	replyLen int                // total length of a partially received reply; 0 if unknown
}

// Dial implements sentinel.Env.
func (s *Sentinel) Dial(c *sentinel.Conn, ip string, port int) {
	ctx, stop := context.WithCancel(context.Background())
	k := &socket{s: s, peer: c, stop: stop}
	c.Socket = k
	go func() {
		defer crash.Guard()
		defer stop()
		addr := net.JoinHostPort(ip, strconv.Itoa(port))
		// A Sentinel cannot change tls-replication. There is no timeout, because the state machine closes silent links.
		conn, err := s.srv.Ports.Dial(ctx, listen.Target{Address: addr, TLS: s.cfg.TlsReplication})
		if err == nil {
			err = s.srv.Adopt(conn, k)
		}
		if err == nil {
			return
		}
		if ctx.Err() == nil {
			s.log.Debugf("Can't connect to %s: %v", addr, err)
		}
		if errors.Is(err, syscall.ECONNREFUSED) {
			s.srv.Post(func() { s.state.Refused(now(), c) })
			return
		}
		s.srv.Post(k.Closed)
	}()
}

// Send implements sentinel.Env.
func (s *Sentinel) Send(c *sentinel.Conn, argv []string) {
	k := c.Socket.(*socket)
	if k.conn == nil {
		k.out = resp.AppendCommand(k.out, argv...)
		return
	}
	k.conn.End(resp.AppendCommand(k.conn.Begin(), argv...))
}

// Disconnect implements sentinel.Env.
func (s *Sentinel) Disconnect(c *sentinel.Conn) {
	k := c.Socket.(*socket)
	k.closed = true
	k.stop()
	if k.conn != nil {
		k.conn.Close(nil)
	}
}

// LocalIP implements sentinel.Env.
func (s *Sentinel) LocalIP(c *sentinel.Conn) string {
	k := c.Socket.(*socket)
	if k.conn == nil {
		return ""
	}
	return k.conn.Local.Addr().String()
}

// Open implements engine.OutboundHandler.
func (k *socket) Open(c *netpoll.Conn) {
	k.conn = c
	if k.closed {
		c.Close(nil)
		return
	}
	c.Write(k.out)
	k.out = nil
}

// Closed implements engine.OutboundHandler.
func (k *socket) Closed() { k.s.state.Closed(now(), k.peer) }

// Data implements engine.OutboundHandler.
func (k *socket) Data(in []byte) (consumed int) {
	if len(in) < k.replyLen {
		return 0
	}
	r, now := &k.s.replies, now()
	r.begin(in)
	for !k.closed {
		if k.s.state.SkipKnownHello(now, k.peer, r.br) {
			consumed = r.consumed()
			continue
		}
		v, err := r.Read()
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) { // the reply is incomplete
			k.replyLen = bulkReplyLength(in[consumed:])
			return consumed
		}
		if err != nil {
			k.conn.Close(err)
			break
		}
		consumed = r.consumed()
		k.s.state.Reply(now, k.peer, v)
	}
	return len(in)
}

// bulkReplyLength returns the total encoded length of the bulk string at the start of in, or 0 if in starts with
// another type.
func bulkReplyLength(in []byte) int {
	head, _, ok := bytes.Cut(in[:min(len(in), len("$16777216\r\n"))], []byte("\r\n"))
	if !ok || !bytes.HasPrefix(head, []byte("$")) {
		return 0
	}
	n, _ := num.ParseInt(head[1:])
	return len(head) + int(n) + len("\r\n\r\n")
}

// replyParser parses replies from received bytes. All connections share one replyParser.
type replyParser struct {
	*resp.Reader
	br    *bufio.Reader // a buffered reader on top of input, from which Reader parses
	input bytes.Reader
}

// These limits keep a peer from exhausting memory, and are far above the size of legitimate replies. A long INFO reply
// has tens of thousands of bytes, or millions on a server with many distinct error codes. A Sentinel hello message has
// about 200 bytes.
const (
	maxReply  = 16 << 20 // bytes per string
	maxValues = 1000     // values per reply
)

func (r *replyParser) begin(in []byte) {
	r.input.Reset(in)
	if r.Reader == nil {
		r.br = bufio.NewReader(&r.input)
		r.Reader = resp.NewReader(r.br)
		r.Limits.MaxBulkLen, r.Limits.MaxValues = maxReply, maxValues
		return
	}
	r.br.Reset(&r.input)
}

// consumed returns the number of bytes parsed since begin.
func (r *replyParser) consumed() int { return int(r.input.Size()) - r.input.Len() - r.br.Buffered() }
