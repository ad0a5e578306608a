package cli

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	"vermilion/internal/base/logfile"
	"vermilion/internal/net/netpoll"
	"vermilion/internal/net/resp"
	"vermilion/internal/tools/remote"
)

// conn adds redis-cli's treatment of failures and push messages to a connection: flush, reply and do word an error as
// Redis's redis-cli does, and keep returning it.
type conn struct {
	*remote.Conn
	err error // the *connError that broke the connection, or nil
	// isSetUp is set once the connection has the user, the database and the protocol that the options ask for.
	isSetUp bool
	isBusy  bool // the last step of the setup has failed only because a script is running

	// push handles RESP3 push messages. If it is nil, push messages are returned like ordinary replies.
	push func(resp.Value)
}

// connError describes why a connection failed.
type connError struct {
	text     string
	protocol bool // the server violated the protocol, so retrying is pointless
}

func (e *connError) Error() string { return e.text }

func newConn(raw net.Conn) *conn {
	c := &conn{Conn: remote.NewConn(raw)}
	c.AcceptAnySize()
	return c
}

// DialOptions controls how connections are established.
type DialOptions struct {
	Timeout    time.Duration // 0 for the system default
	IPv4, IPv6 bool          // the address family to try first if a host name has both
	MPTCP      bool          // use Multipath TCP if the server supports it

	dialTCP func(address string) (net.Conn, error) // if not nil, it opens the TCP connections; see ManageCluster
}

// dial connects to a unix socket, or to host and port if socket is "".
func (r *DialOptions) dial(socket, host string, port int) (net.Conn, error) {
	// Keep-alive probes detect a server that disappears during a long command.
	keepAlive := net.KeepAliveConfig{Enable: true, Idle: 15 * time.Second, Interval: 5 * time.Second, Count: 3}
	d := net.Dialer{Timeout: r.Timeout, KeepAliveConfig: keepAlive}
	d.SetMultipathTCP(r.MPTCP)
	if socket != "" {
		return d.Dial("unix", socket)
	}
	if host == "" { // reject an empty host, which net.Dial would treat as the local system
		return nil, &net.DNSError{IsNotFound: true}
	}
	address := net.JoinHostPort(host, strconv.Itoa(int(uint16(port))))
	if r.dialTCP != nil {
		return r.dialTCP(address)
	}
	for network, preferred := range map[string]bool{"tcp4": r.IPv4, "tcp6": r.IPv6} {
		if preferred {
			if c, err := d.Dial(network, address); err == nil {
				return c, nil
			}
		}
	}
	return d.Dial("tcp", address)
}

// resolve looks up host and returns an address of the preferred family if there is one.
func (r *DialOptions) resolve(host string) (*net.IPAddr, error) {
	for network, preferred := range map[string]bool{"ip4": r.IPv4, "ip6": r.IPv6} {
		if preferred {
			if ip, err := net.ResolveIPAddr(network, host); err == nil {
				return ip, nil
			}
		}
	}
	return net.ResolveIPAddr("ip", host)
}

// dial connects and, if TLS is enabled, performs the handshake. Invalid TLS options yield a tlsError.
func (c *CLI) dial(socket, host string, port int) (net.Conn, error) {
	plain, err := c.opt.Dial.dial(socket, host, port)
	if err != nil {
		return nil, err
	}
	plain = netpoll.WithRawIO(plain) // a scan makes a round trip for every ten keys
	if !c.opt.TLS.On {
		return plain, nil
	}
	secured, err := c.opt.TLS.client(plain, host)
	if err != nil {
		plain.Close()
	}
	return secured, err
}

// errText returns the C library's wording for err, to match Redis's redis-cli.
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

// flush writes the buffered requests.
func (c *conn) flush() error {
	if c.err != nil {
		return c.err
	}
	if err := c.Flush(); err != nil {
		// If the server sent a reply before closing, prefer that reply to the write error.
		if _, readErr := c.In.Peek(1); readErr != nil {
			return c.setError(err)
		}
	}
	return nil
}

