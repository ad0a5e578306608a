package master

import (
	"net"
	"strings"
	"testing"

	"vermilion/test/oracle"
)

// logged waits until the server's log contains text.
func logged(t *testing.T, server *oracle.Server, text string) {
	t.Helper()
	oracle.Eventually(t, "the log says "+text, func() bool { return strings.Contains(server.Log.String(), text) })
}

// TestSharedSnapshotFile attaches a replica while the RDB file for another replica is being written.
func TestSharedSnapshotFile(t *testing.T) {
	t.Parallel()
	master := start(t, oracle.Ours(t), "--repl-diskless-sync", "no", "--rdb-version", "10",
		"--rdb-key-save-delay", "10000", "--rdb-del-sync-files", "yes", "--save", "") // save rules would keep the file
	m := master.Client(t)
	m.Must(t, "DEBUG", "POPULATE", "10000")
	first := replicaOf(t, master)
	logged(t, master, "Background saving started")
	m.Must(t, "SET", "between", "both")
	second := replicaOf(t, master)
	logged(t, master, "Waiting for end of BGSAVE for SYNC")
	m.Must(t, "CONFIG", "SET", "rdb-key-save-delay", "0")
	online(t, m, 2)
	sameData(t, m, first.Client(t))
	sameData(t, m, second.Client(t))
	if n := strings.Count(master.Log.String(), "Background saving started"); n != 1 {
		t.Errorf("%d files were written", n)
	}
	logged(t, master, "Removing the RDB file used to feed replicas")
}

// One of two replicas that share a snapshot hangs. It is dropped, and the other replica completes its synchronization.
func TestStuckReplica(t *testing.T) {
	master := start(t, oracle.Ours(t), "--repl-diskless-sync-delay", "1000", "--repl-diskless-sync-max-replicas", "2", "--repl-timeout", "2",
		"--rdbcompression", "no", "--rdb-key-save-delay", "10000")
	m := master.Client(t)
	m.Must(t, "DEBUG", "POPULATE", "3000", "k", "10000")
	hangs, works := replicaOf(t, master), replicaOf(t, master)
	logged(t, master, "Background RDB transfer started")
	stop(t, hangs)
	m.Must(t, "CONFIG", "SET", "rdb-key-save-delay", "0") // only now may the transfer finish
	logged(t, master, "Disconnecting timedout replica (full sync)")
	logged(t, master, "1 replicas still up")
	sameData(t, m, works.Client(t))
}

// A replica resumes replication after its master is shut down and restarted.
func TestRestart(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	args := []string{"--save", "900 1", "--repl-diskless-sync-delay", "0"}
	master, err := oracle.Launch(oracle.Ours(t), dir, oracle.Options{TCP: true, Args: args})
	if err != nil {
		t.Fatal(err)
	}
	m := master.Client(t)
	replica := replicaOf(t, master).Client(t)
	online(t, m, 1)
	m.Must(t, "SET", "k", "v")
	m.Must(t, "SET", "expires", "v", "PX", "300")
	m.Must(t, "DEBUG", "SET-ACTIVE-EXPIRE", "0")
	if err := m.Send("SHUTDOWN"); err != nil {
		t.Fatal(err)
	}
	master.Wait()
	_, port, _ := net.SplitHostPort(master.Addr)
	oracle.Eventually(t, "the key's time is over", func() bool { n, _ := replica.Must(t, "PTTL", "expires").Int(); return n < 0 })
	again := start(t, oracle.Ours(t), append(args, "--dir", dir, "--port", port)...)
	again.Addr = master.Addr
	m = again.Client(t)
	online(t, m, 1)
	m.Must(t, "SET", "k", "w")
	sameData(t, m, replica)
	if full, partial := m.Info(t, "sync_full"), m.Info(t, "sync_partial_ok"); full != "0" || partial != "1" {
		t.Errorf("%s full and %s partial synchronizations", full, partial)
	}
}

// The replication link carries only the stream, so a replica that sends a command that needs a reply is dropped.
func TestReplicaSendingCommandsIsDropped(t *testing.T) {
	t.Parallel()
	master := start(t, oracle.Ours(t))
	for command, want := range map[string]string{
		"PING":  "Replica generated a reply to command 'ping', disconnecting it",
		"GET k": "== CRITICAL == This master is sending an error to its replica: '-ERR Replica can't interact with the keyspace' after processing the command 'get'",
	} {
		f := follow(t, master)
		if err := f.c.Send(strings.Fields(command)...); err != nil {
			t.Fatal(err)
		}
		if _, err := f.r.ReadByte(); err == nil {
			t.Errorf("%s got a reply", command)
		}
		logged(t, master, want)
	}
}
