package durable

import (
	"errors"
	"io"
	"strconv"
	"strings"
	"testing"

	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

// The tests in this file check that clients do not see the state that belongs to a single node.

// A scan is an iteration in progress.
type scan struct {
	command, cursor string
	count           int
	seen            map[string]bool
}

func (s *scan) request() []string {
	return append(strings.Fields(s.command), s.cursor, "COUNT", strconv.Itoa(s.count))
}

func (s *scan) step(t *testing.T, g *grouptest.Group) {
	t.Helper()
	reply := g.Must(t, s.request()...)
	s.cursor = string(reply.Elems[0].Text)
	if _, err := strconv.ParseInt(s.cursor, 10, 32); err != nil {
		t.Fatalf("%s: a 32-bit integer cannot hold the cursor: %v", s.command, err)
	}
	for _, e := range reply.Elems[1].Elems {
		if name := string(e.Text); strings.HasPrefix(name, "item") {
			s.seen[name] = true
		}
	}
}

var scanCommands = []string{"SCAN", "HSCAN hash", "SSCAN set", "ZSCAN zset"}

// addItems gives each of scanCommands n items to find.
func addItems(t *testing.T, g *grouptest.Group, n int) {
	t.Helper()
	g.Must(t, "EVAL", `for i = 1, tonumber(ARGV[1]) do
		local name = 'item' .. i
		redis.call('SET', name, 1)
		redis.call('HSET', 'hash', name, 1)
		redis.call('SADD', 'set', name)
		redis.call('ZADD', 'zset', 1, name)
	end`, "0", strconv.Itoa(n))
}

func TestCursorsFitInt32(t *testing.T) {
	withGroup(t, grouptest.Options{}, func(t *testing.T, g *grouptest.Group) {
		const items = 2000
		addItems(t, g, items)
		for _, command := range scanCommands {
			s := &scan{command, "0", 50, map[string]bool{}}
			for s.step(t, g); s.cursor != "0"; {
				s.step(t, g)
			}
			if len(s.seen) != items {
				t.Errorf("%s returns %d of %d items", command, len(s.seen), items)
			}
		}
	})
}

func TestScanAcrossLeaders(t *testing.T) {
	withGroup(t, grouptest.Options{}, func(t *testing.T, g *grouptest.Group) {
		const items = 600
		addItems(t, g, items)
		for name, change := range map[string]func(leader *grouptest.Node){
			"transfer": func(leader *grouptest.Node) { g.Transfer(t, g.Others(leader)[0]) },
			"restart": func(leader *grouptest.Node) {
				restart(t, leader)
				g.Transfer(t, leader)
			},
		} {
			var scans []*scan
			for _, command := range scanCommands {
				s := &scan{command, "0", 300, map[string]bool{}}
				s.step(t, g)
				scans = append(scans, s)
			}
			oracle.Eventually(t, "a follower refuses the cursor", func() bool {
				line := strings.Join(scans[0].request(), " ")
				for _, n := range g.Nodes {
					if strings.Contains(replyOf(n, "READONLY", line), "invalid cursor") {
						return true
					}
				}
				return false
			})
			change(g.AwaitHealthy(t))
			for _, s := range scans {
				for s.cursor != "0" {
					s.step(t, g)
				}
				if len(s.seen) != items {
					t.Errorf("%s across a %s returns %d of %d items", s.command, name, len(s.seen), items)
				}
			}
		}
	})
}

func TestRefusalSuggestsAProxyPort(t *testing.T) {
	withGroup(t, grouptest.Options{}, func(t *testing.T, g *grouptest.Group) {
		follower := g.Others(g.AwaitHealthy(t))[0]
		if reply := replyOf(follower, "SET k v"); !strings.Contains(reply, "set raft-proxy-port") {
			t.Errorf("SET on a follower: %s", reply)
		}
	})
}

// Programs that depend on durability look for an AOF in INFO.
func TestInfoReportsTheLog(t *testing.T) {
	withGroup(t, grouptest.Options{}, func(t *testing.T, g *grouptest.Group) {
		g.Must(t, "SET", "k", "v")
		for _, n := range g.Nodes {
			info := replyOf(n, "INFO persistence")
			for _, field := range []string{"aof_enabled:1", "aof_last_write_status:ok", "aof_current_size:"} {
				if !strings.Contains(info, field) {
					t.Errorf("INFO of %s lacks %s: %s", n.Addr, field, info)
				}
			}
		}
	})
}

func TestNodeThatCannotServe(t *testing.T) {
	t.Parallel()
	for reason, argv := range map[string][]string{
		"paused": {"CLIENT", "PAUSE", "3600000", "WRITE"},
		"maxclients": {
			"CONFIG", "SET", "priority-subnets", "192.0.2.0/24", "maxclients", "100", "maxclients-reserved", "99",
		},
	} {
		t.Run(reason, func(t *testing.T) {
			withGroup(t, grouptest.Options{ClientPorts: true}, func(t *testing.T, g *grouptest.Group) {
				old := g.AwaitHealthy(t)
				unfit, fit := g.Others(old)[0], g.Others(old)[1]
				unfit.Client(t).Must(t, argv...)
				awaitProblem(t, old, reason)
				if reply := replyOf(old, "RAFT TRANSFER "+unfit.Addr); !strings.Contains(reply, "not ready") {
					t.Fatalf("RAFT TRANSFER: %s", reply)
				}
				old.Stop(t)
				must(t, fit, "SET", "k", "v")

				fit.Client(t).Must(t, argv...)
				awaitReadiness := func(n *grouptest.Node, want bool) {
					t.Helper()
					oracle.Eventually(t, "the readiness changes", func() bool { return isReady(t, n) == want })
				}
				old.Start(t)
				awaitReadiness(fit, false)
				awaitReadiness(old, true)
				old.Kill(t)
				awaitReadiness(fit, true) // it may be the last way in
			})
		})
	}
}

// listen returns clients of a node that wait for each kind of message.
func listen(t *testing.T, n *grouptest.Node) (clients []*oracle.Client) {
	t.Helper()
	for _, line := range []string{"SUBSCRIBE news", "PSUBSCRIBE n*", "SSUBSCRIBE news", "CLIENT TRACKING ON BCAST"} {
		c := n.Client(t)
		c.Must(t, strings.Fields(line)...)
		clients = append(clients, c)
	}
	return clients
}

func TestSubscribersOfANodeThatStopsFollowing(t *testing.T) {
	t.Parallel()
	for name, stop := range map[string]func(*testing.T, *grouptest.Group, *grouptest.Node){
		"cut off": func(_ *testing.T, g *grouptest.Group, n *grouptest.Node) { g.Isolate(n) },
		"removed": func(t *testing.T, g *grouptest.Group, n *grouptest.Node) { g.Must(t, "RAFT", "REMOVE", n.Addr) },
		"broken": func(t *testing.T, g *grouptest.Group, n *grouptest.Node) {
			debug(t, n, "RAFT-REPAIR", "0")
			debug(t, n, "RAFT-REFUSE", "set")
			g.Must(t, "SET", "k", "v")
		},
	} {
		t.Run(name, func(t *testing.T) {
			withGroup(t, grouptest.Options{}, func(t *testing.T, g *grouptest.Group) {
				followers := g.Others(g.AwaitHealthy(t))
				n := followers[0]
				abandoned, served := listen(t, n), listen(t, followers[1])
				sentinelClient := n.Client(t)
				sentinelClient.Must(t, "SUBSCRIBE", "+switch-master")
				reader := n.Client(t)
				reader.Must(t, "READONLY")
				if err := reader.Send("XREAD", "BLOCK", "0", "STREAMS", "stream", "$"); err != nil {
					t.Fatal(err)
				}
				oracle.Eventually(t, "a blocked reader", func() bool {
					return strings.Contains(replyOf(n, "INFO clients"), "blocked_clients:1")
				})
				stop(t, g, n)
				for _, c := range abandoned {
					awaitClosed(t, c)
				}
				if reply, err := reader.Read(); !errors.Is(err, io.EOF) {
					t.Errorf("XREAD: got %s, %v; want the end of the connection", reply, err)
				}
				for _, c := range append(served, sentinelClient) {
					c.Must(t, "PING")
				}
				// A new subscriber would get old messages when the node catches up.
				if reply := replyOf(n, "SUBSCRIBE news"); !strings.Contains(reply, "MASTERDOWN") {
					t.Errorf("SUBSCRIBE: %s", reply)
				}
			})
		})
	}
}
