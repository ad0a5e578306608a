package integration_test

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/oracletest"
)

var monitorHead = regexp.MustCompile(`^\d+\.\d{6} \[(\d+) (?:unix:[^ ]+|127\.0\.0\.1:\d+)\]`)

// monitored returns a MONITOR line without the time and the client's address.
func monitored(line string) string { return monitorHead.ReplaceAllString(line, "[$1]") }

// monitoredCommands are run one at a time while another client monitors, so their lines arrive in order.
var monitoredCommands = []string{
	`ping`, `select 3`, `set k "a b"`, "set k \"\\\x00\xff\n\r\t\a\b\x7f~\"", `get k`, `nosuch`, `get`, `auth x y`, `auth x`,
	`hello 3 auth u p setname n`, `hello 2 setname n`, `config get x`, `client info`, `info server`, `incr k`, `multi`, `set x 1`,
	`get x`, `exec`, `exec`, `client reply on`, `echo ""`, `reset`, `get k`, `subscribe a`, `unsubscribe`, `publish a b`, `spublish a b`,
}

// shownByMonitor runs the commands on one connection and returns the lines that a MONITOR connection receives.
func shownByMonitor(t *testing.T, dial func() *servertest.Client) (lines []string) {
	watch, c := dial(), dial()
	watch.Want("monitor", "OK")
	for _, line := range monitoredCommands {
		c.Line(line)
	}
	c.Want("echo end", "end")
	for {
		line := monitored(watch.Receive().Str)
		if line == `[0] "echo" "end"` {
			return lines
		}
		lines = append(lines, line)
	}
}

func TestMonitorShowsWhatRedisShows(t *testing.T) {
	o := oracletest.Start(t)
	ts := servertest.Start(t, 2)
	want := shownByMonitor(t, func() *servertest.Client { return servertest.DialOracle(t, o) })
	if got := shownByMonitor(t, ts.Dial); !slices.Equal(got, want) {
		t.Errorf("got\n%q, want\n%q", got, want)
	}
}

func TestMonitorOnAllLoops(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 3)
		clients := make([]*servertest.Client, 6) // two on each loop
		for i := range clients {
			clients[i] = ts.Dial()
		}
		id := strconv.FormatInt(clients[2].Do("CLIENT", "ID").Int, 10)
		for _, c := range clients[:3] {
			c.Want("monitor", "OK")
			c.Send("MONITOR") // no reply
			c.Want("get x", "-ERR Replica can't interact with the keyspace")
			if f := servertest.ClientFields(c.Do("CLIENT", "INFO").Str); f["flags"] != "O" {
				t.Errorf("flags %s", f["flags"])
			}
		}
		// Each client sees the commands of the later ones, and its own command after the reply.
		for i, c := range clients[:3] {
			for range 3 - i {
				if line := monitored(c.Receive().Str); line != `[0] "CLIENT" "INFO"` {
					t.Errorf("got %s", line)
				}
			}
		}
		const n = 60
		for i := range n {
			clients[3+i%3].Want("incr k", strconv.Itoa(i+1))
		}
		for _, c := range clients[:3] {
			for range n {
				if line := monitored(c.Receive().Str); line != `[0] "incr" "k"` {
					t.Fatalf("got %s", line)
				}
			}
		}
		clients[0].Want("reset", "RESET")
		clients[1].Conn.Close()
		clients[3].Want("client kill skipme yes id "+id, "1")
		clients[3].Await("nobody monitors", func() bool { return !strings.Contains(clients[3].Do("CLIENT", "LIST").Str, "flags=O") })
		clients[0].Want("get k", "60")
	})
}
