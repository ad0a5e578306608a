//go:build unix

package sentinelserver

import (
	"os/exec"
	"syscall"
)

// setProcessGroup makes a script run in its own process group.
func setProcessGroup(script *exec.Cmd) { script.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} }

// killScript kills a script together with its child processes. Otherwise each retry of a hanging script would leave
// more children behind. It ignores errors, which occur only if the script has just exited.
func killScript(script *exec.Cmd) { _ = syscall.Kill(-script.Process.Pid, syscall.SIGKILL) }
