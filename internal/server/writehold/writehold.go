// Package writehold makes a master hold its writes while it may have been replaced. It keeps track of the replicas and
// Sentinels, and carries out what package succession decides.
//
// The cron checks on each tick whether all replicas have been heard recently. Only if not does it take the gate
// exclusively, and look at the Sentinels or the cluster.
package writehold

import (
	"sync"
	"time"

	"vermilion/internal/keyspace"
	"vermilion/internal/protocol/sentinel"
	"vermilion/internal/protocol/succession"
	"vermilion/internal/server/engine"
)

// A Hold connects a succession.Watch to a server.
type Hold struct {
	// ClusterVoters returns the voters of a cluster. If ask is true, it pings those that have not been heard lately. It
	// is called with the gate held exclusively, and is nil outside a cluster.
	ClusterVoters func(now time.Duration, ask bool) []succession.Peer

	engine *engine.Engine
	probe  func() (offset int64)

	mu        sync.Mutex // leaf lock for the fields below; not needed with the gate held exclusively
	watch     succession.Watch
	replicas  links // by address
	sentinels links // by ID
	probed    int64 // the last result of probe
	reason    succession.Reason
}

// New returns the Hold of a server. probe asks the replicas for acknowledgments, and returns an offset that none has
// reached yet. It is called with the gate held exclusively.
func New(e *engine.Engine, probe func() (offset int64)) *Hold {
	h := &Hold{engine: e, probe: probe, replicas: links{}, sentinels: links{}}
	e.Hooks.CronUrgent = append(e.Hooks.CronUrgent, func(w *keyspace.Worker, _ time.Time) {
		if !h.isCalm(w) {
			w.Exclusively(h.update)
		}
	})
	e.Hooks.CronPeriodic = append(e.Hooks.CronPeriodic, func(w *keyspace.Worker, _ time.Time) {
		if !h.isCalm(w) {
			e.Cron.Wake() // an idle cron would be late
		}
	})
	e.Hooks.AfterStall = append(e.Hooks.AfterStall, func(_ *keyspace.Worker, length time.Duration) {
		h.watch.Stalled(h.now(), length)
		h.update()
	})
	e.Hooks.RoleChanged = append(e.Hooks.RoleChanged, h.Reset)
	e.Cfg.OnChange(func() error {
		h.update()
		return nil
	}, "repl-hold-writes")
	return h
}

// now is never 0, which stands for no time.
func (h *Hold) now() time.Duration { return max(time.Since(h.engine.Lifecycle.Started), 1) }

func (h *Hold) applies() bool {
	e := h.engine
	return e.Cfg.ReplHoldWrites && !e.IsReplica() && !e.InGroup()
}

// Reason returns why writes are held. The caller must hold the gate.
func (h *Hold) Reason() succession.Reason { return h.reason }

// Reset ends any hold, and makes the master count as not replaced. The gate must be held exclusively.
func (h *Hold) Reset() {
	h.watch.Reset(h.now())
	h.apply()
}

// AddReplica records a new connection of a replica. addresses has the forms by which a Sentinel may name it, beginning
// with the one that it has announced. The gate must be held exclusively.
func (h *Hold) AddReplica(s *engine.Session, addresses ...string) *Link {
	l := h.newLink(s, addresses[0])
	l.addresses = addresses
	h.replicas.put(addresses[0], l)
	return l
}

// Hello records a message that a session has published on the channel of the Sentinels. It is called inside the gate.
func (h *Hold) Hello(s *engine.Session, text []byte) {
	a, ok := sentinel.ParseAnnouncement(string(text))
	if !ok || s.Roles.Master != nil { // a master only passes it on
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if l := h.sentinels[a.ID]; l == nil || l.session != s {
		h.sentinels.put(a.ID, h.newLink(s, a.Sender))
	}
	if h.watch.Announce(h.now(), a.Name, a.Master, a.Epoch) {
		h.engine.Cron.Wake()
	}
}

// isCalm reports whether update has nothing to do. w must be outside the gate.
func (h *Hold) isCalm(w *keyspace.Worker) bool {
	w.Enter()
	defer w.Leave()
	h.mu.Lock()
	defer h.mu.Unlock()
	now := h.now()
	h.poll(now)
	if h.reason != succession.None {
		return false
	}
	hasVoters := len(h.sentinels) != 0 || h.ClusterVoters != nil
	return !hasVoters || !h.applies() || h.watch.IsCalm(now, h.replicaPeers())
}

func (h *Hold) poll(now time.Duration) {
	mayForget := h.reason == succession.None
	h.replicas.poll(now, mayForget)
	h.sentinels.poll(now, mayForget)
}

// update decides anew whether to hold. The gate must be held exclusively.
func (h *Hold) update() {
	if !h.applies() {
		h.Reset()
		return
	}
	now := h.now()
	h.poll(now)
	replicas := h.replicaPeers()
	voters := h.watch.Current(now, h.sentinelPeers(now))
	if h.ClusterVoters != nil {
		voters = h.ClusterVoters(now, h.watch.MissesReplica(now, replicas))
	}
	if h.watch.Update(now, replicas, voters) {
		h.probed = h.probe()
	}
	h.apply()
}

func (h *Hold) replicaPeers() (peers []succession.Replica) {
	for _, l := range h.replicas {
		r := succession.Replica{Peer: l.peer, Addresses: l.addresses, Confirmed: l.acked.Load() >= h.probed}
		r.Heard = time.Duration(l.heard.Load())
		peers = append(peers, r)
	}
	return peers
}

// sentinelPeers needs the gate held exclusively.
func (h *Hold) sentinelPeers(now time.Duration) (peers []succession.Peer) {
	nowMs := h.engine.Space.Now().UnixMilli()
	for _, l := range h.sentinels {
		p := l.peer
		p.Heard = now
		if !l.session.IsPostponed() { // otherwise this server is not listening
			p.Heard -= time.Duration(nowMs-l.session.LastActive()) * time.Millisecond
		}
		peers = append(peers, p)
	}
	return peers
}

var explanations = [...]string{
	succession.Stall:     "the process has stalled",
	succession.Silence:   "a replica and most of the Sentinels or masters are silent",
	succession.Successor: "a Sentinel has named another master",
}

// apply makes the engine follow the watch. The gate must be held exclusively.
func (h *Hold) apply() {
	e, reason := h.engine, h.watch.Reason()
	if reason == h.reason {
		return
	}
	h.reason = reason
	e.Conditions.Set(engine.MayBeReplaced, reason != succession.None)
	if reason == succession.None {
		e.Log.Noticef("Writes are no longer held.")
		e.ResumePostponed()
		return
	}
	e.Log.Warningf("Holding writes, because this master may have been replaced: %s.", explanations[reason])
}
