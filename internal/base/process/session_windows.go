package process

import "syscall"

// newSession detaches from the console, which is the closest equivalent of a new session.
func newSession() *syscall.SysProcAttr {
	const detachedProcess = 0x8
	return &syscall.SysProcAttr{CreationFlags: detachedProcess | syscall.CREATE_NEW_PROCESS_GROUP}
}
