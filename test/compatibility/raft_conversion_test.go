package compatibility

import (
	"crypto/sha1"
	"fmt"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"vermilion/internal/base/fsys"
	"vermilion/internal/base/logfile"
	"vermilion/internal/server/durable/raftconvert"
	"vermilion/internal/server/durable/raftdir"
	"vermilion/internal/testutil/faulty"
	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

// This file has the fixtures in which the nodes' files differ, and the tests of the conversion of log formats 1 to 3.

// answersFile holds what the program that has written a fixture answers after a restart on it, as lines of a script.
const answersFile = "answers.txt"

// largeScript spans several log entries.
var largeScript = "return 2 --" + strings.Repeat("x", 5<<20)

// recordAnswers restarts some nodes of a stored group, and stores their answers next to it.
func recordAnswers(t *testing.T, r release, g *grouptest.Group, dir string, nodes ...*grouptest.Node) {
	for _, n := range nodes {
		n.Start(t)
	}
	exists := "SCRIPT EXISTS"
	for _, source := range []string{"return 'snapshot'", "return 'log'", "return 'flushed'", largeScript} {
		exists += fmt.Sprintf(" %x", sha1.Sum([]byte(source)))
	}
	var answers string
	for _, line := range []string{
		"DBSIZE", "ACL USERS", "EXISTS unconfirmed", exists,
		"PEXPIRETIME {log}relative", "SORT_RO {log}popped ALPHA", "XRANGE {log}generated - +",
		inDatabase1("GET", "before"), inDatabase1("GET", "after"), inDatabase1("GET", "counter"),
		`EVAL "redis.call('SELECT', 1) return redis.sha1hex(redis.call('GET', 'large') or '')" 0`,
	} {
		answers += line + " => " + send(t, g, line) + "\n"
	}
	must(t, os.WriteFile(filepath.Join(dir, answersFile), []byte(answers), 0o644))
	r.check(t, g, settingsScript, dataScript)
}

func inDatabase1(argv ...string) string {
	return `EVAL "redis.call('SELECT', 1) return redis.call(unpack(ARGV))" 0 ` + strings.Join(argv, " ")
}

func checkAnswers(t *testing.T, r release, g *grouptest.Group, dir string) {
	for line := range strings.Lines(read(t, filepath.Join(dir, answersFile))) {
		command, reply, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " => ")
		query{command, reply}.check(t, g)
	}
	r.check(t, g, settingsScript, dataScript)
}

// writeKilledGroup writes three logs that begin and end at different entries. Node 2 lacks confirmed writes, and node 0
// ends with one that has not committed.
func writeKilledGroup(t *testing.T, r release, dir string) {
	g := grouptest.New(t, groupOptions)
	useRecordedHost(g)
	_, err := g.Launch()
	must(t, err)
	leader := g.Nodes[0]
	g.Transfer(t, leader)
	g.Must(t, "SCRIPT", "LOAD", "return 'flushed'")
	g.Must(t, "SCRIPT", "FLUSH")
	r.write(t, g, snapshotPart, settingsScript, dataScript)
	other := leader.Client(t)
	other.Must(t, "SELECT", "1")
	other.Must(t, "SET", "before", "value")
	g.AwaitSameDigest(t)
	for _, n := range g.Others(g.Nodes[2]) {
		n.Client(t).Must(t, "RAFT", "SNAPSHOT")
	}
	other.Must(t, "SET", "after", "value")
	g.AwaitSameDigest(t)
	g.Nodes[2].Kill(t)

	r.write(t, g, logPart, settingsScript, dataScript)
	g.Must(t, "SCRIPT", "LOAD", largeScript)
	for _, argv := range [][]string{{"MULTI"}, {"SET", "large", largeScript}, {"INCR", "counter"}, {"EXEC"}} {
		other.Must(t, argv...)
	}
	g.Nodes[1].Kill(t)

	before, err := leader.Status()
	must(t, err)
	must(t, leader.Client(t).Send("SET", "unconfirmed", "value"))
	oracle.Eventually(t, "the leader has logged the write and stepped down", func() bool {
		s, err := leader.Status()
		return err == nil && s.LastIndex > before.LastIndex && s.Role != "leader"
	})
	copyGroup(t, g, dir)
	recordAnswers(t, r, g, dir, g.Others(leader)...)
}

