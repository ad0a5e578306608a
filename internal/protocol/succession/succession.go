// Package succession decides when a master holds its writes, because a replica may have taken its place. Whatever a
// replaced master acknowledges is thrown away when it becomes a replica.
//
// Voters decide on a failover. They are the Sentinels, or the masters of a cluster. There are three reasons to hold:
//
//	reason      begins when                                      ends when
//	Successor   a Sentinel names a former replica as the master  the server's role changes, or that replica returns
//	Stall       the process has stalled                          all replicas have confirmed that they still follow,
//	Silence     a replica and most voters are silent             or the reason has been gone for a few seconds
//
// Holding is only a delay, so a false alarm loses nothing. It must still be rare, and must not stop a server that Redis
// would keep serving for an ordinary fault. A peer that has closed its connection is therefore not silent. Nor is one
// silent machine enough, because nothing tells a partition from its failure.
//
// A Watch is a state machine without I/O or clocks. All times are durations since the start of the server.
package succession

import (
	"slices"
	"time"
)

const (
	// SilentAfter is the time after which a peer counts as silent. Replicas and Sentinels speak once a second.
	SilentAfter = 2 * time.Second
	// QuietAfter is the time after which a replica is late, so that voters which speak less often must be asked.
	QuietAfter = 1600 * time.Millisecond
	// settleTime is how long voters that can be heard get to name a successor. Sentinels do so every two seconds.
	settleTime = 3 * time.Second
	// redialTime is how long a peer that has closed its connection during a hold may take to open a new one. A
	// Sentinel begins a new attempt every 15 seconds.
	redialTime = 20 * time.Second
	// memberTime is how long before a silence a Sentinel must have been heard, to count as one of the voters.
	memberTime = 30 * time.Second
	// configTime is how long a configuration counts although the Sentinels announce only older ones, as after a reset.
	configTime = time.Minute
	maxConfigs = 4096
)

// A Reason is why a master holds its writes.
type Reason uint8

// The reasons.
const (
	None Reason = iota
	Stall
	Silence
	Successor
)

func (r Reason) String() string { return [...]string{"none", "stall", "silence", "successor"}[r] }

// A Peer is a replica or a voter.
type Peer struct {
	Machine string        // "" for the master's own
	Heard   time.Duration // when it was last heard
	Ended   time.Duration // when its connection ended, or 0
	HungUp  bool          // the peer has ended the connection, and not a timeout
}

// A Replica is a Peer that could be promoted. It counts only once it has been heard.
type Replica struct {
	Peer
	Addresses []string // the host:port forms by which a Sentinel may name it
	Confirmed bool     // it has acknowledged the last request; see Update
}

// A config is the newest configuration that the Sentinels have announced for a name.
type config struct {
	epoch   uint64
	master  string
	heard   time.Duration
	changed bool // it has replaced another since the last Reset
}

// A Watch follows the peers of one master. The zero value holds nothing.
type Watch struct {
	suspected Reason        // None, Stall or Silence
	since     time.Duration // when the hold for it began
	lastSign  time.Duration // when its reason was last present
	named     bool          // a successor has been named

	stalled bool          // a stall has ended since the last Update
	asleep  time.Duration // when the last stall began
	awake   time.Duration // when it ended
	resetAt time.Duration
	configs map[string]config
}

// Reason returns why the master must hold its writes, as of the last Update.
func (w *Watch) Reason() Reason {
	if w.named {
		return Successor
	}
	return w.suspected
}

// Reset declares that the server has not been replaced, whatever it has heard or missed so far.
func (w *Watch) Reset(now time.Duration) {
	w.suspected, w.named, w.stalled, w.resetAt = None, false, false, now
	for name, c := range w.configs {
		c.changed = false
		w.configs[name] = c
	}
}

// Stalled records the end of a stall. Update must follow before any write.
func (w *Watch) Stalled(now, length time.Duration) {
	w.stalled, w.asleep, w.awake = true, now-length, now
}

// Current removes the Sentinels that had left long before the latest one fell silent. A master is not told that a
// Sentinel has been replaced, but a partition cuts off all its peers at about the same time.
func (w *Watch) Current(now time.Duration, sentinels []Peer) []Peer {
	var latest time.Duration
	for _, p := range sentinels {
		if w.lacks(now, p, SilentAfter) {
			latest = max(latest, p.Heard)
		}
	}
	return slices.DeleteFunc(sentinels, func(p Peer) bool { return p.Heard < latest-memberTime })
}

