//go:build linux

package groupports

import (
	"strings"
	"testing"

	"vermilion/test/grouptest"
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
		"GET k", "SET k v", "MULTI", "EVAL return 0", "PUBLISH c m", "SSUBSCRIBE c", "MONITOR", "CLIENT TRACKING ON",
		"CLIENT LIST", "ACL USERS", "CONFIG GET port", "RAFT TRANSFER", "SHUTDOWN", "PSYNC ? -1",
	} {
		want(t, c, line, "ERR unknown command")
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
