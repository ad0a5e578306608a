package cli

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"os"
	"strconv"
	"time"

	"vermilion/internal/base/logfile"
	"vermilion/internal/net/resp"
)

// conn is a connection to a server: requests are collected by send and go out when a reply is wanted.
type conn struct {
	net.Conn
	br      *bufio.Reader // what SYNC's stream is read from
	replies *resp.Reader  // of br
	out     []byte        // requests that were not sent yet
	err     error         // what broke the connection, a *connError; nil while it works

	// push receives messages that answer no request. While it is nil they are returned as replies.
	push func(resp.Value)
}

// connError is what broke a connection.
type connError struct {
	text     string
	protocol bool // the server sent what is no reply, so trying again is no use
}

func (e *connError) Error() string { return e.text }

func newConn(c net.Conn) *conn {
	br := bufio.NewReaderSize(c, 16<<10)
	replies := resp.NewReader(br)
	// The limits that matter are the server's own: what it may send, it may be asked for.
	replies.Limits = resp.ReadLimits{MaxBulkLen: math.MaxInt64, MaxLine: 512 << 20, MaxValues: math.MaxInt64, MaxDepth: 128}
	return &conn{Conn: c, br: br, replies: replies}
}

// Reach says how a server's host is connected to.
type Reach struct {
	Timeout    time.Duration // 0: as long as the system tries
	IPv4, IPv6 bool          // the kind of address to try first, where a name has both
	MPTCP      bool          // several paths at once, if the server takes part
}

// dial connects to a unix socket, or, if socket is "", to a host.
func (r *Reach) dial(socket, host string, port int) (net.Conn, error) {
	// Detects a server that vanished during a long command.
	keepAlive := net.KeepAliveConfig{Enable: true, Idle: 15 * time.Second, Interval: 5 * time.Second, Count: 3}
	d := net.Dialer{Timeout: r.Timeout, KeepAliveConfig: keepAlive}
	d.SetMultipathTCP(r.MPTCP)
	if socket != "" {
		return d.Dial("unix", socket)
	}
	if host == "" { // Go would take that for this machine.
		return nil, &net.DNSError{IsNotFound: true}
	}
	address := net.JoinHostPort(host, strconv.Itoa(int(uint16(port))))
	for network, first := range map[string]bool{"tcp4": r.IPv4, "tcp6": r.IPv6} {
		if first {
			if c, err := d.Dial(network, address); err == nil {
				return c, nil
			}
		}
	}
	return d.Dial("tcp", address)
}

// resolve is the address of a host, one of the preferred kind if there is any.
func (r *Reach) resolve(host string) (*net.IPAddr, error) {
	for network, first := range map[string]bool{"ip4": r.IPv4, "ip6": r.IPv6} {
		if first {
			if ip, err := net.ResolveIPAddr(network, host); err == nil {
				return ip, nil
			}
		}
	}
	return net.ResolveIPAddr("ip", host)
}

// dial is Reach.dial and then TLS, if that is wanted. The error is a tlsError if the options are at fault.
func (c *CLI) dial(socket, host string, port int) (net.Conn, error) {
	plain, err := c.opt.Reach.dial(socket, host, port)
	if err != nil || !c.opt.TLS.On {
		return plain, err
	}
	secured, err := c.opt.TLS.client(plain)
	if err != nil {
		plain.Close()
	}
	return secured, err
}

// errText is an error in the words of the C library, as users know them.
func errText(err error) string {
	var dns *net.DNSError
	switch {
	case errors.As(err, &dns) && dns.IsNotFound:
		return "Name or service not known"
	case errors.As(err, &dns):
		return "Temporary failure in name resolution"
	case errors.Is(err, os.ErrDeadlineExceeded):
		return "Connection timed out"
	}
	return logfile.Strerror(err)
}

// send adds a request.
func (c *conn) send(args ...string) { c.out = resp.AppendCommand(c.out, args...) }

// flush sends the requests that were added.
func (c *conn) flush() error {
	if c.err != nil {
		return c.err
	}
	if len(c.out) == 0 {
		return nil
	}
	_, err := c.Write(c.out)
	c.out = c.out[:0]
	if err != nil {
		// What the server said before it closed is worth more than that it closed: reading tells.
		if c.br.Buffered() == 0 {
			if _, readErr := c.br.Peek(1); readErr != nil {
				return c.broken(err)
			}
		}
	}
	return nil
}

// reply sends what was added and returns the next reply. Its error is a *connError.
func (c *conn) reply() (resp.Value, error) {
	if err := c.flush(); err != nil {
		return resp.Value{}, err
	}
	for {
		v, err := c.replies.Read()
		if err != nil {
			return resp.Value{}, c.broken(err)
		}
		if v.Type == resp.TypePush && c.push != nil {
			c.push(v)
			continue
		}
		return v, nil
	}
}

