package migrate

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"vermilion/internal/tools/migrate"
	"vermilion/test/oracle"
)

const toolEnv = "REDIS_MIGRATE_TEST_TOOL"

func TestMain(m *testing.M) {
	if os.Getenv(toolEnv) != "" {
		os.Exit(migrate.Main(os.Args[1:], os.Stdout, os.Stderr))
	}
	os.Exit(oracle.Main(m))
}

// tool is a running redis-migrate.
type tool struct {
	t   *testing.T
	cmd *exec.Cmd
	mu  sync.Mutex
	out strings.Builder
}

// Write collects the tool's output.
func (r *tool) Write(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.out.Write(p)
}

func (r *tool) output() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.out.String()
}

// start starts the tool. It is killed at the end of the test.
func start(t *testing.T, args ...string) *tool {
	t.Helper()
	r := &tool{t: t, cmd: exec.Command(os.Args[0], args...)}
	r.cmd.Env = append(os.Environ(), toolEnv+"=1", "TMPDIR="+t.TempDir())
	r.cmd.Stdout, r.cmd.Stderr = r, r
	if err := r.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		r.cmd.Process.Kill()
		r.cmd.Wait()
		if t.Failed() {
			t.Logf("redis-migrate %q:\n%s", args, r.output())
		}
	})
	return r
}

// awaitOutput waits until the tool has printed text.
func (r *tool) awaitOutput(text string) {
	r.t.Helper()
	oracle.Eventually(r.t, fmt.Sprintf("that redis-migrate says %q", text), func() bool { return strings.Contains(r.output(), text) })
}

// kill sends SIGKILL to the tool.
func (r *tool) kill() {
	r.cmd.Process.Kill()
	r.cmd.Wait()
}

// cutOver requests the cutover and checks that it succeeds.
func (r *tool) cutOver() {
	r.t.Helper()
	r.cmd.Process.Signal(syscall.SIGUSR1)
	r.awaitExit(0)
}

// awaitExit waits for the tool to exit with the given code.
func (r *tool) awaitExit(code int) {
	r.t.Helper()
	hung := time.AfterFunc(10*time.Minute, func() { r.cmd.Process.Signal(syscall.SIGQUIT) }) // prints the stacks
	defer hung.Stop()
	r.cmd.Wait()
	if got := r.cmd.ProcessState.ExitCode(); got != code {
		r.t.Fatalf("exit code %d, want %d", got, code)
	}
}
