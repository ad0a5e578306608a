package sentinel

import (
	"slices"
	"strings"

	"vermilion/internal/base/logfile"
)

// kind is what an instance is here, whatever it says itself.
type kind string

const (
	masterKind   kind = "master"
	replicaKind  kind = "slave"
	sentinelKind kind = "sentinel"
)

// instance is a server or another Sentinel that this one watches. Times are those of Sentinel.now, 0 is never.
type instance struct {
	kind   kind
	name   string // a master's name, a replica's address, a Sentinel's ID
	runID  string
	addr   Addr
	link   *link
	master *master // the one it belongs to; of a master itself
	gone   bool    // it was forgotten; replies that are still to come mean nothing

	downAfter      int64 // ms without an answer after which it is down
	down           bool  // +sdown
	downSince      int64 // also of the last time, if it is up again
	scriptKillSent bool

	lastHello int64 // sent

	// What INFO says of masters and replicas.
	info       string // all of it
	infoAt     int64
	report     report
	role       kind // it says it is; a replica's or master's own kind before the first INFO
	roleSince  int64
	masterTold int64 // when the master that a replica names last changed

	handoverSince int64 // when its FAILOVER began, see report.handingOver

	// Of a replica.
	promoted bool // it was selected, and is to be the master
	reconf   reconf
	reconfAt int64

	// Of another Sentinel.
	heard        int64 // its last hello
	masterDown   bool  // it says so
	masterDownAt int64 // when it last answered

	vote vote // a Sentinel's; of a master: the one that this Sentinel gave, or will have given when it is on disk
}

// vote is the Sentinel that another one wants to carry out a failover.
type vote struct {
	leader string // its ID; "": none
	epoch  uint64
}

// reconf is how far a replica is in following the new master.
type reconf uint8

const (
	reconfNone reconf = iota
	reconfSent
	reconfInProgress // it names the new master
	reconfDone       // its link to the new master is up, or it was given up
)

// master is a master with all that belongs to it.
type master struct {
	instance
	replicas  []*instance
	sentinels []*instance // the others

	quorum             int
	parallelSyncs      int
	failoverTimeout    int64 // ms
	user, password     string
	notificationScript string
	reconfigScript     string
	rebootDownAfter    int64 // ms that it may take to come back after it has restarted; 0: that does not matter
	renamed            []renaming

	objectivelyDown bool // +odown
	odownSince      int64
	rebootedSince   int64 // it has restarted and not yet answered; 0: it has not
	configEpoch     uint64
	pledged         bool // the vote is not on disk
	failover        failover
}

// renaming is a command that the servers of a master know by another name.
type renaming struct{ from, to string }

// command is the name of a command for the instance.
func (i *instance) command(name string) string {
	for _, r := range i.master.renamed {
		if strings.EqualFold(r.from, name) {
			return r.to
		}
	}
	return name
}

// Errors for names that are taken.
const (
	errMasterTaken   problem = "Duplicate master name."
	errReplicaTaken  problem = "Duplicate hostname and port for replica."
	errSentinelTaken problem = "Duplicate runid for sentinel."
)

func (s *Sentinel) newInstance(k kind, name string, a Addr, m *master) instance {
	return instance{
		kind: k, name: name, addr: a, master: m, link: s.newLink(), downAfter: m.downAfter, role: k, roleSince: s.now, masterTold: s.now,
		lastHello: s.now, heard: s.now, masterDownAt: s.now, report: report{priority: defaultPriority, announced: true},
	}
}

// addMaster begins to watch a master.
func (s *Sentinel) addMaster(name, host string, port, quorum int) (*master, error) {
	a, err := s.address(host, port, true)
	if err != nil {
		return nil, err
	}
	if s.masterNamed(name) != nil {
		return nil, errMasterTaken
	}
	m := &master{quorum: quorum, parallelSyncs: 1, failoverTimeout: s.timing[defaultFailoverTimeout]}
	m.downAfter = s.timing[defaultDownAfter]
	m.instance = s.newInstance(masterKind, name, a, m)
	s.masters = append(s.masters, m)
	return m, nil
}

