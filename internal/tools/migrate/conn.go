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

// silenceMax is how long a server may say nothing where it is to say something. Masters send a sign of life to replicas
// more often.
const silenceMax = time.Minute

// conn is a connection to a server. Requests gather until flush. It serves one goroutine.
type conn struct {
	net.Conn
	in      *bufio.Reader
	replies *resp.Reader // of in
	out     []byte
	db      int // selected
}

// impatient is a connection whose reads end in an error after a long silence.
type impatient struct{ net.Conn }

func (c impatient) Read(p []byte) (int, error) {
	if err := c.SetReadDeadline(time.Now().Add(silenceMax)); err != nil {
		return 0, err
	}
	return c.Conn.Read(p)
}

// dial connects to host, and logs in.
func (s *Site) dial(host string) (*conn, error) {
	raw, err := s.Connect(host)
	if err != nil {
		return nil, err
	}
	in := bufio.NewReaderSize(impatient{raw}, 64<<10)
	c := &conn{Conn: raw, in: in, replies: resp.NewReader(in)}
	c.replies.Limits = resp.ReadLimits{MaxBulkLen: math.MaxInt64, MaxLine: 1 << 20, MaxValues: math.MaxInt64, MaxDepth: 128}
	if err := s.login(c); err != nil {
		c.Close()
		return nil, fmt.Errorf("%s: %w", host, err)
	}
	return c, nil
}

func (s *Site) login(c *conn) error {
	switch {
	case s.Password == "":
		_, err := c.ask("PING")
		return err
	case s.User == "":
		_, err := c.ask("AUTH", s.Password)
		return err
	}
	_, err := c.ask("AUTH", s.User, s.Password)
	return err
}

// replyError is an error that a server replied.
type replyError string

func (e replyError) Error() string { return string(e) }

// is says whether the error's first word is one of these.
func (e replyError) is(words ...string) bool {
	code, _, _ := strings.Cut(string(e), " ")
	for _, w := range words {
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
	if err := c.SetWriteDeadline(time.Now().Add(silenceMax)); err != nil {
		return err
	}
	_, err := c.Write(c.out)
	c.out = c.out[:0]
	if cap(c.out) > 16<<20 {
		c.out = nil
	}
	return err
}

// ask runs a command. An error reply is a replyError.
func (c *conn) ask(args ...string) (resp.Value, error) {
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
	v, err := c.ask("INFO", section)
	return readInfo(v.Str), err
}

// fields are the fields of INFO, by name.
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
