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

func TestSearchIsNeverPartial(t *testing.T) {
	t.Parallel()
	g := grouptest.Start(t, grouptest.Options{ElectionTimeout: grouptest.SteadyTimeout})
	const documents = "400"
	g.Must(t, "EVAL", `local words = {}
		for i = 1, 300 do words[i] = 'word' .. i end
		local text = table.concat(words, ' ')
		for i = 1, tonumber(ARGV[1]) do redis.call('HSET', i, 'text', text) end`, "0", documents)
	// The first answer that is not an error must be complete.
	wantAll := func(node func() *grouptest.Node, mode string) {
		t.Helper()
		var reply oracle.Reply
		oracle.Eventually(t, "the node answers a search", func() bool {
			c, err := node().Dial()
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			c.Must(t, mode)
			reply, _ = c.Do("FT.SEARCH", "i", "*", "LIMIT", "0", "0")
			return len(reply.Elems) != 0
		})
		if found := string(reply.Elems[0].Text); found != documents {
			t.Errorf("%s: found %s of %s documents", mode, found, documents)
		}
	}
	old := g.AwaitHealthy(t)
	next := g.Others(old)[0]
	g.Must(t, "FT.CREATE", "i", "SCHEMA", "text", "TEXT", "PHONETIC", "dm:en")
	g.Transfer(t, next)
	// A leader that is slow to build its index hands over to a node that has finished.
	wantAll(func() *grouptest.Node { return g.AwaitLeader(t) }, "READWRITE")
	restart(t, old)
	wantAll(func() *grouptest.Node { return old }, "READONLY")
}

// A scan is an iteration in progress.
type scan struct {
	command, cursor string
	seen            map[string]bool
}

func (s *scan) request() []string { return strings.Fields(s.command + " " + s.cursor + " COUNT 300") }

func (s *scan) step(t *testing.T, g *grouptest.Group) {
	t.Helper()
	reply := g.Must(t, s.request()...)
	s.cursor = string(reply.Elems[0].Text)
	if _, err := strconv.ParseUint(s.cursor, 10, 53); err != nil {
		t.Fatalf("%s: a double cannot hold the cursor: %v", s.command, err)
	}
	for _, e := range reply.Elems[1].Elems {
		if name := string(e.Text); strings.HasPrefix(name, "item") {
			s.seen[name] = true
		}
	}
}

func TestScanAcrossLeaders(t *testing.T) {
	t.Parallel()
	g := grouptest.Start(t, grouptest.Options{})
	const items = 600
	g.Must(t, "EVAL", `for i = 1, tonumber(ARGV[1]) do
		local name = 'item' .. i
		redis.call('SET', name, 1)
		redis.call('HSET', 'hash', name, 1)
		redis.call('SADD', 'set', name)
		redis.call('ZADD', 'zset', 1, name)
	end`, "0", strconv.Itoa(items))
	for name, change := range map[string]func(leader *grouptest.Node){
		"transfer": func(leader *grouptest.Node) { g.Transfer(t, g.Others(leader)[0]) },
		"restart": func(leader *grouptest.Node) {
			restart(t, leader)
			g.Transfer(t, leader)
		},
	} {
		var scans []*scan
		for _, command := range []string{"SCAN", "HSCAN hash", "SSCAN set", "ZSCAN zset"} {
			s := &scan{command, "0", map[string]bool{}}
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
			t.Parallel()
			g := grouptest.Start(t, grouptest.Options{ElectionTimeout: grouptest.SteadyTimeout, ClientPorts: true})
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
			t.Parallel()
			g := grouptest.Start(t, grouptest.Options{ElectionTimeout: grouptest.SteadyTimeout, Relayed: true})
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
	}
}
