package succession

import (
	"slices"
	"testing"
	"time"
)

const step = 100 * time.Millisecond

// A scene is a master with one replica and three Sentinels, which speak unless they are muted.
type scene struct {
	Watch
	t       *testing.T
	now     time.Duration
	replica Replica
	voters  []Peer
	muted   map[*Peer]bool
}

// newScene puts the replica on the first of the machines, and the Sentinels on the others.
func newScene(t *testing.T, machines ...string) *scene {
	s := &scene{t: t, replica: Replica{Machine: machines[0], Addresses: []string{"replica:1"}}, muted: map[*Peer]bool{}}
	for _, machine := range machines[1:] {
		s.voters = append(s.voters, Peer{Machine: machine})
	}
	s.Announce(0, "main", "master:1", 1)
	s.stays(None, time.Second)
	return s
}

func threeMachines(t *testing.T) *scene { return newScene(t, "a", "", "a", "b") }

// others returns the peers on other machines.
func (s *scene) others() (peers []*Peer) {
	for i := range s.voters {
		if s.voters[i].Machine != "" {
			peers = append(peers, &s.voters[i])
		}
	}
	return append(peers, &s.replica.Peer)
}

func (s *scene) mute(peers ...*Peer) {
	for _, p := range peers {
		s.muted[p] = true
	}
}

func (s *scene) end(hungUp bool, peers ...*Peer) {
	s.mute(peers...)
	for _, p := range peers {
		p.Ended, p.HungUp = s.now+step, hungUp
	}
}

func (s *scene) revive(peers ...*Peer) {
	for _, p := range peers {
		p.Ended, s.muted[p] = 0, false
	}
}

func (s *scene) tick() {
	s.now += step
	for i := range s.voters {
		if v := &s.voters[i]; !s.muted[v] {
			v.Heard = s.now
		}
	}
	if !s.muted[&s.replica.Peer] {
		s.replica.Heard, s.replica.Confirmed = s.now, true
	}
	replicas, voters := []Replica{s.replica}, s.Current(s.now, slices.Clone(s.voters))
	if !s.IsCalm(s.now, replicas) && s.Update(s.now, replicas, voters) {
		s.replica.Confirmed = false
	}
}

func (s *scene) stays(want Reason, duration time.Duration) {
	s.t.Helper()
	for range duration / step {
		if s.tick(); s.Reason() != want {
			s.t.Fatalf("at %v, the reason is %v, want %v", s.now, s.Reason(), want)
		}
	}
}

func (s *scene) cutOff() *scene {
	s.t.Helper()
	s.mute(s.others()...)
	s.stays(None, SilentAfter-step)
	s.stays(Silence, time.Minute)
	return s
}

func TestSilenceEndsWithAnAnswer(t *testing.T) {
	s := threeMachines(t).cutOff()
	s.revive(&s.replica.Peer)
	s.stays(None, time.Minute)

	s = threeMachines(t).cutOff()
	s.revive(&s.voters[2])
	s.stays(Silence, settleTime-step)
	s.stays(None, time.Minute)
}

func TestSilenceOutlastsTimeouts(t *testing.T) {
	s := threeMachines(t).cutOff()
	s.end(false, s.others()...)
	s.stays(Silence, time.Hour)
	s.Reset(s.now)
	s.stays(None, time.Minute)
}

// The peers have closed their connections during the partition. They may be dead, or about to name a successor.
func TestLateHangupIsNoAnswer(t *testing.T) {
	s := threeMachines(t).cutOff()
	s.end(true, s.others()...)
	s.stays(Silence, redialTime+settleTime-step)
	s.stays(None, time.Minute)
}

func TestResetExcusesSilence(t *testing.T) {
	s := threeMachines(t).cutOff()
	s.Reset(s.now)
	s.stays(None, time.Minute)
	s.revive(s.others()...)
	s.stays(None, time.Second)
	s.cutOff()
}

