package clusternode

import (
	"cmp"
	"context"
	cryptorand "crypto/rand"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/invariants"
	"vermilion/internal/cluster"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/observe/infotext"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/master"
	"vermilion/internal/server/persistence"
	"vermilion/internal/server/pubsub"
	"vermilion/internal/server/replica"
	"vermilion/internal/server/scripting"
)

// Membership is what a server has to do with clusters.
type Membership struct {
	*engine.Engine
	broker   *pubsub.Broker
	scripts  *scripting.Scripting
	persist  *persistence.Persistence
	replicas *master.Master
	master   *replica.Replicator
	Node     *Node // nil: it is in none

	Migrations Migrations // set before the server starts
}

// Migrations is the part of the server that moves slots whole. Its methods are called inside the gate.
type Migrations interface {
	// Moving says whether a slot is on its way from or to this node.
	Moving(slot int) bool
	// Inform adds to CLUSTER INFO.
	Inform(i *infotext.Writer, s *cluster.State)
	// Aligned is called with the gate closed when the server has followed a change of the state.
	Aligned(s *cluster.State)
}

// New makes the part for an engine, and binds its commands.
func New(
	e *engine.Engine, broker *pubsub.Broker, scripts *scripting.Scripting, persist *persistence.Persistence, replicas *master.Master,
	master *replica.Replicator,
) *Membership {
	ms := &Membership{Engine: e, broker: broker, scripts: scripts, persist: persist, replicas: replicas, master: master}
	e.Bind(ms.clusterHandlers(), ms.clusterViewHandlers(), ms.clusterClientHandlers())
	cfg := e.Cfg
	e.Parts.Resets = append(e.Parts.Resets, ms.resetStats)
	e.Parts.Woken = append(e.Parts.Woken, ms.woken)
	cfg.OnChange(func() error {
		if m := ms.Node; m != nil {
			m.Apply(ms.Space.Closer(), func(*cluster.State) { m.configure() })
		}
		return nil
	}, "cluster-node-timeout", "cluster-replica-validity-factor", "cluster-migration-barrier", "cluster-allow-replica-migration",
		"cluster-require-full-coverage", "cluster-replica-no-failover", "cluster-announce-ip", "cluster-announce-hostname",
		"cluster-announce-port", "cluster-announce-bus-port", "cluster-announce-tls-port",
		"cluster-announce-human-nodename", "cluster-announce-client-ipv4", "cluster-announce-client-ipv6",
		"cluster-announce-client-port", "cluster-announce-client-tls-port", "availability-zone",
		"cluster-replica-priority", "cluster-blacklist-ttl", "cluster-manual-failover-timeout",
		"cluster-config-save-behavior", "cluster-ping-interval", "cluster-message-gossip-perc",
		"repl-ping-replica-period", "bind-source-addr",
		"port", "tls-port", "tls-cluster", "tls-replication")
	return ms
}

// resetStats is CONFIG RESETSTAT: Valkey counts the traffic of the bus anew, Redis does not.
func (ms *Membership) resetStats() {
	if m := ms.Node; m != nil && ms.Cfg.Compatibility == config.ValkeyCompatible {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.state.ResetTraffic()
		m.overfull = 0
	}
}

// Node is this server's part in a cluster: it feeds the state of the cluster with events, and does what the state says.
type Node struct {
	part *Membership
	w    *keyspace.Worker // of the goroutine that serves the bus

	mu    sync.Mutex // its holder never waits for the gate or the disk; leaves may be locked
	state *cluster.State
	file  nodesFile
	links map[*cluster.Link]*busLink

	source   string // address that connections are made from; "": any
	overfull int64  // links closed because too much waited for them; under mu

	encrypted atomic.Bool // new connections are; see tls-cluster
	port      int         // of the bus, since the start

	listeners []net.Listener
	events    chan func(*cluster.State) // taken under mu, or a later one could overtake the first: see applyArrived
	arrived   chan struct{}             // there are some
	ctx       context.Context           // done when the node leaves
	quit      context.CancelFunc
	joined    bool           // it takes part; written with the gate closed
	left      bool           // no more connections; under mu
	done      sync.WaitGroup // all goroutines of the bus
}

