//go:build unix

package sentinelserver

import (
	"os/exec"
	"syscall"
)

// separate makes a script the leader of a process group of its own.
func separate(script *exec.Cmd) { script.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} }

// killScript ends a script with all that it has started: what it waits for would go on for ever otherwise, once for
// each try.
func killScript(script *exec.Cmd) { _ = syscall.Kill(-script.Process.Pid, syscall.SIGKILL) } // or it has just ended
