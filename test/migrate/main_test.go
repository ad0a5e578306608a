package migrate

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
	"vermilion/test/tooltest"
)

func TestMain(m *testing.M) { os.Exit(oracle.Main(m)) }

// oursAndRedis are the servers for a test that also checks that the tool works with Redis 7.0.
var oursAndRedis = []string{"ours", "real"}

// oursAndValkey are the servers that have import-mode.
var oursAndValkey = []string{"ours", oracletest.Valkey9}

func serve(t *testing.T, bin oracle.Binary, args ...string) site {
	t.Helper()
	defaults := []string{"--repl-diskless-sync-delay", "0", "--repl-backlog-size", "200mb"}
	return site{tooltest.Start(t, bin, append(defaults, args...)...)}
}

// tool is a running redis-migrate.
type tool struct {
	*tooltest.Tool
	t   *testing.T
	out tooltest.Output
}

func (r *tool) output() string { return r.out.String() }

// start starts the tool. It is killed at the end of the test.
func start(t *testing.T, args ...string) *tool {
	t.Helper()
	r := &tool{t: t}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("redis-migrate %q:\n%s", args, r.output())
		}
	})
	r.Tool = tooltest.Command{Program: "redis-migrate", Args: args, Stdout: &r.out, Stderr: &r.out}.Start(t)
	if !tooltest.IsSimulated(t) && !slices.Contains(args, "--pause") {
		go r.interruptDisconnecting()
	}
	return r
}

// interruptDisconnecting saves the minute for which the tool disconnects the source's clients after a cutover.
func (r *tool) interruptDisconnecting() {
	for !strings.Contains(r.output(), "you may press Ctrl-C") {
		select {
		case <-r.Ended():
			return
		case <-time.After(50 * time.Millisecond):
		}
	}
	r.Signal(syscall.SIGINT)
}

// awaitOutput waits until the tool has printed text.
func (r *tool) awaitOutput(text string) {
	r.t.Helper()
	tooltest.Eventually(r.t, fmt.Sprintf("that redis-migrate says %q", text), func() bool {
		return strings.Contains(r.output(), text)
	})
}

// cutOver requests the cutover and checks that it succeeds.
func (r *tool) cutOver() {
	r.t.Helper()
	r.Signal(syscall.SIGUSR1)
	r.awaitExit(0)
}

// wait returns the tool's exit code.
func (r *tool) wait() int {
	r.t.Helper()
	code := r.Wait(10 * time.Minute)
	if code == tooltest.Killed {
		r.t.Fatal("redis-migrate does not exit")
	}
	return code
}

// awaitExit waits for the tool to exit with the given code.
func (r *tool) awaitExit(code int) {
	r.t.Helper()
	if got := r.wait(); got != code {
		r.t.Fatalf("exit code %d, want %d", got, code)
	}
}
