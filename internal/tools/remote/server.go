package remote

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"

	"vermilion/internal/base/textfile"
	"vermilion/internal/net/resp"
	"vermilion/internal/net/tlsconf"
)

const defaultPort = "6379"

const dialTimeout = 10 * time.Second // applies to connecting and to logging in

// Server holds the address of a server and the credentials for logging in.
type Server struct {
	Hosts          []string // host:port or Unix socket of the server, or host:port of each Sentinel
	Master         string   // the master's name, if Hosts are Sentinels
	User, Password string
	DB             int
	TLS            bool
	TLSConfig      func() (*tls.Config, error) // called for each connection if TLS is set, because certificates change

	SentinelUser, SentinelPassword string // the login for the Sentinels, if they have their own
	PasswordVariable               string // the environment variable that Password can come from, for error messages

	// If a password is from a file, each login reads that again.
	PasswordFile, SentinelPasswordFile string

	// DialTCP, if not nil, opens all TCP connections, also those to the Sentinels and to other nodes.
	DialTCP func(host string) (net.Conn, error)
	// DialTimeout, if not nil, replaces net.DialTimeout.
	DialTimeout func(network, address string, timeout time.Duration) (net.Conn, error)
}

// Parse parses a server address in one of these forms:
//
//	host[:port]
//	/path/of/redis.sock
//	redis://[[user:]password@]host[:port][/db]      rediss:// for TLS
//	sentinel://[[user:]password@]host:port[,host:port...]/master
//
// valkey:// and valkeys:// are synonyms of redis:// and rediss://.
func Parse(text string) (*Server, error) {
	if !strings.Contains(text, "://") {
		info, err := os.Stat(text)
		switch {
		case err == nil && info.Mode()&os.ModeSocket != 0:
			return &Server{Hosts: []string{text}}, nil
		case strings.HasPrefix(text, "/"):
			return nil, cmp.Or(err, fmt.Errorf("%s is not a socket", text))
		}
		text = "redis://" + text
	}
	uri, err := ParseURI(text, LastAt)
	if err != nil {
		return nil, err
	}
	s := &Server{TLS: uri.Scheme == "rediss" || uri.Scheme == "valkeys"}
	s.User, s.Password, err = uri.Credentials()
	if err != nil {
		return nil, err
	}
	switch uri.Scheme {
	case "sentinel":
		s.Master = uri.Path
		if s.Master == "" {
			return nil, fmt.Errorf("%s does not name a master: use sentinel://host:port/master", uri.Address)
		}
	case "redis", "rediss", "valkey", "valkeys":
		s.DB, err = strconv.Atoi(cmp.Or(uri.Path, "0"))
		if err != nil || s.DB < 0 {
			return nil, fmt.Errorf("invalid database number %q", uri.Path)
		}
	default:
		return nil, fmt.Errorf("unknown scheme %s://: use redis://, rediss:// or sentinel://", uri.Scheme)
	}
	for host := range strings.SplitSeq(uri.Address, ",") {
		if _, _, err := net.SplitHostPort(host); err != nil {
			host = net.JoinHostPort(Unbracket(host), defaultPort)
		}
		if err := (URI{Address: host}).Apply(new(string), new(int), nil); err != nil {
			return nil, err
		}
		s.Hosts = append(s.Hosts, host)
	}
	return s, nil
}

// String returns the server's address without credentials.
func (s *Server) String() string {
	if s.Master != "" {
		return s.Master + "@" + s.Hosts[0]
	}
	return s.Hosts[0]
}

// Operand returns a text for Parse that leads to the same server. It has no credentials.
func (s *Server) Operand() string {
	switch {
	case s.Master != "":
		return "sentinel://" + strings.Join(s.Hosts, ",") + "/" + s.Master
	case s.TLS:
		return "rediss://" + s.Hosts[0]
	}
	return s.Hosts[0]
}

// Resolve returns the address to connect to. If Hosts are Sentinels, it queries them in turn for the current master.
func (s *Server) Resolve() (host string, err error) {
	if s.Master == "" {
		return s.Hosts[0], nil
	}
	for _, sentinel := range s.Hosts {
		var c *Conn
		if c, err = s.DialSentinel(sentinel); err != nil {
			continue
		}
		var v resp.Value
		v, err = c.Do("SENTINEL", "GET-MASTER-ADDR-BY-NAME", s.Master)
		c.Close()
		if err == nil && len(v.Elems) == 2 {
			return net.JoinHostPort(v.Elems[0].Str, v.Elems[1].Str), nil
		}
		if err == nil {
			err = fmt.Errorf("the Sentinel %s does not monitor the master %s", sentinel, s.Master)
		}
	}
	return "", err
}

