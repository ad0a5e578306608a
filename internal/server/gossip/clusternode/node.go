package clusternode

import (
	"cmp"
	"context"
	cryptorand "crypto/rand"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/invariants"
	"vermilion/internal/base/logfile"
	"vermilion/internal/base/simtime"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/observe/infotext"
	"vermilion/internal/protocol/gossip"
	"vermilion/internal/protocol/layout"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/engine/changelog"
	"vermilion/internal/server/persistence"
	"vermilion/internal/server/pubsub"
	"vermilion/internal/server/replication/master"
	"vermilion/internal/server/replication/replica"
	"vermilion/internal/server/scripting"
)

// Membership is the server's cluster subsystem. It exists in every server, so that cluster commands can reply with an
// error outside cluster mode.
type Membership struct {
	engine  *engine.Engine
	cfg     *config.Config
	log     *logfile.Logger
	space   *keyspace.Space
	changes *changelog.Log

	broker      *pubsub.Broker
	scripts     *scripting.Scripting
	persist     *persistence.Persistence
	masterRole  *master.Master
	replicaRole *replica.Replicator
	Node        *Node // nil outside cluster mode

	Migrations Migrations // set before the server starts
	// OnChange is called, with the gate held exclusively, after a change of the cluster state has been applied to the
	// server. It is set before the server starts.
	OnChange func(s *gossip.State)
}

// Migrations is the subsystem for atomic slot migration. All methods but the first need the gate held.
type Migrations interface {
	// Exclusively calls f with the gate held exclusively, while no script runs. It fails only at shutdown.
	Exclusively(f func(w *keyspace.Worker)) error
	// IsMigrating reports whether a slot is being exported from or imported into this node.
	IsMigrating(slot int) bool
	// WriteInfo adds the subsystem's fields to CLUSTER INFO.
	WriteInfo(i *infotext.Writer, hidden layout.SlotSet)
}

// New creates the cluster subsystem and registers its commands with the engine.
func New(
	e *engine.Engine, broker *pubsub.Broker, scripts *scripting.Scripting, persist *persistence.Persistence,
	replicas *master.Master, master *replica.Replicator,
) *Membership {
	ms := &Membership{
		engine: e, cfg: e.Cfg, log: e.Log, space: e.Space, changes: e.Changes,
		broker: broker, scripts: scripts, persist: persist, masterRole: replicas, replicaRole: master,
	}
	e.Bind(ms.clusterHandlers(), ms.clusterViewHandlers(), ms.clusterClientHandlers())
	cfg := e.Cfg
	e.Hooks.StatsReset = append(e.Hooks.StatsReset, ms.resetStats)
	e.Hooks.AfterStall = append(e.Hooks.AfterStall, ms.onResume)
	cfg.OnChange(func() error {
		if m := ms.Node; m != nil {
			m.Apply(ms.space.GateHolder(), func(*gossip.State) { m.configure() })
		}
		return nil
	}, "cluster-node-timeout", "cluster-replica-validity-factor", "cluster-migration-barrier",
		"cluster-allow-replica-migration", "cluster-require-full-coverage", "cluster-replica-no-failover",
		"cluster-announce-ip", "cluster-announce-hostname",
		"cluster-announce-port", "cluster-announce-bus-port", "cluster-announce-tls-port",
		"cluster-announce-human-nodename", "cluster-announce-client-ipv4", "cluster-announce-client-ipv6",
		"cluster-announce-client-port", "cluster-announce-client-tls-port", "availability-zone",
		"cluster-replica-priority", "cluster-blacklist-ttl", "cluster-manual-failover-timeout",
		"cluster-config-save-behavior", "cluster-ping-interval", "cluster-message-gossip-perc",
		"repl-ping-replica-period", "port", "tls-port", "tls-cluster", "tls-replication")
	return ms
}

// resetStats handles CONFIG RESETSTAT. Valkey resets the bus counters; Redis does not.
func (ms *Membership) resetStats() {
	if m := ms.Node; m != nil && ms.cfg.Compatibility == config.ValkeyCompatible {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.state.ResetTraffic()
		m.bufferLimitCloses = 0
	}
}