// checkKilledGroup starts node 0 only after the others have gone on without it, and then restarts all of them.
func checkKilledGroup(t *testing.T, r release, dir string) {
	g := grouptest.New(t, groupOptions)
	loadNode(t, g, dir, 2)
	loadNode(t, g, dir, 1)
	checkAnswers(t, r, g, dir)
	oracle.Want(t, g, "OK", "SET", "new", "value")
	loadNode(t, g, dir, 0)
	checkNodes(t, g)
	digest := g.AwaitSameDigest(t)

	for _, n := range g.Nodes {
		n.Kill(t)
	}
	_, err := g.Launch()
	must(t, err)
	oracle.Want(t, g, digest, "DEBUG", "DIGEST")
	r.check(t, g, settingsScript)
	checkNodes(t, g)
}

// writeRaisedGroup founds a group in the oldest log format, and then lets it switch to format 2, if that is newer. Only
// node 0 takes a snapshot after the switch.
func writeRaisedGroup(t *testing.T, r release, dir string) {
	g := grouptest.New(t, groupOptions)
	useRecordedHost(g)
	launch := func(format string) {
		for _, n := range g.Nodes {
			n.Kill(t)
			n.Args = []string{"--bind", recordedHost, "--raft-max-log-format", format}
		}
		_, err := g.Launch()
		must(t, err)
	}
	launch("1")
	r.write(t, g, snapshotPart, dataScript)
	takeSnapshots(t, g)
	launch("2")
	oracle.Eventually(t, "the group has left format 1", func() bool {
		return !strings.Contains(send(t, g, "RAFT STATUS"), "log-format 1 ")
	})
	r.write(t, g, snapshotPart, settingsScript)
	g.AwaitSameDigest(t)
	g.Nodes[0].Client(t).Must(t, "RAFT", "SNAPSHOT")
	r.write(t, g, logPart, settingsScript, dataScript)
	must(t, g.Verify())
	g.Must(t, "ACL", "SETUSER", "last", "on", ">password") // no log says that its last entry has committed
	storeGroup(t, g, dir)
	recordAnswers(t, r, g, dir, g.Nodes...)
}

func checkRaisedGroup(t *testing.T, r release, dir string) {
	g := grouptest.New(t, groupOptions)
	loadGroup(t, g, dir)
	checkAnswers(t, r, g, dir)
	checkNodes(t, g)
}

// In log format 1, each node has its own users and settings. Those of the first leader become the group's.
func TestFirstLeaderSuppliesUsersAndSettings(t *testing.T) {
	t.Parallel()
	g := grouptest.New(t, groupOptions)
	for i, n := range g.Nodes {
		n.Args = []string{"--user", "user" + strconv.Itoa(i), "on", "--lfu-log-factor", strconv.Itoa(i)}
	}
	loadGroup(t, g, unpack(t, release("c2ca6c4e").file("killed-group.zip")))
	first := strconv.Itoa(slices.Index(g.Nodes, g.AwaitHealthy(t)))
	wantShared := func() {
		checkNodes(t, g)
		for _, n := range g.Nodes {
			oracle.Want(t, n.Client(t), "default user"+first, "ACL", "USERS")
			oracle.Want(t, n.Client(t), "lfu-log-factor "+first, "CONFIG", "GET", "lfu-log-factor")
		}
	}
	wantShared()
	for _, n := range g.Nodes {
		n.Kill(t)
	}
	g.Nodes[0].Args, g.Nodes[1].Args, g.Nodes[2].Args = nil, nil, nil
	_, err := g.Launch()
	must(t, err)
	wantShared()
}

