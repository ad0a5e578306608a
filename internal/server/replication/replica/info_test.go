package replica_test

import (
	"io"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/net/resp"
	"vermilion/internal/server/servertest"
)

// TestInfoCountsReplication checks that replication traffic is included in the totals and also reported separately.
func TestInfoCountsReplication(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		const size = 1 << 20
		large := resp.AppendCommand(nil, "SET", "k", strings.Repeat("x", size))
		check := func(c *servertest.Client, direction string, send func()) {
			t.Helper()
			rate := "instantaneous_" + direction + "_repl_kbps"
			c.Await(rate, func() bool {
				send() // keep sending, because rates soon decay to 0
				return c.InfoField(rate) != "0.00"
			})
			var alone, all int
			// The rate may be nonzero before the whole value has arrived.
			c.Await("the whole value is counted", func() bool {
				alone, _ = strconv.Atoi(c.InfoField("total_net_repl_" + direction + "_bytes"))
				all, _ = strconv.Atoi(c.InfoField("total_net_" + direction + "_bytes"))
				return alone >= size
			})
			if all < alone {
				t.Errorf("%s: %d replication bytes exceed the total of %d", direction, alone, all)
			}
		}
		master := servertest.Start(t, 2)
		follower := master.Dial()
		follower.Line("psync ? -1")
		go io.Copy(io.Discard, follower.Conn)
		c := master.Dial()
		check(c, "output", func() {
			c.Conn.Write(large)
			c.Receive()
		})
		replica, _, link := link(t, 2)
		go io.Copy(io.Discard, link.Conn)
		check(replica.Dial(), "input", func() { link.write(string(large)) })
	})
}
