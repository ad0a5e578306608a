package durable

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"vermilion/test/grouptest"
	"vermilion/test/grouptest/simulated"
	"vermilion/test/oracle"
	"vermilion/test/world"
)

func startAll(t *testing.T, g *grouptest.Group) {
	t.Helper()
	startNodes(t, g.Nodes)
}

func startNodes(t *testing.T, nodes []*grouptest.Node) {
	t.Helper()
	for _, n := range nodes {
		n.Start(t)
	}
}

// restart restarts a node with other options.
func restart(t *testing.T, n *grouptest.Node, args ...string) {
	t.Helper()
	n.Kill(t)
	n.Args = args
	n.Start(t)
}

// awaitLog waits until a node's current process has logged a text.
func awaitLog(t *testing.T, n *grouptest.Node, text string) {
	t.Helper()
	oracle.Eventually(t, "the node logs: "+text, func() bool { return strings.Contains(n.Log(), text) })
}

// wantJoining expects that the nodes belong to no group, and serve neither reads nor writes.
func wantJoining(t *testing.T, nodes ...*grouptest.Node) {
	t.Helper()
	for _, n := range nodes {
		if s := status(t, n); s.Role != "joining" || s.Ready {
			t.Errorf("%s has joined a group: %+v", n, s)
		}
		c := n.Client(t)
		c.Do("READONLY")
		for _, argv := range [][]string{{"GET", "k"}, {"SET", "k", "refused"}} {
			if reply, err := c.Do(argv...); !grouptest.IsRefusal(reply) {
				t.Errorf("%q on %s: %s, %v", argv, n, reply, err)
			}
		}
	}
}

// A node with a different setting keeps the group from being founded, and says why. Correcting the setting is enough.
func TestMisconfiguredNode(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name    string
		args    func(g *grouptest.Group) []string
		problem string
	}{
		{"group name", func(*grouptest.Group) []string { return []string{"--raft-group", "invoices"} }, "raft-group"},
		{"password", func(*grouptest.Group) []string { return []string{"--requirepass", "wrong"} }, "wrong password"},
		{"node list", func(g *grouptest.Group) []string {
			return []string{"--raft-nodes", g.Nodes[0].Entry + " " + g.Nodes[1].Entry}
		}, "raft-nodes must be the same"},
	} {
		t.Run(c.name, func(t *testing.T) {
			simulate(t, func(t *testing.T, w *world.World) {
				g := grouptest.New(t, simulated.In(w, grouptest.Options{Password: "secret"}))
				g.Passwords = []string{"secret", "wrong"}
				odd := g.Nodes[0]
				odd.Args = c.args(g)
				startAll(t, g)
				awaitProblem(t, odd, c.problem)
				wantJoining(t, g.Nodes...)
				restart(t, odd)
				g.Must(t, "SET", "k", "v")
				g.AwaitSameDigest(t)
			})
		})
	}
}

// A node refuses to start on files in a format that it does not support, and leaves them as they are.
func TestDirectoryInAnotherFormat(t *testing.T) {
	simulate(t, func(t *testing.T, w *world.World) {
		g := grouptest.New(t, simulated.In(w, grouptest.Options{}))
		host := simulated.Host(g.Nodes[0])
		for fields, want := range map[string]string{
			`"group":"NAME"`:                   "written by an earlier build",
			`"group":"NAME with log format 3"`: "written by an earlier build",
			`"group":"NAME","format":999`:      "this server supports only",
		} {
			identity := `{"id":1,` + strings.Replace(fields, "NAME", grouptest.Name, 1) + "}"
			host.WriteFile("raft/node.json", identity)
			if _, err := g.Launch(); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: got %v, want a failed start", identity, err)
			}
			// Only a start that tries a conversion creates the lock file.
			files := slices.DeleteFunc(host.Glob("raft/*"), func(name string) bool { return name == "raft/lock" })
			text := host.ReadFile("raft/node.json")
			if !slices.Equal(files, []string{"raft/node.json"}) || text != identity {
				t.Errorf("%s has become %s, among %v", identity, text, files)
			}
		}
	})
}

// A node refuses to start on the files of another group, and leaves them as they are.
func TestDirectoryOfAnotherGroup(t *testing.T) {
	withGroup(t, grouptest.Options{}, func(t *testing.T, g *grouptest.Group) {
		g.Must(t, "SET", "k", "v")
		n := g.Nodes[0]
		id := status(t, n).ID
		n.Kill(t)
		n.Args = []string{"--raft-group", "invoices"}
		_, err := g.Launch()
		if err == nil || !strings.Contains(err.Error(), grouptest.Name) || !strings.Contains(err.Error(), "invoices") {
			t.Fatalf("got %v, want a failed start whose message names both groups", err)
		}
		restart(t, n)
		g.AwaitSameDigest(t)
		if got := status(t, n).ID; got != id {
			t.Errorf("the node's ID has changed from %s to %s", id, got)
		}
	})
}

// saveData leaves the files of a single server with some keys on a node's disk, and returns their digest.
func saveData(n *grouptest.Node, args ...string) string {
	single := simulated.Host(n)
	single.Args = append([]string{"--save", "3600 1"}, args...)
	single.Start()
	defer single.Stop()
	single.Must("SET", "k", "saved", "EX", "3600")
	single.Must("HSET", "hash", "field", "value")
	return string(single.Must("DEBUG", "DIGEST").Text)
}

