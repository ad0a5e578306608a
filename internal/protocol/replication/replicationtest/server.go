package replicationtest

import (
	"strconv"
	"time"

	"vermilion/internal/protocol/replication"
	"vermilion/internal/testutil/sim"
)

// Disk says what a server finds when it starts.
type Disk int

// The values of Disk.
const (
	IntactDisk Disk = iota // all of its writes
	StaleFile              // any one of its earlier snapshots
	EmptyDisk              // no data, and no record of its replicas
	Disks                  // the number of values
)

// A Server models the replication of one server.
type Server struct {
	Stranger bool // it has a new node ID, so that its former replicas do not synchronize with it

	shard     *Shard
	node      *sim.Node
	reached   func() bool
	data      dataset
	snapshots []dataset
	master    *Server // nil on a master

	// As a master.
	guard     replication.Guard
	startedAt time.Duration
	session   int // changes when the connections of its replicas close
	servedID  string
	served    int // the most replicas that it has had under servedID

	standing
}

// standing is the state of a replica. It follows the type of the same name in package replica.
type standing struct {
	link     int // the master's session in which it was synchronized, or 0
	outdated bool
}

// Start starts the process on a node that is up. master is nil if the server starts as a master.
func (s *Server) Start(disk Disk, master *Server) {
	s.load(disk)
	s.master, s.startedAt = master, s.now()
	s.session++
	s.standing = standing{}
	s.guard = replication.Guard{}
	empty := s.data.last == nil
	if master == nil && !s.shard.Unprotected && (empty || s.served > 0) {
		s.guard = replication.NewGuard(replication.Restart{
			Loaded: s.data.lineage, Empty: empty, Replicas: s.served, ServedID: s.servedID,
		})
	}
	if master == nil {
		s.data = s.data.withNewTimeline()
	}
	s.node.Every(100*time.Millisecond, s.serve)
	s.node.Every(5*time.Second, func() { s.snapshots = append(s.snapshots, s.data) })
	phase := time.Duration(s.shard.world.Rand.Int64N(int64(time.Second)))
	s.node.After(phase, func() { s.node.Every(time.Second, s.call) })
}

func (s *Server) load(disk Disk) {
	switch disk {
	case StaleFile:
		s.data = s.snapshots[s.shard.world.Rand.IntN(len(s.snapshots))]
	case EmptyDisk:
		s.data, s.snapshots = dataset{}, []dataset{{}}
		s.servedID, s.served = "", 0
	}
}

func (s *Server) now() time.Duration { return s.shard.world.Elapsed() }

// Follow makes the server a replica of master, or promotes it if master is nil.
func (s *Server) Follow(master *Server) {
	switch {
	case master == s.master:
		return
	case master == nil:
		if s.hasObstacle() {
			s.shard.violate(ErrUnfit)
		}
		s.data = s.data.withNewTimeline()
	case s.master == nil:
		s.guard.Settle()
	}
	s.master, s.link = master, 0
	s.session++
}

// Offset returns the replication offset.
func (s *Server) Offset() int64 { return s.data.lineage.Current().End }

// Yielding reports whether the server is a master that asks to be replaced.
func (s *Server) Yielding() bool { return s.guard.State() == replication.Yielding }

// RefusesPing reports whether the server asks Sentinels for a failover.
func (s *Server) RefusesPing() bool { return s.guard.RefusesPing() }

// Linked reports whether the server is a replica whose link is up.
func (s *Server) Linked() bool {
	return s.node.Up() && s.master != nil && s.master.node.Up() && s.link == s.master.session
}

// Unfit reports whether the server is a replica that declines an automatic promotion.
func (s *Server) Unfit() bool { return s.master != nil && !s.shard.Unprotected && s.hasObstacle() }

func (s *Server) hasObstacle() bool { return !s.data.lineage.Known() || s.outdated }

// AcceptsWrites reports whether the client writes to this server.
func (s *Server) AcceptsWrites() bool {
	return s.node.Up() && s.master == nil && !s.guard.Holds() && s.reached()
}

// serve runs a master's timers, and executes a write.
func (s *Server) serve() {
	var online []*Server
	for _, r := range s.shard.Servers {
		if r.master == s && r.Linked() {
			online = append(online, r)
		}
	}
	s.guard.Tick(s.now() - s.startedAt)
	if id := s.data.lineage.Current().ID; len(online) > 0 && (id != s.servedID || len(online) > s.served) {
		s.servedID, s.served = id, len(online)
	}
	if !s.AcceptsWrites() {
		return
	}
	s.data = s.data.withWrite()
	data := s.data
	for _, r := range online {
		s.node.Send(r.node, func() {
			if r.master == s && r.Linked() {
				r.data = data
				r.node.Send(s.node, func() { s.shard.acknowledge(data.last) })
			}
		})
	}
}

// call asks for a synchronization, if the server is a replica without a link.
func (s *Server) call() {
	master := s.master
	if master == nil || s.Linked() {
		return
	}
	report := replication.DataReport{Lineage: s.data.lineage, CanTakeOver: true}
	s.node.Send(master.node, func() { master.answer(s, report) })
}

// answer handles the request of the replica r.
func (s *Server) answer(r *Server, report replication.DataReport) {
	if s.master != nil || s.Stranger {
		return
	}
	refusal := s.guard.Call(s.now()-s.startedAt, strconv.Itoa(r.node.ID), report, s.data.lineage.Current().ID)
	if s.Yielding() {
		s.session++
	}
	data, session := s.data, s.session
	s.node.Send(r.node, func() {
		if r.master != s {
			return
		}
		switch refusal {
		case replication.RefusalBehind:
			r.outdated = true
		case "":
			r.data = data
			r.standing = standing{link: session}
		}
	})
}
