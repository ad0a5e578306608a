//go:build unix

package grouptest

import (
	"syscall"
	"testing"
)

// Pause suspends the process with SIGSTOP. The kernel still accepts connections and requests for it.
func (n *Node) Pause(t testing.TB) {
	t.Helper()
	n.paused = true
	n.Process.Pause(t)
}

// Resume continues the process after Pause.
func (n *Node) Resume(t testing.TB) {
	t.Helper()
	check(t, syscall.Kill(n.Process.PID(), syscall.SIGCONT))
	n.paused = false
}
