package cluster

import (
	"slices"
	"strings"
)

// Flags are what a node is, as messages carry it.
type Flags uint16

// The flags of a node.
const (
	Master Flags = 1 << iota
	Replica
	PFail     // it does not answer this node
	Fail      // most masters say that it does not answer
	Myself    // the node whose state this is
	Handshake // its ID is not known yet; the one it has is made up
	NoAddr    // its address is not known
	MeetIt    // the first message to it is to be a Meet
	MigrateTo // it should have replicas: others' may move to it
	NoFailover
)

var flagNames = []struct {
	flag Flags
	name string
}{
	{Myself, "myself"}, {Master, "master"}, {Replica, "slave"}, {PFail, "fail?"}, {Fail, "fail"}, {Handshake, "handshake"}, {NoAddr, "noaddr"},
	{NoFailover, "nofailover"},
}

func (f Flags) String() string {
	var words []string
	for _, n := range flagNames {
		if f&n.flag != 0 {
			words = append(words, n.name)
		}
	}
	if len(words) == 0 {
		return "noflags"
	}
	return strings.Join(words, ",")
}

// Node is what is known of one node. Times are Unix milliseconds, 0 being never.
//
// The fields that every tick reads for every node come first, to share a cache line. Slots comes last, where the
// garbage collector need not scan it.
type Node struct {
	Flags        Flags // flags without a name here are kept and passed on
	NumSlots     int
	PingSent     int64 // the ping that waits for its pong; 0: none
	PongReceived int64
	dataReceived int64
	link         *Link           // to it
	reports      map[*Node]int64 // masters that say that it fails, and when each said so last
	lastSample   uint64          // the last gossip sample that it was in; see State.samples

	ID          string
	IP          string
	Port        int // for clients with TLS if the bus has it, else for those without
	OtherPort   int // for the other ones; 0: none, or not told
	BusPort     int
	Profile            // as it said last
	ConfigEpoch uint64 // of the slots it serves
	Master      *Node  // of a replica; nil: not known
	Replicas    []*Node
	Offset      int64 // in the replication stream, as it said last

	inbound   *Link // from it
	dialect   Dialect
	dialedAt  int64
	dialDelay int64 // ms from dialedAt until the next attempt

	created    int64
	metAt      int64 // when an operator had it meet this node; 0: it was told of by others, or before a restart
	failedAt   int64
	reportedAt int64 // of the newest failure report
	votedAt    int64 // this node's last vote for one of its replicas
	votedFor   *Node // that replica
	orphanedAt int64 // since when it has no working replica
	owed       int   // answers until the one that this node waits for in its doubt

	Slots SlotSet
}

// String is how logs name the node.
func (n *Node) String() string { return n.ID + " (" + n.Nodename + ")" }

// HasPort reports whether a node has told a port with TLS, or one without.
func (s *State) HasPort(n *Node, tls bool) bool {
	if tls == s.TLS {
		return n.Port != 0
	}
	return n.OtherPort != 0
}

// ReplicationPort is where replicas go: to the port with TLS, or to that without, unless the node has only the other
// one.
func (s *State) ReplicationPort(n *Node, tls bool) int {
	if tls != s.TLS && n.OtherPort != 0 {
		return n.OtherPort
	}
	return n.Port
}

// Audience is how a client is connected, which decides where it finds other nodes.
type Audience struct{ TLS, IPv6 bool }

// ClientIP is where clients find a node.
func (n *Node) ClientIP(a Audience) string {
	switch {
	case a.IPv6 && n.ClientIPv6 != "":
		return n.ClientIPv6
	case !a.IPv6 && n.ClientIPv4 != "":
		return n.ClientIPv4
	}
	return n.IP
}

// ClientPort is the port at which clients find a node.
func (s *State) ClientPort(n *Node, a Audience) int {
	switch {
	case a.TLS && n.ClientTLSPort != 0:
		return n.ClientTLSPort
	case !a.TLS && n.ClientPort != 0:
		return n.ClientPort
	}
	return s.ReplicationPort(n, a.TLS)
}

// Shard is the ID of the node's shard: of a master and its replicas. It outlives failovers, in which a replica takes
// it over from its master.
func (n *Node) Shard() string {
	if n.Master != nil {
		return n.Master.ShardID
	}
	return n.ShardID
}

// Is reports whether the node has one of the flags.
func (n *Node) Is(f Flags) bool { return n.Flags&f != 0 }

// Connected reports whether there is a link to the node.
func (n *Node) Connected() bool { return n.link != nil || n.Is(Myself) }

// primary is the node that serves its slots: itself, or its master.
func (n *Node) primary() *Node {
	if n.Is(Master) {
		return n
	}
	return n.Master
}

// Epoch is the configuration epoch that its shard's slots have.
func (n *Node) Epoch() uint64 {
	if n.Is(Replica) && n.Master != nil {
		return n.Master.ConfigEpoch
	}
	return n.ConfigEpoch
}

// mostNodes is how many nodes are taken up without an operator's order: far more than a cluster can have, and few
// enough that gossip about invented nodes can't fill the memory.
const mostNodes = 10_000

// validID reports whether a text may be the ID of a node.
func validID(id string) bool {
	if len(id) != idLen {
		return false
	}
	for i := range len(id) {
		if c := id[i]; (c < 'a' || c > 'z') && (c < '0' || c > '9') {
			return false
		}
	}
	return true
}

// addReplica keeps replicas in the order of their IDs, so that all nodes show the same.
func (n *Node) addReplica(r *Node) {
	if !slices.Contains(n.Replicas, r) {
		at, _ := slices.BinarySearchFunc(n.Replicas, r, compareIDs)
		n.Replicas = slices.Insert(n.Replicas, at, r)
		n.Flags |= MigrateTo
	}
}

func (n *Node) removeReplica(r *Node) {
	if i := slices.Index(n.Replicas, r); i >= 0 {
		n.Replicas = slices.Delete(n.Replicas, i, i+1)
		if len(n.Replicas) == 0 {
			n.Flags &^= MigrateTo
		}
	}
}

// workingReplicas counts the replicas without any of the flags.
func (n *Node) workingReplicas(not Flags) (count int) {
	for _, r := range n.Replicas {
		if !r.Is(not) {
			count++
		}
	}
	return count
}

// Link is a connection of the bus. The one to a node is made by this node and carries its own messages with their
// answers; the node's own come over one that it has made.
type Link struct {
	Node     *Node // at the other end; nil: not known yet
	Inbound  bool
	Created  int64  // Unix ms
	RemoteIP string // of the other end; set by the owner when the connection stands
	LocalIP  string // of this end; likewise
	Conn     any    // the owner's

	up         bool // the connection stands
	closed     bool
	unanswered int     // messages that the node is to answer by a Pong
	dialect    Dialect // of the other end, as it said last
}
