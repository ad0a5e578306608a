package topology

import (
	"bufio"
	"cmp"
	"fmt"
	"math"
	"net"
	"strings"
	"time"

	"vermilion/internal/net/resp"
	"vermilion/internal/tools/remote"
)

// IOTimeout is the default limit for each read and write. Masters ping their replicas more often than this, so an idle
// replication connection does not time out.
const IOTimeout = time.Minute

// Conn is a connection to a server. Requests are buffered until Flush. It is not safe for concurrent use.
type Conn struct {
	net.Conn
	Timeout time.Duration // for each read from In, and for Flush
	In      *bufio.Reader
	Replies *resp.Reader // reads from In
	Out     []byte       // requests that are not flushed yet
	DB      int          // the selected database
}

// deadlineConn is a Conn whose reads time out.
type deadlineConn struct{ *Conn }

func (c deadlineConn) Read(p []byte) (int, error) {
	if err := c.SetReadDeadline(time.Now().Add(c.Timeout)); err != nil {
		return 0, err
	}
	return c.Conn.Read(p)
}

// Dial connects to host and authenticates.
func (s *Endpoint) Dial(host string) (*Conn, error) {
	raw, err := s.Connect(host)
	if err != nil {
		return nil, err
	}
	c := &Conn{Conn: raw, Timeout: cmp.Or(s.Timeout, IOTimeout)}
	c.In = bufio.NewReaderSize(deadlineConn{c}, 64<<10)
	c.Replies = resp.NewReader(c.In)
	c.Replies.Limits = resp.ReadLimits{MaxBulkLen: math.MaxInt64, MaxLine: 1 << 20, MaxValues: math.MaxInt64,
		MaxDepth: 128}
	if err := s.login(c); err != nil {
		c.Close()
		return nil, fmt.Errorf("%s: %w", host, err)
	}
	return c, nil
}

func (s *Endpoint) login(c *Conn) error {
	switch {
	case s.Password == "":
		_, err := c.Call("PING")
		return err
	case s.User == "":
		_, err := c.Call("AUTH", s.Password)
		return err
	}
	_, err := c.Call("AUTH", s.User, s.Password)
	return err
}

// Send buffers a command.
func (c *Conn) Send(args ...string) { c.Out = resp.AppendCommand(c.Out, args...) }

// Flush writes the buffered commands.
func (c *Conn) Flush() error {
	if len(c.Out) == 0 {
		return nil
	}
	if err := c.SetWriteDeadline(time.Now().Add(c.Timeout)); err != nil {
		return err
	}
	_, err := c.Write(c.Out)
	c.Out = c.Out[:0]
	if cap(c.Out) > 16<<20 {
		c.Out = nil
	}
	return err
}

// Call sends a command and returns its reply. An error reply is returned as a remote.ReplyError.
func (c *Conn) Call(args ...string) (resp.Value, error) {
	c.Send(args...)
	if err := c.Flush(); err != nil {
		return resp.Value{}, err
	}
	v, err := c.Replies.Read()
	if err == nil && v.IsError() {
		err = remote.ReplyError(v.Str)
	}
	return v, err
}

// Info returns the fields of a section of INFO.
func (c *Conn) Info(section string) (Fields, error) {
	v, err := c.Call("INFO", section)
	return ParseInfo(v.Str), err
}

// Fields maps the names of INFO fields to their values.
type Fields map[string]string

// ParseInfo parses a reply to INFO.
func ParseInfo(text string) Fields {
	f := Fields{}
	for line := range strings.Lines(text) {
		if name, value, ok := strings.Cut(strings.TrimSpace(line), ":"); ok {
			f[name] = value
		}
	}
	return f
}
