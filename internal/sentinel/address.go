package sentinel

import (
	"net"
	"net/netip"
	"strconv"
	"strings"

	"vermilion/internal/base/logfile"
)

// Addr is where an instance is.
type Addr struct {
	Host string // what it was called: a name or an address
	IP   string // what that stands for; "": the name could not be resolved yet
	Port int
}

// problem is an error in the words that users of Redis know.
type problem string

func (p problem) Error() string { return string(p) }

const (
	errPort    problem = "Invalid port number."
	errResolve problem = "Can't resolve instance hostname."
)

// address resolves a host. A name that stands for nothing now is accepted if unresolved says so.
func (s *Sentinel) address(host string, port int, unresolved bool) (Addr, error) {
	if port < 0 || port > 65535 {
		return Addr{}, errPort
	}
	ip, ok := s.resolve(host)
	if !ok {
		s.env.Log(logfile.Warning, "Failed to resolve hostname '"+host+"'")
		if !unresolved || !s.settings.resolveHostnames {
			return Addr{}, errResolve
		}
	}
	return Addr{host, ip, port}, nil
}

// resolve returns the address that a host's name stands for. Names count only if the configuration says so.
func (s *Sentinel) resolve(host string) (ip string, ok bool) {
	if a, err := netip.ParseAddr(host); err == nil {
		return a.String(), true
	}
	if !s.settings.resolveHostnames {
		return "", false
	}
	return s.env.Resolve(host)
}

// same says whether two addresses lead to the same instance.
func (a Addr) same(b Addr) bool {
	return a.Port == b.Port && (a.IP != "" && a.IP == b.IP || strings.EqualFold(a.Host, b.Host))
}

// is says whether a host and port, as another instance gives them, are this address.
func (s *Sentinel) is(a Addr, host string, port int) bool {
	if a.Port != port {
		return false
	}
	if ip, ok := s.resolve(host); ok {
		return a.IP == ip
	}
	known := a.IP
	if s.settings.resolveHostnames {
		known = a.Host
	}
	return strings.EqualFold(known, host)
}

// shown is the host as others get to see it, and as the file has it. A name that could not be resolved yet is all that
// is known.
func (s *Sentinel) shown(a Addr) string {
	if s.settings.announceHostnames || a.IP == "" {
		return a.Host
	}
	return a.IP
}

// shownPort is the same with the port.
func (s *Sentinel) shownPort(a Addr) string {
	return net.JoinHostPort(s.shown(a), strconv.Itoa(a.Port))
}
