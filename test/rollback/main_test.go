package rollback

import (
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"vermilion/test/oracle"
	"vermilion/test/world"
	"vermilion/test/world/replicated"
)

func TestMain(m *testing.M) { os.Exit(oracle.Main(m)) }

// margin is enough for a replica to reconnect, and for the servers to act on a timeout.
const margin = 1500 * time.Millisecond

// recordDelay is enough for a master to record a new replica.
const recordDelay = 300 * time.Millisecond

// rareSaves is persistence that leaves it to each test when an RDB file is written. It has no journal, so that a kill
// loses writes, as a power failure would.
const rareSaves = "save 1000000 1\njournal no"

// noSaving is the configuration of a cache.
const noSaving = `save ""`

// play runs a story in parallel with the others.
func play(t *testing.T, story world.Story) {
	t.Helper()
	t.Parallel()
	world.Run(t, story)
}

// start starts a master with replicas.
func start(t *testing.T, w *world.World, replicas int, config ...string) *replicated.Set {
	t.Helper()
	return replicated.Start(t, w, replicas, append([]string{rareSaves}, config...)...)
}

func startServer(w *world.World, name string, config ...string) *world.Node {
	return replicated.StartServer(w, name, append([]string{rareSaves}, config...)...)
}

// startWith starts a node with options that apply only to this start.
func startWith(n *world.Node, options ...string) {
	args := n.Args
	n.Args = slices.Concat(args, options)
	n.Start()
	n.Args = args
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// A server is a simulated node or a process.
type server interface {
	Dial() (*oracle.Client, error)
	Do(argv ...string) (oracle.Reply, error)
	Info(field string) string
}

// write sets a key on a master, and waits until a number of replicas have it.
func write(t *testing.T, master server, key string, replicas int) {
	t.Helper()
	c, err := master.Dial()
	check(t, err)
	defer c.Close()
	c.Must(t, "SET", key, "value")
	c.Must(t, "WAIT", strconv.Itoa(replicas), "0")
}

func wantInfo(t *testing.T, n server, field, want string) {
	t.Helper()
	if got := n.Info(field); got != want {
		t.Fatalf("INFO has %s:%s, want %s", field, got, want)
	}
}

// imitateSentinel makes a server believe that it is monitored. No failover follows.
func imitateSentinel(t *testing.T, n *world.Node) {
	t.Helper()
	n.Client().Must(t, "SUBSCRIBE", "__sentinel__:hello")
}

func remove(n *world.Node, patterns ...string) {
	for _, pattern := range patterns {
		for _, name := range n.Glob(pattern) {
			n.Remove(name)
		}
	}
}

// emptyDisk leaves a node only its configuration file.
func emptyDisk(n *world.Node) {
	config := n.ReadFile(replicated.ConfigFile)
	n.Wipe()
	n.WriteFile(replicated.ConfigFile, config)
}

// awaitAOF waits until the node's append-only file, if it has one, holds its data.
func awaitAOF(n *world.Node) {
	n.AwaitInfo("aof_rewrite_scheduled", "0")
	n.AwaitInfo("aof_rewrite_in_progress", "0")
}
