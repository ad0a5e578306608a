package integration_test

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/server"
	"vermilion/internal/server/servertest"
)

// A group is the running nodes of a Raft group. On a busy machine there may be an election at any time, so the tests
// repeat a step until it succeeds, and use only commands that may run twice.
type group []*servertest.Server

func startGroup(t *testing.T) group { return servertest.StartGroup(t, func(int, *server.Server) {}) }

func address(node *servertest.Server) string { return fmt.Sprint("127.0.0.1:", node.Cfg.Port) }

// try runs command lines on a new connection, and returns the last reply in the form of servertest.Flat. If the
// connection fails, as it does when a leader steps down during a write, try returns the text of the error.
func try(node *servertest.Server, lines ...string) string {
	conn, err := net.Dial("unix", node.Socket)
	if err != nil {
		return err.Error()
	}
	return exchange(conn, lines)
}

// exchange is the part of try after it has connected.
func exchange(conn net.Conn, lines []string) string {
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(servertest.Timeout)); err != nil {
		return err.Error()
	}
	reader := resp.NewReader(conn)
	var reply resp.Value
	for _, line := range lines {
		_, err := conn.Write(resp.AppendCommand(nil, servertest.Words(line)...))
		if err != nil {
			return err.Error()
		}
		if reply, err = reader.Read(); err != nil {
			return err.Error()
		}
	}
	return servertest.Flat(reply)
}

// eventually repeats step until its result starts with want. Any goroutine may call it.
func eventually(t *testing.T, want string, step func() string) {
	t.Helper()
	end := time.Now().Add(servertest.Timeout)
	for got := step(); !strings.HasPrefix(got, want); got = step() {
		if t.Failed() || time.Now().After(end) {
			t.Errorf("got %s, want %s", got, want)
			return
		}
		time.Sleep(5 * time.Millisecond)
	}
}

// leader returns the node that calls itself the leader, or else the first node.
func (g group) leader() *servertest.Server {
	i := slices.IndexFunc(g, func(node *servertest.Server) bool {
		return strings.Contains(try(node, "info raft"), "raft_is_leader:1")
	})
	return g[max(i, 0)]
}

func (g group) without(node *servertest.Server) group {
	return slices.DeleteFunc(slices.Clone(g), func(other *servertest.Server) bool { return other == node })
}

func (g group) follower() *servertest.Server { return g.without(g.leader())[0] }

// set returns when a leader has acknowledged the write.
func (g group) set(t *testing.T, key, value string) {
	t.Helper()
	eventually(t, "+OK", func() string { return try(g.leader(), "set "+key+" "+value) })
}

// awaitReady waits until every node votes and has caught up.
func (g group) awaitReady() {
	for _, node := range g {
		node.Dial().AwaitField("raft_ready", "1")
	}
}

// awaitReply waits until a read has the wanted reply on every node.
func (g group) awaitReply(t *testing.T, line, want string) {
	t.Helper()
	for _, node := range g {
		eventually(t, want, func() string { return try(node, "readonly", line) })
	}
}

func TestFollowerRefusals(t *testing.T) {
	g := startGroup(t)
	g.awaitReady()
	for line, want := range map[string]string{
		"set k new":           "-READONLY You can't write against a read only replica.",
		"get k":               "-READONLY This node is a follower, and the leader is 127.0.0.1:",
		"readonly;set k new":  "-READONLY You can't write against a read only replica.",
		"replicaof no one":    "-ERR REPLICAOF is not allowed in a Raft group",
		"debug populate 1000": "-ERR This DEBUG subcommand is not allowed in a Raft group",
	} {
		eventually(t, want, func() string { return try(g.follower(), strings.Split(line, ";")...) })
	}
	eventually(t, "-REDIRECT leader", func() string {
		reply := try(g.follower(), "client capa redirect", "get k")
		return strings.Replace(reply, address(g.leader()), "leader", 1)
	})
}

// Every node leads in turn while several clients write, and no acknowledged write is lost.
func TestTransferDuringWrites(t *testing.T) {
	g := startGroup(t)
	g.awaitReady()
	done := make(chan struct{})
	written := make([]int, 3)
	var writers sync.WaitGroup
	for i := range written {
		writers.Go(func() {
			for !t.Failed() {
				g.set(t, fmt.Sprint(i, ":", written[i]), "v")
				written[i]++
				select {
				case <-done:
					return
				case <-time.After(time.Millisecond):
				}
			}
		})
	}
	for _, next := range g {
		eventually(t, address(next), func() string {
			try(g.leader(), "raft transfer "+address(next))
			if reply := try(next, "get k"); strings.HasPrefix(reply, "-") {
				return reply
			}
			return address(g.leader())
		})
		g.set(t, "k", address(next))
	}
	close(done)
	writers.Wait()
	keys := 1
	for _, n := range written {
		keys += n
	}
	for _, node := range g {
		eventually(t, fmt.Sprint(":", keys, " keys"), func() string { return try(node, "readonly", "dbsize") + " keys" })
	}
	g.awaitReply(t, "get k", "$"+address(g[2]))
}

// The group outlives its leader, and a node with an empty disk at the same address receives all data.
func TestFailoverAndCatchUp(t *testing.T) {
	g := startGroup(t)
	g.awaitReady()
	g.set(t, "before", "1")
	lost := g.leader()
	lost.Stop()
	g = g.without(lost)
	g.set(t, "after", "2")
	g = append(g, servertest.StartConfigured(t, 1, func(cfg *config.Config) {
		cfg.Port = lost.Cfg.Port
		cfg.RaftGroup, cfg.RaftNodes = lost.Cfg.RaftGroup, lost.Cfg.RaftNodes
	}))
	g.awaitReady()
	g.awaitReply(t, "mget before after", "*[$1 $2 ]")
}

func TestMinorityRefusesWrites(t *testing.T) {
	g := startGroup(t)
	g.awaitReady()
	last := g.leader()
	for _, node := range g.without(last) {
		node.Stop()
	}
	if reply := try(last, "set k v"); reply == "+OK" {
		t.Error("one node of three has acknowledged a write")
	}
	eventually(t, "-MASTERDOWN The Raft group 'test' has no leader", func() string { return try(last, "set k v") })
}

// A reply with the offset 0 waits for nothing, so a deposed leader would say that a key does not exist.
func TestReadOfAnUnwrittenKeyWaitsForTheLease(t *testing.T) {
	g := startGroup(t)
	eventually(t, "waits: true", func() string {
		space := g.leader().Space
		w := space.NewWorker()
		w.Enter()
		defer w.Leave()
		w.Lock(space.DB(0), []keyspace.Key{space.Key([]byte("missing"))})
		w.Unlock()
		return fmt.Sprint("waits: ", w.TakeDependency() != 0)
	})
}