// do sends a request and returns its reply.
func (c *conn) do(args ...string) (resp.Value, error) {
	c.send(args...)
	return c.reply()
}

// broken remembers and returns what broke the connection.
func (c *conn) broken(err error) error {
	var syntax *resp.SyntaxError
	switch {
	case err == io.EOF || err == io.ErrUnexpectedEOF:
		c.err = &connError{text: "Server closed the connection"}
	case errors.As(err, &syntax):
		c.err = &connError{text: "Protocol error, " + syntax.Msg, protocol: true}
	default:
		c.err = &connError{text: errText(err)}
	}
	return c.err
}

// connectFlags say how to connect.
type connectFlags int

const (
	anew    connectFlags = 1 << iota // even if connected
	quietly                          // say nothing if the server cannot be reached
)

// connect makes sure that there is a connection, authenticated, with the wanted database and protocol. If that fails it
// has said why and returns errLost; after a refused AUTH, SELECT or HELLO there is a connection nevertheless, so that
// the command that follows gets the server's own answer.
func (c *CLI) connect(how connectFlags) error {
	if c.conn == nil || how&anew != 0 {
		c.disconnect()
		if err := c.open(how&quietly != 0); err != nil {
			return err
		}
		for _, step := range []func() error{c.authenticate, c.selectDB, c.switchProtocol, c.setName} {
			if err := step(); err != nil {
				return err
			}
		}
	}
	c.showPushes()
	return nil
}

// disconnect forgets the connection and what it was in the middle of.
func (c *CLI) disconnect() {
	if c.conn != nil {
		c.conn.Close()
	}
	c.conn, c.db, c.inMulti, c.pubsub = nil, 0, false, false
	c.refreshPrompt()
}

func (c *CLI) open(quiet bool) error {
	socket, where := c.opt.Socket, c.opt.Socket
	if socket == "" {
		where = fmt.Sprintf("%s:%d", c.host, c.port)
	}
	raw, err := c.dial(socket, c.host, c.port)
	var options tlsError
	switch {
	case errors.As(err, &options):
		fmt.Fprintf(c.stderr, "Could not negotiate a TLS connection: %s\n", err)
		return errLost
	case err != nil:
		if !quiet {
			fmt.Fprintf(c.stderr, "Could not connect to Redis at %s: %s\n", where, errText(err))
		}
		return errLost
	}
	c.conn = newConn(raw)
	c.conn.push = func(resp.Value) {}
	return nil
}

// setUp sends a command of the connection's start; name is how it is called when it fails.
func (c *CLI) setUp(name string, args ...string) error {
	v, err := c.conn.do(args...)
	switch {
	case err != nil:
		io.WriteString(c.stderr, "\nI/O error\n")
		return errLost
	case v.IsError():
		fmt.Fprintf(c.stderr, "%s failed: %s\n", name, v.Str)
		return errLost
	}
	return nil
}

func (c *CLI) authenticate() error {
	switch {
	case !c.opt.HasPass:
		return nil
	case c.opt.HasUser:
		return c.setUp("AUTH", "AUTH", c.opt.User, c.opt.Pass)
	}
	return c.setUp("AUTH", "AUTH", c.opt.Pass)
}

func (c *CLI) selectDB() error {
	if c.wantDB == c.db {
		return nil
	}
	db := strconv.Itoa(c.wantDB)
	if err := c.setUp("SELECT "+db, "SELECT", db); err != nil {
		return err
	}
	c.db = c.wantDB
	c.refreshPrompt()
	return nil
}

func (c *CLI) switchProtocol() error {
	if c.opt.RESP3 == 0 || c.opt.RESP2 {
		return nil
	}
	err := c.setUp("HELLO 3", "HELLO", "3")
	if err != nil && c.opt.RESP3 == 2 && c.conn.err == nil {
		return nil // JSON can do without
	}
	return err
}

func (c *CLI) setName() error {
	if c.opt.Name == "" {
		return nil
	}
	return c.setUp("CLIENT SETNAME", "CLIENT", "SETNAME", c.opt.Name)
}

// showPushes makes messages of the server that answer no request visible, if the user wants that.
func (c *CLI) showPushes() {
	if !c.opt.ShowPushes {
		c.conn.push = func(resp.Value) {}
		return
	}
	c.conn.push = func(v resp.Value) {
		if c.output == Standard && isInvalidation(v) {
			c.out.Write(appendInvalidation(nil, v))
			return
		}
		c.out.Write(c.format(v, false))
	}
}
