package raftcluster

import (
	"context"
	"encoding/json"
	"sync"
	"sync/atomic"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/logfile"
	"vermilion/internal/keyspace"
	"vermilion/internal/server/durable/groupstate"
	"vermilion/internal/server/durable/raftbus"
	"vermilion/internal/server/durable/raftnode"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/pubsub"
	"vermilion/internal/server/scripting"
	"vermilion/internal/server/sharding/slotmigration"
)

// Subsystems lists the subsystems that a Shard builds on.
type Subsystems struct {
	Group   *raftnode.Group
	Mover   *slotmigration.Manager
	Broker  *pubsub.Broker
	Scripts *scripting.Scripting
	Indexes Indexes
	Caches  keyspace.Listener // the tracking of the clients' caches
}

// Indexes are the definitions of the search indexes. The gate is held exclusively for these calls.
type Indexes interface {
	// IsEmpty reports whether nothing is defined.
	IsEmpty() bool
	// BeginVersions prepares the definitions for being compared with those of other shards.
	BeginVersions()
}

// Shard is the subsystem that makes a Raft group a shard of a cluster.
type Shard struct {
	engine  *engine.Engine
	log     *logfile.Logger
	group   *raftnode.Group
	bus     *raftbus.Bus
	mover   *slotmigration.Manager
	scripts *scripting.Scripting
	indexes Indexes
	caches  keyspace.Listener

	name    string        // raft-cluster
	timeout time.Duration // raft-election-timeout
	process string        // a random ID, which unlike that of the node is not on its disk

	ctx        context.Context
	stop       context.CancelFunc
	mu         sync.Mutex // orders spawn and Stop
	goroutines sync.WaitGroup

	proposer *groupstate.Proposer
	state    atomic.Pointer[state]
	tenure   atomic.Pointer[tenure] // nil unless this node leads a shard; written with the gate held exclusively
	layout   atomic.Pointer[cachedLayout]
	mistaken mistakenIdentity

	checkedStreams atomic.Bool // see refuseToCutOffStreams

	yieldedAt atomic.Pointer[time.Time] // when this node last handed over because it was cut off, or nil

	published       []messages   // by event loop: the messages of the current turn
	droppedMessages atomic.Int64 // that may not have reached another shard
}

// New creates the subsystem. Every node of a group needs it, also without raft-cluster, to notice that it lacks that.
func New(e *engine.Engine, sub Subsystems) *Shard {
	s := &Shard{
		engine: e, log: e.Log, group: sub.Group, bus: sub.Group.Bus(), mover: sub.Mover, scripts: sub.Scripts,
		indexes: sub.Indexes, caches: sub.Caches, name: e.Cfg.RaftCluster, process: randomID(),
		timeout: time.Duration(e.Cfg.RaftElectionTimeout) * time.Millisecond,
	}
	s.ctx, s.stop = context.WithCancel(context.Background())
	s.state.Store(&state{Vacant: s.name != ""})
	s.proposer = s.group.Shared.Register("slots", kind{s})
	s.group.Shard = s
	e.Bind(map[string]engine.Handler{"raft|accept-loss": s.operation(s.acceptLoss), "raft|restoring": raftRestoring})
	s.bus.Handle(pollService, raftbus.Shards, s.servePolls)
	if s.name == "" {
		e.IsBecomingShard = s.isBecomingShard
		return s
	}
	e.Hooks.CronPeriodic = append(e.Hooks.CronPeriodic, s.checkStreamsOnceReady)
	e.EnableSlots(s.slotMapLayout(), s.currentLayout)
	e.Hooks.DialPeer = s.dialPeer
	e.Hooks.RoleChanged = append(e.Hooks.RoleChanged, s.roleChanged)
	e.Hooks.EndOfTurn = append(e.Hooks.EndOfTurn, s.watchDisks)
	s.mover.Authority = authority{s}
	e.Space.DropHidden = s.dropCopies
	s.group.Discovery.Cluster = s
	s.bus.OpenToCluster(s.name, s.knowsKey)
	s.bus.Handle(seedService, raftbus.Shards, s.serveSeed)
	s.bus.Handle(probeService, raftbus.Shards, s.serveProbe)
	s.bus.Handle(peerService, raftbus.Shards, s.servePeer)
	s.bus.Handle(surveyService, raftbus.Members, s.serveSurvey)
	s.forwardMessages(sub.Broker)
	s.wrapCommands()
	return s
}

// Stop ends the background work. It must be called before the group stops.
func (s *Shard) Stop() {
	s.mu.Lock()
	s.stop()
	s.mu.Unlock()
	s.goroutines.Wait()
}

// spawn runs f on a new goroutine, unless the server is stopping.
func (s *Shard) spawn(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() == nil {
		s.goroutines.Go(crash.Guarded(f))
	}
}

// leads reports whether this node executes the group's commands. The result is stable inside the gate.
func (s *Shard) leads() bool { return !s.engine.Conditions.Any(engine.NotLeader) }

// propose applies and logs a record. w must hold the gate exclusively.
func (s *Shard) propose(w *keyspace.Worker, r record) error {
	data, _ := json.Marshal(r) // cannot fail
	return s.proposer.Propose(w, data)
}

// operationTimeout returns how long a command waits for the other shards.
func (s *Shard) operationTimeout() time.Duration { return max(10*s.timeout, 10*time.Second) }

// await waits until done returns true, and reports whether it has before ctx was done or the time was up.
func await(ctx context.Context, limit time.Duration, done func() bool) bool {
	const longestPause = 50 * time.Millisecond
	for began := time.Now(); !done(); {
		waited := time.Since(began)
		if waited > limit || !sleep(ctx, min(time.Millisecond+waited/16, longestPause)) {
			return false
		}
	}
	return true
}

// sleep waits for some time, and reports whether ctx is still live.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}

// signal sends on a channel with a buffer of one, unless a signal is pending already.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
