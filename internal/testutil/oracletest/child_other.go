//go:build !linux

package oracletest

import "syscall"

func childAttr() *syscall.SysProcAttr { return nil }
