package cluster

import (
	"math/rand/v2"
	"slices"
	"strings"
)

// Settings are what the configuration says. Times are milliseconds.
type Settings struct {
	NodeTimeout          int64
	ReplicaPingPeriod    int64 // of masters
	ValidityFactor       int
	MigrationBarrier     int
	AllowMigration       bool
	NoFailover           bool
	RequireFullCoverage  bool
	PingInterval         int64  // after which a node is asked whether it is there; 0: half the timeout
	ManualTimeout        int64  // after which a manual failover is given up
	GossipPercent        int    // of the nodes, that a ping tells of; three at least
	ForgetTime           int64  // for which a node that was removed stays away
	AnnounceIP           string // "": others find it out
	Port, OtherPort, Bus int    // as told to others; see Node
	TLS                  bool   // on the bus
	Profile                     // likewise; its shard ID is no setting
}

// Logger takes what an operator may want to know.
type Logger interface {
	Debugf(format string, args ...any)
	Verbosef(format string, args ...any)
	Noticef(format string, args ...any)
	Warningf(format string, args ...any)
}

// State is the cluster as one node, Self, sees it. It is used by one goroutine at a time. The owner sets the fields up
// to Settings before each event, calls the method of the event, and then does what Changed and Take say.
type State struct {
	Now     int64 // Unix ms
	Offset  int64 // of this node in its replication stream; 0: it has no data yet
	DataAge int64 // of a replica: ms since it heard of its master
	NoData  bool  // of a replica: it has given up its data for that of its master, not all of which has come
	Settings

	Self         *Node
	CurrentEpoch uint64
	Secret       string // by which nodes can know each other as clients: all take the smallest one that they hear of

	log       Logger
	rand      *rand.Rand
	nodes     []*Node // in the order in which they were met
	byID      map[string]*Node
	forgotten map[string]int64 // ID to the time until which the node is not taken up again
	slots     [Slots]*Node
	migrating map[int]*Node // slots that leave this node, with the node that gets each
	importing map[int]*Node // slots that this node gets, with the node that has each
	unclaimed SlotSet       // slots whose owner has stopped claiming them and which no other node has claimed yet
	stale     SlotSet       // see Stale

	export      *Export // see cutover.go
	exportPhase ExportPhase
	exportSince int64 // since when this master is in doubt about it
	imports     []*pendingImport
	imported    map[string]SlotSet // since the start, by the ID of the shard that they came from

	down       bool
	downFor    string // the reason, as logged last
	size       int    // masters with slots
	evaluated  int64  // when the state was looked at first
	minorityAt int64  // when this node was last with a minority of the masters
	lastEpoch  uint64 // CurrentEpoch at the last tick
	pinged     int64  // when one of the nodes was last pinged by chance

	suspects    []*Node // nodes with PFail, as of the last tick
	nextSuspect int     // index of the one that gossip has named last
	samples     uint64  // how many gossip samples were drawn

	election     election
	manual       manualFailover
	challengedAt int64 // when a replica of this master last asked for votes or took slots; 0: never
	postponed    *Node // the replica whose manual failover waits for the end of a cutover
	woke         int64 // when it went on after it stood still; 0: it never did
	doubt        doubt
	voted        uint64 // epoch of the last vote

	todo todo
	work Work

	changed bool  // see Changed
	flush   bool  // all data goes
	lost    []int // the keys of these slots go: another node serves them

	sent, received Traffic
	dropped        int // see Drop
	closeOnDrop    bool
}

// Work is what an event makes the owner do, in the order of the fields. What several events ask for may be done at
// once.
type Work struct {
	Save  bool // the configuration has to be saved
	Sync  bool // the configuration has to be on disk before anything is sent, now or later
	Close []*Link
	Dial  []*Link // to their node's IP and bus port
	Send  []Parcel
}

// Parcel is a message to be sent. Several may share their bytes.
type Parcel struct {
	Link *Link
	Data []byte
}

// Changed reports that the owners of slots, the state of the cluster, this node's role or its pause may have changed
// since TakeChange. The owner has to bring its server in line before it does any Work.
func (s *State) Changed() bool { return s.changed }

// TakeChange returns what data has to go, and regards the server as in line.
func (s *State) TakeChange() (flush bool, lost []int) {
	flush, lost = s.flush, s.lost
	s.changed, s.flush, s.lost = false, false, nil
	s.manual.held = s.manual.by != nil
	return flush, lost
}