// A converted node enforces the last users that it has seen, even before it has a leader and can replay its log.
func TestConvertedNodeKnowsItsLastUsers(t *testing.T) {
	t.Parallel()
	g := grouptest.New(t, groupOptions)
	loadNode(t, g, unpack(t, release("8b889c72").file("raised-group.zip")), 1)
	oracle.Want(t, g.Nodes[1].Client(t), "OK", "AUTH", "last", "password")
}

// tree maps the paths of files to their content.
type tree map[string]string

func readTree(t *testing.T, files fsys.FS, root string) tree {
	t.Helper()
	entries, err := files.ReadDir(root)
	must(t, err)
	all := tree{}
	for _, e := range entries {
		path := filepath.Join(root, e.Name())
		if e.Name() == "lock" { // it holds no data
			continue
		}
		if !e.IsDir() {
			content, err := fsys.ReadFile(files, path)
			must(t, err)
			all[e.Name()] = string(content)
			continue
		}
		for name, content := range readTree(t, files, path) {
			all[filepath.Join(e.Name(), name)] = content
		}
	}
	return all
}

// oldNodes returns the files of the nodes in a fixture.
func oldNodes(t *testing.T, r release, name string) (nodes []tree) {
	dir := unpack(t, r.file(name+".zip"))
	for i := range 3 {
		nodes = append(nodes, readTree(t, fsys.OS, filepath.Join(dir, grouptest.Name, strconv.Itoa(i))))
	}
	return nodes
}

func newDisk(t *testing.T, seed int, files tree) (*faulty.FS, raftdir.Dir) {
	disk := faulty.New(uint64(seed))
	for name, content := range files {
		must(t, disk.WriteFile(filepath.Join("raft", name), []byte(content)))
	}
	return disk, raftdir.Dir{FS: disk, Path: "raft", Group: grouptest.Name}
}

func convert(dir raftdir.Dir) error {
	log := logfile.New()
	log.SetLevel(logfile.Warning)
	return raftconvert.Convert(dir, log)
}

// convertedNode is what a conversion has to produce, without the names that are chosen at random.
type convertedNode struct {
	identity raftdir.Identity
	state    string
	snapshot string
	entries  map[[2]uint64]string // by term and index
}

// inspect reads a converted directory, and expects it to hold the original files too.
func inspect(t *testing.T, dir raftdir.Dir, original tree) (n convertedNode) {
	t.Helper()
	var kept []tree
	names, err := dir.FS.ReadDir(dir.Path)
	must(t, err)
	for _, e := range names {
		if strings.HasPrefix(e.Name(), "original-") {
			kept = append(kept, readTree(t, dir.FS, dir.Join(e.Name())))
		} else if strings.HasPrefix(e.Name(), "snapshot-") {
			content, err := fsys.ReadFile(dir.FS, dir.Join(e.Name()))
			must(t, err)
			n.snapshot += string(content)
		}
	}
	if len(kept) != 1 || !maps.Equal(kept[0], original) {
		t.Fatalf("the original files are not kept as they were, among %v", names)
	}
	self, log, err := dir.Open()
	must(t, err)
	defer func() { must(t, log.Close()) }()
	state, _, _ := log.InitialState() // these three cannot fail
	first, _ := log.FirstIndex()
	last, _ := log.LastIndex()
	n.identity, n.state = self, fmt.Sprint(state.GetTerm(), state.GetVote(), state.GetCommit())
	entries, err := log.Entries(first, last+1, math.MaxUint64)
	must(t, err)
	n.entries = map[[2]uint64]string{}
	for _, e := range entries {
		n.entries[[2]uint64{e.GetTerm(), e.GetIndex()}] = string(e.GetData())
	}
	return n
}

