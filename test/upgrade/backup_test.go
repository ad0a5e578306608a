package upgrade

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"syscall"
	"testing"

	"vermilion/test/deploytest"
	"vermilion/test/oracle"
	"vermilion/test/previous"
)

func runTool(t *testing.T, program string, args ...string) {
	t.Helper()
	if output, err := oracle.ToolCommand(t, program, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s %q: %v\n%s", program, args, err, output)
	}
}

// A backup is the continuous backup of a server.
type backup struct {
	source            *deploytest.Node
	repository, spool string
}

// start runs a version of redis-backup, and waits until it receives the server's writes. stop ends it with SIGTERM.
func (b backup) start(t *testing.T, program string) (stop func()) {
	t.Helper()
	cmd := exec.Command(program, "run", b.source.Addr, b.repository, "--spool", b.spool)
	cmd.Env = append(cmd.Environ(), "REDIS_BACKUP_SOURCE_PASSWORD="+password)
	oracle.Background(t, cmd)
	b.awaitOnline(t)
	return func() {
		t.Helper()
		if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
			t.Fatal(err)
		}
		if err := cmd.Wait(); err != nil {
			t.Fatalf("redis-backup: %v", err)
		}
		oracle.Eventually(t, "the backup has disconnected", func() bool { return b.source.Info("backup0") == "" })
	}
}

func (b backup) awaitOnline(t *testing.T) {
	t.Helper()
	online := regexp.MustCompile("state=online")
	oracle.Eventually(t, "the backup is online", func() bool { return online.MatchString(b.source.Info("backup0")) })
}

// mark writes a key, waits until the repository has that write, and returns its position.
func (b backup) mark(t *testing.T, name string) (position string) {
	t.Helper()
	b.source.Client(t).Must(t, "SADD", name, "mark")
	entry := regexp.MustCompile(`([0-9a-f]{40}:\d+).*` + name)
	var match [][]byte
	oracle.Eventually(t, "the repository has the key "+name, func() bool {
		// The command fails until there is a base.
		output, _ := oracle.ToolCommand(t, "redis-backup", "log", b.repository, "--command", "sadd").Output()
		match = entry.FindSubmatch(output)
		return match != nil
	})
	return string(match[1])
}

// restore starts a new server with the data that the given options of redis-backup restore select.
func (b backup) restore(t *testing.T, options ...string) *deploytest.Node {
	t.Helper()
	n := deploytest.StartNode(t, oracle.Ours(t), "requirepass "+password)
	n.Kill(t)
	file := filepath.Join(n.Dir, "dump.rdb")
	args := []string{"restore", b.repository, "--output", file, "--server", oracle.Ours(t).Path}
	runTool(t, "redis-backup", append(args, options...)...)
	n.Start(t)
	return n
}

func TestBackup(t *testing.T) {
	for name, config := range map[string][]string{"snapshots": nil, "append-only file": {"appendonly yes"}} {
		t.Run(name, func(t *testing.T) {
			source := startPrevious(t, config...)
			w := startWriter(t, source.Addr)
			b := backup{source, t.TempDir(), t.TempDir()}
			stop := b.start(t, previous.Program(t, "redis-backup"))
			b.mark(t, "previous-backup")

			stop()
			w.awaitProgress(t)
			b.start(t, oracle.Tool(t, "redis-backup"))
			count := w.acknowledged.Load()
			position := b.mark(t, "previous-server")

			source.Upgrade(t, oracle.Ours(t))
			b.awaitOnline(t)
			w.finish(t)
			b.mark(t, "new-server")

			checkKeys(t, count, b.restore(t, "--before", position).Addr)
			original, restored := source.Client(t), b.restore(t).Client(t)
			if got, want := restored.Digest(t), original.Digest(t); got != want {
				t.Errorf("the restored data has the digest %s, want %s", got, want)
			}
			runTool(t, "redis-backup", "verify", b.repository, "--server", oracle.Ours(t).Path)
		})
	}
}
