package benchmark

import (
	"bufio"
	"errors"
	"net"
	"net/netip"
	"strconv"
	"strings"

	"vermilion/internal/base/logfile"
	"vermilion/internal/net/resp"
)

// endpoint is the address of a server.
type endpoint struct {
	host   string
	port   int
	socket string // overrides host and port
}

// String returns the endpoint as shown in messages.
func (e endpoint) String() string {
	if e.socket != "" {
		return e.socket
	}
	return e.host + ":" + strconv.Itoa(e.port)
}

func (e endpoint) network() (network, address string) {
	if e.socket != "" {
		return "unix", e.socket
	}
	return "tcp", net.JoinHostPort(e.host, strconv.Itoa(e.port))
}

// parseEndpoint parses HOST:PORT or the path of a socket.
func parseEndpoint(text string) (e endpoint, err error) {
	if strings.Contains(text, "/") {
		return endpoint{socket: text}, nil
	}
	host, port, err := net.SplitHostPort(text)
	if err == nil {
		e.host = host
		e.port, err = strconv.Atoi(port)
	}
	if err != nil || host == "" || e.port < 1 || e.port > 65535 {
		return e, messagef("expected HOST:PORT or a socket path, got %q", text)
	}
	return e, nil
}

// node is one server under test.
type node struct {
	endpoint
	addr netip.AddrPort // the resolved TCP address

	// The server's persistence settings, for the report. They are valid only if hasConfig is set.
	hasConfig        bool
	save, appendonly string

	// The following fields are set in cluster mode.
	id  string
	tag string // a hash tag, with braces, that maps to one of the node's slots; guarded by cluster.mu during a test
}

// controlConn is a connection for setup queries such as CONFIG GET. No benchmark requests are sent on it.
type controlConn struct {
	net.Conn
	in *resp.Reader
}

// dial connects to e and authenticates.
func (o *options) dial(e endpoint) (*controlConn, error) {
	nc, err := o.connect(e)
	if err != nil {
		return nil, err
	}
	l := &controlConn{nc, resp.NewReader(bufio.NewReader(nc))}
	if auth := o.authCommand(); auth != nil {
		v, err := l.do(auth...)
		if err == nil && v.IsError() {
			err = nodeError(e, v)
		} else if err != nil {
			err = messagef("ERROR: failed to fetch reply from %s", e)
		}
		if err != nil {
			l.Close()
			return nil, err
		}
	}
	return l, nil
}

// connect opens a net.Conn to e, with TLS if it is enabled.
func (o *options) connect(e endpoint) (net.Conn, error) {
	network, address := e.network()
	nc, err := net.Dial(network, address)
	if err != nil {
		return nil, cannotConnect(e, err)
	}
	if o.tls.On {
		return o.tls.secure(nc)
	}
	return nc, nil
}

func cannotConnect(e endpoint, err error) error {
	reason := logfile.Strerror(err)
	var dns *net.DNSError
	if errors.As(err, &dns) {
		reason = "Name or service not known"
	}
	return messagef("Could not connect to Redis at %s: %s", e, reason)
}

// nodeError formats an error reply received during setup, in redis-benchmark's wording.
func nodeError(e endpoint, v resp.Value) error {
	return messagef("Node %s replied with error:\n%s", e, v.Str)
}

func (o *options) authCommand() []string {
	switch {
	case !o.auth:
		return nil
	case o.user == "":
		return []string{"AUTH", o.password}
	}
	return []string{"AUTH", o.user, o.password}
}

func (l *controlConn) do(args ...string) (resp.Value, error) {
	if _, err := l.Write(resp.AppendCommand(nil, args...)); err != nil {
		return resp.Value{}, err
	}
	return l.in.Read()
}

// setupCommands returns the encoded setup commands that each connection sends first, and their number.
func (o *options) setupCommands() (b []byte, commands int) {
	add := func(args ...string) {
		b = resp.AppendCommand(b, args...)
		commands++
	}
	if auth := o.authCommand(); auth != nil {
		add(auth...)
	}
	if o.tracking {
		add("CLIENT", "TRACKING", "on")
	}
	if o.db != 0 && !o.cluster {
		add("SELECT", strconv.Itoa(o.db))
	}
	if o.resp3 {
		add("HELLO", "3")
	}
	if o.roles != mastersOnly {
		add("READONLY")
	}
	return b, commands
}

// probe connects to n to resolve its address and fetch the settings shown in the report. If the server rejects CONFIG
// GET, n.hasConfig stays false.
func (o *options) probe(n *node) error {
	l, err := o.dial(n.endpoint)
	if err != nil {
		return err
	}
	defer l.Close()
	if a, ok := l.RemoteAddr().(*net.TCPAddr); ok {
		n.addr = a.AddrPort()
	}
	values := [2]string{}
	for i, name := range []string{"save", "appendonly"} {
		v, err := l.do("CONFIG", "GET", name)
		if err != nil || (v.IsError() && strings.HasPrefix(v.Str, "NOAUTH")) {
			if err == nil {
				err = nodeError(n.endpoint, v)
			} else {
				err = messagef("Error: %s did not answer: %v", n.endpoint, err)
			}
			return err
		}
		if v.IsError() || len(v.Elems) < 2 {
			return nil
		}
		values[i] = v.Elems[1].Str
	}
	n.hasConfig = true
	n.save = values[0]
	n.appendonly = values[1]
	return nil
}
