package compatibility

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"vermilion/test/deploytest"
	"vermilion/test/oracle"
)

// In a new cluster, the first shard has the slot of movedTag, and the second one that of stayingTag.
const (
	movedTag   = "{b}"
	movedSlot  = "3300"
	stayingTag = "{c}"
)

// moveSlot migrates movedSlot atomically, and waits until the source has deleted its keys.
func moveSlot(t *testing.T, source, target *oracle.Client) {
	source.Must(t, "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", movedSlot, movedSlot, "NODE", send(t, target, "CLUSTER MYID"))
	oracle.Eventually(t, "the slot has moved", func() bool {
		reply, err := target.Do("EXISTS", movedTag+"early:0")
		return err == nil && string(reply.Text) == "1" && send(t, source, "CLUSTER COUNTKEYSINSLOT "+movedSlot) == "0"
	})
}

// writeMovedSlot writes both ends of a migration. The RDB file of the source still has the keys.
func writeMovedSlot(t *testing.T, _ release, dir string) {
	shards := deploytest.StartCluster(t, 0, "bind 127.0.0.1 "+recordedHost, "cluster-announce-ip "+recordedHost,
		loseUnsavedWrites)
	source, target := shards[0][0].Client(t), shards[1][0].Client(t)
	setKeys(t, source, movedTag+"early:")
	source.Must(t, "SAVE")
	moveSlot(t, source, target)
	oracle.Eventually(t, "the nodes have recorded the migration and the announced addresses", func() bool {
		source.Must(t, "CLUSTER", "SAVECONFIG")
		target.Must(t, "CLUSTER", "SAVECONFIG")
		text := read(t, filepath.Join(shards[0][0].Dir, "nodes.conf")) + read(t, filepath.Join(shards[1][0].Dir, "nodes.conf"))
		return !strings.Contains(text, "127.0.0.1:") && !strings.Contains(text, "staleSlots")
	})
	storeNode(t, shards[0][0], filepath.Join(dir, "source"))
	storeNode(t, shards[1][0], filepath.Join(dir, "target"))
}

func checkMovedSlot(t *testing.T, _ release, dir string) {
	target := start(t, filepath.Join(dir, "target"), "--cluster-enabled", "yes")
	target.Must(t, "CLUSTER", "SAVECONFIG")
	wantParts(t, read(t, filepath.Join(dir, "target", "nodes.conf")), " importedSlots "+movedSlot+"/")

	source := start(t, filepath.Join(dir, "source"), "--cluster-enabled", "yes")
	oracle.Eventually(t, "the source has deleted the outdated keys", func() bool {
		source.Must(t, "CLUSTER", "SAVECONFIG")
		return strings.Contains(read(t, filepath.Join(dir, "source", "nodes.conf")), " vacatedSlots "+movedSlot)
	})
	oracle.Want(t, source, "0", "DBSIZE")
}

// writeClusterBackup writes the backup of a cluster in which a slot moves and receives further keys, after which its
// new owner is flushed. If isAway is set, the backup learns of all that only when it catches up.
func writeClusterBackup(isAway bool) func(*testing.T, release, string) {
	return func(t *testing.T, _ release, dir string) {
		shards := deploytest.StartCluster(t, 0)
		source, target, third := shards[0][0].Client(t), shards[1][0].Client(t), shards[2][0].Client(t)
		// A write that follows a stored one has a later time, and thus gives the backup time to see the slots.
		settle := func() {
			for range 3 {
				third.Must(t, "PUBLISH", "news", "text")
				target.Must(t, "SET", stayingTag, "value")
				awaitStored(t, dir, source, target, third)
			}
		}
		kill := startBackup(t, shards[0][0].Port, dir, "--merge-interval", "2s")
		awaitStored(t, dir, source, target, third)
		setKeys(t, source, movedTag+"early:")
		settle()
		if isAway {
			kill()
		}
		moveSlot(t, source, target)
		if !isAway {
			settle()
		}
		setKeys(t, target, movedTag+"late:")
		target.Must(t, "FLUSHALL")
		if isAway {
			kill = startBackup(t, shards[0][0].Port, dir)
		}
		settle()
		kill()
	}
}

func checkClusterBackup(t *testing.T, r release, dir string) {
	path := upgradeRepository(t, r, dir)
	runBackup(t, "verify", path, "--max-age", "0", "--server", oracle.Ours(t).Path)
	position := logPosition.FindString(runBackup(t, "log", path, "--command", "flushall"))
	oracle.Want(t, restored(t, path, "--before", position), strconv.Itoa(2*manyKeys+1), "DBSIZE")
	oracle.Want(t, restored(t, path), stayingTag, "KEYS", "*")
}

// checkpointFile holds what a consumer of a feed has stored.
const checkpointFile = "checkpoint"

// writeFeed writes the backup of a cluster whose streams note a migration, and a checkpoint from before its first write.
func writeFeed(t *testing.T, r release, dir string) {
	writeClusterBackup(false)(t, r, dir)
	path := filepath.Join(dir, repositoryDir)
	first := logPosition.FindString(runBackup(t, "log", path, "--command", "set", "--key", movedTag+"early:0"))
	var start struct {
		Positions  []string
		Checkpoint string
	}
	decode := func(output string) { must(t, json.NewDecoder(strings.NewReader(output)).Decode(&start)) }
	decode(runBackup(t, "restore", path, "--before", first, "--dry-run", "--allow-empty", "--json"))
	decode(runBackup(t, "log", path, "--from", strings.Join(start.Positions, ","), "--json"))
	must(t, os.WriteFile(filepath.Join(dir, checkpointFile), []byte(start.Checkpoint), 0o600))
}

func checkFeed(t *testing.T, r release, dir string) {
	checkClusterBackup(t, r, dir)
	checkpoint := read(t, filepath.Join(dir, checkpointFile))
	feed := runBackup(t, "log", filepath.Join(dir, repositoryDir), "--after", checkpoint, "--key", movedTag+"*")
	sets, lines := strings.Count(feed, " SET "+movedTag), strings.Count(feed, "\n")
	if sets != 2*manyKeys || lines != sets+1 || strings.LastIndex(feed, "early:") > strings.Index(feed, "late:") {
		t.Errorf("want only the early keys, the late ones and FLUSHALL, but got\n%s", feed)
	}
	wantParts(t, feed, "FLUSHALL  (in the slots")
}
