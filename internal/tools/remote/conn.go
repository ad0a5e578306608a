package remote

import (
	"bufio"
	"errors"
	"net"
	"slices"
	"strconv"
	"strings"

	"vermilion/internal/net/resp"
)

// Conn is an authenticated connection to a server. It is not safe for concurrent use, except for Close.
type Conn struct {
	Limits *resp.ReadLimits // limits on the size of replies
	DB     int              // database last chosen with Select

	raw     net.Conn
	replies *resp.Reader
	out     []byte
}

// ReplyError is an error reply from a server.
type ReplyError string

func (e ReplyError) Error() string { return string(e) }

// Code returns the first word of the error, such as WRONGTYPE.
func (e ReplyError) Code() string {
	code, _, _ := strings.Cut(string(e), " ")
	return code
}

// HasCode reports whether the error's code is one of the given codes.
func (e ReplyError) HasCode(codes ...string) bool { return slices.Contains(codes, e.Code()) }

const readBufferSize = 32 << 10 // in bytes; large because some replies are many megabytes long

func newConn(raw net.Conn) *Conn {
	replies := resp.NewReader(bufio.NewReaderSize(raw, readBufferSize))
	return &Conn{Limits: &replies.Limits, raw: raw, replies: replies}
}

// loginErrorCodes are the error codes that indicate a failed login. Other errors describe the state of the server and
// must not keep a tool from connecting. Examples are BUSY (a script is running) and MISCONF (the last save failed).
var loginErrorCodes = []string{"NOAUTH", "WRONGPASS", "DENIED", "ERR"}

// login authenticates and switches to RESP3. Servers older than Redis 6 reject HELLO; with them, the connection stays
// in RESP2.
func (c *Conn) login(user, password string) (err error) {
	switch {
	case user != "":
		_, err = c.Do("AUTH", user, password)
	case password != "":
		_, err = c.Do("AUTH", password)
	default:
		_, err = c.Do("PING")
	}
	var refused ReplyError
	if errors.As(err, &refused) && !slices.Contains(loginErrorCodes, refused.Code()) {
		err = nil // logged in, but the server is busy or the user may not run PING
	}
	if err != nil {
		return err
	}
	if _, err = c.Do("HELLO", "3"); errors.As(err, &refused) {
		return nil
	}
	return err
}

// Select switches to database db unless it is already selected.
func (c *Conn) Select(db int) error {
	if db == c.DB {
		return nil
	}
	_, err := c.Do("SELECT", strconv.Itoa(db))
	if err == nil {
		c.DB = db
	}
	return err
}

// Send buffers a command. The next Flush or Reply writes it.
func (c *Conn) Send(args ...string) { c.out = resp.AppendCommand(c.out, args...) }

// Flush writes the buffered commands.
func (c *Conn) Flush() error {
	if len(c.out) == 0 {
		return nil
	}
	_, err := c.raw.Write(c.out)
	c.out = nil
	return err
}

// Reply flushes the buffered commands and returns the next reply or push message (resp.TypePush).
func (c *Conn) Reply() (resp.Value, error) {
	if err := c.Flush(); err != nil {
		return resp.Value{}, err
	}
	return c.replies.Read()
}

// Do sends a command and waits for its reply. It returns an error reply as a ReplyError.
func (c *Conn) Do(args ...string) (resp.Value, error) {
	c.Send(args...)
	v, err := c.Reply()
	if err == nil && v.IsError() {
		err = ReplyError(v.Str)
	}
	return v, err
}

// Close closes the connection. It may be called while another goroutine waits for a reply.
func (c *Conn) Close() error { return c.raw.Close() }