// KnownReplicas returns the master's replicas according to the first Sentinel that answers, or nil without one.
func (s *Server) KnownReplicas() (hosts []string) {
	if s.Master == "" {
		return nil
	}
	for _, sentinel := range s.Hosts {
		c, err := s.DialSentinel(sentinel)
		if err != nil {
			continue
		}
		v, err := c.Do("SENTINEL", "SLAVES", s.Master)
		c.Close()
		if err != nil {
			continue
		}
		for _, replica := range v.Elems {
			fields := Fields{}
			for i := 0; i+1 < len(replica.Elems); i += 2 {
				fields[replica.Elems[i].Str] = replica.Elems[i+1].Str
			}
			if fields.Int("port") != 0 { // a tool that follows the master has none
				hosts = append(hosts, net.JoinHostPort(fields["ip"], fields["port"]))
			}
		}
		break
	}
	return hosts
}

// Connect opens a TCP, TLS or Unix socket connection without logging in. host is a result of Resolve, or the address of
// another node that the server reported.
func (s *Server) Connect(host string) (net.Conn, error) {
	if !s.TLS {
		return s.openSocket(host)
	}
	config, err := s.TLSConfig()
	if err != nil {
		return nil, err
	}
	raw, err := s.openSocket(host)
	if err != nil {
		return nil, err
	}
	name, _, _ := net.SplitHostPort(host) // cannot fail after a successful dial
	return tlsconf.Secure(raw, config, name), nil
}

func (s *Server) openSocket(host string) (net.Conn, error) {
	dial := s.DialTimeout
	if dial == nil {
		dial = net.DialTimeout
	}
	switch {
	case strings.ContainsAny(host, `/\`):
		return dial("unix", host, dialTimeout)
	case s.DialTCP != nil:
		return s.DialTCP(host)
	}
	return dial("tcp", host, dialTimeout)
}

// DialSentinel connects to a Sentinel. Unless the Sentinels have their own login, it first tries without credentials,
// because Sentinels often have no password even when the monitored servers do.
func (s *Server) DialSentinel(host string) (*Conn, error) {
	sentinel := &Server{
		User: s.SentinelUser, Password: s.SentinelPassword, PasswordFile: s.SentinelPasswordFile,
		TLS: s.TLS, TLSConfig: s.TLSConfig, DialTCP: s.DialTCP, DialTimeout: s.DialTimeout,
	}
	c, err := sentinel.Dial(host)
	if err != nil && s.SentinelPassword == "" {
		c, err = s.Dial(host)
	}
	return c, err
}

// Login logs in on c. If the credentials are missing or wrong, the error says how to give them.
func (s *Server) Login(c *Conn) (err error) {
	password := s.Password
	if s.PasswordFile != "" {
		if password, err = textfile.ReadSecret(s.PasswordFile); err != nil {
			return fmt.Errorf("read the password: %w", err)
		}
	}
	err = c.Login(s.User, password)
	if reply, _ := errors.AsType[ReplyError](err); reply.HasCode("NOAUTH", "WRONGPASS") && s.PasswordVariable != "" {
		return fmt.Errorf("%w (put the user in the address, as in redis://user:@host, and the password there or in %s)",
			err, s.PasswordVariable)
	}
	return err
}

// Dial connects to host, logs in, and switches to RESP3 if the server supports it. If the server rejects the login, the
// error wraps a ReplyError.
func (s *Server) Dial(host string) (*Conn, error) {
	raw, err := s.Connect(host)
	if err != nil {
		return nil, err
	}
	c := NewConn(raw)
	raw.SetDeadline(time.Now().Add(dialTimeout))
	err = s.Login(c)
	if err == nil {
		err = c.preferRESP3()
	}
	if err != nil {
		c.Close()
		closed := errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET)
		switch {
		case closed && !s.TLS:
			err = fmt.Errorf("%w; if the server requires TLS, use rediss://", err)
		case errors.Is(err, os.ErrDeadlineExceeded) && s.TLS:
			err = fmt.Errorf("%w; if the server does not use TLS, use redis://", err)
		}
		return nil, fmt.Errorf("%s: %w", host, err)
	}
	raw.SetDeadline(time.Time{})
	return c, nil
}