// Take returns what there is to do and forgets it.
func (s *State) Take() Work {
	w := s.work
	s.work = Work{}
	return w
}

// todo is what the end of an event does, once.
type todo uint8

const (
	evaluate     todo = 1 << iota // the state of the cluster
	save                          // the configuration
	sync                          // a decision of this node: it has to be on disk before any message tells of it
	lookElection                  // whether this replica takes over
	lookManual                    // whether a manual failover goes on
	announce                      // this node's new role, to all nodes
)

// New makes the state of a node that knows no other one yet. It is down for a moment.
func New(log Logger, random *rand.Rand) *State {
	s := &State{
		log: log, rand: random, byID: map[string]*Node{}, forgotten: map[string]int64{},
		migrating: map[int]*Node{}, importing: map[int]*Node{}, down: true, size: 1, dropped: -1,
	}
	s.manual.offset = -1
	s.Secret = s.newID()
	s.Self = s.addNode(s.newID(), Myself|Master)
	return s
}

// finish ends an event.
func (s *State) finish() {
	s.resolveDoubt()
	s.releaseExported()
	s.resumeManualFailover()
	for again := true; again; {
		do := s.todo
		s.todo = 0
		if do&lookManual != 0 && s.Self.Is(Replica) {
			s.advanceManualFailover()
			s.advanceElection()
		} else if do&lookElection != 0 || do&evaluate != 0 && s.election.ahead > 0 { // its turn may have come
			s.advanceElection()
		}
		if do&evaluate != 0 {
			s.evaluate()
		}
		if do&announce != 0 {
			s.tellAll(false)
		}
		s.work.Save = s.work.Save || do&save != 0
		s.work.Sync = s.work.Sync || do&sync != 0
		again = s.todo&^lookManual != 0 // that waits for the replication stream: see Waiting
	}
}

func (s *State) newID() string {
	const digits = "0123456789abcdef"
	var id [idLen]byte
	for i := range id {
		id[i] = digits[s.rand.IntN(len(digits))]
	}
	return string(id[:])
}

func (s *State) addNode(id string, flags Flags) *Node {
	n := &Node{ID: id, Flags: flags, created: s.Now}
	n.ShardID = s.newID() // until it tells its own, which old versions don't
	s.nodes = append(s.nodes, n)
	s.byID[id] = n
	return n
}

// Node returns the node of an ID, or nil.
func (s *State) Node(id string) *Node { return s.byID[id] }

// Nodes are all nodes, including this one and the ones in handshake. The result is valid until the next event.
func (s *State) Nodes() []*Node { return s.nodes }

// dropNode forgets a node with everything that refers to it.
func (s *State) dropNode(n *Node) {
	s.dropSlotsOf(n)
	for slot, to := range s.migrating {
		if to == n {
			s.setMigrating(slot, nil)
		}
	}
	for slot, from := range s.importing {
		if from == n {
			s.setImporting(slot, nil)
		}
	}
	for _, other := range s.nodes {
		s.dropReport(other, n)
	}
	for _, r := range n.Replicas {
		r.Master, r.ShardID = nil, n.ShardID
	}
	if n.Master != nil {
		n.Master.removeReplica(n)
	}
	if s.manual.by == n {
		s.endManualFailover()
	}
	s.closeLink(n.link)
	s.closeLink(n.inbound)
	s.suspects = slices.DeleteFunc(s.suspects, func(o *Node) bool { return o == n })
	s.nodes = slices.DeleteFunc(s.nodes, func(o *Node) bool { return o == n })
	delete(s.byID, n.ID)
}

// rename gives a node the ID that it has told.
func (s *State) rename(n *Node, id string) {
	delete(s.byID, n.ID)
	n.ID = id
	s.byID[id] = n
}

func (s *State) isForgotten(id string) bool {
	for other, until := range s.forgotten {
		if until < s.Now {
			delete(s.forgotten, other)
		}
	}
	_, ok := s.forgotten[id]
	return ok
}

