package oracle

import "syscall"

// childAttr makes the kernel kill a server when the test process dies, so that a killed test leaves no servers running.
func childAttr() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
}
