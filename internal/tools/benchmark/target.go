package benchmark

import (
	"errors"
	"net"
	"net/netip"
	"strconv"
	"strings"

	"vermilion/internal/base/logfile"
	"vermilion/internal/net/resp"
	"vermilion/internal/tools/remote"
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

// dial connects to e and authenticates, for setup queries such as CONFIG GET.
func (o *options) dial(e endpoint) (*remote.Conn, error) {
	nc, err := o.connect(e)
	if err != nil {
		return nil, err
	}
	l := remote.NewConn(nc)
	if !o.auth {
		return l, nil
	}
	v, err := l.Do(o.authCommand()...)
	if err == nil {
		return l, nil
	}
	l.Close()
	if v.IsError() {
		return nil, nodeError(e, v)
	}
	return nil, messagef("ERROR: failed to fetch reply from %s", e)
}

// connect opens a net.Conn to e, with TLS if it is enabled.
func (o *options) connect(e endpoint) (net.Conn, error) {
	network, address := e.network()
	nc, err := net.Dial(network, address)
	if err != nil {
		return nil, cannotConnect(e, err)
	}
	if o.tls.On {
		return o.tls.secure(nc, e.host)
	}
	return nc, nil
}

func cannotConnect(e endpoint, err error) error {
	reason := logfile.Strerror(err)
	if _, ok := errors.AsType[*net.DNSError](err); ok {
		reason = "Name or service not known"
	}
	return messagef("Could not connect to Redis at %s: %s", e, reason)
}

// nodeError formats an error reply received during setup, in redis-benchmark's wording.
func nodeError(e endpoint, v resp.Value) error {
	return messagef("Node %s replied with error:\n%s", e, v.Str)
}

func (o *options) authCommand() []string { return remote.AuthCommand(o.user != "", o.user, o.password) }

// setupCommands returns the encoded setup commands that each connection sends first, and their number. It must await
// their replies, or after a failure its first batch would run as another user, or in another database.
func (o *options) setupCommands() (b []byte, commands int) {
	add := func(args ...string) {
		b = resp.AppendCommand(b, args...)
		commands++
	}
	if o.auth {
		add(o.authCommand()...)
	}
	if o.tracking {
		add("CLIENT", "TRACKING", "on")
	}
	if o.db != 0 {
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
		v, err := l.Do("CONFIG", "GET", name)
		switch {
		case v.IsError() && strings.HasPrefix(v.Str, "NOAUTH"):
			return nodeError(n.endpoint, v)
		case err != nil && !v.IsError():
			return messagef("Error: %s did not answer: %v", n.endpoint, err)
		case len(v.Elems) < 2:
			return nil
		}
		values[i] = v.Elems[1].Str
	}
	n.hasConfig = true
	n.save = values[0]
	n.appendonly = values[1]
	return nil
}
