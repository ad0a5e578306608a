package engine

import (
	"time"

	"vermilion/internal/cluster"
	"vermilion/internal/cmdtable"
	"vermilion/internal/keyspace"
)

// hooks is what the parts of the server that stand on its engine have added to it. They do so before it starts.
type hooks struct {
	// Scripts runs scripts and functions.
	Scripts Scripts

	EndOfTurn    []func(l *Loop) // for the end of a loop's turn, before replies leave; outside the gate
	ticks        []func(l *Loop) // for each tick of a loop; outside the gate
	CronUrgent   []cronJob       // for the cron, whether or not the data is there; also done after Poke
	CronPeriodic []cronJob       // for the cron, when the data is there
	StatsReset   []func()        // for CONFIG RESETSTAT; the gate is closed
	SlotsChanged []func()        // for when slots have moved to or from this node; the gate is closed
	Memory       []func() int64  // bytes that the parts take beside the data; any goroutine may ask

	// Reclaimable returns how much of Memory is about to be released. Any goroutine may ask. nil: nothing is.
	Reclaimable func() int64

	// For when the process stood still, and for when the system's clock was set. The gate is closed, by w.
	AfterStall   []func(w *keyspace.Worker, still time.Duration)
	ClockStepped []func(by time.Duration)

	// ReadCluster calls a function with what this node knows of its cluster. Any goroutine may ask. nil: it is in none.
	ReadCluster func(read func(s *cluster.State))
	// Broadcast runs a command that defines indexes on all nodes of a cluster, and replies.
	Broadcast Handler
	// MustPostpone says whether a search command has to wait until its index is complete. Inside the gate.
	MustPostpone func(row *cmdtable.Row, argv [][]byte) bool

	// DiskError is why a change of data would be refused because the disk does not take it, or "". Inside the gate.
	DiskError func() string
	// CrashInfo is INFO for a crash, as far as it can be had: w may be nil, or outside the gate.
	CrashInfo func(w *keyspace.Worker) string
}

// cronJob is work of the cron: w is its worker, outside the gate.
type cronJob func(w *keyspace.Worker, now time.Time)
