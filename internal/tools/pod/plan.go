package pod

import (
	"slices"
	"strconv"

	"vermilion/internal/tools/remote"
)

// survey holds the views of all pods of a cluster. Its methods decide without any I/O.
type survey struct {
	views     []*view // by ordinal; nil for a pod that does not answer
	me        int
	shardSize int
}

// step is a list of commands for one server.
type step struct {
	addr     string
	commands [][]string
}

// plan is what a master that lacks slots does next.
type plan struct {
	reason   string   // "" if the master belongs to a new shard, and has nothing to do but wait for slots
	step              // may have no commands
	heirs    []string // the replicas of which one must take over
	failover string   // the option of CLUSTER FAILOVER for them
}

// mayBeGone reports whether a node could be forgotten, if it turns out that it no longer exists.
func mayBeGone(n *remote.Node) bool { return n.Is("fail", "fail?", "noaddr") && len(n.Slots) == 0 }

// isGone reports whether a node is certain not to return, because its pod now has another ID.
func (s *survey) isGone(n *remote.Node) bool {
	replaced := n.Hostname == "" && !slices.Contains(s.views, nil)
	for _, v := range s.views {
		if v != nil && v.self.ID == n.ID {
			return false
		}
		replaced = replaced || (v != nil && v.self.Hostname == n.Hostname)
	}
	return replaced
}

// mayForget reports whether a node is gone, and no server still sees it as the owner of slots. Forgetting spreads to
// all nodes, and they cannot vote for the replica of a master that they have forgotten.
func (s *survey) mayForget(n *remote.Node) bool {
	return mayBeGone(n) && s.isGone(n) && !slices.ContainsFunc(s.views, func(v *view) bool {
		return v != nil && v.node(n.ID) != nil && len(v.node(n.ID).Slots) > 0
	})
}

// heirs returns the replicas that may have the data of an earlier server of this pod.
func (s *survey) heirs() (addrs []string) {
	me := s.views[s.me]
	for _, v := range s.shard() {
		master := v.node(v.self.Master)
		if master != nil && master.ID != me.self.ID && master.Hostname == me.self.Hostname && mayHaveData(v.info) {
			addrs = append(addrs, v.addr)
		}
	}
	return addrs
}

// failoverOption returns FORCE, or TAKEOVER if no replica of the heir's master can ever win an election. A master that
// is only silent may return and vote. One that is gone cannot, nor can one that has never known the heir's master.
func (s *survey) failoverOption(heirAddr string) string {
	heir := s.views[slices.IndexFunc(s.views, func(v *view) bool { return v != nil && v.addr == heirAddr })]
	masters, voters := 0, 0
	for _, n := range heir.nodes {
		if len(n.Slots) == 0 {
			continue
		}
		masters++
		isUnaware := func(v *view) bool { return v != nil && v.self.ID == n.ID && v.node(heir.self.Master) == nil }
		if !s.isGone(n) && !slices.ContainsFunc(s.views, isUnaware) {
			voters++
		}
	}
	if voters > masters/2 {
		return "FORCE"
	}
	return "TAKEOVER"
}

func (s *survey) shard() []*view {
	first := s.me / s.shardSize * s.shardSize
	return s.views[first : first+s.shardSize]
}

func (s *survey) onMe(reason string, commands ...[]string) plan {
	return plan{reason: reason, step: step{s.views[s.me].addr, commands}}
}

