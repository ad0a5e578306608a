//go:build unix

package process

import "syscall"

func newSession() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setsid: true} }

// Umask returns the process's file mode creation mask. It briefly changes the mask in order to read it, so it must be
// called before other goroutines create files.
func Umask() uint32 {
	old := syscall.Umask(0o777)
	syscall.Umask(old)
	return uint32(old)
}
