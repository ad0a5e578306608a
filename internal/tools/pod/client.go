package pod

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"vermilion/internal/net/resp"
	"vermilion/internal/net/tlsconf"
	"vermilion/internal/tools/remote"
)

// nodeUser is the ACL user with which the pods log in to each other.
const nodeUser = "node"

// callTimeout limits a call as a whole. It is short, because the address of a deleted pod often drops all packets.
const callTimeout = 3 * time.Second

// client sends commands to servers and Sentinels. Each call has a connection of its own, because addresses and
// certificates change, and failovers close connections.
type client struct {
	password string
	tls      tlsconf.Client // used if any option is set
}

// call sends a command, and returns its reply. An error reply is returned as an error.
func (c *client) call(addr string, command ...string) (resp.Value, error) {
	replies, err := c.pipeline(addr, command)
	if err != nil {
		return resp.Value{}, err
	}
	return replies[0], nil
}

// list sends a command whose reply is an array of strings.
func (c *client) list(addr string, command ...string) ([]string, error) {
	v, err := c.call(addr, command...)
	var list []string
	for _, elem := range v.Elems {
		list = append(list, elem.Str)
	}
	return list, err
}

// pipeline sends several commands, and returns their replies or the first error.
func (c *client) pipeline(addr string, commands ...[]string) ([]resp.Value, error) {
	raw, err := c.dial(addr)
	if err != nil {
		return nil, err
	}
	defer raw.Close()
	conn := remote.NewConn(raw)
	if err := conn.Login(nodeUser, c.password); err != nil {
		return nil, fmt.Errorf("AUTH on %s: %w", addr, err)
	}
	for _, command := range commands {
		conn.Send(command...)
	}
	replies := make([]resp.Value, len(commands))
	for i, command := range commands {
		if replies[i], err = conn.Reply(); err != nil {
			return nil, fmt.Errorf("%s on %s: %w", command[0], addr, err)
		}
		if replies[i].IsError() {
			return nil, fmt.Errorf("%s on %s: %s", command[0], addr, replies[i].Str)
		}
	}
	return replies, nil
}

func (c *client) dial(addr string) (net.Conn, error) {
	deadline := time.Now().Add(callTimeout)
	conn, err := (&net.Dialer{Deadline: deadline}).Dial("tcp", addr)
	if err != nil {
		return nil, err
	}
	conn.SetDeadline(deadline)
	if c.tls == (tlsconf.Client{}) {
		return conn, nil
	}
	config, err := c.tls.Config()
	if err != nil {
		conn.Close()
		return nil, err
	}
	host, _, _ := net.SplitHostPort(addr) // cannot fail after a successful dial
	return tlsconf.Secure(conn, config, host), nil
}

// fields are the names and values in a reply.
type fields = remote.Fields

// info returns the fields of sections of INFO.
func (c *client) info(addr string, sections ...string) (fields, error) {
	v, err := c.call(addr, append([]string{"INFO"}, sections...)...)
	if err != nil {
		return nil, err
	}
	return remote.ParseInfo(v.Str), nil
}

// parsePairs converts an array of alternating names and values.
func parsePairs(v resp.Value) fields {
	f := fields{}
	for i := 0; i+1 < len(v.Elems); i += 2 {
		f[v.Elems[i].Str] = v.Elems[i+1].Str
	}
	return f
}

// hasFlag reports whether a comma-separated list contains one of the flags.
func hasFlag(list string, flags ...string) bool {
	return slices.ContainsFunc(strings.Split(list, ","), func(f string) bool { return slices.Contains(flags, f) })
}

// askAll calls ask for all addresses at once. It returns the answers in the same order, with the zero value for those
// that failed.
func askAll[T any](addrs []string, ask func(addr string) (T, error)) []T {
	answers := make([]T, len(addrs))
	var wg sync.WaitGroup
	for i, addr := range addrs {
		wg.Go(func() {
			if answer, err := ask(addr); err == nil {
				answers[i] = answer
			}
		})
	}
	wg.Wait()
	return answers
}

// split returns the parts of host:port.
func split(addr string) (host, port string) {
	host, port, _ = net.SplitHostPort(addr)
	return host, port
}

func hostOf(addr string) string {
	host, _ := split(addr)
	return host
}

// local returns the address of this pod's own server.
func (p *pod) local() string {
	_, port := split(p.self)
	return net.JoinHostPort(p.ip, port)
}

// others returns the addresses other than this pod's.
func (p *pod) others(addrs []string) []string {
	return slices.DeleteFunc(slices.Clone(addrs), func(addr string) bool { return addr == p.self })
}

// number parses a number in a reply. It returns 0 for a missing field.
func number(text string) int {
	n, _ := strconv.Atoi(text)
	return n
}
