package process

import "syscall"

// newSession detaches from the console, which is what comes nearest to a new session.
func newSession() *syscall.SysProcAttr {
	const detachedProcess = 0x8
	return &syscall.SysProcAttr{CreationFlags: detachedProcess | syscall.CREATE_NEW_PROCESS_GROUP}
}

// Umask is 0: there is no file mode mask.
func Umask() uint32 { return 0 }
