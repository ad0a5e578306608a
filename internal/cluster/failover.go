package cluster

// election is a replica's attempt to take over from its master.
//
//	master fails ── delay ──> ask all masters for a vote ── a majority ──> new epoch, the master's slots, tell all
//	                 │ longer for replicas with older data
//
// A master has one vote per epoch, so elections of different shards at the same time split the vote. Shards therefore
// take turns (awaitsTurn), and an election that has collided all the same is repeated early (lostToRival).
type election struct {
	at     int64  // when the votes are asked for
	asked  bool   // whether they were asked for
	votes  int    // how many masters have given one
	rank   int    // how many other replicas are better
	epoch  uint64 // the epoch of the election
	reason string // why it does not go on, as logged last
	logged int64  // when

	ahead     int   // failed shards whose turn comes first
	queuedAt  int64 // when ahead changed last; 0: it was always 0
	contested bool  // a replica of another shard has asked for votes in this epoch or a later one
	retries   int   // early repetitions in a row
}

const (
	reasonDataAge = "Disconnected from master for longer than allowed. Please check the 'cluster-replica-validity-factor' configuration option."
	reasonDelay   = "Waiting the delay before I can start a new failover."
	reasonExpired = "Failover attempt expired."
	reasonVotes   = "Waiting for votes, but majority still not reached."
)

// stuck logs why a replica does not take over, if that is news and the master is down for longer than a failover should
// need.
func (s *State) stuck(reason string) {
	e := &s.election
	const again = 300_000
	if reason == e.reason && s.Now-e.logged < again {
		return
	}
	e.reason = reason
	if master := s.Self.Master; master.Is(Fail) && s.Now-master.failedAt < s.NodeTimeout+5000 {
		return
	}
	e.logged = s.Now
	s.log.Noticef("Currently unable to failover: %s", reason)
}

// advanceElection does the next step of an election, if there is reason for one.
func (s *State) advanceElection() {
	e, me, master := &s.election, s.Self, s.Self.Master
	byHand := s.manual.ready && s.Now <= s.manual.until // later its master lets clients write again
	if me.Is(Master) || master == nil || master.NumSlots == 0 || s.NoData || !byHand && (!master.Is(Fail) || s.NoFailover) {
		e.reason = ""
		return
	}
	age := s.DataAge
	if age > s.NodeTimeout {
		age -= s.NodeTimeout // for which the master had to be silent to count as failed
	}
	if !byHand && s.ValidityFactor != 0 && age > s.ReplicaPingPeriod+s.NodeTimeout*int64(s.ValidityFactor) {
		s.stuck(reasonDataAge)
		return
	}
	timeout := max(2*s.NodeTimeout, 2000)
	since := s.Now - e.at
	if since > 2*timeout {
		e.retries = 0
		s.schedule()
		return
	}
	if s.lostToRival() {
		e.retries++
		s.schedule()
		return
	}
	if !e.asked && s.manual.until == 0 {
		if rank := s.rank(); rank > e.rank {
			more := int64(rank-e.rank) * rankDelay
			e.at += more
			e.rank = rank
			s.log.Noticef("Replica rank updated to #%d, added %d milliseconds of delay.", rank, more)
		}
	}
	switch {
	case s.Now < e.at:
		s.stuck(reasonDelay)
	case since > timeout:
		s.stuck(reasonExpired)
	case !e.asked:
		s.updateQueue()
		if s.awaitsTurn() {
			e.at = s.Now // the election does not expire before it has begun
			s.stuck(reasonDelay)
			return
		}
		s.askForVotes()
	case e.votes >= s.quorum():
		s.log.Noticef("Failover election won: I'm the new master.")
		if me.ConfigEpoch < e.epoch {
			me.ConfigEpoch = e.epoch
			s.log.Noticef("configEpoch set to %d after successful failover", me.ConfigEpoch)
		}
		s.takeOver()
	default:
		s.stuck(reasonVotes)
	}
}

// rankDelay is how many ms a replica waits for each other one that is better.
const rankDelay = 1000