// Configure takes over settings that may have changed.
func (s *State) Configure(to Settings) {
	if !speakable(to.AnnounceIP) { // Redis takes it, and can't read its file afterwards
		s.log.Warningf("cluster-announce-ip '%s' is no address, so others find out this node's", to.AnnounceIP)
		to.AnnounceIP = ""
	}
	if !to.Profile.speakable() { // such as an availability-zone with a space in it
		s.log.Warningf("What this node announces can't be written into its file, so nobody is told: %+v", to.Profile)
		to.Profile = Profile{}
	}
	before := s.Settings
	s.Settings = to
	me := s.Self
	me.Port, me.OtherPort, me.BusPort = to.Port, to.OtherPort, to.Bus
	to.ShardID = me.ShardID
	me.Profile = to.Profile
	s.changed = true
	s.todo |= save
	if to.AnnounceIP != before.AnnounceIP {
		me.IP = to.AnnounceIP // "": found out anew
	}
	flags := me.Flags &^ NoFailover
	if to.NoFailover {
		flags |= NoFailover
	}
	if flags != me.Flags {
		me.Flags = flags
		s.todo |= save | evaluate
	}
	if before.RequireFullCoverage != to.RequireFullCoverage {
		s.todo |= evaluate
	}
	s.finish()
}

// Source is the node that this one has to replicate; known is false of a replica that does not know its master, and
// keeps the one it has.
func (s *State) Source() (n *Node, known bool) {
	if s.Self.Is(Master) {
		return nil, true
	}
	n = s.Self.Master
	return n, n != nil && !n.Is(NoAddr)
}

// follow makes this node a replica, or one of another master.
func (s *State) follow(master *Node) {
	me := s.Self
	if me.Is(Master) {
		me.Flags = me.Flags&^(Master|MigrateTo) | Replica
	} else if me.Master != nil {
		me.Master.removeReplica(me)
	}
	s.closeSlots()      // the new master may end moves without telling its replicas
	s.stale = SlotSet{} // it tells of its own
	s.export, s.exportPhase, s.imports = nil, NoExport, nil
	s.challengedAt = 0
	me.Master = master
	master.addReplica(me)
	s.election = election{}   // votes about another master are worth nothing
	s.todo |= save | announce // masters vote only for a node that they know as a replica
	s.endManualFailover()
	s.changed = true
}

// promote notes that a node is a master.
func (s *State) promote(n *Node) {
	if n.Is(Master) {
		return
	}
	if n.Master != nil {
		n.ShardID = n.Master.ShardID
		n.Master.removeReplica(n)
		if n != s.Self {
			n.Flags |= MigrateTo
		}
	}
	n.Flags = n.Flags&^Replica | Master
	n.Master = nil
	s.changed = true
	s.todo |= save | evaluate
}

// writableDelay is how many ms a master that has just started waits to hear what has happened.
const writableDelay = 2000

// rejoinDelay is the same for a master that was in a minority.
func (s *State) rejoinDelay() int64 { return min(max(s.NodeTimeout, 500), 5000) }

// evaluate finds out whether the cluster works.
func (s *State) evaluate() {
	if s.evaluated == 0 {
		s.evaluated = s.Now
	}
	if s.Self.Is(Master) && s.down && s.Now-s.evaluated < writableDelay {
		return
	}
	size, reachable, served := 0, 0, 0
	for _, n := range s.nodes {
		if !n.Is(Fail) {
			served += n.NumSlots
		}
		if n.Is(Master) && n.NumSlots > 0 {
			size++
			if !n.Is(Fail | PFail) {
				reachable++
			}
		}
	}
	s.size = size
	why := ""
	if s.RequireFullCoverage && served < Slots {
		why = "At least one hash slot is not served by any available node."
	}
	if reachable < s.quorum() || s.isolated() {
		why = "I am part of a minority partition."
		s.minorityAt = s.Now
	}
	down := why != ""
	// A master that was cut off has to hear first which node serves its slots now.
	if !down && s.Self.Is(Master) && s.Now-s.minorityAt < s.rejoinDelay() {
		return
	}
	s.setDown(down)
	if down && why != s.downFor {
		s.log.Warningf("Cluster is currently down: %s", why)
	}
	s.downFor = why
}

func (s *State) setDown(down bool) {
	if down == s.down {
		return
	}
	s.down = down
	s.changed = true
	if down {
		s.log.Warningf("Cluster state changed: fail")
	} else {
		s.log.Noticef("Cluster state changed: ok")
	}
}

func (s *State) quorum() int { return s.size/2 + 1 }

// Down reports whether the cluster does not work, as far as this node can see.
func (s *State) Down() bool { return s.down }

// Size is the number of masters with slots.
func (s *State) Size() int { return s.size }

// sameAddress compares what was told of a node with what is known.
func (n *Node) sameAddress(ip string, port, bus int) bool {
	return strings.EqualFold(n.IP, ip) && n.Port == port && n.BusPort == bus
}
