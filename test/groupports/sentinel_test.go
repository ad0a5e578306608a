package groupports

import (
	"strings"
	"testing"

	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

func TestSentinelPort(t *testing.T) {
	simulate(t, grouptest.Options{Password: "secret"}, func(t *testing.T, g *group) {
		c := g.dial(g.leader.SentinelAddr)
		oracle.WantError(t, c, "NOAUTH", "SENTINEL", "MASTERS")
		oracle.WantPart(t, c, "mode sentinel modules", "HELLO", "2", "AUTH", "default", "secret")
		oracle.Want(t, c, "OK", "CLIENT", "SETNAME", "app")
		oracle.WantPart(t, c, "redis_mode:sentinel", "INFO", "server")
		oracle.WantPart(t, c, "master0:name=orders,status=ok,address="+g.leader.Addr, "INFO")
		oracle.Want(t, c, "sentinel orders", "ROLE")
		oracle.Want(t, c, hostAndPort(g.leader), "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "orders")
		for _, line := range []string{
			"GET k", "SET k v", "MULTI", "EVAL return 0", "SSUBSCRIBE c", "MONITOR", "CONFIG GET port", "RAFT TRANSFER",
			"PSYNC ? -1",
		} {
			oracle.WantError(t, c, "ERR unknown command", strings.Fields(line)...)
		}
		oracle.WantError(t, c, "ERR unknown subcommand", "CLIENT", "NO-TOUCH", "ON")

		// Tracking is accepted, but there are no keys to report.
		for _, n := range []*grouptest.Node{g.leader, g.follower} {
			tracker := g.dial(n.SentinelAddr)
			oracle.WantPart(t, tracker, "sentinel", "HELLO", "3", "AUTH", "default", "secret")
			oracle.Want(t, tracker, "OK", "CLIENT", "TRACKING", "ON", "BCAST")
			g.Must(t, "SET", "private", "v")
			oracle.WantError(t, tracker, "accepts no messages", "PUBLISH", "c", "m")
			oracle.Want(t, tracker, "default", "ACL", "WHOAMI")
			oracle.WantPart(t, tracker, "cmd=client|list", "CLIENT", "LIST")
			oracle.WantPart(t, tracker, "ping", "COMMAND", "INFO", "ping")
		}

		// A subscriber gets nothing but the events, and gets them even from a leader that cannot confirm any reply.
		oracle.Want(t, c, "psubscribe * 1", "PSUBSCRIBE", "*")
		g.Must(t, "PUBLISH", "news", "private")
		transfer(t, g.leader.Client(t), g.follower)
		for {
			message, err := c.Read()
			text := message.Flat()
			if err != nil || strings.Contains(text, "private") {
				t.Fatalf("got %q, %v", text, err)
			}
			if text == "pmessage * +switch-master orders "+hostAndPort(g.leader)+" "+hostAndPort(g.follower) {
				break
			}
		}

		c = g.dial(g.follower.SentinelAddr)
		oracle.Want(t, c, "OK", "AUTH", "secret")
		oracle.Want(t, c, "subscribe +sdown 1", "SUBSCRIBE", "+sdown")
		g.AwaitLeader(t)
		for _, n := range g.Others(g.follower) {
			n.Kill(t)
		}
		oracle.Want(t, c.Next(), "message +sdown master orders "+hostAndPort(g.follower))
		oracle.Want(t, c, "pong ", "PING")

		// Some clients ask the next node only if they cannot get in.
		c = g.dial(g.follower.SentinelAddr)
		if reply, err := c.Read(); err != nil || !reply.IsErrorWith("MASTERDOWN") {
			t.Errorf("a node without a leader greets a new client with %s, %v", reply, err)
		}
	})
}

func TestSentinelFailover(t *testing.T) {
	simulate(t, grouptest.Options{}, func(t *testing.T, g *group) {
		g.Must(t, "ACL", "SETUSER", "app", "on", ">p", "+@all", "-@admin")
		oracle.WantError(t, g.dial(g.follower.SentinelAddr), "send the command to "+g.leader.Addr,
			"SENTINEL", "FAILOVER", "orders")
		c := g.dial(g.leader.SentinelAddr)
		oracle.Want(t, c, "OK", "AUTH", "app", "p")
		oracle.WantError(t, c, "NOPERM", "SENTINEL", "FAILOVER", "orders")

		c = g.dial(g.leader.SentinelAddr)
		oracle.WantError(t, c, "No such master", "SENTINEL", "FAILOVER", "other")
		oracle.WantError(t, c, "syntax error", "SENTINEL", "FAILOVER", "orders", "now")
		c.AwaitAccepted(t, "no other voter is ready", "SENTINEL", "FAILOVER", "orders")
		if g.AwaitLeader(t) == g.leader {
			t.Error("the leader has not changed")
		}
	})
}

// TestSentinelPortWaitsForCommit checks that a change of the users is not acknowledged before a majority has it.
func TestSentinelPortWaitsForCommit(t *testing.T) {
	simulate(t, grouptest.Options{}, func(t *testing.T, g *group) {
		c := g.dial(g.leader.SentinelAddr)
		oracle.Want(t, c, "OK", "ACL", "SETUSER", "first")
		for _, n := range g.Others(g.leader) {
			n.Kill(t)
		}
		if reply, err := c.Do("ACL", "SETUSER", "second"); err == nil && !reply.IsError() {
			t.Errorf("the leader has acknowledged the change alone: %s", reply)
		}
	})
}