// schedule sets the time of the next election: late enough for all to know that the master has failed, and not the same
// for all replicas.
func (s *State) schedule() {
	rank := s.rank()
	delay := 500 + s.rand.Int64N(500) + int64(rank)*rankDelay
	if s.manual.until != 0 {
		rank, delay = 0, 0
		s.todo |= lookElection
	}
	e := &s.election
	e.at, e.asked, e.votes, e.rank = s.Now+delay, false, 0, rank
	e.ahead, e.queuedAt, e.contested = 0, 0, false
	s.log.Noticef("Start of election delayed for %d milliseconds (rank #%d, offset %d).", delay, rank, s.Offset)
	s.tellAll(true) // so that the others know this replica's offset
}

// rank counts the replicas of the same master that are better than this one: with newer data, or with the same and a
// lower ReplicaPriority.
func (s *State) rank() (n int) {
	for _, r := range s.Self.Master.Replicas {
		preferred := r.Offset == s.Offset && r.ReplicaPriority < s.Self.ReplicaPriority
		if r != s.Self && !r.Is(NoFailover) && (r.Offset > s.Offset || preferred) {
			n++
		}
	}
	return n
}

// turnTime is how many ms an election is given before the next one may start.
const turnTime = 500

// updateQueue counts the failed shards whose turn comes before this one's. The order is that of the shard IDs, as in
// Valkey.
func (s *State) updateQueue() {
	ahead := 0
	for _, n := range s.nodes {
		awaitsFailover := n.Is(Fail) && n.NumSlots > 0 && n.workingReplicas(Fail|PFail|NoFailover) > 0
		if awaitsFailover && n.ShardID < s.Self.Master.ShardID {
			ahead++
		}
	}
	if e := &s.election; ahead != e.ahead {
		e.ahead, e.queuedAt = ahead, s.Now
	}
}

// awaitsTurn reports whether this replica lets other elections go first. Normally the queue empties as fast as those
// are won. If it stands still, each replica ahead gets turnTime.
func (s *State) awaitsTurn() bool {
	e, me := &s.election, s.Self
	if e.queuedAt == 0 || s.manual.until != 0 {
		return false
	}
	// The replicas of a shard reach the front together, which undoes the delays that had put them in order.
	position := e.ahead + s.rank()
	for _, r := range me.Master.Replicas {
		tied := r.Offset == s.Offset && r.ReplicaPriority == me.ReplicaPriority
		if tied && r.ID < me.ID && !r.Is(Fail|PFail|NoFailover) {
			position++
		}
	}
	return s.Now-e.queuedAt < int64(position)*turnTime
}

// noteRival notes another replica's request for votes.
func (s *State) noteRival(from *Node, m *Message) {
	if e := &s.election; e.asked && m.CurrentEpoch >= e.epoch && from.Master != s.Self.Master {
		e.contested = true
	}
}

// lostToRival reports whether the missing votes have probably gone to another shard. The time for which they are
// awaited doubles with each repetition, in case they are merely slow.
func (s *State) lostToRival() bool {
	e := &s.election
	return e.contested && s.manual.until == 0 && e.votes < s.quorum() && s.Now-e.at > turnTime<<e.retries
}

func (s *State) askForVotes() {
	e := &s.election
	s.CurrentEpoch++
	e.epoch, e.asked = s.CurrentEpoch, true
	s.log.Noticef("Starting a failover election for epoch %d.", e.epoch)
	m := s.header(AuthRequest)
	if s.manual.until != 0 {
		m.Marks |= markForceAck
	}
	s.broadcast(m)
	s.todo |= save | sync | evaluate
}

