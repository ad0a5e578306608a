//go:build !linux

// Package cores has work in the background leave the processor to others.
package cores

import "runtime"

// Yield lets others run that wait for this core, as far as the runtime can tell.
func Yield() { runtime.Gosched() }

// Wanted says whether others have lately needed the cores. That is not known here, so it is taken for granted.
func Wanted() bool { return true }

// Rest does nothing here: the system's limits of processor time are not known.
func Rest() {}

// GiveWay has the calling goroutine leave its core to others that wake up, where the system can do that for a thread.
func GiveWay() {}
