package servertest

import (
	"errors"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"vermilion/internal/net/resp"
	"vermilion/internal/testutil/oracletest"
)

// Timeout is how long tests wait for an expected event. It only detects hangs.
const Timeout = time.Minute

// Await waits until the channel yields a value or is closed. It fails the test after Timeout.
func Await[T any](t testing.TB, what string, ch <-chan T) {
	t.Helper()
	select {
	case <-ch:
	case <-time.After(Timeout):
		t.Fatalf("timed out waiting for: %s", what)
	}
}

// Client is a test connection. Its methods fail the test if the connection fails.
type Client struct {
	T      testing.TB
	Conn   net.Conn
	Reader *resp.Reader // reads from Conn
}

// NewClient returns a Client for conn. Tests that act as a master or peer use it to read what the server sends.
func NewClient(t testing.TB, conn net.Conn) *Client { return &Client{t, conn, resp.NewReader(conn)} }

// DialOracle connects to the reference Redis server.
func DialOracle(t testing.TB, oracle *oracletest.Server) *Client {
	t.Helper()
	conn, err := net.Dial("unix", oracle.Do("CONFIG", "GET", "unixsocket").Elems[1].Text)
	return clientOf(t, conn, err)
}

// Send sends a command, whose reply has to be received later.
func (c *Client) Send(args ...string) {
	c.T.Helper()
	c.SendAll(args)
}

// SendAll sends several commands in one write, so that the server runs them without a pause.
func (c *Client) SendAll(commands ...[]string) {
	c.T.Helper()
	var pipeline []byte
	for _, args := range commands {
		pipeline = resp.AppendCommand(pipeline, args...)
	}
	if _, err := c.Conn.Write(pipeline); err != nil {
		c.T.Fatal(err)
	}
}

// Receive waits for a reply or a message.
func (c *Client) Receive() resp.Value {
	c.T.Helper()
	// this fails only on a closed connection, in which case the read below fails too
	_ = c.Conn.SetReadDeadline(time.Now().Add(Timeout))
	v, err := c.Reader.Read()
	if err != nil {
		c.T.Fatal(err)
	}
	return v
}

// Do runs a command and returns its reply.
func (c *Client) Do(args ...string) resp.Value {
	c.T.Helper()
	c.Send(args...)
	return c.Receive()
}

// Line splits a command line with Words, runs it and returns the reply.
func (c *Client) Line(line string) resp.Value {
	c.T.Helper()
	return c.Do(Words(line)...)
}

// Want runs a command line and fails the test unless the reply matches want. A status or bulk string is compared as its
// text, an integer as its digits, and an error as "-" followed by its text. Other replies are compared in the form
// returned by Flat.
func (c *Client) Want(line, want string) {
	c.T.Helper()
	if got := strings.TrimLeft(Flat(c.Line(line)), "+:$"); got != want {
		c.T.Errorf("%s: got %s, want %s", line, got, want)
	}
}

// Closed waits for a reply or the end of the connection, and reports whether the server closed it.
func (c *Client) Closed() bool {
	_ = c.Conn.SetReadDeadline(time.Now().Add(Timeout))
	_, err := c.Reader.Read()
	return err != nil && !errors.Is(err, os.ErrDeadlineExceeded)
}

// InfoField returns the value of a field of INFO, or "" if there is none.
func (c *Client) InfoField(name string) string {
	c.T.Helper()
	for line := range strings.SplitSeq(c.Do("INFO", "everything").Str, "\r\n") {
		if value, ok := strings.CutPrefix(line, name+":"); ok {
			return value
		}
	}
	return ""
}

// Await polls until ok returns true. It fails the test after Timeout.
func (c *Client) Await(what string, ok func() bool) {
	c.T.Helper()
	const eagerPolls = 100
	start, simulated := time.Now(), machineOf(c.T) != nil
	for polls := 0; !ok(); polls++ {
		switch waited := time.Since(start); {
		case waited > Timeout:
			c.T.Fatalf("timed out waiting for: %s", what)
		case simulated: // only polls cost anything, so a long wait has few and is late by little
			time.Sleep(max(waited/16, 100*time.Microsecond))
		case polls > eagerPolls:
			time.Sleep(time.Millisecond) // stop spinning, so that the server's low-priority background work can run
		}
	}
}

// AwaitField waits until a field of INFO has the wanted value.
func (c *Client) AwaitField(name, want string) {
	c.T.Helper()
	c.Await(name+":"+want, func() bool { return c.InfoField(name) == want })
}

// Digest returns the result of DEBUG DIGEST, which is equal on servers with the same data.
func (c *Client) Digest() string {
	c.T.Helper()
	return c.Line("debug digest").Str
}
