package master

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

// stop suspends a server's process, simulating a hung host or network, until the test calls resume or ends.
func stop(t *testing.T, server *oracle.Server) (resume func()) {
	t.Helper()
	server.Pause(t)
	t.Cleanup(server.Resume)
	return server.Resume
}

// online waits until the master has n online replicas.
func online(t *testing.T, master *oracle.Client, n int) {
	t.Helper()
	oracle.Eventually(t, "all replicas are online", func() bool {
		return strings.Count(string(master.Must(t, "INFO", "replication").Text), "state=online") == n
	})
}

// TestChain attaches a sub-replica to a Vermilion replica.
func TestChain(t *testing.T) {
	t.Parallel()
	master := start(t, oracle.Ours(t), "--repl-diskless-sync-delay", "0")
	m := master.Client(t)
	m.Must(t, "SET", "before", "1")
	first := replicaOf(t, master)
	online(t, m, 1)
	second := replicaOf(t, first).Client(t)
	online(t, first.Client(t), 1)
	m.Must(t, "SET", "k", "v", "PX", "1")
	m.Must(t, "RPUSH", "l", "a", "b")
	sameData(t, m, second)
	if a, b := m.Info(t, "master_replid"), second.Info(t, "master_replid"); a != b {
		t.Errorf("replication IDs %s and %s", a, b)
	}
	oracle.Eventually(t, "the expired key is gone", func() bool { n, _ := second.Must(t, "DBSIZE").Int(); return n == 2 })
}

// Keys that the master evicts are also deleted on its replica.
func TestEviction(t *testing.T) {
	t.Parallel()
	master := start(t, oracle.Ours(t), "--repl-diskless-sync-delay", "0", "--maxmemory", "30mb", "--maxmemory-policy", "allkeys-random")
	m := master.Client(t)
	replica := replicaOf(t, master).Client(t)
	online(t, m, 1)
	var batch [][]string
	for i := range 40000 {
		batch = append(batch, []string{"SET", strings.Repeat("k", i%50) + string(rune('a'+i%26)) + strings.Repeat("x", i/1000), strings.Repeat("v", 2000)})
	}
	for len(batch) > 0 {
		if err := send(m, batch[:1000]); err != nil {
			t.Fatal(err)
		}
		batch = batch[1000:]
	}
	if m.InfoInt(t, "evicted_keys") == 0 {
		t.Error("the master has evicted nothing")
	}
	m.Must(t, "CONFIG", "SET", "maxmemory", "0") // otherwise the comparison itself evicts keys
	sameData(t, m, replica)
}

// TestLaggingReplica checks which commands wait for a hung replica, and for how long.
func TestLaggingReplica(t *testing.T) {
	t.Parallel()
	master := start(t, oracle.Ours(t), "--repl-diskless-sync-delay", "0", "--min-replicas-to-write", "1")
	m := master.Client(t)
	if r, err := m.Do("SET", "k", "v"); err != nil || r.String() != "-NOREPLICAS Not enough good replicas to write." {
		t.Errorf("SET without a replica: %s, %v", r, err)
	}
	replica := replicaOf(t, master)
	online(t, m, 1)
	resume := stop(t, replica)
	m.Must(t, "CONFIG", "SET", "min-replicas-to-write", "0")
	m.Must(t, "SET", "k", "v")
	if n, _ := m.Must(t, "WAIT", "1", "50").Int(); n != 0 {
		t.Errorf("%d replicas that hang have the data", n)
	}
	waits := master.Client(t)
	waits.Must(t, "INCR", "n") // without a write there is nothing to wait for
	if err := waits.Send("WAIT", "1", "0"); err != nil {
		t.Fatal(err)
	}
	oracle.Eventually(t, "a client waits", func() bool { return m.Info(t, "blocked_clients") == "1" })
	ends := master.Client(t)
	if err := ends.Send("SHUTDOWN"); err != nil {
		t.Fatal(err)
	}
	oracle.Eventually(t, "the shutdown waits", func() bool { return m.Info(t, "shutdown_in_milliseconds") != "" })
	m.Must(t, "SHUTDOWN", "ABORT")
	if r, err := ends.Read(); err != nil || r.String() != "-ERR Errors trying to SHUTDOWN. Check logs." {
		t.Errorf("the SHUTDOWN that was aborted: %s, %v", r, err)
	}
	m.Must(t, "FAILOVER")
	if state := m.Info(t, "master_failover_state"); state != "waiting-for-sync" {
		t.Errorf("the failover is %s", state)
	}
	m.Must(t, "FAILOVER", "ABORT")
	resume()
	if r, err := waits.Read(); err != nil || r.String() != ":1" {
		t.Errorf("WAIT, when the replica has gone on: %s, %v", r, err)
	}
	m.Must(t, "SET", "k", "w")
}

// TestRemoteBackup fetches a snapshot with redis-cli.
func TestRemoteBackup(t *testing.T) {
	t.Parallel()
	cli := oracletest.Program(t, "redis-cli")
	master := start(t, oracle.Ours(t), "--repl-diskless-sync-delay", "0", "--rdb-version", "10")
	m := master.Client(t)
	m.Must(t, "DEBUG", "POPULATE", "10000", "k", "1000")
	_, port, _ := strings.Cut(master.Addr, ":")
	for _, option := range []string{"--functions-rdb", "--rdb"} {
		dir := t.TempDir()
		if out, err := exec.Command(cli, "-p", port, option, filepath.Join(dir, "dump.rdb")).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", option, err, out)
		}
		copied := start(t, oracle.Real(t), "--dir", dir).Client(t)
		if option == "--rdb" {
			sameData(t, m, copied)
		} else if n, _ := copied.Must(t, "DBSIZE").Int(); n != 0 {
			t.Errorf("%d keys in addition to the functions", n)
		}
	}
	oracle.Eventually(t, "nobody follows any more", func() bool { return m.Info(t, "connected_slaves") == "0" })
}
