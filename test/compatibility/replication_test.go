package compatibility

import (
	"encoding/binary"
	"encoding/json"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"vermilion/internal/base/fsys"
	"vermilion/test/deploytest"
	"vermilion/test/oracle"
)

// The contents of the fixtures of a master and its replica.
const (
	masterDir   = "master"
	replicaDir  = "replica"
	stateFile   = "dump.rdb.state"
	crashRecord = "dump.rdb.replicas" // up to version 0.1.0
)

// loseUnsavedWrites configures a server to have no journal, so that a kill takes it back to its RDB file.
const loseUnsavedWrites = `save ""`

// manyKeys is the number of keys that setKeys writes.
const manyKeys = 100

func setKeys(t *testing.T, c *oracle.Client, prefix string) {
	t.Helper()
	for i := range manyKeys {
		c.Must(t, "SET", prefix+strconv.Itoa(i), "value")
	}
}

// storeNode kills a server, and copies its directory into a fixture.
func storeNode(t *testing.T, n *deploytest.Node, dir string) {
	n.Kill(t)
	must(t, os.CopyFS(dir, os.DirFS(n.Dir)))
}

func startReplica(t *testing.T, dir string, master *oracle.Client, args ...string) *oracle.Client {
	return start(t, dir, append(args, "--replicaof", "127.0.0.1", master.Info(t, "tcp_port"))...)
}

func awaitLink(t *testing.T, replica *oracle.Client) {
	t.Helper()
	oracle.Eventually(t, "the link is up", func() bool { return replica.Info(t, "master_link_status") == "up" })
}

// writeCrashedMaster writes a master whose RDB file has one key, and a replica that has received many more.
func writeCrashedMaster(t *testing.T, _ release, dir string) {
	shard := deploytest.StartShard(t, 1, loseUnsavedWrites)
	master := shard[0].Client(t)
	oracle.Eventually(t, "the master has recorded its replica", func() bool {
		text, _ := os.ReadFile(filepath.Join(shard[0].Dir, stateFile)) // it does not exist at first
		return len(text) > 0
	})
	master.Must(t, "SET", "saved", "value")
	master.Must(t, "SAVE")
	setKeys(t, master, "lost:")
	oracle.Want(t, master, "1", "WAIT", "1", "0")
	shard[1].Client(t).Must(t, "SAVE")
	storeNode(t, shard[0], filepath.Join(dir, masterDir))
	storeNode(t, shard[1], filepath.Join(dir, replicaDir))
}

func checkCrashedMaster(t *testing.T, _ release, dir string) {
	passOffAsOriginal(t, filepath.Join(dir, masterDir))
	// In the strict mode, a master yields even without Sentinels, and for as long as the test takes.
	master := start(t, filepath.Join(dir, masterDir), "--repl-rollback-protection", "strict")
	replica := startReplica(t, filepath.Join(dir, replicaDir), master)
	var state string
	oracle.Eventually(t, "the master has decided", func() bool {
		state = master.Info(t, "repl_rollback_state")
		return state != "checking"
	})
	if state != "yielding" {
		t.Errorf("the master is %s, and rolls its replica back", state)
	}
	replica.Must(t, "REPLICAOF", "NO", "ONE")
	oracle.Want(t, replica, strconv.Itoa(1+manyKeys), "DBSIZE")
}

// passOffAsOriginal gives unpacked files the times that their crash record names, if it names any. A server takes files
// with other times for a restore.
func passOffAsOriginal(t *testing.T, dir string) {
	file := filepath.Join(dir, crashRecord)
	if !fsys.IsRegular(fsys.OS, file) {
		passOffState(t, dir)
		return
	}
	text := read(t, file)
	if !strings.HasPrefix(text, "{") {
		return
	}
	var record struct {
		RDB  struct{ ModTime int64 }
		Born int64
	}
	must(t, json.Unmarshal([]byte(text), &record))
	must(t, os.Chtimes(filepath.Join(dir, "dump.rdb"), time.Time{}, time.Unix(0, record.RDB.ModTime)))
	born := func(at int64) string { return `"Born":` + strconv.FormatInt(at, 10) }
	text = strings.Replace(text, born(record.Born), born(fsys.OS.Times(file).Born), 1)
	must(t, os.WriteFile(file, []byte(text), 0o600))
}

