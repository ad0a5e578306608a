package oracletest

import "syscall"

// childAttr lets the kernel end a server when the test process dies, so that
// a test that was killed leaves none behind.
func childAttr() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
}
