package console

import (
	"encoding/binary"
	"net/http"
	"net/netip"
	"testing"
	"time"
)

func TestLoginLimiter(t *testing.T) {
	t.Parallel()
	a := loginLimiter{fullAt: map[netip.Prefix]time.Time{}}
	guesser, other := netip.MustParsePrefix("10.0.0.1/32"), netip.MustParsePrefix("10.0.0.2/32")
	now := time.Now()
	guesses := 0
	for range 3600 { // one attempt per second
		if a.acquire(guesser, now) == 0 {
			guesses++
		}
		now = now.Add(time.Second)
	}
	if limit := loginBurst + int(time.Hour/loginInterval); guesses < limit-1 || guesses > limit {
		t.Errorf("%d guesses in an hour, want %d", guesses, limit)
	}
	for a.acquire(guesser, now) == 0 {
	}
	for range 100 * loginBurst { // successful logins are never limited
		if a.acquire(other, now) != 0 {
			t.Fatal("a refunded attempt was counted")
		}
		a.refund(other)
	}
	for i := range 2 * maxTrackedAddresses {
		var ip [4]byte
		binary.BigEndian.PutUint32(ip[:], uint32(11<<24+i))
		a.acquire(netip.PrefixFrom(netip.AddrFrom4(ip), 32), now)
	}
	if len(a.fullAt) > maxTrackedAddresses {
		t.Errorf("limiter tracks %d addresses, more than its limit", len(a.fullAt))
	}
	if a.acquire(guesser, now) == 0 {
		t.Error("a blocked address was evicted before addresses with attempts left")
	}
}

func TestClientNetwork(t *testing.T) {
	t.Parallel()
	a := loginLimiter{proxy: netip.MustParseAddr("127.0.0.1")}
	for _, c := range []struct {
		from  string
		named []string // values of X-Forwarded-For
		want  string
	}{
		{"10.0.0.1:5000", nil, "10.0.0.1/32"},
		{"10.0.0.1:5000", []string{"10.0.0.2"}, "10.0.0.1/32"}, // not from the proxy, so the header is ignored
		{"[::ffff:10.0.0.1]:5000", nil, "10.0.0.1/32"},
		{"[2001:db8:1:2:3:4:5:6]:5000", nil, "2001:db8:1:2::/64"},
		{"127.0.0.1:5000", nil, "127.0.0.1/32"},
		{"127.0.0.1:5000", []string{"10.0.0.2"}, "10.0.0.2/32"},
		{"127.0.0.1:5000", []string{"10.0.0.9, 10.0.0.8", "10.0.0.2:6000"}, "10.0.0.2/32"},
		{"127.0.0.1:5000", []string{"2001:db8::1"}, "2001:db8::/64"},
		{"127.0.0.1:5000", []string{"[2001:db8::1]"}, "2001:db8::/64"},
		{"127.0.0.1:5000", []string{"[2001:db8::1]:6000"}, "2001:db8::/64"},
		{"127.0.0.1:5000", []string{"10.0.0.9, unknown"}, "127.0.0.1/32"},
	} {
		r := &http.Request{RemoteAddr: c.from, Header: http.Header{"X-Forwarded-For": c.named}}
		if got := a.clientNetwork(r).String(); got != c.want {
			t.Errorf("%s for %q: %s, want %s", c.from, c.named, got, c.want)
		}
	}
}
