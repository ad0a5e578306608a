package cluster

import (
	"strings"
	"testing"
	"time"
)

// handedOver moves some slots whole from one machine to another. At each step, which the test names, something may
// happen to both. It says whether the target has taken over, as far as it knows.
func handedOver(from, to *machine, slots SlotSet, between func(step string)) (taken bool) {
	source, target := from.s.Self.ID, to.s.Self.ID
	up := func() bool { return from.Up() && to.Up() }
	if to.do(func(s *State) error { return s.Expect(&slots, source) }) != nil {
		return false
	}
	between("copied")
	if !up() || from.do(func(s *State) error { return s.Commit(true) }) != nil {
		return false
	}
	between("held")
	var epoch uint64
	if to.Up() {
		_ = to.do(func(s *State) (err error) {
			epoch, err = s.TakeOver(&slots, source, 1)
			return err
		})
	}
	between("taken")
	if from.Up() {
		_ = from.do(func(s *State) error {
			if epoch != 0 {
				s.HandOver(&slots, target, epoch)
			}
			return s.Commit(false)
		})
	}
	return epoch != 0
}

// Whole slots belong to the source until the target has them, and to the target from then on, on all nodes. Which keys
// don't count is known after a crash, too.
func TestHandOver(t *testing.T) {
	slots := SetOf([]Range{{10, 20}, {100, 3000}})
	steps := []string{"", "copied", "held", "taken"}
	seeds(t, 15*len(steps), func(seed uint64) {
		w := newWorld(t, seed, 3, 1)
		from, to := w.nodes[0], w.nodes[1]
		crashes := steps[int(seed)%len(steps)]
		victim := w.nodes[int(seed)/len(steps)%2]
		taken := handedOver(from, to, slots, func(step string) {
			w.Run(time.Millisecond) // the target replies when its file is on disk
			if step == crashes {
				victim.crash()
				victim.Start()
				victim.boot()
			}
		})
		w.until(time.Minute, func() bool { return w.agreed() == "" })
		w.Run(5 * time.Second)
		w.mustAgree()
		owner, other := from, to
		if taken {
			owner, other = to, from
		}
		if !owner.s.Owns(owner.s.Self.ID, &slots) {
			t.Fatalf("seed %d, crash when %q: taken: %v, but the slots are not there", seed, crashes, taken)
		}
		if stale := owner.s.Stale(); stale.Has(15) {
			t.Errorf("seed %d, crash when %q: the owner's keys don't count", seed, crashes)
		}
		if stale := other.s.Stale(); !stale.Has(15) || stale.Has(50) {
			t.Errorf("seed %d, crash when %q: stale are %v", seed, crashes, stale.Ranges())
		}
		other.s.Cleared([]int{15})
		if stale := other.s.Stale(); stale.Has(15) || !stale.Has(16) {
			t.Errorf("seed %d: when one is cleared, stale are %v", seed, stale.Ranges())
		}
	})
}

// A replica shows the keys of slots that its master has taken over, even if other nodes alone have told it so.
func TestHandOverToMasterOfReplica(t *testing.T) {
	w := newWorld(t, 1, 3, 1)
	from, to, replica := w.nodes[1], w.nodes[0], w.nodes[3]
	slots := SetOf([]Range{from.s.Self.Slots.Ranges()[0]})
	replica.must(replica.do(func(s *State) error { s.SetStale(slots); return nil }))
	if replica.s.Hidden() != slots {
		t.Errorf("while the copies arrive, hidden are %v", replica.s.Hidden())
	}
	if !handedOver(from, to, slots, func(string) { w.Run(time.Millisecond) }) {
		t.Fatal("the slots were not taken")
	}
	w.Run(5 * time.Second)
	if hidden := replica.s.Hidden(); hidden != (SlotSet{}) {
		t.Errorf("when they belong to the master, hidden are %v", hidden.Ranges())
	}
}

// A manual failover of the source does not begin while its slots change hands, but right after.
func TestHandOverBeforeFailover(t *testing.T) {
	w := newWorld(t, 1, 3, 1)
	from, to, heir := w.nodes[0], w.nodes[1], w.nodes[3]
	handedOver(from, to, SetOf([]Range{{0, 100}}), func(step string) {
		if step == "held" {
			heir.must(heir.do(func(s *State) error { return s.Failover(Agreed) }))
			w.Run(500 * time.Millisecond)
			if from.s.HoldUntil() != 0 || heir.s.Self.Is(Master) {
				t.Error("the failover goes on")
			}
		}
	})
	w.until(5*time.Second, func() bool { return heir.s.Self.Is(Master) })
	w.until(time.Minute, func() bool { return w.agreed() == "" })
	if owner := heir.s.Owner(50); owner.ID != to.s.Self.ID {
		t.Errorf("slot 50 is served by %s", owner)
	}
}

// What an operator can't have is refused.
func TestHandOverRefused(t *testing.T) {
	w := newWorld(t, 1, 2, 1)
	first, second, replica := w.nodes[0].s, w.nodes[1].s, w.nodes[2].s
	low, both := SetOf([]Range{{0, 10}}), SetOf([]Range{{0, 10}, {16000, 16000}})
	source := func(s *State, slots SlotSet) error { _, err := s.SourceOf(&slots); return err }
	for want, err := range map[string]error{
		"already the owner":     source(first, low),
		"different source":      source(first, both),
		"on replica":            source(replica, low),
		"Target node can not":   first.MayLeave(&low, first.Self.ID),
		"Invalid node name: x":  first.MayLeave(&low, "x"),
		"Unknown node name":     first.MayLeave(&low, strings.Repeat("0", idLen)),
		"not served by this":    second.MayLeave(&low, first.Self.ID),
		"only be used on prim":  replica.MayLeave(&low, first.Self.ID),
		"Target node is not a ": second.MayLeave(&low, replica.Self.ID),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
	if id, err := second.SourceOf(&low); id != first.Self.ID || err != nil {
		t.Errorf("the source is %s, %v", id, err)
	}
}

// If the target has taken the slots over and was forgotten here meanwhile, the source does not serve them: the keys have
// gone.
func TestHandOverToForgotten(t *testing.T) {
	w := newWorld(t, 1, 3, 0)
	from, to := w.nodes[0], w.nodes[1]
	slots, source, target := SetOf([]Range{{0, 100}}), from.s.Self.ID, to.s.Self.ID
	if err := from.s.Hinders(&slots, source, target); err != nil {
		t.Errorf("at the start: %v", err)
	}
	handedOver(from, to, slots, func(step string) {
		if step == "taken" {
			from.must(from.do(func(s *State) error { return s.Forget(target) }))
			if err := from.s.Hinders(&slots, source, target); err == nil || err.Error() != "node deleted" {
				t.Errorf("without the target: %v", err)
			}
		}
	})
	if owner := from.s.Owner(50); owner != nil || !from.s.stale.Has(50) {
		t.Errorf("slot 50 is served by %v", owner)
	}
	if owner := from.s.Owner(101); owner != from.s.Self {
		t.Errorf("slot 101 is served by %v", owner)
	}
}
