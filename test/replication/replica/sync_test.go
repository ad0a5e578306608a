package replica

import (
	"strings"
	"testing"

	"vermilion/test/oracle"
)

// TestCopy runs each kind of full synchronization while the master's data changes.
func TestCopy(t *testing.T) {
	t.Parallel()
	for _, way := range []struct{ diskless, load string }{{"no", "disabled"}, {"yes", "disabled"}, {"yes", "on-empty-db"}, {"yes", "swapdb"}} {
		t.Run(way.diskless+" "+way.load, func(t *testing.T) {
			t.Parallel()
			master := startMaster(t, "--repl-diskless-sync", way.diskless)
			w := newWriter(t, master)
			w.write(1000)
			w.c.Must(t, "DEBUG", "POPULATE", "20000")
			replica := startReplica(t, master, "--repl-diskless-load", way.load, "--io-threads", "2")
			w.write(1000)
			linked(t, replica)
			w.write(500)
			same(t, master, replica)
		})
	}
}

// TestCutLink repeatedly cuts the link, and expects a partial resynchronization each time.
func TestCutLink(t *testing.T) {
	t.Parallel()
	master := startMaster(t, "--repl-backlog-size", "100mb")
	replica := startReplica(t, master)
	linked(t, replica)
	w := newWriter(t, master)
	for range 5 {
		w.write(100)
		w.c.Must(t, "CLIENT", "KILL", "TYPE", "replica")
		w.write(100)
		linked(t, replica)
	}
	same(t, master, replica)
	if full := w.c.Info(t, "sync_full"); full != "1" {
		t.Errorf("%s full synchronizations; log of the replica:\n%s", full, replica.Log)
	}
}

// A restarted replica resumes from the replication offset in its RDB file.
func TestRestart(t *testing.T) {
	t.Parallel()
	master := startMaster(t)
	dir := t.TempDir()
	start := func() *oracle.Server {
		s, err := oracle.Launch(oracle.Ours(t), dir, oracle.Options{Args: []string{"--replicaof", address(t, master), "--save", "3600 1"}})
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	replica := start()
	linked(t, replica)
	w := newWriter(t, master)
	w.c.Must(t, "SELECT", "3") // the stream does not repeat this SELECT after the restart
	w.c.Must(t, "SET", "k", "before")
	same(t, master, replica)
	w.c.Must(t, "SET", "k", "between")
	if err := replica.Stop(); err != nil {
		t.Fatal(err)
	}
	w.write(100)
	replica = start()
	defer replica.Stop()
	w.write(100)
	same(t, master, replica)
	if full := w.c.Info(t, "sync_full"); full != "1" {
		t.Errorf("%s full synchronizations; log of the replica:\n%s", full, replica.Log)
	}
}

// TestSwitch points the replica at a promoted replica of the same master.
func TestSwitch(t *testing.T) {
	t.Parallel()
	old := startMaster(t, "--repl-ping-replica-period", "3600") // a ping could put the replica ahead of next
	next := startMaster(t, "--replicaof", address(t, old))
	linked(t, next)
	replica := startReplica(t, old)
	linked(t, replica)
	newWriter(t, old).write(200)
	same(t, old, replica)
	same(t, old, next)
	n := next.Client(t)
	n.Must(t, "REPLICAOF", "NO", "ONE")
	replica.Client(t).Must(t, append([]string{"REPLICAOF"}, strings.Fields(address(t, next))...)...)
	newWriter(t, next).write(200)
	same(t, next, replica)
	if full := n.Info(t, "sync_full"); full != "0" {
		t.Errorf("%s full synchronizations; log of the replica:\n%s", full, replica.Log)
	}
	c := replica.Client(t)
	if a, b := c.Info(t, "master_replid"), n.Info(t, "master_replid"); a != b {
		t.Errorf("the replica's ID is %s, the master's %s", a, b)
	}
	if a, b := c.Info(t, "second_repl_offset"), n.Info(t, "second_repl_offset"); a != b {
		t.Errorf("the replica's history changed its name at %s, the master's at %s", a, b)
	}
	c.Must(t, "REPLICAOF", "NO", "ONE")
	c.Must(t, "SET", "own", "1")
}

// TestPassword replicates from a master that requires a password.
func TestPassword(t *testing.T) {
	t.Parallel()
	master := startMaster(t, "--requirepass", "secret", "--user", "repl", "on", ">other", "~*", "+@all")
	replica := startReplica(t, master)
	c := replica.Client(t)
	oracle.Eventually(t, "that the master refuses", func() bool {
		return strings.Contains(replica.Log.String(), "NOAUTH Authentication required.")
	})
	c.Must(t, "CONFIG", "SET", "masterauth", "secret")
	linked(t, replica)
	c.Must(t, "CONFIG", "SET", "masteruser", "repl", "masterauth", "other")
	c.Must(t, "CLIENT", "KILL", "TYPE", "master")
	oracle.Eventually(t, "that it uses the other user", func() bool {
		m := master.Client(t)
		m.Must(t, "AUTH", "secret")
		return strings.Contains(string(m.Must(t, "CLIENT", "LIST", "TYPE", "replica").Text), "user=repl ")
	})
}
