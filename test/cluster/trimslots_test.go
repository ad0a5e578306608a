package cluster

import (
	"os"
	"path/filepath"
	"testing"

	"vermilion/internal/net/resp"
	"vermilion/test/oracle"
)

// TRIMSLOTS deletes the keys in slots that the node does not serve. Redis writes the command to its AOF after a
// migration, and Vermilion can load such a file.
func TestTrimSlots(t *testing.T) {
	t.Parallel()
	ours := oracle.Ours(t)
	n := start(t, ours)
	n.c.Must(t, "CLUSTER", "ADDSLOTSRANGE", "0", "16383")
	n.c.AwaitAccepted(t, "^CLUSTERDOWN", "SET", "a", "1") // in slot 15495
	n.c.Must(t, "SET", "b", "1")                          // in slot 3300
	trim := []string{"TRIMSLOTS", "RANGES", "1", "3300", "3300"}
	for _, c := range []struct {
		argv []string
		want string
	}{
		{trim, "ERR the slot 3300 is served by this node"},
		{[]string{"TRIMSLOTS", "RANGES", "2", "3300", "3300"}, "ERR invalid number of ranges"},
		{[]string{"TRIMSLOTS", "SLOTS", "1", "3300", "3300"}, "ERR missing ranges argument"},
	} {
		if reply, err := n.c.Do(c.argv...); err != nil || string(reply.Text) != c.want {
			t.Errorf("%q: %s, %v, want %s", c.argv, reply, err, c.want)
		}
	}

	n.kill(t)
	f, err := os.OpenFile(filepath.Join(n.dir, "appendonlydir", "appendonly.aof.1.incr.aof"), os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	_, err = f.Write(resp.AppendCommand(nil, trim...))
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	if err != nil {
		t.Fatal(err)
	}
	n.launch(t, ours)
	oracle.Eventually(t, "the file is loaded", func() bool { return n.c.Info(t, "loading") == "0" })
	if keys := stored(t, n); keys != 1 {
		t.Errorf("%d keys were loaded, want only that of the other slot", keys)
	}

	n.c.Must(t, "CLUSTER", "DELSLOTS", "15495")
	n.c.Must(t, "TRIMSLOTS", "RANGES", "1", "15495", "15495")
	oracle.Eventually(t, "the key is gone", func() bool { return stored(t, n) == 0 })
}