// Node connects a gossip.State to the server: it feeds events to the state and performs the I/O that the state
// requests.
type Node struct {
	membership *Membership
	w          *keyspace.Worker // the worker of the bus goroutine

	mu    simtime.Mutex // guards state; never wait for the gate or the disk while holding it
	state *gossip.State
	file  nodesFile
	links map[*gossip.Link]*busLink
	// published is the layout of state, or nil if there has been an event since it was last read. Writers hold mu.
	published atomic.Pointer[layout.Layout]

	shardID           string // the shard to which the node belonged when its role was last set; guarded by mu
	bufferLimitCloses int64  // number of links closed for exceeding the send buffer limit; guarded by mu

	encrypted atomic.Bool // whether new connections use TLS; see tls-cluster
	port      int         // the bus port; fixed at startup

	listeners []net.Listener
	// events queues the events for the bus goroutine. A receiver must hold mu, so that events are applied in order; see
	// applyArrived.
	events     chan func(*gossip.State)
	arrived    chan struct{}   // signals that the events channel is not empty
	ctx        context.Context // canceled by Leave
	quit       context.CancelFunc
	joined     bool           // Join has been called; written with the gate held exclusively
	left       bool           // Leave has been called; guarded by mu
	goroutines sync.WaitGroup // all goroutines of the bus
}

// OpenCluster performs the steps of cluster startup that precede loading the data: it locks and reads nodes.conf and
// binds the bus port.
func (ms *Membership) OpenCluster() error {
	m := &Node{
		membership: ms, w: ms.space.NewWorker(), links: map[*gossip.Link]*busLink{},
		events: make(chan func(*gossip.State), 64), arrived: make(chan struct{}, 1),
	}
	var err error
	if m.file.wakeup, err = simtime.NewWakeup(); err != nil {
		return fmt.Errorf("make a pipe to the writer of %s: %w", ms.cfg.ClusterConfigFile, err)
	}
	m.ctx, m.quit = context.WithCancel(context.Background())
	m.state = gossip.New(ms.log, newSecureRand())
	m.state.Passwords = ms.passwords
	m.state.Now, m.state.TLS = ms.monotonicMillis(time.Now()), ms.cfg.TlsCluster
	if err = m.openFile(); err == nil {
		m.shardID = m.state.Self.Shard()
		err = m.listen()
	}
	if err != nil {
		m.file.close()
		return err
	}
	m.configure()
	if err := m.save(); err != nil {
		return err
	}
	m.state.TakeWork()
	m.w.CloseGate() // the event loops are running, and read these fields after a process stall
	defer m.w.OpenAndLeave()
	if n, known := m.state.Source(); known && n != nil {
		ms.engine.Become(engine.ReplicaOf(m.address(n)))
		ms.engine.Conditions.Set(engine.MasterLinkDown, true) // replication starts once the data is loaded
	}
	ms.Node = m
	ms.engine.EnableSlots(m.state.Layout(), m.layout)
	ms.broker.ForwardToCluster = ms.publishToCluster
	ms.engine.Hooks.ClusterSecret = m.secret
	ms.masterRole.NodeID = m.id
	ms.masterRole.Hold.ClusterVoters = m.voters
	ms.replicaRole.NodeIDs = m.replicationIDs
	return nil
}

// Join starts the cluster bus after the data has been loaded. w must hold the gate exclusively.
func (m *Node) Join(w *keyspace.Worker) {
	m.joined = true
	m.Apply(w, func(s *gossip.State) {
		if s.Self.Is(gossip.Replica) && m.hasFormerData() {
			m.membership.replicaRole.MarkOutdated()
		}
		s.ReconcileWithKeys(m.membership.populatedSlots())
	})
	m.goroutines.Go(crash.Guarded(m.run))
	m.goroutines.Go(crash.Guarded(m.writeFile))
	for _, ln := range m.listeners {
		m.goroutines.Go(func() {
			defer crash.Guard()
			m.accept(ln)
		})
	}
}

// populatedSlots returns the slots that have keys. The caller must hold the gate exclusively.
func (ms *Membership) populatedSlots() (list []int) {
	for slot := range layout.Slots {
		if ms.space.SlotLen(slot) != 0 {
			list = append(list, slot)
		}
	}
	return list
}

// Leave shuts down the cluster bus and saves nodes.conf.
func (m *Node) Leave() {
	m.quit()
	for _, ln := range m.listeners {
		ln.Close()
	}
	m.mu.Lock()
	m.left = true
	for _, l := range m.links {
		l.close()
	}
	m.file.wakeup.Close()
	m.mu.Unlock()
	m.goroutines.Wait()
	if err := m.save(); err != nil {
		m.membership.log.Warningf("Can't save the cluster config file: %v", err)
	}
	m.file.close()
}