// vote answers a replica that asks for this master's vote, if it gets it. There is one vote per epoch.
func (s *State) vote(from *Node, m *Message) {
	if s.Self.Is(Replica) || s.Self.NumSlots == 0 {
		return
	}
	master := from.Master
	deny := func(format string, args ...any) {
		s.log.Warningf("Failover auth denied to %s: "+format, append([]any{from}, args...)...)
	}
	switch {
	case m.CurrentEpoch < s.CurrentEpoch:
		deny("reqEpoch (%d) < curEpoch(%d)", m.CurrentEpoch, s.CurrentEpoch)
	case s.voted == s.CurrentEpoch:
		deny("already voted for epoch %d", s.CurrentEpoch)
	case from.Is(Master):
		deny("it is a master node")
	case master == nil:
		deny("I don't know its master")
	case !master.Is(Fail) && m.Marks&markForceAck == 0:
		deny("its master is up")
	case s.Now-master.votedAt < 2*s.NodeTimeout && master.votedFor != from: // the same replica may try again
		deny("can't vote about this master before %d milliseconds", 2*s.NodeTimeout-(s.Now-master.votedAt))
	default:
		for slot := range Slots {
			if owner := s.slots[slot]; m.Slots.Has(slot) && !s.free(slot) && owner.ConfigEpoch > m.ConfigEpoch {
				deny("slot %d epoch (%d) > reqEpoch (%d)", slot, owner.ConfigEpoch, m.ConfigEpoch)
				return
			}
		}
		s.voted, master.votedAt, master.votedFor = s.CurrentEpoch, s.Now, from
		s.todo |= save | sync
		s.send(s.header(AuthAck), from.link)
		s.log.Noticef("Failover auth granted to %s for epoch %d", from, s.CurrentEpoch)
	}
}

// takeOver makes this replica the master of its master's slots. Its epoch must be a new one.
func (s *State) takeOver() {
	me, old := s.Self, s.Self.Master
	if me.Is(Master) || old == nil {
		return
	}
	s.promote(me)
	s.exportSince = s.Now
	for slot, owner := range s.slots {
		if owner == old {
			s.dropSlot(slot)
			s.giveSlot(me, slot)
		}
	}
	s.evaluate()
	s.todo |= save | sync
	s.tellAll(false)
	s.endManualFailover()
}

// mayBeReplaced reports whether a replica of this master may have been elected, or may be about to be, without this
// node knowing. It must not take a new epoch then, which would win the slots back and lose the successor's writes.
func (s *State) mayBeReplaced() bool {
	if s.challengedAt != 0 && s.Now-s.challengedAt < 2*s.NodeTimeout {
		return true
	}
	starting := s.down && s.Now-s.evaluated < writableDelay
	cutOff := s.InDoubt() || s.Now-s.minorityAt < s.rejoinDelay()
	return len(s.Self.Replicas) != 0 && (starting || cutOff || s.manual.until != 0)
}

// bumpEpoch gives this node an epoch above all others without asking for votes, unless it has that already. Should two
// nodes do so at once, resolveCollision sorts it out.
func (s *State) bumpEpoch() bool {
	me := s.Self
	highest := s.CurrentEpoch
	for _, n := range s.nodes {
		highest = max(highest, n.ConfigEpoch)
	}
	if me.ConfigEpoch != 0 && me.ConfigEpoch == highest {
		return false
	}
	s.CurrentEpoch++
	me.ConfigEpoch = s.CurrentEpoch
	s.todo |= save | sync
	s.log.Noticef("New configEpoch set to %d", me.ConfigEpoch)
	return true
}

// migrate makes this replica that of a master which has lost its own, if there is one for longer than a failover takes,
// and this node is the one to go: of the masters with most replicas, the replica with the smallest ID.
func (s *State) migrate() {
	me, master := s.Self, s.Self.Master
	if s.down || master == nil || master.workingReplicas(Fail|PFail) <= s.MigrationBarrier {
		return
	}
	most := master.workingReplicas(Fail)
	candidate, target := me, (*Node)(nil)
	for _, n := range s.nodes {
		working := 0
		if n.Is(Master) {
			working = n.workingReplicas(Fail)
		}
		if working > 0 || n.Is(Replica|Fail) || !n.Is(MigrateTo) {
			n.orphanedAt = 0
		} else {
			if target == nil && n.NumSlots > 0 {
				target = n
			}
			if n.orphanedAt == 0 {
				n.orphanedAt = s.Now
			}
		}
		if working == most {
			for _, r := range n.Replicas {
				if r.ID < candidate.ID {
					candidate = r
				}
			}
		}
	}
	const patience = 5000
	if target != nil && candidate == me && s.Now-target.orphanedAt > patience {
		s.log.Noticef("Migrating to orphaned master %s", target)
		s.follow(target)
	}
}
