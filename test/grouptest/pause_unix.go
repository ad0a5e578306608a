//go:build unix

package grouptest

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"vermilion/test/oracle"
)

// Pause suspends the process with SIGSTOP. The kernel still accepts connections and requests for it.
func (n *Node) Pause(t testing.TB) {
	t.Helper()
	check(t, syscall.Kill(n.Process.PID(), syscall.SIGSTOP))
	n.paused = true
	oracle.Eventually(t, "the process has stopped", n.hasStopped)
}

// hasStopped reports whether the signal has reached all threads, which takes a while on a busy machine. Without /proc,
// it returns true.
func (n *Node) hasStopped() bool {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", n.Process.PID()))
	for _, path := range threads {
		if status, err := os.ReadFile(path); err == nil && !bytes.Contains(status, []byte("(stopped)")) {
			return false
		}
	}
	return true
}

// Resume continues the process after Pause.
func (n *Node) Resume(t testing.TB) {
	t.Helper()
	check(t, syscall.Kill(n.Process.PID(), syscall.SIGCONT))
	n.paused = false
}
