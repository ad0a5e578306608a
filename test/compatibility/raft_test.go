package compatibility

import (
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"vermilion/internal/base/crc"
	"vermilion/internal/protocol/raftgroup"
	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

// groupOptions avoid elections, which would repeat writes that are not idempotent, and fail searches across shards.
var groupOptions = grouptest.Options{Password: "secret", ElectionTimeout: grouptest.SteadyTimeout}

// useRecordedHost moves the nodes of a group that has not started yet to recordedHost.
func useRecordedHost(g *grouptest.Group) {
	for _, n := range g.Nodes {
		n.Addr = recordedHost + ":" + n.Port
		n.Entry = n.Addr
		n.Args = []string{"--bind", recordedHost}
	}
}

func takeSnapshots(t *testing.T, g *grouptest.Group) {
	g.AwaitSameDigest(t)
	for _, n := range g.Nodes {
		n.Client(t).Must(t, "RAFT", "SNAPSHOT")
	}
}

// storedDir returns the place of a node's raft-dir in a fixture.
func storedDir(dir string, g *grouptest.Group, node int) string {
	return filepath.Join(dir, g.Name(), strconv.Itoa(node))
}

func storeGroup(t *testing.T, g *grouptest.Group, dir string) {
	g.AwaitSameDigest(t)
	copyGroup(t, g, dir)
}

// copyGroup kills the nodes, and copies their files into a fixture.
func copyGroup(t *testing.T, g *grouptest.Group, dir string) {
	for _, n := range g.Nodes {
		n.Kill(t)
	}
	for i, n := range g.Nodes {
		must(t, os.CopyFS(storedDir(dir, g, i), os.DirFS(filepath.Join(n.Dir, "raft"))))
	}
}

// loadGroup starts the stored nodes on free ports, as when an operator moves a group to new addresses.
func loadGroup(t *testing.T, g *grouptest.Group, dir string) {
	for i := range g.Nodes {
		loadNode(t, g, dir, i)
	}
}

func loadNode(t *testing.T, g *grouptest.Group, dir string, i int) {
	must(t, os.Rename(storedDir(dir, g, i), filepath.Join(g.Nodes[i].Dir, "raft")))
	g.Nodes[i].Moved = true
	g.Nodes[i].Start(t)
}

// checkNodes expects each node to have read its own files. One that cannot sets them aside and copies the leader's
// data, which a client would not notice. It also expects the group to have left any older format.
func checkNodes(t *testing.T, g *grouptest.Group) {
	g.AwaitSameDigest(t)
	must(t, g.Verify())
	for _, n := range g.Nodes {
		oracle.AwaitPart(t, n, "raft_log_format:"+strconv.Itoa(raftgroup.Format), "INFO", "raft")
		for _, pattern := range []string{"damaged-*", "evidence-*"} {
			if found, err := filepath.Glob(filepath.Join(n.Dir, "raft", pattern)); err != nil || len(found) > 0 {
				t.Errorf("%s has rejected its files: %v, %v", n, found, err)
			}
		}
	}
}

func writeGroup(t *testing.T, r release, dir string) {
	g := grouptest.New(t, groupOptions)
	useRecordedHost(g)
	_, err := g.Launch()
	must(t, err)
	scripts := append(r.standaloneSettings(), dataScript)
	r.write(t, g, snapshotPart, scripts...)
	takeSnapshots(t, g)
	r.write(t, g, logPart, scripts...)
	g.Must(t, "SCRIPT", "LOAD", "return 1")
	must(t, g.Verify()) // adds the records of a verification to the log
	storeGroup(t, g, dir)
}

func checkGroup(t *testing.T, r release, dir string) {
	g := grouptest.New(t, groupOptions)
	loadGroup(t, g, dir)
	g.AwaitHealthy(t)
	r.check(t, g, append(r.standaloneSettings(), dataScript)...)
	oracle.Want(t, g, "1", "EVALSHA", "e0e1f9fabfc9d4800c877a703b823ac0578ff8db", "0")
	oracle.Want(t, g, "OK", "SET", "new", "value")
	checkNodes(t, g)
}

// writeDurableCluster writes two shards. The second part of the data is written to the second shard and then moves to
// the first, so that the logs hold both sides of a slot migration.
func writeDurableCluster(t *testing.T, r release, dir string) {
	c := grouptest.NewCluster(groupOptions)
	first, second := c.NewGroup(t), c.NewGroup(t)
	useRecordedHost(first)
	useRecordedHost(second)
	c.Assemble(t, first, second)
	move := func(part string, to *grouptest.Group) {
		slot := crc.Slot([]byte(part))
		c.Move(t, to, slot, slot)
		c.AwaitSettled(t)
	}
	move(snapshotPart, first)
	move(logPart, second)
	r.write(t, first, snapshotPart, settingsScript, dataScript)
	takeSnapshots(t, first)
	takeSnapshots(t, second)
	r.write(t, first, logPart, settingsScript)
	r.write(t, second, logPart, dataScript)
	second.Must(t, "SET", "{a}stays", "value")
	// Functions belong to a shard, and do not move with a slot.
	first.Must(t, "FUNCTION", "RESTORE", string(second.Must(t, "FUNCTION", "DUMP").Text))
	move(logPart, first)
	storeGroup(t, first, dir)
	storeGroup(t, second, dir)
}

func checkDurableCluster(t *testing.T, r release, dir string) {
	c := grouptest.NewCluster(groupOptions)
	first, second := c.NewGroup(t), c.NewGroup(t)
	c.Shards = []*grouptest.Group{first, second}
	loadGroup(t, first, dir)
	loadGroup(t, second, dir)
	second.Must(t, first.AwaitHealthy(t).MeetCommand()...)
	c.AwaitSettled(t)
	r.check(t, first, settingsScript, dataScript)
	oracle.Want(t, second, "{a}stays", "KEYS", "*")
	oracle.Want(t, second, "OK", "SET", "{a}new", "value")
	checkNodes(t, first)
	checkNodes(t, second)
}
