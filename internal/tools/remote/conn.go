package remote

import (
	"bufio"
	"errors"
	"math"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"vermilion/internal/net/resp"
)

// Conn is a connection to a server. It is not safe for concurrent use, except that Close may be called at any time, and
// that one goroutine may read from In while another sends and flushes.
type Conn struct {
	net.Conn
	Timeout time.Duration    // for each read from In, and for Flush; if it is 0, the deadlines of Conn apply
	Limits  *resp.ReadLimits // limits on the size of replies
	DB      int              // database last chosen with Select
	In      *bufio.Reader    // the input, for what is not a reply, such as a snapshot
	Out     []byte           // commands that are not flushed yet

	replies *resp.Reader // reads from In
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

const (
	readBufferSize = 64 << 10 // large because some replies are many megabytes long
	maxKeptOutput  = 16 << 20 // Flush releases a larger buffer
)

// NewConn returns a Conn that uses an open connection. It sends nothing.
func NewConn(raw net.Conn) *Conn {
	c := &Conn{Conn: raw}
	c.In = bufio.NewReaderSize(timedReader{c}, readBufferSize)
	c.replies = resp.NewReader(c.In)
	c.Limits = &c.replies.Limits
	return c
}

// timedReader applies a connection's Timeout to each read.
type timedReader struct{ *Conn }

func (r timedReader) Read(p []byte) (int, error) {
	if r.Timeout != 0 {
		r.SetReadDeadline(time.Now().Add(r.Timeout))
	}
	return r.Conn.Read(p)
}

// AcceptAnySize raises the Limits to any reply that a server can send.
func (c *Conn) AcceptAnySize() {
	c.Limits.MaxBulkLen = math.MaxInt64
	c.Limits.MaxValues = math.MaxInt64
	c.Limits.MaxLine = 512 << 20
}

// AuthCommand returns the command that authenticates as user, or as the default user if hasUser is false. It is for
// redis-cli and redis-benchmark, which must send and report exactly what Redis's do. Other tools call Login.
func AuthCommand(hasUser bool, user, password string) []string {
	if hasUser {
		return []string{"AUTH", user, password}
	}
	return []string{"AUTH", password}
}

// loginErrorCodes are the error codes that indicate a missing login. Other errors describe the state of the server
// and must not keep a tool from connecting. Examples are BUSY (a script is running) and MISCONF (the last save failed).
var loginErrorCodes = []string{"NOAUTH", "WRONGPASS", "DENIED", "ERR"}

// Login authenticates. Without a user and a password, it checks that the server needs none.
func (c *Conn) Login(user, password string) error {
	if user != "" || password != "" {
		_, err := c.Do(AuthCommand(user != "", user, password)...)
		return err
	}
	_, err := c.Do("PING")
	if reply, ok := errors.AsType[ReplyError](err); ok && !reply.HasCode(loginErrorCodes...) {
		return nil // logged in, but the server is busy or the user may not run PING
	}
	return err
}

// preferRESP3 switches to RESP3, unless the server rejects HELLO, as those older than Redis 6 do.
func (c *Conn) preferRESP3() error {
	_, err := c.Do("HELLO", "3")
	if _, rejected := errors.AsType[ReplyError](err); rejected {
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
func (c *Conn) Send(args ...string) { c.Out = resp.AppendCommand(c.Out, args...) }

// Flush writes the buffered commands.
func (c *Conn) Flush() error {
	if len(c.Out) == 0 {
		return nil
	}
	if c.Timeout != 0 {
		c.SetWriteDeadline(time.Now().Add(c.Timeout))
	}
	_, err := c.Write(c.Out)
	c.Out = c.Out[:0]
	if cap(c.Out) > maxKeptOutput {
		c.Out = nil
	}
	return err
}

// Reply flushes the buffered commands and returns the next reply or push message (resp.TypePush).
func (c *Conn) Reply() (resp.Value, error) {
	if err := c.Flush(); err != nil {
		return resp.Value{}, err
	}
	return c.replies.Read()
}

// StreamLongReplies sets resp.Reader.Stream for the following replies.
func (c *Conn) StreamLongReplies(each func(t resp.Type, i int, elem resp.Value)) {
	c.replies.Stream = each
}

// Do sends a command and waits for its reply. It returns an error reply both as the value and as a ReplyError.
func (c *Conn) Do(args ...string) (resp.Value, error) {
	c.Send(args...)
	v, err := c.Reply()
	if err != nil {
		return resp.Value{}, err
	}
	if v.IsError() {
		return v, ReplyError(v.Str)
	}
	return v, nil
}