// run is the main loop of the bus goroutine.
func (m *Node) run() {
	period := engine.CronPeriod
	tick := time.NewTicker(period)
	defer tick.Stop()
	for {
		poll := (<-chan time.Time)(nil)
		if m.needsPoll() {
			poll = time.After(time.Millisecond)
		}
		isTick := false
		select {
		case <-m.ctx.Done():
			return
		case <-m.arrived:
			m.applyOnBus(m.applyArrived)
		case <-tick.C:
			isTick = true
			m.applyOnBus(m.tick)
		case <-poll:
			m.applyOnBus((*gossip.State).Poll)
		}
		// Between ticks, the period may only change from idle to normal. Resetting the ticker on every event could
		// postpone the tick forever.
		if !isTick && period == engine.CronPeriod {
			continue
		}
		if p := m.tickPeriod(); p != period {
			period = p
			tick.Reset(p)
		}
	}
}

// tickPeriod returns the interval until the next tick. An idle cluster ticks less often, because each tick wakes the
// process.
func (m *Node) tickPeriod() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.state.Idle() {
		return engine.CronPeriodIdle
	}
	return engine.CronPeriod
}

// applyArrived applies a bounded batch of queued bus events, and leaves any others for the next call. The caller must
// hold m.mu.
func (m *Node) applyArrived(s *gossip.State) {
	for range cap(m.events) {
		select {
		case event := <-m.events:
			event(s)
		default:
			return
		}
	}
	m.wake()
}

// wake signals the bus goroutine that events are queued.
func (m *Node) wake() {
	select {
	case m.arrived <- struct{}{}:
	default: // a signal is already pending
	}
}

// needsPoll reports whether a manual failover needs polling; see [gossip.State.NeedsPoll].
func (m *Node) needsPoll() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.state.NeedsPoll()
}

func (m *Node) tick(s *gossip.State) {
	if m.file.dirty && s.Now >= m.file.nextSave {
		m.enqueueSave()
		m.file.nextSave = s.Now + minSaveInterval
	}
	m.checkLinks(s)
	m.clearAcceptedLineage()
	s.Tick()
}

// applyOnBus applies an event to the cluster state. Only the bus goroutine calls it.
func (m *Node) applyOnBus(event func(*gossip.State)) {
	m.w.Enter()
	m.membership.engine.DetectStall(m.w)
	m.w.ReadClock()
	m.mu.Lock()
	m.refreshInputs()
	event(m.state)
	m.published.Store(nil)
	if m.state.Changed() {
		m.mu.Unlock()
		m.w.CloseGate()
		m.mu.Lock()
		m.applyChange(m.w)
		m.w.OpenGate()
	}
	m.w.Leave()
	m.performWork()
	m.mu.Unlock()
}

// WhenDurable calls fn as soon as all state changes so far that must survive a crash are on disk.
func (m *Node) WhenDurable(fn func()) { m.file.whenDurable(fn) }

// Apply applies an event, such as a CLUSTER command, to the cluster state. w must hold the gate exclusively.
//
// Queued bus messages are applied first, because a command may depend on them. For example, during resharding an
// operator sends CLUSTER SETSLOT to one node after another, and the first node's announcement of its new epoch may be
// waiting in the queue. During a transaction or a script, the messages stay queued, because nothing may come between
// its commands.
func (m *Node) Apply(w *keyspace.Worker, event func(*gossip.State)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.refreshInputs()
	if ms := m.membership; !ms.engine.InExclusiveExec() && !ms.scripts.IsRunning() {
		m.applyArrived(m.state)
	}
	event(m.state)
	m.published.Store(nil)
	m.applyChange(w)
	m.performWork()
}

// onResume notifies the cluster state of a process stall. w must hold the gate exclusively.
func (ms *Membership) onResume(w *keyspace.Worker, stalled time.Duration) {
	if m := ms.Node; m != nil && m.joined {
		m.Apply(w, func(s *gossip.State) { s.Resume(stalled.Milliseconds()) })
	}
}

// Read calls fn with the cluster state. The caller must hold the gate.
func (m *Node) Read(fn func(*gossip.State)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.refreshInputs()
	fn(m.state)
}

// layout returns the latest layout. The caller need not hold the gate, and must not hold m.mu.
func (m *Node) layout() *layout.Layout {
	if l := m.published.Load(); l != nil {
		return l
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	l := m.state.Layout()
	m.published.Store(l)
	return l
}

// secret returns the secret with which the nodes authenticate to each other.
func (m *Node) secret() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.state.Secret
}

// id returns this node's ID.
func (m *Node) id() string { return m.layout().Self.ID }

// replicationIDs returns the IDs of this node and of its master. The second is "" if there is no known master.
func (m *Node) replicationIDs() (own, master string) {
	self := m.layout().Self
	return self.ID, self.MasterID
}

