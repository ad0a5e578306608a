package raftgroup

import (
	"slices"
	"time"
)

// Hello is sent periodically by every node to every address of the group, outside Raft. Through it, the nodes learn
// which node is at which address, including their own.
type Hello struct {
	To   string `json:"to"`   // the address to which it was sent
	From string `json:"from"` // the sender's address; "" if the sender does not know it yet
	// Addresses is Membership.Addresses of the sender or, if it has not joined a group, Config.Addresses.
	Addresses []string `json:"addresses"`
	Standbys  []string `json:"standbys,omitempty"` // likewise
	// StandbyOf is Config.Addresses of the sender, if Config.Standbys has its address.
	StandbyOf []string `json:"standbyOf,omitempty"`
	Hears     []uint64 `json:"hears"` // the IDs of the nodes that the sender has recently heard from
	// MovedWithin is Config.Addresses of the sender if From is one of them, but not its address in the membership.
	MovedWithin []string `json:"movedWithin,omitempty"`

	Format          int           `json:"format"` // the newest log format to which the sender agrees
	ElectionTimeout time.Duration `json:"electionTimeout"`
	MayFound        bool          `json:"mayFound"`
	HasData         bool          `json:"hasData"`
	UsersSum        uint64        `json:"usersSum,omitempty"` // Config.UsersSum, until the sender has joined a group
	Ready           bool          `json:"ready"`              // the sender could serve as the leader at once
	Commit          uint64        `json:"commit"`             // the sender's commit index
	Last            logEnd        `json:"last"`
	Capacity        int64         `json:"capacity,omitempty"` // Config.Capacity
	Traits          Traits        `json:"traits,omitzero"`
	Probe           probe         `json:"probe,omitzero"`

	Summary     logSummary `json:"timeline,omitzero"`
	Contradicts []uint64   `json:"contradicts,omitempty"` // the IDs of the nodes whose summaries its log contradicts

	Replaces   []replacement `json:"replaces,omitempty"`   // Membership.Replaces
	Recovering bool          `json:"recovering,omitempty"` // the sender is about to replace its group
	// ReplacedBy is the address of a node that the sender hears from, and whose group has replaced the sender's.
	ReplacedBy string `json:"replacedBy,omitempty"`
	// Age is the time since the sender's dataset was last known to have all commits of a leader, or 0 if it never was.
	Age time.Duration `json:"age,omitempty"`

	Defect string `json:"defect,omitempty"` // why the sender's dataset is broken
	Needs  uint64 `json:"needs,omitempty"`  // it asks for a snapshot at this index or a later one
	// Unloadable is set if the sender cannot load its snapshot, so that no group can be recovered from it.
	Unloadable bool `json:"unloadable,omitempty"`

	Health Health `json:"health"`
	// Pause is the number of ticks per election timeout for which the sender asks the leader to pause the writers.
	Pause int `json:"pause,omitempty"`
	// WriteLimit is the number of stream bytes per second that the sender asks the leader not to exceed, or 0.
	WriteLimit int64 `json:"writeLimit,omitempty"`
}

// Traits are the parts of a node's configuration that only the hosts interpret.
type Traits struct {
	Cluster       string `json:"cluster,omitempty"` // the cluster of which the node can serve a shard
	PrefersToLead bool   `json:"prefersToLead,omitempty"`
}

// logEnd identifies the last entry of a log.
type logEnd struct {
	Term  uint64 `json:"term"`
	Index uint64 `json:"index"`
}

// isAfter reports whether a log is more up to date than another, as in an election.
func (e logEnd) isAfter(other logEnd) bool {
	return e.Term > other.Term || (e.Term == other.Term && e.Index > other.Index)
}

// storedEnd returns the end of the log on disk.
func (n *Node) storedEnd() (e logEnd) {
	e.Index, _ = n.log.LastIndex()  // cannot fail
	e.Term, _ = n.log.Term(e.Index) // fails only if a write has just replaced the entry
	return e
}

// helloTicks is the interval between the Hello messages of a node.
const helloTicks = 5

// peer is the latest Hello from a node.
type peer struct {
	Hello
	id      uint64
	history string
	heardAt time.Duration

	contradictsLog bool // its log summary contradicts this node's log
	hasForked      bool // that, or the reverse; only one of two nodes may still have the entries that show a fork
}

// peers is what a node knows about the addresses of its group.
type peers struct {
	self location
	// unconfirmed is the last address that has led to this node, but that it may not take without Config.MayMove.
	unconfirmed string

	list []*peer // one for each ID, in order of appearance
	// judgedAt is the time of the last tick or message. A peer's age is measured against it and not against the clock,
	// so that a peer that a call has found once is still there when the call looks it up again.
	judgedAt  time.Duration
	greetedAt time.Duration // when this node last sent its Hellos
}

// maxPeers limits the number of peers that a node remembers.
const maxPeers = 4 * MaxNodes

// usesConfiguredAddresses reports whether the membership has no addresses of this node's group yet.
func (n *Node) usesConfiguredAddresses() bool { return n.membership.History == "" || n.isNewCopy() }

// addresses returns the addresses of the group's voters, as far as this node knows.
func (n *Node) addresses() []string {
	if n.usesConfiguredAddresses() {
		return n.cfg.Addresses
	}
	return n.membership.Addresses
}

// lists reports whether an address belongs to a voter or a standby, in the opinion of the sender.
func (h *Hello) lists(address string) bool {
	return slices.Contains(h.Addresses, address) || slices.Contains(h.Standbys, address)
}

