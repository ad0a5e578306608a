//go:build linux

package groupports

import (
	"strings"
	"testing"

	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

func TestSentinelPort(t *testing.T) {
	t.Parallel()
	g, leader, follower := startSteady(t, grouptest.Options{Password: "secret"})
	c := dial(t, leader.SentinelAddr)
	want(t, c, "SENTINEL MASTERS", "NOAUTH")
	want(t, c, "HELLO 2 AUTH default secret", "mode sentinel modules")
	want(t, c, "CLIENT SETNAME app", "OK")
	want(t, c, "INFO server", "redis_mode:sentinel")
	want(t, c, "INFO", "master0:name=orders,status=ok,address="+leader.Addr)
	want(t, c, "ROLE", "sentinel orders")
	want(t, c, "SENTINEL GET-MASTER-ADDR-BY-NAME orders", "127.0.0.1 "+leader.Port)
	for _, line := range []string{
		"GET k", "SET k v", "MULTI", "EVAL return 0", "SSUBSCRIBE c", "MONITOR", "CONFIG GET port", "RAFT TRANSFER",
		"PSYNC ? -1",
	} {
		want(t, c, line, "ERR unknown command")
	}
	want(t, c, "CLIENT NO-TOUCH ON", "ERR unknown subcommand")

	// Tracking is accepted, but there are no keys to report.
	for _, n := range []*grouptest.Node{leader, follower} {
		tracker := dial(t, n.SentinelAddr)
		want(t, tracker, "HELLO 3 AUTH default secret", "sentinel")
		want(t, tracker, "CLIENT TRACKING ON BCAST", "OK")
		g.Must(t, "SET", "private", "v")
		want(t, tracker, "PUBLISH c m", "accepts no messages")
		want(t, tracker, "ACL WHOAMI", "default")
		want(t, tracker, "CLIENT LIST", "cmd=client|list")
		want(t, tracker, "COMMAND INFO ping", "ping")
	}

	// A subscriber gets nothing but the events, and gets them even from a leader that cannot confirm any reply.
	want(t, c, "PSUBSCRIBE *", "psubscribe")
	g.Must(t, "PUBLISH", "news", "private")
	transfer(t, leader.Client(t), follower)
	for {
		message, err := c.Read()
		text := flatten(message)
		if err != nil || strings.Contains(text, "private") {
			t.Fatalf("got %q, %v", text, err)
		}
		if text == "pmessage * +switch-master orders 127.0.0.1 "+leader.Port+" 127.0.0.1 "+follower.Port {
			break
		}
	}

	c = dial(t, follower.SentinelAddr)
	want(t, c, "AUTH secret", "OK")
	want(t, c, "SUBSCRIBE +sdown", "subscribe")
	g.AwaitLeader(t)
	for _, n := range g.Others(follower) {
		n.Kill(t)
	}
	wantNext(t, c, "+sdown master orders 127.0.0.1 "+follower.Port)
	want(t, c, "PING", "pong")
}

func TestSentinelFailover(t *testing.T) {
	t.Parallel()
	g, leader, follower := startSteady(t, grouptest.Options{})
	g.Must(t, "ACL", "SETUSER", "app", "on", ">p", "+@all", "-@admin")
	want(t, dial(t, follower.SentinelAddr), "SENTINEL FAILOVER orders", "send the command to "+leader.Addr)
	c := dial(t, leader.SentinelAddr)
	want(t, c, "AUTH app p", "OK")
	want(t, c, "SENTINEL FAILOVER orders", "NOPERM")

	c = dial(t, leader.SentinelAddr)
	want(t, c, "SENTINEL FAILOVER other", "No such master")
	want(t, c, "SENTINEL FAILOVER orders now", "syntax error")
	oracle.Eventually(t, "a failover", func() bool {
		reply, err := c.Do("SENTINEL", "FAILOVER", "orders")
		if err != nil || (reply.IsError() && !strings.Contains(flatten(reply), "no other voter is ready")) {
			t.Fatalf("SENTINEL FAILOVER: %s, %v", reply, err)
		}
		return !reply.IsError()
	})
	if g.AwaitLeader(t) == leader {
		t.Error("the leader has not changed")
	}
}

// TestSentinelPortWaitsForCommit checks that a change of the users is not acknowledged before a majority has it.
func TestSentinelPortWaitsForCommit(t *testing.T) {
	t.Parallel()
	g, leader, _ := startSteady(t, grouptest.Options{})
	c := dial(t, leader.SentinelAddr)
	want(t, c, "ACL SETUSER first", "OK")
	for _, n := range g.Others(leader) {
		n.Kill(t)
	}
	if reply, err := c.Do("ACL", "SETUSER", "second"); err == nil && !reply.IsError() {
		t.Errorf("the leader has acknowledged the change alone: %s", reply)
	}
}