// OpenCluster makes the server a node of its cluster, as far as that is possible before the data is loaded: the file is
// locked and read, and the port of the bus taken.
func (ms *Membership) OpenCluster() error {
	m := &Node{
		part: ms, w: ms.Space.NewWorker(), links: map[*cluster.Link]*busLink{},
		events: make(chan func(*cluster.State), 64), arrived: make(chan struct{}, 1),
	}
	var err error
	if m.file.calls, m.file.bell, err = os.Pipe(); err != nil {
		return fmt.Errorf("make a pipe to the writer of %s: %w", ms.Cfg.ClusterConfigFile, err)
	}
	m.ctx, m.quit = context.WithCancel(context.Background())
	m.state = cluster.New(ms.Log, newSecureRand())
	m.state.Now, m.state.TLS = ms.steady(time.Now()), ms.Cfg.TlsCluster
	if err = m.openFile(); err == nil {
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
	slots := &engine.SlotMap{}
	slots.Take(m.state)
	if n, known := m.state.Source(); known && n != nil {
		ms.Cfg.Replicaof = m.Address(n) // followed when the data is loaded
		ms.Conditions.Set(engine.IsFollowing|engine.IsCutOff, true)
		ms.Log.SetRole(ms.Cfg.LogRole())
	}
	ms.Node, ms.Slots, ms.broker.Spread = m, slots, ms.publishToCluster
	ms.Parts.Cluster = m.look
	ms.master.NodeID = m.id
	ms.Conditions.Set(engine.IsClustered, true)
	return nil
}

// Join lets the server take part, when its data is loaded; the gate must be closed by w.
func (m *Node) Join(w *keyspace.Worker) {
	m.joined = true
	m.Apply(w, func(s *cluster.State) { s.ReconcileWithKeys(m.part.populatedSlots()) })
	m.done.Go(crash.Guarded(m.run))
	m.done.Go(crash.Guarded(m.writeFile))
	for _, ln := range m.listeners {
		m.done.Go(func() {
			defer crash.Guard()
			m.accept(ln)
		})
	}
}

// populatedSlots are the slots with keys; the gate must be closed.
func (ms *Membership) populatedSlots() (list []int) {
	for slot := range cluster.Slots {
		if ms.Space.SlotLen(slot) != 0 {
			list = append(list, slot)
		}
	}
	return list
}

// Leave ends the bus.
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
	m.file.bell.Close()
	m.mu.Unlock()
	m.done.Wait()
	if err := m.save(); err != nil {
		m.part.Log.Warningf("Can't save the cluster config file: %v", err)
	}
	m.file.close()
}

// run serves the bus.
func (m *Node) run() {
	period := engine.CronPeriod
	tick := time.NewTicker(period)
	defer tick.Stop()
	for {
		hurry := (<-chan time.Time)(nil)
		if m.waits() {
			hurry = time.After(time.Millisecond)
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
		case <-hurry:
			m.applyOnBus((*cluster.State).Poll)
		}
		if !isTick && period == engine.CronPeriod { // many events must not put the tick off for ever
			continue
		}
		if p := m.tickPeriod(); p != period {
			period = p
			tick.Reset(p)
		}
	}
}

// tickPeriod is how often the state of the cluster has to look at the time: each tick wakes the whole process.
func (m *Node) tickPeriod() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.state.Idle() {
		return engine.CronPeriodAtRest
	}
	return engine.CronPeriod
}

// applyArrived applies the events that have arrived on the bus. Events that arrive meanwhile are left for the next
// call. Under mu.
func (m *Node) applyArrived(s *cluster.State) {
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

// wake makes the goroutine of the bus look for events.
func (m *Node) wake() {
	select {
	case m.arrived <- struct{}{}:
	default: // it is about to
	}
}

// waits says that a manual failover waits; see [cluster.State.Waiting].
func (m *Node) waits() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.state.NeedsPoll()
}

func (m *Node) tick(s *cluster.State) {
	if m.file.stale && s.Now >= m.file.again {
		m.orderFile()
		m.file.again = s.Now + filePause
	}
	m.checkLinks(s)
	s.Tick()
}

