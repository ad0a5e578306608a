package durable

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

var formats = map[string][]string{
	"RDB": {"--save", "3600 1"},
	"AOF": {"--appendonly", "yes"},
}

// saveData leaves the files of a single server that has run some commands in dir.
func saveData(t *testing.T, bin oracle.Binary, dir string, args []string, commands [][]string) {
	t.Helper()
	s := launch(t, bin, dir, args...)
	c := s.Client(t)
	for _, argv := range commands {
		c.Must(t, argv...)
	}
	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}
}

func TestFoundingFromRedis(t *testing.T) {
	t.Parallel()
	for format, args := range formats {
		t.Run(format, func(t *testing.T) {
			t.Parallel()
			redis := oracle.Newer(t, oracletest.Redis88)
			g := grouptest.New(t, grouptest.Options{Args: args})
			founder := g.Nodes[1]
			saveData(t, redis, founder.Dir, args, sampleData)
			startAll(t, g)
			founder.Kill(t) // the other nodes must have everything
			oracle.Want(t, g, "42", "FCALL", "answer", "0")
			founder.Start(t)
			wantSampleData(t, g)
		})
	}
}

// The reference server has no search module, so these files come from Vermilion.
func TestFoundingWithSearchIndex(t *testing.T) {
	t.Parallel()
	for format, args := range formats {
		t.Run(format, func(t *testing.T) {
			t.Parallel()
			g := grouptest.New(t, grouptest.Options{Args: args})
			founder := g.Nodes[1]
			saveData(t, oracle.Ours(t), founder.Dir, args, [][]string{
				{"FT.CREATE", "products", "PREFIX", "1", "product:", "SCHEMA", "name", "TEXT"},
				{"HSET", "product:1", "name", "red kettle"},
			})
			startAll(t, g)
			founder.Kill(t)
			g.Must(t, "HSET", "product:2", "name", "blue kettle")
			oracle.Eventually(t, "the index has both documents", func() bool {
				found, _ := g.Must(t, "FT.SEARCH", "products", "kettle").Elems[0].Int()
				return found == 2
			})
		})
	}
}

// A server that leaves its group never loads the files from which the group was founded.
func TestReturnToSingleServer(t *testing.T) {
	t.Parallel()
	for format, args := range formats {
		t.Run(format, func(t *testing.T) {
			t.Parallel()
			g := grouptest.New(t, grouptest.Options{Args: args})
			n := g.Nodes[1]
			saveData(t, oracle.Ours(t), n.Dir, args, [][]string{{"SET", "k", "before the group"}})
			saved := len(matches(n.Dir, "dump.rdb")) + len(matches(n.Dir, "appendonlydir"))
			startAll(t, g)
			if len(matches(n.Dir, "*.kept-*")) != saved || len(matches(n.Dir, "dump.rdb")) != 0 {
				t.Errorf("the founder has not retired its files: %q", matches(n.Dir, "*"))
			}
			g.Must(t, "SET", "k", "in the group")
			g.AwaitSameDigest(t)
			n.Client(t).AwaitAccepted(t, notYet, "SAVE")
			for _, n := range g.Nodes {
				n.Kill(t)
			}
			n.Start(t) // must not retire the new file
			oracle.Eventually(t, "the node has loaded its snapshot", func() bool {
				return strings.Contains(n.Process.Log.String(), "Raft snapshot loaded")
			})
			n.Kill(t)

			exit, output, err := oracle.RunToEnd(oracle.Ours(t), n.Dir, "", "--port", n.Port)
			if err != nil || exit != 1 || !strings.Contains(output, "holds the data of a Raft node") {
				t.Fatalf("a start next to raft-dir: exit code %d, %v\n%s", exit, err, output)
			}
			if err := os.Rename(filepath.Join(n.Dir, "raft"), filepath.Join(n.Dir, "raft.old")); err != nil {
				t.Fatal(err)
			}
			c := launch(t, oracle.Ours(t), n.Dir, args...).Client(t)
			if got := string(c.Must(t, "GET", "k").Text); got != "in the group" {
				t.Errorf("the single server has %q", got)
			}
		})
	}
}

// A follower counts as a replica of the leader, but CONFIG REWRITE must not make it one. The file gets the current nodes
// of the group.
func TestConfigRewrite(t *testing.T) {
	t.Parallel()
	g := grouptest.Start(t, grouptest.Options{})
	n := g.Others(g.AwaitLeader(t))[0]
	n.Kill(t)
	s, err := oracle.Launch(oracle.Ours(t), n.Dir, oracle.Options{
		ConfigFile: "raft-group " + grouptest.Name + "\nraft-nodes " + g.NodeList() + "\n",
		Args:       []string{"--bind", "127.0.0.1", "--port", n.Port},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Kill)
	c := s.Client(t)
	oracle.Eventually(t, "the node follows", func() bool { return c.Info(t, "master_link_status") == "up" })
	const added = "127.0.0.1:1"
	oracle.Eventually(t, "the node knows of another address", func() bool {
		for _, other := range g.Others(n) {
			other.Do("RAFT", "ADD", added)
		}
		c.Do("RAFT", "ADD", added) // one of the three is the leader
		return c.Info(t, "raft_nodes") == "4"
	})
	c.Must(t, "CONFIG", "SET", "maxclients", "123")
	c.Must(t, "CONFIG", "REWRITE")
	file := c.Info(t, "config_file")
	s.Kill()

	bin := oracle.Ours(t)
	bin.Args = []string{file}
	c = launch(t, bin, n.Dir, "--port", n.Port).Client(t)
	oracle.Eventually(t, "the node is back in the group", func() bool { return c.Info(t, "raft_ready") == "1" })
	if got := c.Info(t, "maxclients"); got != "123" {
		t.Errorf("maxclients is %s", got)
	}
	if got := c.Must(t, "CONFIG", "GET", "raft-nodes"); !strings.Contains(string(got.Raw), added+"\r\n") {
		t.Errorf("raft-nodes lacks %s: %s", added, got.Raw)
	}
}

func TestRemovedNodeSaysSo(t *testing.T) {
	t.Parallel()
	g := grouptest.Start(t, grouptest.Options{})
	n := g.Others(g.AwaitLeader(t))[0]
	oracle.Eventually(t, "the node reports its removal", func() bool {
		g.AwaitLeader(t).Do("RAFT", "REMOVE", n.Addr)
		status, err := n.Status()
		return err == nil && strings.Contains(status.Problem, "does not belong to the group")
	})
}
