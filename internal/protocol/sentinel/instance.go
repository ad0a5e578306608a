package sentinel

import (
	"slices"
	"strings"

	"vermilion/internal/base/logfile"
	"vermilion/internal/config"
)

// kind is the role that this Sentinel expects of an instance, regardless of the role that the instance reports.
type kind string

const (
	masterKind   kind = "master"
	replicaKind  kind = "slave"
	sentinelKind kind = "sentinel"
)

// instance is a monitored master, replica or other Sentinel. Times are on the clock of Sentinel.now, and 0 means never.
type instance struct {
	kind    kind
	name    string // a master's name, a replica's address or a Sentinel's ID
	runID   string
	addr    Addr
	link    *link
	master  *master // the master that the instance belongs to; a master points to itself
	removed bool    // no longer monitored, so outstanding replies are ignored

	downAfter      int64 // ms without an answer after which it is marked down
	down           bool  // subjectively down (+sdown)
	downSince      int64 // when it was last marked down; kept after it recovers
	scriptKillSent bool

	helloSentAt int64 // when a hello was last sent to it

	// The state from INFO, for masters and replicas.
	info            string // the complete output
	infoAt          int64
	report          report
	role            kind // the reported role; equal to kind before the first INFO
	roleSince       int64
	masterChangedAt int64 // when the master address that a replica reports last changed

	switchoverSince int64 // when its FAILOVER began; see report.inSwitchover

	// For replicas.
	promoted bool // selected for promotion
	reconf   reconf
	reconfAt int64

	// For other Sentinels.
	helloReceivedAt int64 // when its last hello arrived
	masterDown      bool  // it reports the master as down
	masterDownAt    int64 // when it last answered IS-MASTER-DOWN-BY-ADDR

	// vote is the last vote that the other Sentinel has reported. If the instance is a master, the field instead holds
	// the local Sentinel's own vote for that master's failover, which may not be on disk yet.
	vote vote
}

// vote is a Sentinel's choice of the leader for a failover.
type vote struct {
	leader string // the leader's ID; "" if there is no vote
	epoch  uint64
}

// reconf is a replica's progress in switching to the new master.
type reconf uint8

const (
	reconfNone reconf = iota
	reconfSent
	reconfInProgress // it reports the new master's address
	reconfDone       // its link to the new master is up, or it has timed out
)

// master is a monitored master with its replicas, its Sentinels and its settings.
type master struct {
	instance
	replicas  []*instance
	sentinels []*instance // excluding this Sentinel

	quorum             int
	parallelSyncs      int
	failoverTimeout    int64 // ms
	user               string
	password           config.Secret
	notificationScript string
	reconfigScript     string
	// rebootDownAfter is how long the master may take to answer after a restart before it is marked down, in ms. 0
	// disables the check.
	rebootDownAfter int64
	renamed         []renaming

	objectivelyDown bool // a quorum considers it down (+odown)
	odownSince      int64
	rebootedSince   int64 // when the master restarted; reset to 0 once it answers PING with PONG
	yieldingSince   int64 // since when the master has asked to be replaced, or 0; see yield.go
	configEpoch     uint64
	voteUnsaved     bool // the local Sentinel's vote is not on disk yet
	failover        failover
}

// renaming is a command that has another name on the master and its replicas; see rename-command.
type renaming struct{ from, to string }

// command returns the name that a command has on this instance.
func (i *instance) command(name string) string {
	for _, r := range i.master.renamed {
		if strings.EqualFold(r.from, name) {
			return r.to
		}
	}
	return name
}

// Errors for duplicate instances.
const (
	errDuplicateMaster   redisError = "Duplicate master name."
	errDuplicateReplica  redisError = "Duplicate hostname and port for replica."
	errDuplicateSentinel redisError = "Duplicate runid for sentinel."
)

