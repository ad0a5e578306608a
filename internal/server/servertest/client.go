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

// Patience is how long tests wait for what must come.
const Patience = time.Minute

// Await waits for something on a channel, or its end.
func Await[T any](t testing.TB, what string, from <-chan T) {
	t.Helper()
	select {
	case <-from:
	case <-time.After(Patience):
		t.Fatalf("waited in vain: %s", what)
	}
}

// Client is one connection. Its methods end the test if the connection fails.
type Client struct {
	T      testing.TB
	Conn   net.Conn
	Reader *resp.Reader // of Conn
}

// NewClient returns a client on a connection. A test that plays a master, or another server, receives with it what the
// server sends.
func NewClient(t testing.TB, conn net.Conn) *Client { return &Client{t, conn, resp.NewReader(conn)} }

// DialOracle makes a connection to the real server.
func DialOracle(t testing.TB, oracle *oracletest.Server) *Client {
	t.Helper()
	return dial(t, oracle.Do("CONFIG", "GET", "unixsocket").Elems[1].Text)
}

// Send sends a command, whose reply has to be received later.
func (c *Client) Send(args ...string) {
	c.T.Helper()
	if _, err := c.Conn.Write(resp.AppendCommand(nil, args...)); err != nil {
		c.T.Fatal(err)
	}
}

// Receive waits for a reply or a message.
func (c *Client) Receive() resp.Value {
	c.T.Helper()
	_ = c.Conn.SetReadDeadline(time.Now().Add(Patience)) // a closed connection tells itself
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

// Line runs a command line of words; "..." may hold spaces.
func (c *Client) Line(line string) resp.Value {
	c.T.Helper()
	return c.Do(Words(line)...)
}

// Want runs a command line and compares the reply: the text of a status or bulk, the digits of an integer, an error
// behind a minus sign, and other replies as Flat shows them.
func (c *Client) Want(line, want string) {
	c.T.Helper()
	if got := strings.TrimLeft(Flat(c.Line(line)), "+:$"); got != want {
		c.T.Errorf("%s: got %s, want %s", line, got, want)
	}
}

// Closed says whether the server has closed the connection; it waits for that or for a reply.
func (c *Client) Closed() bool {
	_ = c.Conn.SetReadDeadline(time.Now().Add(Patience))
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

// Await asks again and again until ok, for at most Patience.
func (c *Client) Await(what string, ok func() bool) {
	c.T.Helper()
	const eagerPolls = 100
	end := time.Now().Add(Patience)
	for polls := 0; !ok(); polls++ {
		if time.Now().After(end) {
			c.T.Fatalf("waited in vain: %s", what)
		}
		if polls > eagerPolls {
			time.Sleep(time.Millisecond) // or background work of low priority would get no processor
		}
	}
}

// AwaitField waits until a field of INFO has a value.
func (c *Client) AwaitField(name, want string) {
	c.T.Helper()
	c.Await(name+":"+want, func() bool { return c.InfoField(name) == want })
}

// Digest returns what DEBUG DIGEST says of the data: servers with the same data have the same one.
func (c *Client) Digest() string {
	c.T.Helper()
	return c.Line("debug digest").Str
}
