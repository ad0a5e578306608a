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

// Conn is a connection to a server, logged in. It serves one goroutine; only Close may come from others.
type Conn struct {
	Limits *resp.ReadLimits // of replies
	DB     int              // selected, as far as Select did it

	raw     net.Conn
	replies *resp.Reader
	out     []byte
}

// ReplyError is an error that a server replied.
type ReplyError string

func (e ReplyError) Error() string { return string(e) }

// Code is the error's first word.
func (e ReplyError) Code() string {
	code, _, _ := strings.Cut(string(e), " ")
	return code
}

const readSize = 32 << 10 // bytes that are read at a time: some replies have many megabytes

func newConn(raw net.Conn) *Conn {
	replies := resp.NewReader(bufio.NewReaderSize(raw, readSize))
	return &Conn{Limits: &replies.Limits, raw: raw, replies: replies}
}

// refusals are the codes of errors that mean a failed login. Other errors, such as BUSY while a script runs and MISCONF
// while nothing can be saved, are about the server, and then the tools must still connect.
var refusals = []string{"NOAUTH", "WRONGPASS", "DENIED", "ERR"}

// login also asks for RESP3; servers before Redis 6 do not know it.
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
	if errors.As(err, &refused) && !slices.Contains(refusals, refused.Code()) {
		err = nil // logged in, but this is no time for a PING, or no user for it
	}
	if err != nil {
		return err
	}
	if _, err = c.Do("HELLO", "3"); errors.As(err, &refused) {
		return nil
	}
	return err
}

// Select chooses the database.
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

// Send buffers a command, which goes out with the next Flush or Reply.
func (c *Conn) Send(args ...string) { c.out = resp.AppendCommand(c.out, args...) }

// Flush sends the commands that were added.
func (c *Conn) Flush() error {
	if len(c.out) == 0 {
		return nil
	}
	_, err := c.raw.Write(c.out)
	c.out = nil
	return err
}

// Reply sends what was added and returns the next reply, or a message that the server sent by itself (resp.TypePush).
func (c *Conn) Reply() (resp.Value, error) {
	if err := c.Flush(); err != nil {
		return resp.Value{}, err
	}
	return c.replies.Read()
}

// Do runs a command. An error reply is a ReplyError.
func (c *Conn) Do(args ...string) (resp.Value, error) {
	c.Send(args...)
	v, err := c.Reply()
	if err == nil && v.IsError() {
		err = ReplyError(v.Str)
	}
	return v, err
}

// Close ends the connection, also while another goroutine waits for a reply.
func (c *Conn) Close() error { return c.raw.Close() }