func (s *Sentinel) newInstance(k kind, name string, a Addr, m *master) instance {
	return instance{
		kind: k, name: name, addr: a, master: m, link: s.newLink(), downAfter: m.downAfter, role: k, roleSince: s.now,
		masterChangedAt: s.now,
		helloSentAt:     s.now, helloReceivedAt: s.now, masterDownAt: s.now,
		report: report{priority: defaultPriority, announced: true},
	}
}

// addMaster starts to monitor a master.
func (s *Sentinel) addMaster(name, host string, port, quorum int) (*master, error) {
	a, err := s.address(host, port, true)
	if err != nil {
		return nil, err
	}
	if s.masterNamed(name) != nil {
		return nil, errDuplicateMaster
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
	if findByAddr(m.replicas, a) != nil {
		return nil, errDuplicateReplica
	}
	r := s.newInstance(replicaKind, s.announcedAddr(a), a, m)
	m.replicas = append(m.replicas, &r)
	return &r, nil
}

func (s *Sentinel) addSentinel(m *master, id, host string, port int) (*instance, error) {
	a, err := s.address(host, port, true)
	if err != nil {
		return nil, err
	}
	if findByName(m.sentinels, id) != nil {
		return nil, errDuplicateSentinel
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

func findByName(list []*instance, name string) *instance {
	for _, i := range list {
		if i.name == name {
			return i
		}
	}
	return nil
}

// findByAddr returns the instance with the given address, or nil.
func findByAddr(list []*instance, a Addr) *instance {
	for _, i := range list {
		if i.addr.same(a) {
			return i
		}
	}
	return nil
}

// forget stops monitoring instances and releases their links.
func (s *Sentinel) forget(list ...*instance) {
	clear(s.helloCache)
	for _, i := range list {
		i.removed = true
		s.releaseLink(i.link)
	}
}

// forgetSentinel removes a Sentinel from a master's list, and reports whether it was in the list.
func (s *Sentinel) forgetSentinel(m *master, id string) bool {
	o := findByName(m.sentinels, id)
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

// reset clears a master's replicas, its state and any failover in progress. It also clears its Sentinels, unless
// keepSentinels is true.
func (s *Sentinel) reset(m *master, keepSentinels bool) {
	s.forget(m.replicas...)
	m.replicas = nil
	if !keepSentinels {
		s.forget(m.sentinels...)
		m.sentinels = nil
	}
	s.disconnect(m.link)
	m.link.unansweredSince = s.now
	m.link.lastPing = 0
	m.link.lastAvailable = s.now
	m.link.lastPong = s.now
	m.down = false
	m.scriptKillSent = false
	m.objectivelyDown = false
	m.rebootedSince = 0
	m.yieldingSince = 0
	m.vote.leader, m.runID = "", ""
	m.failover = failover{}
	m.report.masterHost = ""
	m.role, m.roleSince = masterKind, s.now
}

// moveMaster changes the master's address to newAddr, and adds the old address as a replica.
func (s *Sentinel) moveMaster(m *master, newAddr Addr) {
	var others []Addr
	for _, r := range m.replicas {
		if !r.addr.same(newAddr) {
			others = append(others, r.addr)
		}
	}
	if !m.addr.same(newAddr) {
		others = append(others, m.addr)
	}
	s.reset(m, true)
	m.addr = newAddr
	m.downSince = 0
	m.odownSince = 0
	for _, o := range others {
		if r, err := s.addReplicaAt(m, o); err == nil {
			s.instanceEvent(logfile.Notice, "+slave", r)
		}
	}
	s.save()
}

// setDownAfter sets down-after-milliseconds for the master, its replicas and its Sentinels.
func (m *master) setDownAfter(ms int64) {
	m.downAfter = ms
	for _, i := range slices.Concat(m.replicas, m.sentinels) {
		i.downAfter = ms
	}
}

// currentAddr returns the master address to report to clients. During a failover, that is the promoted replica's
// address once the promotion is confirmed.
func (m *master) currentAddr() Addr {
	if p := m.failover.promoted; p != nil && m.failover.state >= reconfReplicas {
		return p.addr
	}
	return m.addr
}