// monotonicMillis converts a time to Unix ms using the monotonic clock, so that the result does not jump when the
// system clock is set. The cluster state uses this clock.
func (ms *Membership) monotonicMillis(now time.Time) int64 {
	return ms.engine.Lifecycle.Started.UnixMilli() + now.Sub(ms.engine.Lifecycle.Started).Milliseconds()
}

// refreshInputs updates the cluster state's clock, replication status and protection. The caller must hold the gate and
// m.mu.
func (m *Node) refreshInputs() {
	s, ms := m.state, m.membership
	now := time.Now()
	s.Now = ms.monotonicMillis(now)
	s.Offset = ms.changes.Stream.State().Offset
	s.DataAge = 0
	s.NoData = ms.persist.Incomplete()
	s.Unfit = false
	s.Protected = ms.isProtected()
	s.Yielding = ms.engine.Conditions.Any(engine.Yielding)
	if ms.engine.IsReplica() {
		c := ms.replicaRole.Candidacy(now)
		s.Offset = c.Offset
		s.DataAge = c.DataAge
		s.Unfit = c.Unfit
	}
}

// configure applies the server's configuration. The caller must hold the gate exclusively, unless the node has not
// started yet.
func (m *Node) configure() {
	m.encrypted.Store(m.membership.cfg.TlsCluster)
	m.file.bestEffort.Store(m.membership.cfg.ClusterConfigSaveBehavior == config.ClusterConfigSaveBestEffort)
	m.state.Configure(m.settings())
}

// settings returns the cluster settings from the server's configuration.
func (m *Node) settings() gossip.Settings {
	cfg := m.membership.cfg
	s := gossip.Settings{
		NodeTimeout: int64(cfg.ClusterNodeTimeout), ReplicaPingPeriod: int64(cfg.ReplPingReplicaPeriod) * 1000,
		ValidityFactor: cfg.ClusterReplicaValidityFactor, MigrationBarrier: cfg.ClusterMigrationBarrier,
		AllowMigration: cfg.ClusterAllowReplicaMigration, NoFailover: cfg.ClusterReplicaNoFailover,
		RequireFullCoverage: cfg.ClusterRequireFullCoverage,
		ManualTimeout:       int64(cfg.ClusterManualFailoverTimeout),
		PingInterval:        cfg.ClusterPingInterval, GossipPercent: cfg.ClusterMessageGossipPerc,
		ForgetTime: int64(cfg.ClusterBlacklistTtl) * 1000,
		AnnounceIP: cfg.ClusterAnnounceIp,
		Port:       cmp.Or(cfg.ClusterAnnouncePort, cfg.Port),
		OtherPort:  cmp.Or(cfg.ClusterAnnounceTlsPort, cfg.TlsPort),
		Bus:        cmp.Or(cfg.ClusterAnnounceBusPort, m.port),
		TLS:        cfg.TlsCluster,
		Profile: gossip.Profile{
			Hostname: cfg.ClusterAnnounceHostname, Nodename: cfg.ClusterAnnounceHumanNodename,
			ClientIPv4: cfg.ClusterAnnounceClientIpv4, ClientIPv6: cfg.ClusterAnnounceClientIpv6,
			ClientPort: cfg.ClusterAnnounceClientPort, ClientTLSPort: cfg.ClusterAnnounceClientTlsPort,
			Zone: cfg.AvailabilityZone, ReplicaPriority: cfg.ClusterReplicaPriority,
		},
	}
	if s.TLS {
		s.Port, s.OtherPort = s.OtherPort, s.Port
	}
	return s
}

// busPort returns the configured port of the cluster bus.
func busPort(cfg *config.Config) int {
	switch {
	case cfg.ClusterPort != 0:
		return cfg.ClusterPort
	case cfg.TlsCluster:
		return cfg.TlsPort + gossip.BusOffset
	}
	return cfg.Port + gossip.BusOffset
}