// The data of one node becomes that of the group. Its file does not come back when the node restarts.
func TestFoundingFromFile(t *testing.T) {
	t.Parallel()
	for format, args := range map[string][]string{"RDB": nil, "AOF": {"--appendonly", "yes"}} {
		t.Run(format, func(t *testing.T) {
			simulate(t, func(t *testing.T, w *world.World) {
				g := grouptest.New(t, simulated.In(w, grouptest.Options{Args: args}))
				founder := g.Nodes[2]
				want := saveData(founder, args...)
				if format == "AOF" {
					simulated.Host(founder).Remove("dump.rdb")
				}
				startAll(t, g)
				if got := g.AwaitSameDigest(t); got != want {
					t.Errorf("the digest is %s, want %s", got, want)
				}
				g.Must(t, "DEL", "k")
				restart(t, founder)
				g.AwaitSameDigest(t)
				wantValue(t, g, "k", "")
			})
		})
	}
}

func TestNoFoundingFromTwoFiles(t *testing.T) {
	simulate(t, func(t *testing.T, w *world.World) {
		g := grouptest.New(t, simulated.In(w, grouptest.Options{}))
		saveData(g.Nodes[0])
		saveData(g.Nodes[1])
		startAll(t, g)
		for _, n := range g.Nodes {
			awaitProblem(t, n, "only one node may have data")
		}
		wantJoining(t, g.Nodes...)
	})
}

// Two nodes with empty disks are a majority, but must not found an empty group, with or without the third node. The
// operator can recover the group from that node.
func TestTwoWipedNodes(t *testing.T) {
	withGroup(t, grouptest.Options{}, func(t *testing.T, g *grouptest.Group) {
		g.Must(t, "SET", "k", "v")
		survivor := g.AwaitHealthy(t)
		wiped := g.Others(survivor)
		survivor.Kill(t)
		for _, n := range wiped {
			n.Wipe(t)
		}
		for _, n := range wiped {
			n.Start(t)
		}
		for _, n := range wiped {
			oracle.Eventually(t, "the node waits only for the survivor", func() bool {
				problem := status(t, n).Problem
				return strings.Contains(problem, "waiting for "+survivor.Addr) &&
					!strings.Contains(problem, g.Others(survivor, n)[0].Addr)
			})
		}
		time.Sleep(time.Minute) // they never lose patience
		wantJoining(t, wiped...)

		survivor.Start(t)
		for _, n := range wiped {
			awaitProblem(t, n, "existing group")
		}
		wantJoining(t, wiped...)

		survivor.Client(t).AwaitAccepted(t, "not had time", "RAFT", "RECOVER", grouptest.Name)
		g.AwaitSameDigest(t)
		wantValue(t, g, "k", "v")
	})
}

// A node with a damaged log says so, and rejoins as a new member, because it may have forgotten what it has promised.
func TestDamagedLog(t *testing.T) {
	withGroup(t, grouptest.Options{}, func(t *testing.T, g *grouptest.Group) {
		n := g.Nodes[0]
		// Damage in the last record would pass for a torn write, so other records must follow.
		for i := range 3 {
			g.Must(t, "SET", strconv.Itoa(i), "in-the-log")
			g.AwaitHealthy(t)
		}
		digest, id := g.AwaitSameDigest(t), status(t, n).ID
		n.Kill(t)
		damage(t, n, "raft/wal/*.wal", "in-the-log")
		n.Start(t)
		awaitLog(t, n, "damaged")
		if got := g.AwaitSameDigest(t); got != digest {
			t.Errorf("the digest is %s, want %s", got, digest)
		}
		if status(t, n).ID == id {
			t.Error("the node has kept its ID")
		}
	})
}

// filesWith returns the names of a simulated node's files that match a pattern and contain a text.
func filesWith(n *grouptest.Node, pattern, text string) []string {
	host := simulated.Host(n)
	return slices.DeleteFunc(host.Glob(pattern), func(name string) bool {
		return !strings.Contains(host.ReadFile(name), text)
	})
}

// damage flips a bit in the first occurrence of a text in each file that matches a pattern.
func damage(t *testing.T, n *grouptest.Node, pattern, text string) {
	t.Helper()
	files := filesWith(n, pattern, text)
	if len(files) == 0 {
		t.Fatalf("%q is not in %s", text, pattern)
	}
	host, damaged := simulated.Host(n), string(text[0]^1)+text[1:]
	for _, name := range files {
		host.WriteFile(name, strings.Replace(host.ReadFile(name), text, damaged, 1))
	}
}

// A node that starts from an old copy of its files finds that out only when it hears from the leader. It takes a new ID
// while its connections are open, and must rejoin without a restart.
func TestDamageFoundWhileConnected(t *testing.T) {
	withGroup(t, grouptest.Options{Password: "secret"}, func(t *testing.T, g *grouptest.Group) {
		leader := g.AwaitHealthy(t)
		n := g.Others(leader)[0]
		id := status(t, n).ID
		oldCopy := simulated.Host(n).SnapshotDisk()
		c := leader.Client(t)
		c.Must(t, "SET", "newer", "than the copy")
		c.Must(t, "WAIT", "2", "0") // the leader must know that the node has stored it
		digest := g.AwaitSameDigest(t)

		n.Kill(t)
		simulated.Host(n).RestoreDisk(oldCopy)
		n.Start(t)
		awaitLog(t, n, "damaged")
		if got := g.AwaitSameDigest(t); got != digest {
			t.Errorf("the digest is %s, want %s", got, digest)
		}
		if status(t, n).ID == id {
			t.Error("the node has kept its ID")
		}
	})
}
