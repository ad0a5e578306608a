// These tests need the inside of a server, or commands that take real time. All other tests of a Raft group run in a
// simulated world: see test/groupnodes and test/durable.

package integration_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/server"
	"vermilion/internal/server/servertest"
)

// A group is the running nodes of a Raft group. On a busy machine there may be an election at any time, so the tests
// follow the leader as a client does, and use only commands that may run twice.
type group []*servertest.Server

// startGroup starts a group and waits until it is ready.
func startGroup(t *testing.T, prepare func(i int, srv *server.Server)) group {
	g := group(servertest.StartGroup(t, prepare))
	g.awaitReady()
	return g
}

func address(node *servertest.Server) string { return fmt.Sprint("127.0.0.1:", node.Cfg.Port) }

const connectionLost = "connection lost: "

// try runs command lines on a new connection, and returns the last reply in the form of servertest.Flat. If the
// connection fails, as it does when a leader steps down during a write, try returns connectionLost and the error.
func try(node *servertest.Server, lines ...string) string {
	conn, err := node.Connect()
	if err != nil {
		return connectionLost + err.Error()
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(servertest.Timeout)); err != nil {
		return connectionLost + err.Error()
	}
	reader := resp.NewReader(conn)
	var reply resp.Value
	for _, line := range lines {
		_, err := conn.Write(resp.AppendCommand(nil, servertest.Words(line)...))
		if err != nil {
			return connectionLost + err.Error()
		}
		if reply, err = reader.Read(); err != nil {
			return connectionLost + err.Error()
		}
	}
	return servertest.Flat(reply)
}

// repeatWhile calls step until its result is no longer pending or the test has failed, and returns the last result. Any
// goroutine may call it.
func repeatWhile(t testing.TB, pending func(string) bool, step func() string) string {
	t.Helper()
	end := time.Now().Add(servertest.Timeout)
	for {
		got := step()
		if !pending(got) || t.Failed() {
			return got
		}
		if time.Now().After(end) {
			t.Errorf("timed out with the result %s", got)
			return got
		}
		time.Sleep(5 * time.Millisecond)
	}
}

// startsWith returns a function that reports whether a reply has one of the prefixes.
func startsWith(prefixes ...string) func(string) bool {
	return func(reply string) bool {
		return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(reply, prefix) })
	}
}

func wantPrefix(t testing.TB, got, want string) {
	t.Helper()
	if !strings.HasPrefix(got, want) {
		t.Errorf("got %s, want %s", got, want)
	}
}

// eventually polls until the result of observe starts with want. It ignores all other results, so observe must not be
// the action under test.
func eventually(t testing.TB, want string, observe func() string) {
	t.Helper()
	differs := func(got string) bool { return !strings.HasPrefix(got, want) }
	wantPrefix(t, repeatWhile(t, differs, observe), want)
}

// isLeaderChange reports whether a reply tells a client to look for the leader again.
var isLeaderChange = startsWith(connectionLost, "-MASTERDOWN", "-READONLY", "-LOADING",
	"-ERR this node is not the leader")

// onLeader runs command lines on the leader, and returns the last reply.
func (g group) onLeader(t *testing.T, lines ...string) string {
	t.Helper()
	return repeatWhile(t, isLeaderChange, func() string { return try(g.leader(), lines...) })
}

// leader waits until a node calls itself the leader, and returns it.
func (g group) leader() (leader *servertest.Server) {
	eventually(g[0].T, "a leader", func() string {
		for _, leader = range g {
			if strings.Contains(try(leader, "info raft"), "raft_is_leader:1") {
				return "a leader"
			}
		}
		return "no leader"
	})
	return leader
}

func (g group) without(node *servertest.Server) group {
	return slices.DeleteFunc(slices.Clone(g), func(other *servertest.Server) bool { return other == node })
}

func (g group) follower() *servertest.Server { return g.without(g.leader())[0] }

// awaitReady waits until every node votes and has caught up.
func (g group) awaitReady() {
	for _, node := range g {
		node.Dial().AwaitField("raft_ready", "1")
	}
}

// A reply with the offset 0 waits for nothing, so a deposed leader would say that a key does not exist.
func TestReadOfAnUnwrittenKeyWaitsForTheLease(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		g := startGroup(t, func(int, *server.Server) {})
		wantPrefix(t, g.onLeader(t, "dbsize"), ":0") // the leader serves clients
		space := g.leader().Space
		w := space.NewWorker()
		w.Enter()
		defer w.Leave()
		w.Lock(space.DB(0), []keyspace.Key{space.Key([]byte("missing"))})
		w.Unlock()
		if w.TakeDependency() == 0 {
			t.Error("the reply would not wait")
		}
	})
}
