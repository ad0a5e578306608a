package raftbus

import (
	"bufio"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"time"
)

// These strings of equal length identify the protocol and its version.
const (
	busMagic         = "VRMLRAFT5\r\n"
	certificateMagic = "VRMLCERT5\r\n"
)

// The answers to certificateMagic.
const (
	withCertificates    = '+'
	withoutCertificates = '-'
)

// maxJSONFrame is the size in bytes of the longest handshake, verdict or Hello.
const maxJSONFrame = 8 << 10

// handshake is the first frame of a connection, in JSON.
type handshake struct {
	Databases int             `json:"databases"`
	Service   string          `json:"service"`
	Request   json.RawMessage `json:"request,omitempty"`
}

// verdict is the answer to a handshake, or the result of a Handler, in JSON.
type verdict struct {
	Error string `json:"error,omitempty"`
}

// refusal is the error of a verdict.
type refusal string

func (r refusal) Error() string { return "refused: " + string(r) }

// wire is the TLS connection beneath a Conn.
type wire struct {
	net.Conn
	batcher *recordBatcher // beneath Conn; may be nil
	timeout time.Duration

	readRenewed, writeRenewed time.Time // when the deadlines were last moved
}

// Read implements net.Conn. Moving a deadline changes a timer of the runtime, so it is not done for each call.
func (w *wire) Read(p []byte) (int, error) {
	if t := time.Now(); t.Sub(w.readRenewed) > w.timeout/8 {
		w.readRenewed = t
		_ = w.SetReadDeadline(t.Add(w.timeout)) // the read reports a closed connection
	}
	return w.Conn.Read(p)
}

// Write implements net.Conn.
func (w *wire) Write(p []byte) (int, error) {
	if t := time.Now(); t.Sub(w.writeRenewed) > w.timeout/8 {
		w.writeRenewed = t
		_ = w.SetWriteDeadline(t.Add(w.timeout))
	}
	if w.batcher != nil {
		return w.batcher.writeThrough(w.Conn, p)
	}
	return w.Conn.Write(p)
}

// A Conn is a connection on which both nodes have logged in. A read or write fails if it makes no progress for five
// election timeouts, or for five seconds if that is longer.
type Conn struct {
	bus   *Bus
	link  *link
	wire  wire
	in    *bufio.Reader
	frame []byte // reused for each frame that is read

	request  json.RawMessage // of the node that has dialed
	isPassed bool            // see PassToLoop
}

func (b *Bus) newConn(l *link, secured net.Conn) *Conn {
	c := &Conn{bus: b, link: l, wire: wire{Conn: secured, timeout: b.timeout}}
	c.in = bufio.NewReaderSize(&c.wire, 32<<10)
	return c
}

// Read implements io.Reader.
func (c *Conn) Read(p []byte) (int, error) { return c.in.Read(p) }

// Write implements io.Writer.
func (c *Conn) Write(p []byte) (int, error) { return c.wire.Write(p) }

// tryWrite is like Write on a connection that this node has dialed, but does not wait. If it returns false, the next
// Write sends the rest of p first, or reports the error.
func (c *Conn) tryWrite(p []byte) bool {
	_, err := c.wire.Conn.Write(p)
	return err == nil && c.wire.batcher.tryFlush()
}

// Close closes the connection.
func (c *Conn) Close() {
	c.bus.links.remove(c.link)
	c.link.close()
}

// Stream returns the connection without its timeouts and its buffer, for a protocol that has its own. No data may be
// on its way yet, and c must not be used any more. The channel is closed when the connection is.
func (c *Conn) Stream() (conn net.Conn, closed <-chan struct{}) {
	_ = c.wire.SetDeadline(time.Time{}) // the next read reports a closed connection
	if c.wire.batcher != nil {
		c.wire.batcher.holding = false
	}
	done := make(chan struct{})
	return stream{c.wire.Conn, sync.OnceFunc(func() {
		c.Close()
		close(done)
	})}, done
}

type stream struct {
	net.Conn
	close func()
}

// Close implements net.Conn.
func (s stream) Close() error {
	s.close()
	return nil
}

// LocalAddr returns the address of this end.
func (c *Conn) LocalAddr() net.Addr { return c.wire.LocalAddr() }

// RemoteAddr returns the address of the other end.
func (c *Conn) RemoteAddr() net.Addr { return c.wire.RemoteAddr() }

// WriteFrame writes a frame.
func (c *Conn) WriteFrame(payload []byte) error {
	_, err := c.Write(append(binary.LittleEndian.AppendUint32(nil, uint32(len(payload))), payload...))
	return err
}

// ReadFrame returns the payload of the next frame, which is valid until the next call.
func (c *Conn) ReadFrame(limit int) ([]byte, error) {
	header, err := c.in.Peek(4)
	if err != nil {
		return nil, err
	}
	size := binary.LittleEndian.Uint32(header)
	if size > uint32(limit) {
		return nil, fmt.Errorf("a frame of %d bytes is too long", size)
	}
	c.frame = slices.Grow(c.frame[:0], 4+int(size))[:4+size]
	_, err = io.ReadFull(c.in, c.frame)
	return c.frame[4:], err
}

// ReadJSON decodes a frame of at most 8 KB.
func (c *Conn) ReadJSON(v any) error {
	payload, err := c.ReadFrame(maxJSONFrame)
	if err != nil {
		return err
	}
	return json.Unmarshal(payload, v)
}

// WriteJSON is the counterpart of ReadJSON.
func (c *Conn) WriteJSON(v any) error {
	payload, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return c.WriteFrame(payload)
}

// ReadVerdict waits until the Handler at the other end has returned, and returns its error.
func (c *Conn) ReadVerdict() error {
	var v verdict
	if err := c.ReadJSON(&v); err != nil {
		return err
	}
	if v.Error != "" {
		return refusal(Printable(v.Error))
	}
	return nil
}

func (c *Conn) writeVerdict(cause error) error {
	var v verdict
	if cause != nil {
		v.Error = cause.Error()
	}
	return c.WriteJSON(v)
}

// Printable makes text from another node safe for the log and for a reply.
func Printable(text string) string {
	const limit = 300
	b := []byte(text[:min(len(text), limit)])
	for i, c := range b {
		if c < ' ' || c > '~' {
			b[i] = '?'
		}
	}
	return string(b)
}
