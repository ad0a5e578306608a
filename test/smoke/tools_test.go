package smoke

import (
	"regexp"
	"testing"

	"vermilion/test/deploytest"
	"vermilion/test/oracle"
)

// runTool runs one of the project's programs, which must succeed, and returns its output.
func runTool(t *testing.T, program string, args ...string) string {
	t.Helper()
	output, err := oracle.ToolCommand(t, program, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %q: %v\n%s", program, args, err, output)
	}
	return string(output)
}

var logPosition = regexp.MustCompile(`[0-9a-f]{40}:\d+`)

// awaitPosition waits until a read-only command of redis-backup prints a position, and returns it.
func awaitPosition(t *testing.T, args ...string) string {
	t.Helper()
	var position []byte
	oracle.Eventually(t, "redis-backup "+args[0]+" prints a position", func() bool {
		output, _ := oracle.ToolCommand(t, "redis-backup", args...).Output() // fails while the repository is empty
		position = logPosition.Find(output)
		return position != nil
	})
	return string(position)
}

func TestBackupAndRestore(t *testing.T) {
	t.Parallel()
	n := deploytest.StartNode(t, oracle.Ours(t))
	c := n.Client(t)
	var data dataset
	data.write(t, c) // this batch is restored from the base, and the next one from the log
	repository := t.TempDir()
	oracle.Background(t, oracle.ToolCommand(t, "redis-backup", "run", n.Addr, repository, "--spool", t.TempDir()))
	awaitPosition(t, "list", repository)
	data.write(t, c)
	c.Must(t, "FLUSHALL")

	mistake := awaitPosition(t, "log", repository, "--command", "flushall")
	target := deploytest.StartNode(t, oracle.Ours(t))
	runTool(t, "redis-backup", "restore", repository, "--before", mistake, "--target", target.Addr,
		"--server", oracle.Ours(t).Path)
	data.check(t, target.Client(t))
}

func TestMigration(t *testing.T) {
	t.Parallel()
	source, target := deploytest.StartNode(t, oracle.Ours(t)), deploytest.StartNode(t, oracle.Ours(t))
	var data dataset
	data.write(t, source.Client(t))
	runTool(t, "redis-migrate", "--once", source.Addr, target.Addr)
	data.check(t, target.Client(t))
}
