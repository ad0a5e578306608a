package sentinelserver

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"strconv"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/num"
	"vermilion/internal/net/netpoll"
	"vermilion/internal/net/resp"
	"vermilion/internal/sentinel"
)

// socket is a connection to another server. A goroutine dials, and then the server's loop reads and writes as it does
// for clients: with hundreds of masters there are thousands of connections, on which little happens, and a goroutine
// that wakes up costs more than a reply.
type socket struct {
	s    *Sentinel
	peer *sentinel.Conn
	stop context.CancelFunc // ends the dialling
	conn *netpoll.Conn      // nil until there is one
	out  []byte             // to be sent then
	gone bool               // hung up
	need int                // bytes of the reply whose beginning has come in; 0: not known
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
		conn, err := s.connect(ctx, addr)
		if err == nil {
			err = s.srv.Adopt(conn, k)
		}
		if err == nil {
			return
		}
		if ctx.Err() == nil {
			s.log.Debugf("Can't connect to %s: %v", addr, err)
		}
		s.srv.Post(k.Closed)
	}()
}

// connect dials from bind-source-addr, and shakes hands if tls-replication says so.
func (s *Sentinel) connect(ctx context.Context, addr string) (net.Conn, error) {
	var d net.Dialer
	if ip := net.ParseIP(s.cfg.BindSourceAddr); ip != nil {
		d.LocalAddr = &net.TCPAddr{IP: ip}
	}
	conn, err := d.DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	return s.srv.StartTLS(ctx, conn)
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

// Hangup implements sentinel.Env.
func (s *Sentinel) Hangup(c *sentinel.Conn) {
	k := c.Socket.(*socket)
	k.gone = true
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

// Open implements server.Peer.
func (k *socket) Open(c *netpoll.Conn) {
	k.conn = c
	if k.gone {
		c.Close(nil)
		return
	}
	c.Write(k.out)
	k.out = nil
}

// Closed implements server.Peer.
func (k *socket) Closed() { k.s.state.Closed(now(), k.peer) }

// Data implements server.Peer.
func (k *socket) Data(in []byte) (consumed int) {
	if len(in) < k.need {
		return 0
	}
	r, now := &k.s.replies, now()
	r.begin(in)
	for !k.gone {
		if k.s.state.OldNews(now, k.peer, r.br) {
			consumed = r.consumed()
			continue
		}
		v, err := r.Read()
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) { // the rest is on its way
			k.need = textLength(in[consumed:])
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

// textLength is how long a text will be when all of it has come, with its head and end. It is 0 if in begins with
// something else.
func textLength(in []byte) int {
	head, _, ok := bytes.Cut(in[:min(len(in), len("$16777216\r\n"))], []byte("\r\n"))
	if !ok || !bytes.HasPrefix(head, []byte("$")) {
		return 0
	}
	n, _ := num.ParseInt(head[1:])
	return len(head) + int(n) + len("\r\n\r\n")
}

// replies cuts what has come in into replies. The loop has one for all connections.
type replies struct {
	*resp.Reader
	br *bufio.Reader // of in; the Reader's
	in bytes.Reader
}

// What a peer may send at most, so that it can't fill the memory. A long INFO has some ten thousand bytes, or millions
// on a server that makes up errors; a hello has two hundred.
const (
	maxReply  = 16 << 20 // bytes of a text
	maxValues = 1000     // in a reply
)

func (r *replies) begin(in []byte) {
	r.in.Reset(in)
	if r.Reader == nil {
		r.br = bufio.NewReader(&r.in)
		r.Reader = resp.NewReader(r.br)
		r.Limits.MaxBulkLen, r.Limits.MaxValues = maxReply, maxValues
		return
	}
	r.br.Reset(&r.in)
}

// consumed is how much was read, in bytes.
func (r *replies) consumed() int { return int(r.in.Size()) - r.in.Len() - r.br.Buffered() }