func (s *Sentinel) addReplica(m *master, host string, port int) (*instance, error) {
	a, err := s.address(host, port, true)
	if err != nil {
		return nil, err
	}
	return s.addReplicaAt(m, a)
}

func (s *Sentinel) addReplicaAt(m *master, a Addr) (*instance, error) {
	if at(m.replicas, a) != nil {
		return nil, errReplicaTaken
	}
	r := s.newInstance(replicaKind, s.shownPort(a), a, m)
	m.replicas = append(m.replicas, &r)
	return &r, nil
}

func (s *Sentinel) addSentinel(m *master, id, host string, port int) (*instance, error) {
	a, err := s.address(host, port, true)
	if err != nil {
		return nil, err
	}
	if named(m.sentinels, id) != nil {
		return nil, errSentinelTaken
	}
	o := s.newInstance(sentinelKind, id, a, m)
	o.runID = id
	m.sentinels = append(m.sentinels, &o)
	s.shareLink(&o)
	return &o, nil
}

func (s *Sentinel) masterNamed(name string) *master {
	for _, m := range s.masters {
		if m.name == name {
			return m
		}
	}
	return nil
}

func named(list []*instance, name string) *instance {
	for _, i := range list {
		if i.name == name {
			return i
		}
	}
	return nil
}

// at returns the instance with that address, or nil.
func at(list []*instance, a Addr) *instance {
	for _, i := range list {
		if i.addr.same(a) {
			return i
		}
	}
	return nil
}

// forget ends the connections of instances that are no longer watched.
func (s *Sentinel) forget(list ...*instance) {
	clear(s.repeats)
	for _, i := range list {
		i.gone = true
		s.leaveLink(i.link)
	}
}

// forgetSentinel takes a Sentinel off a master's list and says whether it was there.
func (s *Sentinel) forgetSentinel(m *master, id string) bool {
	o := named(m.sentinels, id)
	if o == nil {
		return false
	}
	m.sentinels = slices.DeleteFunc(m.sentinels, func(i *instance) bool { return i == o })
	s.forget(o)
	return true
}

func (s *Sentinel) removeMaster(m *master) {
	s.masters = slices.DeleteFunc(s.masters, func(other *master) bool { return other == m })
	s.forget(&m.instance)
	s.forget(m.replicas...)
	s.forget(m.sentinels...)
}

// reset forgets what was learned of a master: its replicas, its state, a failover. The other Sentinels are kept if keep
// says so.
func (s *Sentinel) reset(m *master, keep bool) {
	s.forget(m.replicas...)
	m.replicas = nil
	if !keep {
		s.forget(m.sentinels...)
		m.sentinels = nil
	}
	s.hangup(m.link)
	m.link.pinged, m.link.lastPing, m.link.lastAvailable, m.link.lastPong = s.now, 0, s.now, s.now
	m.down, m.scriptKillSent, m.objectivelyDown, m.rebootedSince = false, false, false, 0
	m.vote.leader, m.runID = "", ""
	m.failover = failover{}
	m.report.masterHost = ""
	m.role, m.roleSince = masterKind, s.now
}

// moveMaster makes another address that of the master, and its old one that of a replica.
func (s *Sentinel) moveMaster(m *master, a Addr) {
	var others []Addr
	for _, r := range m.replicas {
		if !r.addr.same(a) {
			others = append(others, r.addr)
		}
	}
	if !m.addr.same(a) {
		others = append(others, m.addr)
	}
	s.reset(m, true)
	m.addr, m.downSince, m.odownSince = a, 0, 0
	for _, o := range others {
		if r, err := s.addReplicaAt(m, o); err == nil {
			s.happened(logfile.Notice, "+slave", r)
		}
	}
	s.save()
}

// setDownAfter changes down-after-milliseconds for the master and all that belongs to it.
func (m *master) setDownAfter(ms int64) {
	m.downAfter = ms
	for _, i := range slices.Concat(m.replicas, m.sentinels) {
		i.downAfter = ms
	}
}

// current is the address for clients: the promoted replica's from the moment on in which it is a master.
func (m *master) current() Addr {
	if p := m.failover.promoted; p != nil && m.failover.state >= reconfReplicas {
		return p.addr
	}
	return m.addr
}