func (s *survey) plan() plan {
	me, shard := s.views[s.me], s.shard()
	if me == nil || !me.self.Is("master") {
		return plan{reason: "the server has changed its role"}
	}
	var meetings [][]string
	for _, v := range s.views {
		if v != nil && (me.node(v.self.ID) == nil || v.node(me.self.ID) == nil) {
			_, port := split(v.addr)
			meetings = append(meetings, []string{"CLUSTER", "MEET", v.self.IP, port})
		}
	}
	if meetings != nil {
		return s.onMe("meeting the other nodes", meetings...)
	}
	if len(me.self.Slots) > 0 {
		return plan{}
	}
	for _, v := range shard {
		if v != nil && len(v.self.Slots) > 0 {
			return s.onMe("becoming a replica", []string{"CLUSTER", "REPLICATE", v.self.ID})
		}
	}
	if slices.ContainsFunc(shard, func(v *view) bool { return v == nil || v.info["loading"] == "1" }) {
		return plan{reason: "a server of this shard that may have its data is not up"}
	}
	if heirs := s.heirs(); heirs != nil {
		return plan{reason: "waiting for a replica to take over", heirs: heirs, failover: s.failoverOption(heirs[0])}
	}
	first := shard[slices.IndexFunc(shard, func(v *view) bool { return v.self.Is("master") })]
	hasData := func(v *view) bool {
		return v.self.Is("slave") && mayHaveData(v.info) && v.self.Master != first.self.ID
	}
	if slices.ContainsFunc(shard, hasData) {
		return plan{reason: "waiting for the master of this shard"}
	}
	if first != me {
		return s.onMe("becoming a replica", []string{"CLUSTER", "REPLICATE", first.self.ID})
	}
	return s.planSlots()
}

// planSlots finds slots for a shard in which no server has any data.
func (s *survey) planSlots() plan {
	if slices.Contains(s.views, nil) {
		return plan{reason: "waiting for all servers to answer"}
	}
	var owned, lost [numSlots]bool
	for _, v := range s.views {
		for _, n := range v.nodes {
			setSlots(&owned, n.Slots, true)
			wasMate := slices.ContainsFunc(s.shard(), func(mate *view) bool { return mate.self.Hostname == n.Hostname })
			if wasMate && s.isGone(n) {
				setSlots(&lost, n.Slots, true)
			}
		}
	}
	for _, v := range s.views {
		setSlots(&lost, v.self.Slots, false)
	}
	if slices.Contains(lost[:], true) {
		return s.planReclaim(lost)
	}
	var free [numSlots]bool
	shard, shards := s.me/s.shardSize, len(s.views)/s.shardSize
	for slot := numSlots * shard / shards; slot < numSlots*(shard+1)/shards; slot++ {
		free[slot] = !owned[slot]
	}
	if bounds := rangesOf(&free); bounds != nil {
		return s.onMe("creating the cluster", append([]string{"CLUSTER", "ADDSLOTSRANGE"}, bounds...))
	}
	return plan{}
}

// planReclaim takes the slots of a shard that has lost all copies of its data.
func (s *survey) planReclaim(lost [numSlots]bool) plan {
	commands := [][]string{{"CLUSTER", "BUMPEPOCH"}}
	var assigned [numSlots]bool // in this server's view
	for _, n := range s.views[s.me].nodes {
		setSlots(&assigned, n.Slots, true)
	}
	for slot := range assigned {
		assigned[slot] = assigned[slot] && lost[slot]
	}
	if bounds := rangesOf(&assigned); bounds != nil {
		commands = append(commands, append([]string{"CLUSTER", "DELSLOTSRANGE"}, bounds...))
	}
	commands = append(commands, append([]string{"CLUSTER", "ADDSLOTSRANGE"}, rangesOf(&lost)...))
	return s.onMe("all copies of this shard's data are lost; taking its slots without the keys", commands...)
}

func setSlots(set *[numSlots]bool, ranges [][2]int, value bool) {
	for _, r := range ranges {
		for slot := r[0]; slot <= r[1]; slot++ {
			set[slot] = value
		}
	}
}

// rangesOf returns the first and the last slot of each range in a set, as the arguments of a command.
func rangesOf(set *[numSlots]bool) (bounds []string) {
	for slot, in := range set {
		if in && (slot == 0 || !set[slot-1]) {
			bounds = append(bounds, strconv.Itoa(slot))
		}
		if in && (slot == numSlots-1 || !set[slot+1]) {
			bounds = append(bounds, strconv.Itoa(slot))
		}
	}
	return bounds
}