// passOffState is passOffAsOriginal for version 3 of the state, into which it writes the times of the files.
func passOffState(t *testing.T, dir string) {
	const rdbTimes, nextRDBTimes, ownBirth, ownModTime = 40, 104, 192, 264 // offsets
	file := filepath.Join(dir, stateFile)
	state := []byte(read(t, file))
	put := func(offset int, value int64) { binary.LittleEndian.PutUint64(state[offset:], uint64(value)) }
	for _, offset := range []int{rdbTimes, nextRDBTimes} {
		put(offset, math.MaxInt64)
		put(offset+8, fsys.OS.Times(filepath.Join(dir, "dump.rdb")).Born)
	}
	put(ownBirth, fsys.OS.Times(file).Born)
	put(ownModTime, math.MaxInt64)
	must(t, os.WriteFile(file, state, 0o600))
}

// writeReplicatedAOF writes the AOFs of a master and its replica, and a backup, all of which have the same writes.
func writeReplicatedAOF(t *testing.T, _ release, dir string) {
	shard := deploytest.StartShard(t, 1, "appendonly yes", "appendfsync always")
	master, replica := shard[0].Client(t), shard[1].Client(t)
	oracle.Eventually(t, "the replica has an AOF", func() bool {
		return replica.Info(t, "aof_rewrite_in_progress")+replica.Info(t, "aof_rewrite_scheduled") == "00"
	})
	kill := startBackup(t, shard[0].Port, dir)
	awaitStored(t, dir, master)
	setKeys(t, master, "first:")
	master.Must(t, "PUBLISH", "news", "advances the offset, so that the next write needs an annotation")
	setKeys(t, master, "second:")
	oracle.Want(t, master, "1 1", "WAITAOF", "1", "1", "0")
	awaitStored(t, dir, master)
	kill()
	storeNode(t, shard[0], filepath.Join(dir, masterDir))
	storeNode(t, shard[1], filepath.Join(dir, replicaDir))
}

// checkReplicatedAOF expects the lineages to show that the restarted master has all writes of the replica and the
// backup.
func checkReplicatedAOF(t *testing.T, _ release, dir string) {
	master := start(t, filepath.Join(dir, masterDir), "--appendonly", "yes", "--repl-diskless-sync-delay", "0")
	replica := startReplica(t, filepath.Join(dir, replicaDir), master, "--appendonly", "yes")
	awaitLink(t, replica)
	oracle.Want(t, replica, strconv.Itoa(2*manyKeys), "DBSIZE")
	if copies, err := filepath.Glob(filepath.Join(dir, replicaDir, "*kept*")); err != nil || len(copies) > 0 {
		t.Errorf("the replica has kept a needless copy: %v, %v", copies, err)
	}

	master.Must(t, "SET", "upgraded", "value")
	path, address := filepath.Join(dir, repositoryDir), backupHost+":"+master.Info(t, "tcp_port")
	runBackup(t, "configure", path, "--source", address, "--retain", "0")
	runBackup(t, "base", address, path)
	oracle.Want(t, restored(t, path), strconv.Itoa(2*manyKeys+1), "DBSIZE")
}

// writeKeptCopies writes the copies that a server keeps when unrelated masters replace its data twice.
func writeKeptCopies(t *testing.T, _ release, dir string) {
	n := deploytest.StartNode(t, oracle.Ours(t))
	c := n.Client(t)
	for range 2 {
		c.Must(t, "REPLICAOF", "NO", "ONE")
		setKeys(t, c, "discarded:")
		c.Must(t, "REPLICAOF", "127.0.0.1", deploytest.StartNode(t, oracle.Ours(t)).Port)
		awaitLink(t, c)
	}
	storeNode(t, n, dir)
}

func checkKeptCopies(t *testing.T, _ release, dir string) {
	copies, err := filepath.Glob(filepath.Join(dir, "dump.rdb.kept-*"))
	if err != nil || len(copies) == 0 {
		t.Fatalf("the fixture has no copies: %v", err)
	}
	c := start(t, dir)
	oracle.Eventually(t, "INFO counts the copies", func() bool {
		return c.InfoInt(t, "repl_kept_copies") == int64(len(copies))
	})
	for _, file := range copies {
		oracle.Want(t, start(t, dir, "--dbfilename", filepath.Base(file)), strconv.Itoa(manyKeys), "DBSIZE")
	}
}