func TestOrdinaryFaultsHoldNothing(t *testing.T) {
	for name, c := range map[string]struct {
		machines []string
		fault    func(s *scene)
	}{
		"no Sentinels": {[]string{"a"}, func(s *scene) {
			s.mute(s.others()...)
			s.Stalled(s.now, 0)
		}},
		"two machines":          {[]string{"a", "", "a", "a"}, func(s *scene) { s.mute(s.others()...) }},
		"all others are killed": {[]string{"a", "b", "c", "d"}, func(s *scene) { s.end(true, s.others()...) }},
		"the replica's machine": {[]string{"a", "", "a", "b"}, func(s *scene) { s.mute(&s.replica.Peer, &s.voters[1]) }},
		"only Sentinels":        {[]string{"a", "b", "c", "d"}, func(s *scene) { s.mute(s.others()[:3]...) }},
		"silence beside the dead": {[]string{"a", "b", "c", "d"}, func(s *scene) {
			s.mute(s.others()...)
			s.end(true, &s.voters[0], &s.voters[1])
		}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(t, c.machines...)
			c.fault(s)
			s.stays(None, time.Minute)
		})
	}
}

func TestStall(t *testing.T) {
	s := threeMachines(t)
	s.now += time.Minute
	s.Stalled(s.now, time.Minute)
	s.stays(Stall, step)
	s.stays(None, time.Minute)

	s.Stalled(s.now, 0)
	s.stays(Stall, step)
	s.end(true, &s.replica.Peer)
	s.stays(Stall, settleTime-step)
	s.stays(None, time.Minute)
}

// The replica was promoted during the stall, and the Sentinels cannot say so.
func TestStallThatEndsInAPartition(t *testing.T) {
	s := threeMachines(t)
	s.mute(s.others()...)
	s.Stalled(s.now, 0)
	s.stays(Stall, step)
	s.end(true, &s.replica.Peer)
	s.stays(Stall, SilentAfter-2*step)
	s.stays(Silence, time.Hour)
}

func TestSuccessor(t *testing.T) {
	s := threeMachines(t)
	s.end(true, &s.replica.Peer)
	s.Announce(s.now, "main", "replica:1", 0)  // from a Sentinel that lags
	s.Announce(s.now, "other", "replica:1", 5) // not known to be new
	s.Announce(s.now, "main", "outside:1", 2)  // the master itself, behind NAT
	s.stays(None, time.Second)
	s.Announce(s.now, "main", "replica:1", 3)
	s.Announce(s.now, "main", "outside:1", 2)
	s.stays(Successor, time.Hour)
	s.revive(&s.replica.Peer)
	s.stays(None, time.Second)
	s.end(true, &s.replica.Peer)
	s.stays(Successor, time.Second)
	s.Announce(s.now, "main", "master:1", 0) // the Sentinels have been set up anew
	s.stays(None, time.Second)
}

// Otherwise slow commands could renew the hold for good while one machine is down.
func TestStallWaitsForNoDeadReplica(t *testing.T) {
	s := threeMachines(t)
	s.mute(&s.replica.Peer, &s.voters[1])
	s.stays(None, 3*time.Second)
	s.now += 2 * time.Second
	s.Stalled(s.now, 2*time.Second)
	s.stays(None, time.Minute)
}

func TestFormerSentinelsDoNotCount(t *testing.T) {
	withFormer := func(leave func(*scene, ...*Peer)) *scene {
		s := newScene(t, "a", "", "a", "b", "old", "older")
		leave(s, &s.voters[3], &s.voters[4])
		s.stays(None, time.Minute)
		return s
	}
	s := withFormer((*scene).mute)
	s.mute(&s.replica.Peer, &s.voters[1]) // one machine fails
	s.stays(None, time.Hour)

	withFormer(func(s *scene, peers ...*Peer) { s.end(true, peers...) }).cutOff()
}
