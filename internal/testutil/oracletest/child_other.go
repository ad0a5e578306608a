//go:build !linux

package oracletest

import "syscall"

// childAttr returns nil, because only Linux can kill a child process when its parent dies.
func childAttr() *syscall.SysProcAttr { return nil }
