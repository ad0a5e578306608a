package remote

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"

	"vermilion/internal/net/resp"
)

const defaultPort = "6379"

const dialMax = 10 * time.Second // to connect, and to log in

// Server says where a server is, and how to log in.
type Server struct {
	Hosts          []string // host:port or unix socket of the server; host:port of each Sentinel
	Master         string   // the master's name, if Hosts are Sentinels
	User, Password string
	DB             int
	TLS            bool
	Encryption     *tls.Config // for TLS
}

// Parse reads where a server is:
//
//	host[:port]  /path/of/redis.sock  redis://[[user:]password@]host[:port][/db]  rediss://... with TLS
//	sentinel://[[user:]password@]host:port[,host:port...]/master
//
// valkey:// and valkeys:// mean the same as redis:// and rediss://.
func Parse(text string) (*Server, error) {
	scheme, rest, found := strings.Cut(text, "://")
	if !found {
		info, err := os.Stat(text)
		switch {
		case err == nil && info.Mode()&os.ModeSocket != 0:
			return &Server{Hosts: []string{text}}, nil
		case strings.HasPrefix(text, "/"):
			return nil, cmp.Or(err, fmt.Errorf("%s is no socket", text))
		}
		scheme, rest = "redis", text
	}
	s := &Server{TLS: scheme == "rediss" || scheme == "valkeys"}
	if at := strings.LastIndex(rest, "@"); at >= 0 { // the last one: a password may contain it
		user, password, both := strings.Cut(rest[:at], ":")
		if !both {
			user, password = "", user
		}
		var err, errPassword error
		s.User, err = url.PathUnescape(user)
		s.Password, errPassword = url.PathUnescape(password)
		if err = errors.Join(err, errPassword); err != nil {
			return nil, err
		}
		rest = rest[at+1:]
	}
	hosts, name, _ := strings.Cut(rest, "/")
	switch scheme {
	case "sentinel":
		s.Master = name
		if name == "" {
			return nil, fmt.Errorf("%s does not name a master: sentinel://host:port/master", hosts)
		}
	case "redis", "rediss", "valkey", "valkeys":
		var err error
		if s.DB, err = strconv.Atoi(name); name != "" && (err != nil || s.DB < 0) {
			return nil, fmt.Errorf("%q is no number of a database", name)
		}
	default:
		return nil, fmt.Errorf("%s:// is not known: redis://, rediss:// or sentinel://", scheme)
	}
	for host := range strings.SplitSeq(hosts, ",") {
		if _, _, err := net.SplitHostPort(host); err != nil {
			host = net.JoinHostPort(strings.Trim(host, "[]"), defaultPort)
		}
		s.Hosts = append(s.Hosts, host)
	}
	return s, nil
}

// String names the server without its password.
func (s *Server) String() string {
	if s.Master != "" {
		return s.Master + "@" + s.Hosts[0]
	}
	return s.Hosts[0]
}

// Find returns the address of the server, which is the master's now if Sentinels watch it.
func (s *Server) Find() (host string, err error) {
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
			err = fmt.Errorf("%s does not know the master %s", sentinel, s.Master)
		}
	}
	return "", err
}

// Connect opens a connection to a host, which Find has returned or the server has named.
func (s *Server) Connect(host string) (net.Conn, error) {
	network := "tcp"
	if strings.ContainsAny(host, `/\`) {
		network = "unix"
	}
	raw, err := net.DialTimeout(network, host, dialMax)
	if err != nil || !s.TLS {
		return raw, err
	}
	name, _, _ := net.SplitHostPort(host) // it was dialled, so it is well formed
	config := s.Encryption.Clone()
	config.ServerName = name
	return tls.Client(raw, config), nil
}

// DialSentinel connects to one of the Sentinels, which often have no password where their servers have one.
func (s *Server) DialSentinel(host string) (*Conn, error) {
	c, err := (&Server{TLS: s.TLS, Encryption: s.Encryption}).Dial(host)
	if err != nil {
		c, err = s.Dial(host)
	}
	return c, err
}

// Dial connects to a host and logs in. A refusal is a ReplyError.
func (s *Server) Dial(host string) (*Conn, error) {
	raw, err := s.Connect(host)
	if err != nil {
		return nil, err
	}
	c := newConn(raw)
	raw.SetDeadline(time.Now().Add(dialMax))
	if err := c.login(s.User, s.Password); err != nil {
		c.Close()
		closed := errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET)
		switch {
		case closed && !s.TLS:
			err = fmt.Errorf("%w; if it wants TLS, say rediss://", err)
		case errors.Is(err, os.ErrDeadlineExceeded) && s.TLS:
			err = fmt.Errorf("%w; if it has no TLS, say redis://", err)
		}
		return nil, fmt.Errorf("%s: %w", host, err)
	}
	raw.SetDeadline(time.Time{})
	return c, nil
}
