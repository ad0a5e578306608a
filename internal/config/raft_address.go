package config

import (
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"
)

const (
	maxPort       = 65535
	raftBusOffset = 10000 // the default bus port is the client port plus this
)

// A RaftAddress locates a node of a Raft group.
type RaftAddress struct {
	Host    string // a host name in lower case, or an IP address without brackets
	Port    int    // for clients
	BusPort int    // for the other nodes
}

// ParseRaftAddress parses host:port or host:port@busport. An IPv6 address must be in brackets. The error quotes the
// text and says what is wrong with it.
func ParseRaftAddress(text string) (RaftAddress, error) {
	address, err := parseRaftAddress(text)
	if err != nil {
		return RaftAddress{}, fmt.Errorf("invalid node address %.300q: %w", text, err)
	}
	return address, nil
}

func parseRaftAddress(text string) (a RaftAddress, err error) {
	client, bus, hasBus := strings.Cut(text, "@")
	host, port, err := net.SplitHostPort(client)
	if err != nil {
		return a, reason("expected host:port or host:port@busport, with an IPv6 address in brackets")
	}
	a.Host, err = canonicalHost(host)
	if err != nil {
		return a, err
	}
	a.Port, err = parsePort(port)
	if err != nil {
		return a, err
	}
	a.BusPort = a.Port + raftBusOffset
	if hasBus {
		a.BusPort, err = parsePort(bus)
	}
	switch {
	case err != nil:
		return a, err
	case a.BusPort > maxPort:
		return a, fmt.Errorf("the bus port would be %d; name another one, as in host:port@busport", a.BusPort)
	case a.BusPort == a.Port:
		return a, reason("the bus port must differ from the client port")
	}
	return a, nil
}

// canonicalHost checks a host name or IP address and returns its canonical spelling.
func canonicalHost(host string) (string, error) {
	if ip, err := netip.ParseAddr(host); err == nil {
		if ip.Zone() != "" || ip.Unmap().IsUnspecified() {
			return "", reason("the address must be one that other hosts can connect to")
		}
		return ip.Unmap().String(), nil
	}
	// The names of containers often contain underscores.
	if host == "" || checkHostname(strings.ReplaceAll(host, "_", "-")) != nil {
		return "", reason("the host is neither an IP address nor a host name")
	}
	return lower(host), nil
}

func parsePort(text string) (int, error) {
	port, err := strconv.ParseUint(text, 10, 16)
	if err != nil || port == 0 {
		return 0, reason("a port must be a number from 1 to 65535")
	}
	return int(port), nil
}

// Client returns host:port, the address for clients.
func (a RaftAddress) Client() string { return net.JoinHostPort(a.Host, strconv.Itoa(a.Port)) }

// Bus returns host:busport, the address for the other nodes.
func (a RaftAddress) Bus() string { return net.JoinHostPort(a.Host, strconv.Itoa(a.BusPort)) }

// String returns the canonical form of the address, which includes the bus port only if it is not the default.
func (a RaftAddress) String() string {
	if a.BusPort == a.Port+raftBusOffset {
		return a.Client()
	}
	return a.Client() + "@" + strconv.Itoa(a.BusPort)
}