// Raft never compares two entries with the same index and term, so the nodes must convert them alike.
func TestNodesConvertAnEntryAlike(t *testing.T) {
	t.Parallel()
	for _, fixture := range [][2]string{
		{"c2ca6c4e", "killed-group"}, {"8b889c72", "killed-group"}, {"8b889c72", "raised-group"},
	} {
		seen, compared := map[[2]uint64]string{}, 0
		for _, files := range oldNodes(t, release(fixture[0]), fixture[1]) {
			_, dir := newDisk(t, 0, files)
			must(t, convert(dir))
			for place, data := range inspect(t, dir, files).entries {
				if other, found := seen[place]; found {
					compared++
					if data != other {
						t.Errorf("%s: the nodes differ in entry %d", fixture, place)
					}
				}
				seen[place] = data
			}
		}
		if compared == 0 {
			t.Errorf("%s: no two nodes have the same entry", fixture)
		}
	}
}

func TestInterruptedConversionIsRepeated(t *testing.T) {
	t.Parallel()
	files := oldNodes(t, "8b889c72", "killed-group")[2]
	disk, dir := newDisk(t, 0, files)
	before := disk.Ops()
	must(t, convert(dir))
	operations := disk.Ops() - before
	wanted := inspect(t, dir, files)

	for step := 1; step <= operations; step++ {
		for name, restart := range map[string]func(*faulty.FS){"power": (*faulty.FS).Restart, "kill": (*faulty.FS).Kill} {
			disk, dir := newDisk(t, step, files)
			disk.CrashAt(step)
			_ = convert(dir) // the outcome of the last steps does not matter
			restart(disk)
			// An earlier server goes by the identity, and may still be started.
			if now := readTree(t, disk, dir.Path); now["node.json"] == files["node.json"] {
				maps.DeleteFunc(now, func(name, _ string) bool { return files[name] == "" })
				if !maps.Equal(now, files) {
					t.Fatalf("%s at step %d: the old identity is in place without the old files", name, step)
				}
			}
			must(t, convert(dir))
			must(t, convert(dir))
			got := inspect(t, dir, files)
			if got.identity != wanted.identity || got.state != wanted.state || got.snapshot != wanted.snapshot ||
				!maps.Equal(got.entries, wanted.entries) {
				t.Fatalf("%s at step %d: the result differs from that of an undisturbed conversion", name, step)
			}
		}
	}
}

func TestFailedConversionChangesNothing(t *testing.T) {
	t.Parallel()
	original := oldNodes(t, "8b889c72", "raised-group")[0]
	damage := func(pattern string) func(*faulty.FS, *raftdir.Dir) {
		return func(disk *faulty.FS, dir *raftdir.Dir) {
			for name, content := range original {
				if matches, _ := filepath.Match(pattern, name); matches { // the patterns are valid
					damaged := []byte(content)
					damaged[1000] ^= 1
					must(t, disk.WriteFile(dir.Join(name), damaged))
				}
			}
		}
	}
	for message, prepare := range map[string]func(*faulty.FS, *raftdir.Dir){
		"the snapshot file is missing or damaged": damage("snapshot-*"),
		"the write-ahead log is corrupt":          damage("wal/*"),
		"but raft-group is 'other'":               func(_ *faulty.FS, dir *raftdir.Dir) { dir.Group = "other" },
		syscall.ENOSPC.Error(): func(disk *faulty.FS, _ *raftdir.Dir) {
			disk.SetCapacity(int64(len(strings.Join(slices.Collect(maps.Values(original)), "")) + 1000))
		},
		"each node needs its own dir": func(_ *faulty.FS, dir *raftdir.Dir) {
			_, err := dir.Lock()
			must(t, err)
		},
	} {
		disk, dir := newDisk(t, 0, original)
		prepare(disk, &dir)
		before := readTree(t, disk, dir.Path)
		if err := convert(dir); err == nil || !strings.Contains(err.Error(), message) {
			t.Errorf("got %v, want %q", err, message)
		}
		if !maps.Equal(readTree(t, disk, dir.Path), before) {
			t.Errorf("%s: the files have changed", message)
		}
	}
}
