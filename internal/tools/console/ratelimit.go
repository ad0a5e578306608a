package console

import (
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"time"
)

const (
	loginBurst          = 10               // failed logins that an address may make in a row
	loginInterval       = 10 * time.Second // after the burst, one more attempt is allowed per interval
	maxTrackedAddresses = 10_000           // maximum number of addresses that the limiter tracks
	evictionSamples     = 20               // addresses sampled when one must be evicted
	// IPv6 clients are tracked by /64 prefix, because a host can choose the remaining address bits freely
	ipv6PrefixBits = 64
)

// loginLimiter limits the rate of login attempts per client address. This slows down password guessing without locking
// out users at other addresses. It is a token bucket that stores one timestamp per address, as in the generic cell rate
// algorithm (GCRA).
type loginLimiter struct {
	proxy netip.Addr // trusted proxy that sets X-Forwarded-For, or the zero Addr

	mu sync.Mutex
	// fullAt holds the time at which each address regains its full burst. Each attempt adds loginInterval to that time.
	fullAt map[netip.Prefix]time.Time
}

// acquire records an attempt and returns 0. If the address has no attempts left, it returns the time until the next
// attempt is allowed.
func (a *loginLimiter) acquire(client netip.Prefix, now time.Time) (wait time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	fullAt, tracked := a.fullAt[client]
	if fullAt.Before(now) {
		fullAt = now
	}
	fullAt = fullAt.Add(loginInterval)
	wait = fullAt.Sub(now) - loginBurst*loginInterval
	if wait > 0 {
		return wait
	}
	if !tracked && len(a.fullAt) >= maxTrackedAddresses {
		a.evict()
	}
	a.fullAt[client] = fullAt
	return 0
}

// refund undoes acquire, for an attempt that did not fail because of a wrong password.
func (a *loginLimiter) refund(client netip.Prefix) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if fullAt, tracked := a.fullAt[client]; tracked {
		a.fullAt[client] = fullAt.Add(-loginInterval)
	}
}

// evict samples some addresses in Go's random map order and removes the address with the most attempts left. a.mu must
// be held.
func (a *loginLimiter) evict() {
	var victim netip.Prefix
	sampled := 0
	for from, fullAt := range a.fullAt {
		sampled++
		if sampled > evictionSamples {
			break
		}
		if !victim.IsValid() || fullAt.Before(a.fullAt[victim]) {
			victim = from
		}
	}
	delete(a.fullAt, victim)
}

// clientNetwork returns the client's IPv4 address or IPv6 network. For a request from the trusted proxy it uses the
// last entry of X-Forwarded-For, because the client can forge the earlier entries.
func (a *loginLimiter) clientNetwork(r *http.Request) netip.Prefix {
	from, _ := netip.ParseAddrPort(r.RemoteAddr) // net/http always sets a valid address
	address := from.Addr().Unmap()
	if address == a.proxy {
		all := strings.Join(r.Header.Values("X-Forwarded-For"), ",")
		last := strings.TrimSpace(all[strings.LastIndex(all, ",")+1:])
		if host, _, err := net.SplitHostPort(last); err == nil { // some proxies add the port
			last = host
		}
		if client, err := netip.ParseAddr(strings.Trim(last, "[]")); err == nil {
			address = client.Unmap()
		}
	}
	network, _ := address.Prefix(min(address.BitLen(), ipv6PrefixBits)) // cannot fail: the length is in range
	return network
}
