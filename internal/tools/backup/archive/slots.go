package archive

import (
	"cmp"
	"context"
	"maps"
	"reflect"
	"slices"
	"time"

	"vermilion/internal/base/crc"
	"vermilion/internal/tools/backup/repository"
)

const (
	// staleAfter is the age from which a master's status no longer delays the slot map.
	staleAfter = 2 * time.Second
	// settleTime is how long the masters may disagree about the slots before that is recorded.
	settleTime = time.Second
)

// mapSlots spools a slot map whenever it has changed, until ctx is canceled.
func (c *cluster) mapSlots(ctx context.Context) {
	problems := problemLog{log: c.Log}
	var last repository.SlotMap
	var held time.Time // when last was last seen to hold
	for settled := time.Now(); sleep(ctx, tickInterval); {
		own, gossip, asked := c.claims()
		m, isSettled := mergeClaims(own, gossip)
		if isSettled {
			settled = time.Now()
		}
		if !reflect.DeepEqual(m, last) {
			if len(m.Shards) == 0 || (!isSettled && time.Since(settled) < settleTime) {
				continue
			}
			// The last mark of a segment still moves for markInterval.
			timed := m
			timed.Since, timed.Time = held, time.Now().Add(markInterval)
			o, err := c.spool.PutSlotMap(ctx, timed)
			if err != nil {
				problems.warn("cannot write the slot map to the spool", err)
				continue
			}
			c.spool.add(o, nil)
			last = m
		}
		held = later(held, asked)
		c.stateMu.Lock()
		c.mapped = held
		c.stateMu.Unlock()
	}
}

// claims returns what each shard's master has said about itself, what gossip says about it, and the time of the oldest
// of the first. It prefers a status whose offset has arrived, so that the log of a slot's new owner has all its keys by
// the time of the new map.
func (c *cluster) claims() (own, gossip map[string]clusterNode, asked time.Time) {
	own, gossip = map[string]clusterNode{}, map[string]clusterNode{}
	asked = time.Now()
	for _, s := range c.allShards() {
		master := cmp.Or(s.reached.Load(), s.master.Load())
		if master == nil {
			continue
		}
		own[s.name] = master.self
		if time.Since(master.asked) < staleAfter && master.asked.Before(asked) {
			asked = master.asked
		}
	}
	c.stateMu.Lock()
	defer c.stateMu.Unlock()
	for name, m := range c.masters {
		gossip[name] = m.clusterNode
	}
	return own, gossip, asked
}

// mergeClaims returns the slot map, without times. A slot that no master claims goes to the one that gossip names. A
// slot that two claim goes to the one with the higher epoch, and counts as moving. isSettled is false in both cases.
func mergeClaims(own, gossip map[string]clusterNode) (m repository.SlotMap, isSettled bool) {
	owners := ownerTable{names: []string{""}}
	m.Moving = owners.assign(own)
	isSettled = m.Moving == nil && !slices.Contains(owners.indexes[:], 0)
	if !isSettled {
		owners.assign(gossip)
	}
	m.Shards = owners.ranges()

	known := map[string]bool{}
	for _, n := range own {
		for _, open := range n.Open {
			m.Moving = append(m.Moving, open.Slot)
		}
		known[n.ID] = true
	}
	slices.Sort(m.Moving)
	m.Moving = slices.Compact(m.Moving)
	// A shard without slots may have keys of a moving slot, even one that has not been discovered yet.
	mention := func(name string) { m.Shards[name] = append([][2]int{}, m.Shards[name]...) }
	for name, n := range own {
		if m.Moving != nil {
			mention(name)
		}
		for _, open := range n.Open {
			if !known[open.Other] {
				mention(unknownShard)
			}
		}
	}
	return m, isSettled
}

// ownerTable has the shard of each slot.
type ownerTable struct {
	names   []string // starts with "", for no owner
	indexes [crc.Slots]uint16
}

// assign gives each free slot to the shard with the highest epoch that claims it, and returns the other claimed slots.
func (t *ownerTable) assign(claims map[string]clusterNode) (taken []int) {
	byEpoch := func(a, b string) int { return cmp.Or(cmp.Compare(claims[b].Epoch, claims[a].Epoch), cmp.Compare(a, b)) }
	for _, name := range slices.SortedFunc(maps.Keys(claims), byEpoch) {
		t.names = append(t.names, name)
		for _, r := range claims[name].Slots {
			for slot := r[0]; slot <= r[1]; slot++ {
				if t.indexes[slot] == 0 {
					t.indexes[slot] = uint16(len(t.names) - 1)
				} else {
					taken = append(taken, slot)
				}
			}
		}
	}
	return taken
}

// ranges returns the first and last slot of each shard's ranges.
func (t *ownerTable) ranges() map[string][][2]int {
	ranges := map[string][][2]int{}
	for first, slot := 0, 1; slot <= crc.Slots; slot++ {
		name := t.names[t.indexes[first]]
		if slot < crc.Slots && t.names[t.indexes[slot]] == name {
			continue
		}
		if name != "" {
			ranges[name] = append(ranges[name], [2]int{first, slot - 1})
		}
		first = slot
	}
	return ranges
}

// awaitSlotMap waits until the spool has the slot maps up to the time t, if the source is a cluster. A segment that
// overtook a map would be restored with the wrong slots. It reports false if that takes too long.
func (a *Archiver) awaitSlotMap(t time.Time) bool {
	c := a.knownCluster()
	for began := time.Now(); c != nil; time.Sleep(10 * time.Millisecond) {
		c.stateMu.Lock()
		mapped := c.mapped
		c.stateMu.Unlock()
		if !mapped.Before(t) {
			break
		}
		if time.Since(began) > stopTimeout {
			return false
		}
	}
	return true
}

func (a *Archiver) knownCluster() *cluster {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.cluster
}
