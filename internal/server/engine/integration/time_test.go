package integration_test

import (
	"testing"

	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/testclock"
)

// stampScript stores TIME in the key given as its argument, and fails if the stored time is later.
const stampScript = `
local t = redis.call('TIME')
local now = t[1] * 1000000 + t[2]
if now < tonumber(redis.call('GET', ARGV[1]) or 0) then return redis.error_reply('the time went back') end
return redis.call('SET', ARGV[1], string.format('%.0f', now))`

// TestTimeAcrossLoops has clients of several event loops compete for one key, with commands that fail if they see an
// earlier time than the previous command.
func TestTimeAcrossLoops(t *testing.T) {
	testclock.Real(t) // its clients must run in parallel
	const loops, rounds, depth = 4, 150, 16
	ts := servertest.Start(t, loops)
	var clients []*servertest.Client
	for range 2 * loops {
		clients = append(clients, ts.Dial())
	}
	for name, args := range map[string][]string{
		"time series":    {"ts.incrby", "series", "1"},
		"declared key":   {"eval", stampScript, "1", "stamp", "stamp"},
		"undeclared key": {"eval", stampScript, "1", "other", "stamp"},
	} {
		for range rounds {
			for _, c := range clients {
				for range depth {
					c.Send(args...)
				}
			}
			for _, c := range clients {
				for range depth {
					if v := c.Receive(); v.IsError() {
						t.Fatalf("%s: %s", name, v)
					}
				}
			}
		}
	}
}
