package console

import (
	"encoding/binary"
	"net/http"
	"net/netip"
	"testing"
	"time"
)

func TestAttempts(t *testing.T) {
	t.Parallel()
	a := attempts{free: map[netip.Prefix]time.Time{}}
	guesser, other := netip.MustParsePrefix("10.0.0.1/32"), netip.MustParsePrefix("10.0.0.2/32")
	now := time.Now()
	guesses := 0
	for range 3600 { // one try each second
		if a.begin(guesser, now) == 0 {
			guesses++
		}
		now = now.Add(time.Second)
	}
	if most := attemptsMax + int(time.Hour/attemptEvery); guesses < most-1 || guesses > most {
		t.Errorf("%d guesses in an hour, want %d", guesses, most)
	}
	for a.begin(guesser, now) == 0 {
	}
	for range 100 * attemptsMax { // logins with the right password are never limited
		if a.begin(other, now) != 0 {
			t.Fatal("an attempt that was forgiven counts")
		}
		a.forgive(other)
	}
	for i := range 2 * addressesMax {
		var ip [4]byte
		binary.BigEndian.PutUint32(ip[:], uint32(11<<24+i))
		a.begin(netip.PrefixFrom(netip.AddrFrom4(ip), 32), now)
	}
	if len(a.free) > addressesMax {
		t.Errorf("%d addresses are remembered", len(a.free))
	}
	if a.begin(guesser, now) == 0 {
		t.Error("a guesser is forgotten for others who have hardly tried")
	}
}

func TestOrigin(t *testing.T) {
	t.Parallel()
	a := attempts{proxy: netip.MustParseAddr("127.0.0.1")}
	for _, c := range []struct {
		from  string
		named []string // in X-Forwarded-For
		want  string
	}{
		{"10.0.0.1:5000", nil, "10.0.0.1/32"},
		{"10.0.0.1:5000", []string{"10.0.0.2"}, "10.0.0.1/32"}, // any client can write that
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
		if got := a.origin(r).String(); got != c.want {
			t.Errorf("%s for %q: %s, want %s", c.from, c.named, got, c.want)
		}
	}
}
