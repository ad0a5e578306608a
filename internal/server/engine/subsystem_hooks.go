package engine

import (
	"context"
	"time"

	"vermilion/internal/cmdtable"
	"vermilion/internal/keyspace"
	"vermilion/internal/protocol/layout"
	"vermilion/internal/server/engine/dataset"
	"vermilion/internal/server/listen"
)

// hooks are the callbacks that subsystems register with the engine before it starts.
type hooks struct {
	// Scripts runs scripts and functions.
	Scripts Scripts
	// Sections are the parts of the dataset that are not keys.
	Sections dataset.Sections

	// The EndOfTurn functions run at the end of each event loop iteration, before replies are written. They run outside
	// the gate.
	EndOfTurn    []func(l *Loop)
	ticks        []func(l *Loop) // run on each tick of a loop, outside the gate
	CronUrgent   []cronJob       // run in every cron cycle, even while loading, and on cron.Wake
	CronPeriodic []cronJob       // run in every cron cycle, except while loading
	StatsReset   []func()        // run by CONFIG RESETSTAT, with the gate held exclusively
	SlotsChanged []func()        // run after the slot map has changed, with the gate held exclusively
	LoadingEnded []func()        // run when the server leaves the loading state, with the gate held exclusively
	RoleChanged  []func()        // run after a master has become a replica or vice versa, in Engine.Become
	// each returns the bytes that a subsystem uses outside the keyspace; called on any goroutine
	Memory []func() int64

	// Reclaimable, if not nil, returns how many of the bytes reported by Memory are about to be released. It may be
	// called on any goroutine.
	Reclaimable func() int64

	// AfterStall runs after the process was stalled, and ClockStepped after the system clock has jumped. Both run with
	// the gate held exclusively.
	AfterStall   []func(w *keyspace.Worker, duration time.Duration)
	ClockStepped []func(delta time.Duration)

	// Layout returns the latest layout of the cluster, which may be ahead of Engine.Slots. It is nil unless the keys
	// are sharded. Any goroutine may call it, and the next two.
	Layout func() *layout.Layout
	// ClusterSecret returns the secret with which nodes that gossip authenticate to each other. It is nil elsewhere.
	ClusterSecret func() string
	// DialPeer opens a peer connection to the node with an ID, which lasts until ctx is done. It is nil unless the
	// shards are Raft groups.
	DialPeer func(ctx context.Context, id string) (*listen.Link, error)
	// Broadcast runs a command on all masters of the cluster and writes the reply. It is called instead of the
	// command's handler if the command has the flag cmdtable.Broadcast and the cluster has other masters.
	Broadcast Handler
	// MustPostpone reports whether a command with the flag cmdtable.MayPostpone has to wait. It is called inside the
	// gate, and again at every tick while the command is postponed.
	MustPostpone func(row *cmdtable.Row, argv [][]byte) bool

	// Restorers restore the state of relayed sessions; see Session.SaveState. Resumed run after those of one link, with
	// the gate held exclusively.
	Restorers map[string]Restorer
	Resumed   []func(l *Loop)

	// Compression compresses values.
	Compression Compression
	// Tier is nil unless tier-dir is set.
	Tier Tier
	// Group is nil unless the server is a node of a Raft group.
	Group Group
	// DurableLog is the log for which replies wait after Engine.HoldReplies.
	DurableLog DurableLog
	// DiskError returns the error for writes while the data cannot be persisted, or "". It is called inside the gate.
	DiskError func() string
	// CrashInfo returns as much of INFO as is available for a crash report. w may be nil or outside the gate.
	CrashInfo func(w *keyspace.Worker) string
}

// cronJob is periodic work. w is the cron's worker and is outside the gate.
type cronJob func(w *keyspace.Worker, now time.Time)
