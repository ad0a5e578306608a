//go:build !linux

package restore

import "syscall"

// childAttributes returns nil, because only Linux can kill a child when its parent is killed.
func childAttributes() *syscall.SysProcAttr { return nil }
