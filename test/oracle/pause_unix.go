//go:build unix

package oracle

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// Pause suspends the process with SIGSTOP, and returns when it has stopped. The kernel still accepts connections and
// requests for it.
func (s *Server) Pause(t testing.TB) {
	t.Helper()
	if err := syscall.Kill(s.PID(), syscall.SIGSTOP); err != nil {
		t.Fatalf("suspending %s: %v", s.Addr, err)
	}
	Eventually(t, "the process has stopped", s.hasStopped)
}

// hasStopped reports whether the signal has reached all threads, which takes a while on a busy machine. Without /proc,
// it returns true.
func (s *Server) hasStopped() bool {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", s.PID()))
	for _, path := range threads {
		if status, err := os.ReadFile(path); err == nil && !bytes.Contains(status, []byte("(stopped)")) {
			return false
		}
	}
	return true
}

// Resume continues the process after Pause. It does nothing if the process runs or has exited.
func (s *Server) Resume() { _ = s.cmd.Process.Signal(syscall.SIGCONT) }