// applyChange applies a changed cluster state to the server: its role, its slots and its client pauses. w must hold the
// gate exclusively.
//
// While a slow script is suspended halfway, the data must not change, so applyChange leaves the work to a later call.
// It also does nothing during shutdown. After SHUTDOWN FAILOVER, the server would otherwise become a replica, and the
// client that sent the command would get an error.
func (m *Node) applyChange(w *keyspace.Worker) {
	ms := m.membership
	if !m.state.Changed() || ms.engine.Lifecycle.Exiting.Load() || ms.scripts.Running != nil {
		return
	}
	if invariants.Enabled { // the changes may come from the bus, so the running command's ACL scope does not apply
		defer w.SetScope(nil)()
	}
	if ms.engine.IsReplica() && m.state.Self.Is(gossip.Master) {
		m.state.ReportPromotion(ms.populatedSlots())
	}
	m.published.Store(nil)
	flush, lost := m.state.TakeChange()
	if n, known := m.state.Source(); known {
		m.setRole(w, n)
	}
	if flush {
		ms.persist.CancelSave()
		ms.space.FlushAll(w, false)
		w.Log(0, []byte("FLUSHALL"))
	}
	m.trimLostSlots(w, lost)
	if until := m.state.WritesPausedUntil(); until != 0 {
		ms.engine.PauseClients(engine.PausedByFailover, engine.PauseWrite, w.Now, w.Now+until-m.state.Now)
	} else if ms.engine.Pause.By[engine.PausedByFailover].Kind != engine.NotPaused {
		ms.engine.EndPause(engine.PausedByFailover, w.Now)
	}
	if m.state.AwaitingQuorum() {
		ms.engine.PauseClients(engine.PausedByCluster, engine.PauseAll, w.Now, engine.NoDeadline)
	} else if ms.engine.Pause.By[engine.PausedByCluster].Kind != engine.NotPaused {
		ms.engine.EndPause(engine.PausedByCluster, w.Now)
	}
	m.updateSlotMap(w)
	if m.joined {
		ms.OnChange(m.state)
	}
}

func (m *Node) updateSlotMap(w *keyspace.Worker) {
	m.membership.engine.ChangeSlots(w, func(slots *engine.SlotMap) { slots.Update(m.state.Layout()) })
}

// newSecureRand returns a cryptographically strong generator. The cluster's secret and the public node ID come from the
// same generator, so the secret must not be predictable from the ID.
func newSecureRand() *rand.Rand {
	var seed [32]byte
	cryptorand.Read(seed[:]) // never fails
	return rand.New(rand.NewChaCha8(seed))
}

// maxInlineTrim is the maximum number of keys that trimLostSlots deletes synchronously, while all clients wait.
const maxInlineTrim = 1000

// trimLostSlots deletes the keys of slots that this master has lost, up to maxInlineTrim keys. Package slotmigration
// deletes the rest in the background. w must hold the gate exclusively.
func (m *Node) trimLostSlots(w *keyspace.Worker, lost []int) {
	ms, budget := m.membership, maxInlineTrim
	if len(lost) == 0 || ms.engine.IsReplica() {
		return
	}
	if slices.ContainsFunc(lost, func(slot int) bool { return ms.space.SlotLen(slot) != 0 }) {
		m.updateSlotMap(w) // so that the replication stream notes that the deletions belong to a migration
	}
	var done []int
	stale := m.state.Stale() // a slot that this node has regained in the meantime is not stale
	for _, slot := range lost {
		if n := ms.space.SlotLen(slot); stale.Has(slot) && n <= budget {
			ms.space.EmptySlot(w, slot, false)
			budget -= n
			done = append(done, slot)
		}
	}
	m.state.FinishTrim(done)
}

// setRole makes the server a replica of n, or a master if n is nil.
func (m *Node) setRole(w *keyspace.Worker, n *gossip.Node) {
	ms := m.membership
	switch {
	case n == nil && ms.engine.IsReplica():
		ms.replicaRole.PromoteInFailover(w)
	case n != nil && n.IP != "" && ms.engine.Role().Master != m.address(n):
		ms.replicaRole.SetMaster(w, m.address(n), n.Shard() == m.shardID)
		if m.joined && n.Shard() != m.shardID {
			m.recordShardChange()
		}
	case n != nil && n.Is(gossip.Replica):
		return // the master may have moved to another shard, but this node's data has not
	}
	m.shardID = m.state.Self.Shard()
}

// address returns the address for replicating from n, with the TLS or plaintext port as tls-replication requires. The
// caller must hold m.mu.
func (m *Node) address(n *gossip.Node) config.Master {
	return config.Master{Host: n.IP, Port: m.state.ReplicationPort(n, m.membership.cfg.TlsReplication)}
}

// performWork performs the I/O that the cluster state has requested: it queues writes of nodes.conf, closes and dials
// links, and sends messages.
func (m *Node) performWork() {
	work := m.state.TakeWork()
	m.file.dirty = m.file.dirty || work.Save
	if work.Sync {
		m.file.enqueue(m.state.File(), true)
	}
	for _, l := range work.Close {
		m.drop(l)
	}
	for _, l := range work.Dial {
		m.dial(l)
	}
	for _, p := range work.Send {
		if l := m.links[p.Link]; l != nil {
			l.send(p.Data, m.file.last())
		}
	}
}