// reply flushes the buffered requests and returns the next reply. Any error is a *connError.
func (c *conn) reply() (resp.Value, error) {
	if err := c.flush(); err != nil {
		return resp.Value{}, err
	}
	for {
		v, err := c.Reply()
		if err != nil {
			return resp.Value{}, c.setError(err)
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
	c.Send(args...)
	return c.reply()
}

// setError records and returns the error that broke the connection.
func (c *conn) setError(err error) error {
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

// connectFlags modify the behavior of connect.
type connectFlags int

const (
	forceReconnect connectFlags = 1 << iota // reconnect even if already connected
	quietConnect                            // do not print an error if the server is unreachable
)

// connect ensures that there is an authenticated connection with the requested database and protocol. On failure it
// prints the cause and returns errConnLost. If the server rejects AUTH, SELECT or HELLO, the connection stays open, but
// takes almost no command; see mayPrecedeSetup.
func (c *CLI) connect(flags connectFlags) error {
	if c.conn == nil || flags&forceReconnect != 0 {
		c.disconnect()
		if err := c.open(flags&quietConnect != 0); err != nil {
			return err
		}
		if err := c.authenticate(); err != nil {
			return err
		}
		return c.finishSetup()
	}
	if !c.conn.isSetUp {
		return errConnLost
	}
	c.installPushHandler()
	return nil
}

// finishSetup performs the steps of connect that follow the login.
func (c *CLI) finishSetup() error {
	for _, step := range []func() error{c.selectDB, c.switchProtocol, c.setName} {
		if err := step(); err != nil {
			return err
		}
	}
	c.conn.isSetUp = true
	c.installPushHandler()
	return nil
}

// isRefused reports whether the server has rejected a step of connect.
func (c *CLI) isRefused() bool { return c.conn != nil && c.conn.err == nil && !c.conn.isSetUp }

// disconnect closes the connection and resets the per-connection state.
func (c *CLI) disconnect() {
	if c.conn != nil {
		c.conn.Close()
	}
	c.conn = nil
	c.db = 0
	c.inMulti = false
	c.pubsub = false
	c.refreshPrompt()
}

// open dials the server and sets c.conn. If quiet is set, it does not print an error when the server is unreachable.
func (c *CLI) open(quiet bool) error {
	socket, where := c.opt.Socket, c.opt.Socket
	if socket == "" {
		where = fmt.Sprintf("%s:%d", c.host, c.port)
	}
	raw, err := c.dial(socket, c.host, c.port)
	var tlsErr tlsError
	switch {
	case errors.As(err, &tlsErr):
		fmt.Fprintf(c.stderr, "Could not negotiate a TLS connection: %s\n", err)
		return errConnLost
	case err != nil:
		if !quiet {
			fmt.Fprintf(c.stderr, "Could not connect to Redis at %s: %s\n", where, errText(err))
		}
		return errConnLost
	}
	c.conn = newConn(raw)
	c.conn.push = func(resp.Value) {}
	return nil
}

// sendSetup sends a connection setup command. name identifies the command in error messages.
func (c *CLI) sendSetup(name string, args ...string) error {
	v, err := c.conn.do(args...)
	c.conn.isBusy = v.IsError() && strings.HasPrefix(v.Str, "BUSY ") && name != "AUTH"
	switch {
	case err != nil:
		io.WriteString(c.stderr, "\nI/O error\n")
		return errConnLost
	case v.IsError():
		fmt.Fprintf(c.stderr, "%s failed: %s\n", name, v.Str)
		return errConnLost
	}
	return nil
}

func (c *CLI) authenticate() error {
	if c.login != nil {
		return c.sendSetup("AUTH", c.login...)
	}
	if c.opt.User == "" && c.opt.Pass == "" { // as with -a "$PASSWORD" where there is none
		return nil
	}
	return c.sendSetup("AUTH", remote.AuthCommand(c.opt.HasUser, c.opt.User, c.opt.Pass)...)
}

func (c *CLI) selectDB() error {
	if c.requestedDB == c.db {
		return nil
	}
	db := strconv.Itoa(c.requestedDB)
	if err := c.sendSetup("SELECT "+db, "SELECT", db); err != nil {
		return err
	}
	c.db = c.requestedDB
	c.refreshPrompt()
	return nil
}

// switchProtocol sends HELLO 3 if the options require or prefer RESP3.
func (c *CLI) switchProtocol() error {
	if c.opt.RESP3 == 0 || c.opt.RESP2 {
		return nil
	}
	err := c.sendSetup("HELLO 3", "HELLO", "3")
	if err != nil && c.opt.RESP3 == 2 && c.conn.err == nil {
		return nil // RESP3 was only preferred for JSON output, which also works with RESP2
	}
	return err
}

func (c *CLI) setName() error {
	if c.opt.Name == "" {
		return nil
	}
	return c.sendSetup("CLIENT SETNAME", "CLIENT", "SETNAME", c.opt.Name)
}

// installPushHandler makes the connection either print or discard RESP3 push messages, according to --show-pushes.
func (c *CLI) installPushHandler() {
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