// greetPeers sends a Hello to the addresses of the group, to members that are being removed, and to any other node that
// has recently sent one. The last kind thus learns that it does not belong to the group. While members are
// missing, it also tries the configured addresses, including its own, because the group may have moved there.
func (n *Node) greetPeers() {
	hello := Hello{
		From: n.peers.self.address, Addresses: n.addresses(), Format: n.offeredFormat(),
		ElectionTimeout: n.cfg.ElectionTimeout, MovedWithin: n.movedWithin(), Capacity: n.cfg.Capacity,
		MayFound: n.cfg.MayFound, HasData: n.cfg.HasData, Commit: n.disk.state.GetCommit(), Last: n.storedEnd(),
		Ready: n.isReadable() && !n.leaving && n.taskDuration() < n.cfg.ElectionTimeout/2,

		Standbys: n.standbys(), Replaces: n.membership.Replaces, ReplacedBy: n.replacingAddress(), Age: n.age(),
		Recovering: n.isRecovering(), StandbyOf: n.standbyOf(),

		Defect: n.repair.defect, Needs: n.neededSnapshot(), Unloadable: n.repair.unloadable, Traits: n.cfg.Traits,
	}
	if n.membership.History == "" {
		hello.UsersSum = n.cfg.UsersSum
	}
	n.peers.greetedAt = n.host.Now()
	hello.Summary = n.summary.recent()
	hello.Health = n.health()
	hello.Pause, hello.WriteLimit = n.backlog.pause, n.pace.limit()
	targets := slices.Concat(hello.Addresses, hello.Standbys)
	for _, member := range n.membership.Members {
		targets = append(targets, member.Address)
	}
	for _, p := range n.peers.list {
		if n.isRecent(p) {
			hello.Hears = append(hello.Hears, p.id)
			if p.contradictsLog {
				hello.Contradicts = append(hello.Contradicts, p.id)
			}
			targets = append(targets, p.From)
			// This node may not know the leader's address, and the leader need not talk to it before it has called.
			if n.lagsBehind(p) {
				targets = slices.Concat(targets, p.Addresses, p.Standbys)
			}
		}
	}
	searching := n.isSearching()
	if searching {
		targets = slices.Concat(targets, n.cfg.Addresses, n.cfg.Standbys)
	}
	targets = slices.DeleteFunc(targets, isPlaceholder)
	slices.Sort(targets)
	for _, address := range slices.Compact(targets) {
		if searching || address != n.peers.self.address {
			addressed := hello
			addressed.To = address
			addressed.Probe = n.probeFor(address)
			n.host.Send(address, Message{From: n.cfg.ID, History: n.membership.History, Hello: &addressed})
		}
	}
}

// lagsBehind reports whether a peer knows more of the group that this node belongs to, or may join.
func (n *Node) lagsBehind(p *peer) bool {
	history := n.membership.History
	return (history == "" || history == p.history) && p.Commit > n.disk.state.GetCommit()
}

func (n *Node) receiveHello(m Message) {
	n.drainRaft() // brings the membership up to date after a start
	n.learnOwnAddress(m)
	if m.From == n.cfg.ID || m.Hello.From == "" || !validID(m.From) || m.Hello.ElectionTimeout <= 0 {
		return
	}
	i := slices.IndexFunc(n.peers.list, func(p *peer) bool { return p.id == m.From })
	if i < 0 {
		n.forgetSilentPeers()
		if len(n.peers.list) >= maxPeers {
			return
		}
		i = len(n.peers.list)
		n.peers.list = append(n.peers.list, new(peer))
	}
	p := n.peers.list[i]
	// While a member answers at its recorded address, a copy of its disk elsewhere must not attract its messages.
	home := n.membership.member(p.id).Address
	if home != "" && p.From == home && m.Hello.From != home && n.isRecent(p) {
		return
	}
	*p = peer{Hello: *m.Hello, id: m.From, history: m.History, heardAt: n.host.Now()}
	n.noteClock(m.From, &m.Hello.Health)
	n.measureRoundTrip(p)
	n.compareWith(p)
	n.checkReplaced(p)
}

// forgetSilentPeers forgets the nodes that are not members and have not been heard recently.
func (n *Node) forgetSilentPeers() {
	n.peers.list = slices.DeleteFunc(n.peers.list, func(p *peer) bool {
		return !n.isRecent(p) && n.membership.indexOf(p.id) < 0
	})
}

func (n *Node) isRecent(p *peer) bool {
	return n.peers.judgedAt-p.heardAt < max(n.cfg.ElectionTimeout, p.ElectionTimeout)
}

// peerAt returns the node that has most recently been heard from an address, or nil if that was not recently.
func (n *Node) peerAt(address string) (latest *peer) {
	for _, p := range n.peers.list {
		if p.From == address && n.isRecent(p) && (latest == nil || p.heardAt > latest.heardAt) {
			latest = p
		}
	}
	return latest
}

// peerByID returns another node if it has recently been heard, or nil.
func (n *Node) peerByID(id uint64) *peer {
	for _, p := range n.peers.list {
		if p.id == id && n.isRecent(p) {
			return p
		}
	}
	return nil
}

// knows reports whether a node is a member or has recently sent a Hello. The membership alone is not enough, because
// the leader may have joined after the end of this node's log.
func (n *Node) knows(id uint64) bool { return n.membership.indexOf(id) >= 0 || n.peerByID(id) != nil }

// shortestElectionTimeout returns the shortest election timeout among this node and the voters. The timeouts differ
// while the operator changes them one node at a time.
func (n *Node) shortestElectionTimeout() time.Duration {
	timeout := n.cfg.ElectionTimeout
	for _, p := range n.peers.list {
		if n.membership.member(p.id).Voter {
			timeout = min(timeout, p.ElectionTimeout)
		}
	}
	return timeout
}
