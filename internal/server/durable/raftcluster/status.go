package raftcluster

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"vermilion/internal/observe/infotext"
	"vermilion/internal/protocol/layout"
	"vermilion/internal/protocol/raftgroup"
	"vermilion/internal/protocol/slottable"
	"vermilion/internal/server/durable/raftbus"
	"vermilion/internal/server/engine"
)

// Problem implements raftnode.Shard. Only the leader knows why a shard is down, and how the shards differ.
func (s *Shard) Problem() string {
	st, t := s.state.Load(), s.tenure.Load()
	if s.engine.Conditions.Any(engine.MistakenForShard) && s.isMistaken() {
		return errMistaken.Error()
	}
	if s.name == "" || st.history == "" { // the node has not loaded the group's state
		return ""
	}
	var problems []string
	add := func(format string, args ...any) { problems = append(problems, fmt.Sprintf(format, args...)) }
	switch st.mode() {
	case single:
		return ""
	case vacant:
		return "this group serves no slots until it founds or joins a cluster; use redis-cli --cluster create or " +
			"add-node, or for a shard that has lost all its disks, CLUSTER MEET with REPLACE"
	case left:
		return "this shard has left the cluster; stop its nodes once CLUSTER RESET replies OK"
	case superseded:
		return "the cluster has removed this shard, or goes on with another copy of this shard; stop these nodes; " +
			"to run a copy, take new snapshots and start them with raft-copy"
	case joining, fenced:
		add("this shard serves no slots until all others have confirmed it%s", t.describeAwaited())
	}
	if missed := st.Table.Missed; len(missed) != 0 && st.mode() == active {
		add("slots %s may have lost keys, and answer CLUSTERDOWN; restore them from a backup or do without, "+
			"and then send RAFT ACCEPT-LOSS", formatRanges(missed))
	}
	for _, id := range slices.Sorted(maps.Keys(st.Groups)) {
		if g := st.Groups[id]; g.lacksAddresses() {
			add("this copy has not found its shard '%s'; send this shard's leader CLUSTER MEET with a node of it",
				g.Name)
		} else if g.Down {
			add("the shard '%s' is down or cut off%s: %s", g.Name, t.describeFailure(id), remedyForDown(st.Table, id))
		}
	}
	problems = append(problems, t.describeOldOffers(st)...)
	if name := st.repeatedName(); name != "" {
		add("two shards have joined with the name '%s'; remove one of them", raftbus.Printable(name))
	}
	if t != nil && !st.mayReveal() && s.ownGroup(st).checkPresent() != nil {
		add("no slot moves to or from this shard until all its nodes have stored that a shard has joined or left; " +
			"start the missing node, or use RAFT REMOVE")
	}
	return strings.Join(slices.Concat(problems, t.describeRivals(), t.differences()), "; ")
}

// repeatedName returns a name that two members have, or "". Groups that join at the same time cannot know of each
// other.
func (st *state) repeatedName() string {
	seen := map[string]bool{}
	for _, shard := range st.Table.Shards {
		if !shard.Left && seen[shard.Name] {
			return shard.Name
		}
		seen[shard.Name] = seen[shard.Name] || !shard.Left
	}
	return ""
}

// describeAwaited names the shards for which the fence waits. t may be nil.
func (t *tenure) describeAwaited() string {
	if t == nil {
		return ""
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	var names, silent []string
	for _, id := range t.awaited {
		shard := t.state.Load().Table.Shards[id]
		names = append(names, shard.Name)
		if shard.History == "" {
			silent = append(silent, shard.Name)
		}
	}
	if silent != nil { // until they have answered, no other answer counts
		names = silent
	}
	slices.Sort(names)
	return " (waiting for " + strings.Join(names, ", ") + ")"
}

// describeFailure says why a shard cannot be polled. t may be nil.
func (t *tenure) describeFailure(id slottable.ShardID) string {
	if t == nil {
		return ""
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if c := t.contacts[id]; c != nil && c.failure != nil {
		return " (" + raftbus.Printable(c.failure.Error()) + ")"
	}
	return ""
}

// differences returns a sentence for each way in which a shard that answers differs from this one. t may be nil.
func (t *tenure) differences() (list []string) {
	if t == nil || t.report.Load().report == nil {
		return nil
	}
	own, groups := t.report.Load().Sums, t.state.Load().Groups
	t.mu.Lock()
	defer t.mu.Unlock()
	for id, c := range t.contacts {
		if c.latest == nil || groups[id].Down {
			continue
		}
		if c.latest.Format < raftgroup.MinWrittenFormat {
			list = append(list, fmt.Sprintf("the shard '%s' lacks log format %d, and may misread the users; upgrade "+
				"all its nodes", groups[id].Name, raftgroup.MinWrittenFormat))
		}
		if names := differingKeys(own, c.latest.Sums); len(names) != 0 {
			list = append(list, fmt.Sprintf("the shard '%s' differs in %s", groups[id].Name, formatList(names)))
		}
		if len(c.conflicts) != 0 {
			list = append(list, describeConflicts(groups[id].Name, c.conflicts))
		}
		if !c.latest.Users.Seen.Covers(t.unconfirmed) {
			list = append(list, describeLacking([]string{groups[id].Name}))
		}
	}
	slices.Sort(list)
	return list
}

func differingKeys(a, b map[string]uint64) (keys []string) {
	for _, side := range []map[string]uint64{a, b} {
		for key := range side {
			if a[key] != b[key] {
				keys = append(keys, key)
			}
		}
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

func formatList(items []string) string { return raftbus.Printable(strings.Join(items, ", ")) }

// formatRanges returns slots in the form that redis-backup restore --slots takes.
func formatRanges(ranges []layout.Range) string {
	words := make([]string, len(ranges))
	for i, r := range ranges {
		words[i] = r.String()
	}
	return strings.Join(words, ",")
}

// Info implements raftnode.Shard.
func (s *Shard) Info(i *infotext.Writer) {
	if s.name == "" {
		return
	}
	st := s.state.Load()
	var id string
	var down int64
	if st.Table != nil {
		id = st.Table.Cluster
	}
	for _, g := range st.Groups {
		down += infotext.Flag(g.Down)
	}
	i.Word("raft_cluster", s.name)
	i.Word("raft_cluster_id", id)
	i.Word("raft_shard_state", string(st.mode()))
	i.Num("raft_shard_fenced", infotext.Flag(st.mode() == joining || st.mode() == fenced))
	i.Num("raft_shards", int64(1+len(st.Groups)))
	i.Num("raft_shards_down", down)
	i.Num("raft_shard_differences", int64(len(s.tenure.Load().differences())))
	i.Num("raft_slots", int64(new(st.owned()).Len()))
	i.Num("raft_slots_offered", int64(new(st.offered()).Len()))
	i.Num("raft_slots_missed", int64(new(st.missed()).Len()))
	i.Num("raft_dropped_messages", s.droppedMessages.Load())
}

// WriteInfo implements discovery.Cluster.
func (s *Shard) WriteInfo(i *infotext.Writer) { s.mover.WriteInfo(i, s.engine.Slots.Hidden) }

// IsRetired implements raftnode.Shard.
func (s *Shard) IsRetired() bool {
	mode := s.state.Load().mode()
	return mode == left || mode == superseded
}

// IsMovingSlots implements raftnode.Shard.
func (s *Shard) IsMovingSlots() bool { return s.mover.IsBusy() }
