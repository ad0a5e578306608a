package restore

import "syscall"

// childAttributes makes the kernel kill a child when the thread that started it ends. The child has its own process
// group, so that Ctrl-C reaches only this program.
func childAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: true}
}
