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
	attemptsMax   = 10               // wrong passwords that an address may send in a row
	attemptEvery  = 10 * time.Second // after them, one more in that time
	addressesMax  = 10_000           // that are remembered
	samples       = 20               // of these, when one has to be forgotten
	networkOfIPv6 = 64               // bits of an IPv6 address that its host cannot choose
)

// attempts limits how often each address may try to log in. That slows down guessing of passwords, and does not lock
// out visitors from other addresses.
type attempts struct {
	proxy netip.Addr // which names the client in X-Forwarded-For; the zero Addr: there is none

	mu sync.Mutex
	// free says when an address may send attemptsMax wrong passwords again. Each attempt moves that by attemptEvery.
	free map[netip.Prefix]time.Time
}

// begin notes an attempt. If the address has none left, wait is how long it takes until it has.
func (a *attempts) begin(from netip.Prefix, now time.Time) (wait time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	free, known := a.free[from]
	if free.Before(now) {
		free = now
	}
	free = free.Add(attemptEvery)
	wait = free.Sub(now) - attemptsMax*attemptEvery
	if wait > 0 {
		return wait
	}
	if !known && len(a.free) >= addressesMax {
		a.forget()
	}
	a.free[from] = free
	return 0
}

// forgive takes an attempt back that was no guess.
func (a *attempts) forgive(from netip.Prefix) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if free, known := a.free[from]; known {
		a.free[from] = free.Add(-attemptEvery)
	}
}

// forget makes room for an address. Of some, which Go chooses at random, the one goes that has most attempts left. a.mu
// is locked.
func (a *attempts) forget() {
	var first netip.Prefix
	looked := 0
	for from, free := range a.free {
		looked++
		if looked > samples {
			break
		}
		if !first.IsValid() || free.Before(a.free[first]) {
			first = from
		}
	}
	delete(a.free, first)
}

// origin returns where a request comes from, as far as the visitor cannot choose that. The proxy names the visitor last
// in X-Forwarded-For: what stands before was said by others.
func (a *attempts) origin(r *http.Request) netip.Prefix {
	from, _ := netip.ParseAddrPort(r.RemoteAddr) // net/http has written it
	address := from.Addr().Unmap()
	if address == a.proxy {
		all := strings.Join(r.Header.Values("X-Forwarded-For"), ",")
		last := strings.TrimSpace(all[strings.LastIndex(all, ",")+1:])
		if host, _, err := net.SplitHostPort(last); err == nil { // some proxies add the port
			last = host
		}
		if visitor, err := netip.ParseAddr(strings.Trim(last, "[]")); err == nil {
			address = visitor.Unmap()
		}
	}
	network, _ := address.Prefix(min(address.BitLen(), networkOfIPv6)) // that many bits are there
	return network
}
