package ft_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"vermilion/internal/config"
	"vermilion/internal/server"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/faulty"
)

// startWithReplica returns a master, a client of its replica, and a function that waits until the replica is in sync.
func startWithReplica(t *testing.T, setup, disklessLoad string) (*servertest.Server, *servertest.Client, func()) {
	master := servertest.StartConfigured(t, 1, func(cfg *config.Config) {
		cfg.Port, cfg.ReplDisklessSyncDelay = servertest.FreePort(t), 0
	})
	c, replica := master.Dial(), servertest.Start(t, 1).Dial()
	wantOK(c, setup)
	wantOK(replica, fmt.Sprint("config set repl-diskless-load ", disklessLoad, "|replicaof 127.0.0.1 ", master.Cfg.Port))
	replica.AwaitField("master_link_status", "up")
	return master, replica, func() {
		mark := c.Line("incr mark").Int
		replica.Await("the replica is in sync", func() bool { return replica.Line("get mark").Str == fmt.Sprint(mark) })
	}
}

// The condition of FT.ADD does not hold on a replica, for which an expired field still exists.
func TestAddAfterFieldExpiry(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		master, replica, sync := startWithReplica(t, "ft.create i schema lock tag|debug set-active-expire 0",
			"disabled")
		c := master.Dial()
		wantOK(c, "hset a n old lock 1|hexpire a 100 fields 1 lock")
		master.Space.SetClockOffset(time.Hour)
		c.Await("the field has expired", func() bool { return len(c.Line("hkeys a").Elems) == 1 })
		c.Want("ft.add i a 1 replace partial if !exists(@lock) payload if fields n new if x", "OK")
		sync()
		if got := servertest.Flat(replica.Line("hmget a n if __payload")); got != "*[$new $x $if ]" {
			t.Errorf("the replica has %s", got)
		}
	})
}

const skippingIndex = "hset old n 1|hset later n 1|ft.create i skipinitialscan schema n numeric|" +
	"ft.create empty prefix 1 old skipinitialscan schema n numeric|hset new n 1"

func wantFound(c *servertest.Client, index, keys string) {
	c.T.Helper()
	if got := found(c, index, "*"); got != keys {
		c.T.Errorf("index %s has %q, want %q", index, got, keys)
	}
}

func TestSkippedKeysStaySkippedAfterRestart(t *testing.T) {
	for _, test := range []struct{ before, after, want string }{
		{"ping", "ping", "later new"},
		{"bgrewriteaof", "ping", "later new"},
		{"debug reload|debug reload|bgrewriteaof", "ping", "later new"},
		{"bgrewriteaof", "ft.alter i schema add g tag", "later new old"},
		{"ft.synupdate i g a b|bgrewriteaof", "ping", "later new old"},
		{"bgrewriteaof", "ft.dropindex i|ft.create i skipinitialscan schema n numeric|hset old n 2", "old"},
		{"config set aof-use-rdb-preamble no|bgrewriteaof", "ping", "later new old"}, // the file has no list
	} {
		t.Run(test.before+", "+test.after, func(t *testing.T) {
			servertest.Run(t, func(t *testing.T) {
				disk := faulty.New(1)
				ts := servertest.StartWithAOF(t, disk)
				c := ts.Dial()
				wantOK(c, skippingIndex+"|"+test.before)
				c.AwaitField("aof_rewrite_in_progress", "0")
				wantOK(c, "hset later n 2|"+test.after)
				ts.StopAfterAOFWrite()
				disk.Kill()
				wantFound(servertest.StartWithAOF(t, disk).Dial(), "i", test.want)
			})
		})
	}
}

func TestSkippedKeysStaySkippedOnReplica(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		for _, disklessLoad := range []string{"disabled", "swapdb"} {
			master, replica, sync := startWithReplica(t, skippingIndex, disklessLoad)
			wantOK(master.Dial(), "hset later n 2")
			sync()
			wantFound(replica, "i", "later new")
			wantFound(replica, "empty", "")
		}
	})
}

// The transaction keeps the rebuild from running between its commands. The keys fill more than one chunk.
func TestSkippedKeysDuringRebuild(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		wantOK(c, "hset old n 1|ft.create i temporary 100000 skipinitialscan schema n numeric")
		for i := range 40 {
			c.Do("HSET", fmt.Sprint(i, strings.Repeat("k", 30_000)), "n", "1")
		}
		wantOK(c, "multi|debug reload|hset new n 1|debug reload|hset newer n 1|ft.dropindex i|exec")
		if got := servertest.Flat(c.Line("keys *")); got != "*[$old ]" {
			t.Errorf("the remaining keys are %.100s", got)
		}
	})
}

// A node of a group applies new synonyms to all documents, as another node does when it loads a snapshot.
func TestGroupAppliesSynonymsToAllDocuments(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		nodes := servertest.StartGroup(t, func(int, *server.Server) {})
		const script = "multi|ft.create i schema t text|hset d t car|ft.synupdate i g skipinitialscan car auto|exec"
		notLeading := regexp.MustCompile("LOADING|MASTERDOWN|READONLY")
		var clients []*servertest.Client
		for _, node := range nodes {
			clients = append(clients, node.Dial())
		}
		clients[0].Await("a leader has run the transaction", func() bool {
			return slices.ContainsFunc(clients, func(leader *servertest.Client) bool {
				if leader.InfoField("role") != "master" {
					return false
				}
				for line := range strings.SplitSeq(script, "|") {
					reply := servertest.Flat(leader.Line(line))
					if notLeading.MatchString(reply) {
						leader.Line("reset") // ends the transaction
						return false
					}
					if strings.HasPrefix(reply, "-") {
						t.Fatalf("%s: %s", line, reply)
					}
				}
				return true
			})
		})
		for i, node := range nodes {
			c := node.Dial()
			wantOK(c, "readonly")
			c.Await("the index exists", func() bool { return len(c.Line("ft._list").Elems) == 1 })
			if got := found(c, "i", "auto"); got != "d" {
				t.Errorf("on node %d, the synonym finds %q", i, got)
			}
		}
	})
}
