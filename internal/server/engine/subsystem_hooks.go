package engine

import (
	"time"

	"vermilion/internal/cluster"
	"vermilion/internal/cmdtable"
	"vermilion/internal/keyspace"
)

// hooks are the callbacks that subsystems register with the engine before it starts.
type hooks struct {
	// Scripts runs scripts and functions.
	Scripts Scripts

	EndOfTurn    []func(l *Loop) // run at the end of a loop's turn, outside the gate, before replies are written
	ticks        []func(l *Loop) // run on each tick of a loop, outside the gate
	CronUrgent   []cronJob       // run in every cron cycle, also while loading, and after Wake
	CronPeriodic []cronJob       // run in every cron cycle, except while loading
	StatsReset   []func()        // run by CONFIG RESETSTAT, with the gate held exclusively
	SlotsChanged []func()        // run after the slot map has changed, with the gate held exclusively
	Memory       []func() int64  // return the bytes that subsystems use outside the keyspace; called on any goroutine

	// Reclaimable, if not nil, returns how much of Memory is about to be released. It is called on any goroutine.
	Reclaimable func() int64

	// These run after a process stall and after a step of the system clock, with the gate held exclusively.
	AfterStall   []func(w *keyspace.Worker, still time.Duration)
	ClockStepped []func(by time.Duration)

	// ReadCluster calls read with this node's cluster state. It is nil outside cluster mode. Any goroutine may call it.
	ReadCluster func(read func(s *cluster.State))
	// Broadcast replaces the handler of a command with the flag cmdtable.Broadcast when the cluster has other masters.
	// It runs the command on all of them and replies.
	Broadcast Handler
	// MustPostpone reports whether a command with the flag cmdtable.MayPostpone has to wait. It is called inside the
	// gate, and again at every tick while the command is postponed.
	MustPostpone func(row *cmdtable.Row, argv [][]byte) bool

	// DiskError returns the error for writes while the data cannot be persisted, or "". It is called inside the gate.
	DiskError func() string
	// CrashInfo returns as much of INFO as is available for a crash report. w may be nil or outside the gate.
	CrashInfo func(w *keyspace.Worker) string
}

// cronJob is periodic work. w is the cron's worker and is outside the gate.
type cronJob func(w *keyspace.Worker, now time.Time)
