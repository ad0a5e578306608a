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

// endpoint is where a server listens.
type endpoint struct {
	host   string
	port   int
	socket string // overrides host and port
}

// String returns the endpoint as messages name it.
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

// parseEndpoint reads HOST:PORT or the path of a socket.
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
		return e, sayf("HOST:PORT or the path of a socket is needed, not %q", text)
	}
	return e, nil
}

// node is one server that a load goes to.
type node struct {
	endpoint
	addr netip.AddrPort // what host resolved to; of TCP

	// What the server's configuration says, for the report.
	configured       bool
	save, appendonly string

	// In cluster mode.
	id  string
	tag string // a hash tag in braces of a slot that the node has; guarded by cluster.mu while a load runs
}

// link is a connection for questions, beside the ones that carry the load.
type link struct {
	net.Conn
	in *resp.Reader
}

// dial connects to e and authenticates.
func (o *options) dial(e endpoint) (*link, error) {
	nc, err := o.connect(e)
	if err != nil {
		return nil, err
	}
	l := &link{nc, resp.NewReader(bufio.NewReader(nc))}
	if auth := o.authCommand(); auth != nil {
		v, err := l.do(auth...)
		if err == nil && v.IsError() {
			err = nodeError(e, v)
		} else if err != nil {
			err = sayf("ERROR: failed to fetch reply from %s", e)
		}
		if err != nil {
			l.Close()
			return nil, err
		}
	}
	return l, nil
}

// connect makes a connection of net's kind, encrypted if the options say so.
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
	return sayf("Could not connect to Redis at %s: %s", e, reason)
}

// nodeError is how redis-benchmark shows a server's refusal before the load has begun.
func nodeError(e endpoint, v resp.Value) error {
	return sayf("Node %s replied with error:\n%s", e, v.Str)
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

func (l *link) do(args ...string) (resp.Value, error) {
	if _, err := l.Write(resp.AppendCommand(nil, args...)); err != nil {
		return resp.Value{}, err
	}
	return l.in.Read()
}

// prefix returns what each connection sends before its first request, and the number of commands in it.
func (o *options) prefix() (b []byte, commands int) {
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

// reach connects to n once: to find its address, and to ask for the configuration that the report shows. A server
// may keep its configuration to itself; then n.configured stays false.
func (o *options) reach(n *node) error {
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
		if err != nil || v.IsError() && strings.HasPrefix(v.Str, "NOAUTH") {
			if err == nil {
				err = nodeError(n.endpoint, v)
			} else {
				err = sayf("Error: %s did not answer: %v", n.endpoint, err)
			}
			return err
		}
		if v.IsError() || len(v.Elems) < 2 {
			return nil
		}
		values[i] = v.Elems[1].Str
	}
	n.configured, n.save, n.appendonly = true, values[0], values[1]
	return nil
}
