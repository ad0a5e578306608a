package migrate

import (
	"bufio"
	"fmt"
	"math"
	"net"
	"strings"
	"time"

	"vermilion/internal/net/resp"
)

// ioTimeout limits each read and write. Masters ping their replicas more often than this, so an idle replication
// connection does not time out.
const ioTimeout = time.Minute

// conn is a connection to a server. Requests are buffered until flush. It is not safe for concurrent use.
type conn struct {
	net.Conn
	in      *bufio.Reader
	replies *resp.Reader // reads from in
	out     []byte
	db      int // the selected database
}

// deadlineConn is a net.Conn whose reads time out after ioTimeout.
type deadlineConn struct{ net.Conn }

func (c deadlineConn) Read(p []byte) (int, error) {
	if err := c.SetReadDeadline(time.Now().Add(ioTimeout)); err != nil {
		return 0, err
	}
	return c.Conn.Read(p)
}

// dial connects to host and authenticates.
func (s *Endpoint) dial(host string) (*conn, error) {
	raw, err := s.Connect(host)
	if err != nil {
		return nil, err
	}
	in := bufio.NewReaderSize(deadlineConn{raw}, 64<<10)
	c := &conn{Conn: raw, in: in, replies: resp.NewReader(in)}
	c.replies.Limits = resp.ReadLimits{MaxBulkLen: math.MaxInt64, MaxLine: 1 << 20, MaxValues: math.MaxInt64,
		MaxDepth: 128}
	if err := s.login(c); err != nil {
		c.Close()
		return nil, fmt.Errorf("%s: %w", host, err)
	}
	return c, nil
}

func (s *Endpoint) login(c *conn) error {
	switch {
	case s.Password == "":
		_, err := c.call("PING")
		return err
	case s.User == "":
		_, err := c.call("AUTH", s.Password)
		return err
	}
	_, err := c.call("AUTH", s.User, s.Password)
	return err
}

// replyError is an error reply from a server.
type replyError string

func (e replyError) Error() string { return string(e) }

// is reports whether the error code (the first word) is one of the given codes.
func (e replyError) is(codes ...string) bool {
	code, _, _ := strings.Cut(string(e), " ")
	for _, w := range codes {
		if code == w {
			return true
		}
	}
	return false
}

func (c *conn) send(args ...string) { c.out = resp.AppendCommand(c.out, args...) }

func (c *conn) flush() error {
	if len(c.out) == 0 {
		return nil
	}
	if err := c.SetWriteDeadline(time.Now().Add(ioTimeout)); err != nil {
		return err
	}
	_, err := c.Write(c.out)
	c.out = c.out[:0]
	if cap(c.out) > 16<<20 {
		c.out = nil
	}
	return err
}

// call sends a command and returns its reply. An error reply is returned as a replyError.
func (c *conn) call(args ...string) (resp.Value, error) {
	c.send(args...)
	if err := c.flush(); err != nil {
		return resp.Value{}, err
	}
	v, err := c.replies.Read()
	if err == nil && v.IsError() {
		err = replyError(v.Str)
	}
	return v, err
}

// info returns the fields of a section of INFO.
func (c *conn) info(section string) (fields, error) {
	v, err := c.call("INFO", section)
	return readInfo(v.Str), err
}

// fields maps the names of INFO fields to their values.
type fields map[string]string

func readInfo(text string) fields {
	f := fields{}
	for line := range strings.Lines(text) {
		if name, value, ok := strings.Cut(strings.TrimSpace(line), ":"); ok {
			f[name] = value
		}
	}
	return f
}
