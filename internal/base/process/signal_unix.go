//go:build unix

package process

import "syscall"

// StopSelf stops the process until it gets SIGCONT.
func StopSelf() { _ = syscall.Kill(syscall.Getpid(), syscall.SIGSTOP) }
