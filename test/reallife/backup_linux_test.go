package reallife

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"vermilion/internal/tools/remote"
	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

// A backup is a running redis-backup.
type backup struct {
	repository, spool string
	pid               int
}

// startBackup starts a backup that retains one period, and repeats all its maintenance within that time.
func startBackup(t *testing.T, c *grouptest.Cluster, period time.Duration) *backup {
	b := &backup{repository: t.TempDir(), spool: t.TempDir()}
	seconds := func(d time.Duration) string { return fmt.Sprintf("%.0fs", max(1, d.Seconds())) }
	cmd := oracle.ToolCommand(t, "redis-backup", "run", c.Shards[0].Nodes[0].Addr, b.repository,
		"--spool", b.spool, "--server", oracle.Ours(t).Path, "--retain", seconds(period),
		"--base-interval", seconds(period/3), "--merge-interval", seconds(period/60),
		"--verify-interval", seconds(period))
	oracle.Background(t, cmd)
	b.pid = cmd.Process.Pid
	return b
}

// A timeRange is a range or a gap in the output of "redis-backup list".
type timeRange struct{ Shard, From, To, Last string }

type listing struct {
	Ranges, Gaps []timeRange
	Undecided    []string
}

func (b *backup) list(t *testing.T) (l listing) {
	check(t, json.Unmarshal(runTool(t, "redis-backup", "list", b.repository, "--json"), &l))
	return l
}

func (b *backup) checkContinuous(t *testing.T) {
	t.Helper()
	if l := b.list(t); len(l.Gaps)+len(l.Undecided) > 0 {
		t.Errorf("the backup is not continuous: %+v", l)
	}
}

// awaitStored waits until the repository has all writes of a shard.
func (b *backup) awaitStored(t *testing.T, g *grouptest.Group) {
	info := remote.ParseInfo(string(g.Must(t, "INFO", "replication").Text))
	oracle.Eventually(t, "the backup of "+g.Name(), func() bool {
		return slices.ContainsFunc(b.list(t).Ranges, func(r timeRange) bool {
			offset, err := strconv.ParseInt(strings.TrimPrefix(r.Last, info["master_replid"]+":"), 10, 64)
			return err == nil && offset >= info.Int("master_repl_offset")
		})
	})
}

// checkRestore compares the latest state of the backup with an idle cluster, and returns a server with that state.
func (b *backup) checkRestore(t *testing.T, c *grouptest.Cluster) *oracle.Client {
	var want []string
	for _, g := range c.Shards {
		want = append(want, keyDigests(t, g.Must)...)
		b.awaitStored(t, g)
	}
	bin, dir := oracle.Ours(t), t.TempDir()
	file := filepath.Join(dir, "dump.rdb")
	runTool(t, "redis-backup", "verify", b.repository, "--server", bin.Path)
	runTool(t, "redis-backup", "restore", b.repository, "--server", bin.Path, "--output", file)
	restored := oracle.Start(t, bin, oracle.Options{Args: []string{"--dir", dir}}).Client(t)
	got := keyDigests(t, restored.Must)
	slices.Sort(want)
	slices.Sort(got)
	t.Logf("backup: %d keys restored", len(got))
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the restored data differs (-cluster +backup):\n%.4000s", diff)
	}
	oracle.Eventually(t, "the restored index", func() bool {
		info := restored.Must(t, "FT.INFO", "catalog").Elems
		i := slices.IndexFunc(info, func(r oracle.Reply) bool { return string(r.Text) == "indexing" })
		return string(info[i+1].Text) == "0"
	})
	return restored
}

// keyDigests returns each key of a server with a digest of its value and its deadline.
func keyDigests(t *testing.T, must func(testing.TB, ...string) oracle.Reply) []string {
	var keys []string
	for _, key := range must(t, "KEYS", "*").Elems {
		keys = append(keys, string(key.Text))
	}
	digests := must(t, append([]string{"DEBUG", "DIGEST-STATE"}, keys...)...).Elems
	for i := range keys {
		keys[i] += " " + string(digests[i].Text)
	}
	return keys
}
