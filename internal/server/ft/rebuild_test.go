package ft_test

import (
	"strings"
	"testing"

	"vermilion/internal/server/engine"
	"vermilion/internal/server/servertest"
)

// No search returns a partial result while an index is being rebuilt.
func TestSearchAfterLoading(t *testing.T) {
	c := servertest.Start(t, 2).Dial()
	c.Want("config set search-timeout 0", "OK")
	c.Want("ft.create i schema n numeric", "OK")
	c.Want(`eval "for i = 1, 10000 do redis.call('hset', i, 'n', i) end" 0`, "null")
	const search, all = "ft.search i * limit 0 0", "*[:10000 ]"
	for _, test := range []struct{ script, want string }{
		{"debug reload|" + search, all},
		{"debug reload|ft.aggregate i * groupby 0 reduce count 0 as n", "*[:1 *[$n $10000 ] ]"},
		{"debug reload|multi|" + search + "|exec", "*[" + all + " ]"},
		{"multi|swapdb 0 1|swapdb 0 1|" + search + "|exec", "*[+OK +OK -" + engine.ErrLoading + " ]"},
		{search, all},
	} {
		lines, got := strings.Split(test.script, "|"), ""
		for _, line := range lines {
			c.Send(servertest.Words(line)...)
		}
		for range lines {
			got = servertest.Flat(c.Receive())
		}
		if got != test.want {
			t.Errorf("%s: got %s, want %s", test.script, got, test.want)
		}
	}
}