// applyOnBus applies an event to the state of the cluster. Only the goroutine of the bus calls it.
func (m *Node) applyOnBus(event func(*cluster.State)) {
	m.w.Enter()
	m.part.Awake(m.w)
	m.w.Now = time.Now().UnixMilli()
	m.mu.Lock()
	m.refreshOwnFacts()
	event(m.state)
	if m.state.Changed() {
		m.mu.Unlock()
		m.w.CloseGate()
		m.mu.Lock()
		m.align(m.w)
		m.w.OpenGate()
	}
	m.w.Leave()
	m.passOnWork()
	m.mu.Unlock()
}

// WhenKept calls a function as soon as all that this node has decided until now is on disk.
func (m *Node) WhenKept(do func()) { m.file.whenKept(do) }

// Apply applies an event to the state of the cluster for callers that have closed the gate with w. Events that
// have arrived on the bus come first: an operator's next command may build on what the last one has made another node
// tell, such as the epoch under which a slot has moved.
func (m *Node) Apply(w *keyspace.Worker, event func(*cluster.State)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.refreshOwnFacts()
	m.applyArrived(m.state)
	event(m.state)
	m.align(w)
	m.passOnWork()
}

// woken tells the node that the process stood still; the gate is closed by w.
func (ms *Membership) woken(w *keyspace.Worker, still time.Duration) {
	if m := ms.Node; m != nil && m.joined {
		m.Apply(w, func(s *cluster.State) { s.Resume(still.Milliseconds()) })
	}
}

// Read calls read with the state of the cluster. The caller is inside the gate.
func (m *Node) Read(read func(*cluster.State)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.refreshOwnFacts()
	read(m.state)
}

// look is readState for callers outside the gate, who don't ask for the time or for this server's data.
func (m *Node) look(read func(*cluster.State)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	read(m.state)
}

// id is this node's. The caller is inside the gate.
func (m *Node) id() (id string) {
	m.Read(func(s *cluster.State) { id = s.Self.ID })
	return id
}

// steady is a time in Unix ms that does not jump when the system's clock is set. The state of the cluster uses it.
func (ms *Membership) steady(now time.Time) int64 {
	return ms.Started.UnixMilli() + now.Sub(ms.Started).Milliseconds()
}

// refreshOwnFacts tells the state of the cluster the time, and how much data this server has. Inside the gate and under
// mu.
func (m *Node) refreshOwnFacts() {
	s, ms := m.state, m.part
	now := time.Now()
	s.Now, s.Offset, s.DataAge = ms.steady(now), ms.Changes.Stream.State().Offset, 0
	s.NoData = ms.persist.Incomplete()
	if !ms.IsReplica() {
		return
	}
	link := ms.master
	link.Mu.Lock()
	defer link.Mu.Unlock()
	switch {
	case link.Session != nil:
		s.DataAge = now.UnixMilli() - link.LastReceived.Load()
		return
	case link.DownSince != 0:
		s.DataAge = (now.Unix() - link.DownSince) * 1000
	default:
		s.DataAge = s.Now // it has never had any data of this master
	}
	if !link.CanResume {
		s.Offset = 0
	}
}

// configure takes over the configuration. With the gate closed, or before the node is in use.
func (m *Node) configure() {
	m.source = m.part.Cfg.BindSourceAddr
	m.encrypted.Store(m.part.Cfg.TlsCluster)
	m.file.mayFail.Store(m.part.Cfg.ClusterConfigSaveBehavior == config.ClusterConfigSaveBestEffort)
	m.state.Configure(m.settings())
}

