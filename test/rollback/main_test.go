package rollback

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"vermilion/test/deploytest"
	"vermilion/test/oracle"
)

func TestMain(m *testing.M) { os.Exit(oracle.Main(m)) }

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// write sets a key on a master, and waits until a number of replicas have it.
func write(t *testing.T, master *deploytest.Node, key string, replicas int) {
	t.Helper()
	c := master.Client(t)
	c.Must(t, "SET", key, "value")
	c.Must(t, "WAIT", strconv.Itoa(replicas), "0")
}

// wantReply expects the text of a reply to start with prefix.
func wantReply(t *testing.T, n *deploytest.Node, command, prefix string) {
	t.Helper()
	reply, err := n.Do(strings.Fields(command)...)
	if err != nil || !strings.HasPrefix(string(reply.Text), prefix) {
		t.Fatalf("%s on %s: %s, %v; want %s", command, n.Addr, reply, err, prefix)
	}
}

func awaitInfo(t *testing.T, n *deploytest.Node, field, value string) {
	t.Helper()
	oracle.Eventually(t, fmt.Sprintf("%s reports %s:%s", n.Addr, field, value), func() bool {
		return n.Info(field) == value
	})
}

func wantInfo(t *testing.T, n *deploytest.Node, field, want string) {
	t.Helper()
	if got := n.Info(field); got != want {
		t.Fatalf("%s reports %s:%s, want %s", n.Addr, field, got, want)
	}
}

// files returns the paths of the node's files that match a pattern.
func files(t *testing.T, n *deploytest.Node, pattern string) []string {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(n.Dir, pattern))
	check(t, err)
	return paths
}

func remove(t *testing.T, n *deploytest.Node, patterns ...string) {
	t.Helper()
	for _, pattern := range patterns {
		for _, path := range files(t, n, pattern) {
			check(t, os.RemoveAll(path))
		}
	}
}

// awaitAOF waits until the node's append-only file, if it has one, holds its data.
func awaitAOF(t *testing.T, n *deploytest.Node) {
	t.Helper()
	awaitInfo(t, n, "aof_rewrite_scheduled", "0")
	awaitInfo(t, n, "aof_rewrite_in_progress", "0")
}