// Announce records a Sentinel's hello, which gives the address of the master with a name. It reports whether that
// configuration has replaced another.
func (w *Watch) Announce(now time.Duration, name, master string, epoch uint64) (changed bool) {
	c, known := w.configs[name]
	switch {
	case known && epoch == c.epoch:
		c.heard = now
	case known && epoch < c.epoch && now-c.heard < configTime, !known && len(w.configs) == maxConfigs:
		return false
	default:
		changed = known && epoch > c.epoch
		c = config{epoch, master, now, changed}
	}
	if w.configs == nil {
		w.configs = map[string]config{}
	}
	w.configs[name] = c
	return changed
}

// IsCalm reports whether Update would find no reason to hold, whatever the voters do.
func (w *Watch) IsCalm(now time.Duration, replicas []Replica) bool {
	return w.Reason() == None && !w.stalled && !w.MissesReplica(now, replicas) && !w.hasSuccessor(now, replicas)
}

// MissesReplica reports whether a replica is late. Only then does it matter when the voters were last heard.
func (w *Watch) MissesReplica(now time.Duration, replicas []Replica) bool {
	return slices.ContainsFunc(replicas, func(r Replica) bool { return w.misses(now, r, QuietAfter) })
}

// Update decides whether to hold. The voters of a cluster include the master itself. If ask is true, the caller must
// ask the replicas for an acknowledgment that they cannot have sent yet.
func (w *Watch) Update(now time.Duration, replicas []Replica, voters []Peer) (ask bool) {
	w.named = w.hasSuccessor(now, replicas)
	stalled := w.stalled && len(voters) != 0 && slices.ContainsFunc(replicas, w.awaits)
	w.stalled = false
	if w.suspected != None && !stalled && w.isConfirmed(replicas) {
		w.suspected = None
	}
	cutOff := w.isCutOff(now, replicas, voters)
	if !stalled && !cutOff {
		if now-w.lastSign >= settleTime {
			w.suspected = None
		}
		return false
	}
	ask = stalled || w.suspected == None
	if w.suspected == None {
		w.suspected, w.since = Stall, now
	}
	if cutOff {
		w.suspected = Silence
	}
	w.lastSign = now
	return ask
}

// counts reports whether a replica may be, or may have become, a successor without the master's knowledge.
func (w *Watch) counts(r Replica) bool {
	return r.Heard > w.resetAt && (r.Ended == 0 || (w.suspected != None && r.Ended >= w.since))
}

// awaits reports whether a hold waits for a replica's answer. One for a stall does not if it was silent already.
func (w *Watch) awaits(r Replica) bool {
	return w.counts(r) && (w.suspected == Silence || r.Heard > w.asleep-SilentAfter)
}

func (w *Watch) isConfirmed(replicas []Replica) bool {
	return !slices.ContainsFunc(replicas, func(r Replica) bool { return w.awaits(r) && (!r.Confirmed || r.Ended != 0) })
}

// lacks reports whether a peer has been silent for the given time. The end of a connection is no answer if it comes
// during a stall or a partition, or with the old data that arrives after one.
func (w *Watch) lacks(now time.Duration, p Peer, after time.Duration) bool {
	if p.Ended != 0 {
		return w.suspected != None && p.Ended >= w.since && (!p.HungUp || now-p.Ended < redialTime)
	}
	return now-max(p.Heard, w.awake) >= after
}

// misses is like lacks, for a replica. One that leaves during a hold stays missing, because a promoted one leaves too.
func (w *Watch) misses(now time.Duration, r Replica, after time.Duration) bool {
	return w.counts(r) && (r.Ended != 0 || w.lacks(now, r.Peer, after))
}

// isCutOff reports whether enough peers are silent to hold a failover among themselves.
func (w *Watch) isCutOff(now time.Duration, replicas []Replica, voters []Peer) bool {
	machines := map[string]bool{}
	silentReplicas, silentVoters := 0, 0
	for _, r := range replicas {
		if w.misses(now, r, SilentAfter) {
			machines[r.Machine] = true
			silentReplicas++
		}
	}
	for _, v := range voters {
		if w.lacks(now, v, SilentAfter) {
			machines[v.Machine] = true
			silentVoters++
		}
	}
	delete(machines, "")
	return silentReplicas != 0 && silentVoters > len(voters)/2 && len(machines) >= 2
}

// hasSuccessor reports whether a new configuration names a replica that no longer follows. Behind NAT, a master does
// not know its own address, so another address proves nothing. But Sentinels learn those of the replicas from it.
func (w *Watch) hasSuccessor(now time.Duration, replicas []Replica) bool {
	for _, c := range w.configs {
		isNamed := func(r Replica) bool {
			hasLeft := r.Ended != 0 || (r.Heard != 0 && w.lacks(now, r.Peer, SilentAfter))
			return hasLeft && slices.Contains(r.Addresses, c.master)
		}
		if c.changed && slices.ContainsFunc(replicas, isNamed) {
			return true
		}
	}
	return false
}