// settings is what the configuration says of the cluster.
func (m *Node) settings() cluster.Settings {
	cfg := m.part.Cfg
	s := cluster.Settings{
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
		Profile: cluster.Profile{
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

// busPort is the port that the configuration gives to the bus.
func busPort(cfg *config.Config) int {
	switch {
	case cfg.ClusterPort != 0:
		return cfg.ClusterPort
	case cfg.TlsCluster:
		return cfg.TlsPort + cluster.BusOffset
	}
	return cfg.Port + cluster.BusOffset
}

// align brings this server in line with the cluster: its role, what it serves, and what it holds. While a script is
// left in the middle the data has to stand still, and that is the next event's task. A server that is about to end
// stays as it is: otherwise the client of SHUTDOWN FAILOVER would get an error because this is a replica now. The gate
// must be closed by w.
func (m *Node) align(w *keyspace.Worker) {
	ms := m.part
	if !m.state.Changed() || ms.Exiting.Load() || ms.scripts.Running != nil {
		return
	}
	if invariants.Enabled { // the changes may stem from the bus, not from the running command
		defer w.SetScope(nil)()
	}
	if ms.IsReplica() && m.state.Self.Is(cluster.Master) {
		m.state.DiscardForeign(ms.populatedSlots())
	}
	flush, lost := m.state.TakeChange()
	if n, known := m.state.Source(); known {
		m.takeRole(w, n)
	}
	if flush {
		ms.persist.CancelSave()
		ms.Space.FlushAll(w, false)
		w.Log(0, []byte("FLUSHALL"))
	}
	m.emptyLost(w, lost)
	if until := m.state.WritesPausedUntil(); until != 0 {
		ms.PauseClients(engine.PausedByFailover, engine.PauseWrite, w.Now, w.Now+until-m.state.Now)
	} else if ms.Pause.By[engine.PausedByFailover].Kind != engine.NotPaused {
		ms.EndPause(engine.PausedByFailover, w.Now)
	}
	if m.state.AwaitingQuorum() {
		ms.PauseClients(engine.PausedByCluster, engine.PauseAll, w.Now, engine.UntilEnded)
	} else if ms.Pause.By[engine.PausedByCluster].Kind != engine.NotPaused {
		ms.EndPause(engine.PausedByCluster, w.Now)
	}
	ms.ChangeSlots(w, func(loops *engine.SlotMap) { loops.Take(m.state) })
	m.alignKeyspace()
	if m.joined {
		ms.Migrations.Aligned(m.state)
	}
}

// alignKeyspace tells the keyspace which slots are hidden, and in which it must not delete expired keys.
func (m *Node) alignKeyspace() {
	ms := m.part
	ms.Space.Hidden, ms.Space.Migrating = nil, nil
	hidden := ms.Slots.Hidden
	if hidden != (cluster.SlotSet{}) {
		ms.Space.Hidden = hidden.Has
	}
	migrating := hidden
	migrating.AddAll(&ms.Slots.Paused)
	migrating.AddAll(&ms.Slots.Uncertain)
	if migrating != (cluster.SlotSet{}) {
		ms.Space.Migrating = migrating.Has
	}
}

// newSecureRand returns a cryptographically strong generator. The cluster's secret and the public node ID come from the
// same generator, so one must not allow conclusions about the other.
func newSecureRand() *rand.Rand {
	var seed [32]byte
	cryptorand.Read(seed[:]) // never fails
	return rand.New(rand.NewChaCha8(seed))
}

// emptyAtOnce is how many keys are deleted while all clients wait, because their slots have gone to another node.
const emptyAtOnce = 1000

// emptyLost deletes the keys of slots that this master has lost. If there are many, package handover does it beside the
// clients. The gate must be closed by w.
func (m *Node) emptyLost(w *keyspace.Worker, lost []int) {
	ms, room := m.part, emptyAtOnce
	if ms.IsReplica() {
		return
	}
	var done []int
	for _, slot := range lost {
		back := m.state.Owner(slot) == m.state.Self || m.state.Importing(slot) != nil // since then
		if n := ms.Space.SlotLen(slot); !back && n <= room {
			ms.Space.EmptySlot(w, slot, false)
			room -= n
		} else if !back {
			continue
		}
		done = append(done, slot)
	}
	m.state.MarkTrimmed(done)
}

// takeRole makes the server a replica of a node, or a master if that is nil.
func (m *Node) takeRole(w *keyspace.Worker, n *cluster.Node) {
	ms := m.part
	switch {
	case n == nil && ms.IsReplica():
		ms.master.Promote(w)
	case n != nil && n.IP != "" && ms.Cfg.Replicaof != m.Address(n):
		ms.master.SetMaster(w, m.Address(n))
	}
}

// Address is where a node has to be asked for its data: at the port that speaks as tls-replication says. Under mu.
func (m *Node) Address(n *cluster.Node) config.Master {
	return config.Master{Host: n.IP, Port: m.state.ReplicationPort(n, m.part.Cfg.TlsReplication)}
}

// passOnWork does what the state of the cluster asks for: it has the file written, and closes, opens and uses links.
func (m *Node) passOnWork() {
	work := m.state.TakeWork()
	m.file.stale = m.file.stale || work.Save
	if work.Sync {
		m.file.order(m.state.File(), true)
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
