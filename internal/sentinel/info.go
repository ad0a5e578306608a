package sentinel

import (
	"strconv"
	"strings"

	"vermilion/internal/base/logfile"
)

// report is what this Sentinel needs of an instance's INFO.
type report struct {
	runID    string
	role     kind
	replicas []hostPort // of a master
	failover string     // how far FAILOVER is there, see noHandover; "": the server does not have that command

	// Of a replica.
	masterHost string
	masterPort int
	linkUp     bool
	linkDownMs int64 // -1000: it has not been up since the replica's start
	priority   int   // lower is better, 0: never to be the master
	offset     uint64
	announced  bool // to be shown to clients
}

type hostPort struct {
	host string
	port int
}

const defaultPriority = 100

// noHandover is the state of a server on which no FAILOVER is going on.
const noHandover = "no-failover"

// handingOver says whether a server is giving its role to a replica by FAILOVER. Meanwhile it delays writes, PUBLISH
// too, and refuses REPLICAOF.
func (r *report) handingOver() bool { return r.failover != "" && r.failover != noHandover }

// read returns the report with what an INFO text says. Figures of a replica that the text does not mention stay.
func (r report) read(info string) report {
	r.role, r.replicas, r.failover, r.linkDownMs = "", nil, "", 0
	for line := range strings.SplitSeq(info, "\r\n") {
		name, value, _ := strings.Cut(line, ":")
		switch name {
		case "run_id":
			r.runID = value
		case "role":
			r.role = kind(value)
		case "master_host":
			r.masterHost = value
		case "master_port":
			r.masterPort, _ = strconv.Atoi(value)
		case "master_link_status":
			r.linkUp = value == "up"
		case "master_link_down_since_seconds":
			sec, _ := strconv.ParseInt(value, 10, 32)
			r.linkDownMs = sec * 1000
		case "slave_priority":
			r.priority, _ = strconv.Atoi(value)
		case "slave_repl_offset":
			r.offset, _ = strconv.ParseUint(value, 10, 64)
		case "replica_announced":
			r.announced = value != "0"
		case "master_failover_state":
			r.failover = value
		default:
			if digits, ok := strings.CutPrefix(name, "slave"); ok && digits != "" && digits[0] >= '0' && digits[0] <= '9' {
				if at, ok := replicaAddress(value); ok {
					r.replicas = append(r.replicas, at)
				}
			}
		}
	}
	return r
}

// replicaAddress reads "ip=127.0.0.1,port=6380,state=online,...", or "127.0.0.1,6380,online" of servers before 2.8.
func replicaAddress(text string) (a hostPort, ok bool) {
	fields := strings.Split(text, ",")
	if len(fields) < 2 {
		return a, false
	}
	port := fields[1]
	a.host = fields[0]
	if strings.Contains(text, "ip=") {
		port = ""
		for _, f := range fields {
			switch name, value, _ := strings.Cut(f, "="); name {
			case "ip":
				a.host = value
			case "port":
				port = value
			}
		}
	}
	var err error
	a.port, err = strconv.Atoi(port)
	return a, err == nil && a.host != ""
}

// learn takes an instance's INFO, and does what follows from it.
func (s *Sentinel) learn(i *instance, text string) {
	old := i.report
	now := old.read(text)
	i.info, i.infoAt, i.report = text, s.now, now
	if now.runID != i.runID {
		if i.runID != "" {
			s.happened(logfile.Notice, "+reboot", i)
			if m := i.master; i.kind == masterKind && m.rebootDownAfter != 0 {
				m.rebootedSince = s.now
			}
		}
		i.runID = now.runID
	}
	if i.kind == masterKind {
		s.meetReplicas(i.master, now.replicas)
	}
	if !strings.EqualFold(now.masterHost, old.masterHost) || now.masterPort != old.masterPort {
		i.masterTold = s.now
	}
	if now.handingOver() && !old.handingOver() {
		i.handoverSince = s.now
	}
	if now.role != i.role {
		s.noteRole(i, now.role)
	}
	if s.tilt {
		return
	}
	if i.kind != replicaKind {
		s.checkHandover(i.master)
		return // a master that calls itself a replica will be down after a while
	}
	if now.role == masterKind {
		s.replicaIsMaster(i)
	} else {
		s.fixMaster(i)
		s.noteReconf(i)
	}
}

// meetReplicas adds replicas of a master that this Sentinel does not know.
func (s *Sentinel) meetReplicas(m *master, list []hostPort) {
	met := false
	for _, at := range list {
		if r, err := s.addReplica(m, at.host, at.port); err == nil {
			s.happened(logfile.Notice, "+slave", r)
			met = true
		}
	}
	if met {
		s.save()
	}
}

func (s *Sentinel) noteRole(i *instance, role kind) {
	i.role, i.roleSince = role, s.now
	if role == replicaKind {
		i.masterTold = s.now
	}
	name := "-role-change" // not what it is here
	if role == i.kind {
		name = "+role-change"
	}
	s.event(logfile.Verbose, name, i, s.describe(i)+" new reported role is "+string(role))
}

// sane says whether a master is one that others can be told to follow.
func (s *Sentinel) sane(m *master) bool {
	return m.role == masterKind && !m.down && !m.objectivelyDown && s.now-m.infoAt < 2*s.timing[infoPeriod]
}

// upFor says whether a replica has not been down for that time.
func (s *Sentinel) upFor(i *instance, ms int64) bool {
	return i.downSince == 0 || s.now-i.downSince > ms
}

// replicaIsMaster is about a replica that says it is a master: the one that was promoted, or one that has to be told
// again. A while must pass before that: the news that it was promoted may be on its way.
func (s *Sentinel) replicaIsMaster(i *instance) {
	m := i.master
	if i.promoted {
		if m.failover.state == waitPromotion {
			s.promotionDone(i)
		}
		return
	}
	wait := 4 * s.timing[helloPeriod]
	if s.sane(m) && s.upFor(i, wait) && s.now-i.roleSince > wait && !i.link.broken {
		s.sendReplicaof(i, m.addr)
		s.happened(logfile.Notice, "+convert-to-slave", i)
	}
}

// fixMaster corrects a replica that has followed another server for long, or waits in vain for the end of a FAILOVER.
func (s *Sentinel) fixMaster(i *instance) {
	m := i.master
	wait := m.failoverTimeout
	astray := s.now-i.masterTold > wait && !s.is(m.addr, i.report.masterHost, i.report.masterPort)
	stuck := i.report.handingOver() && s.now-i.handoverSince > wait
	if (astray || stuck) && s.sane(m) && s.upFor(i, wait) && !i.link.broken {
		s.sendReplicaof(i, m.addr)
		s.happened(logfile.Notice, "+fix-slave-config", i)
	}
}

// noteReconf sees how far a replica is in following the promoted one.
func (s *Sentinel) noteReconf(i *instance) {
	p := i.master.failover.promoted
	if i.reconf == reconfSent && p != nil && s.is(p.addr, i.report.masterHost, i.report.masterPort) {
		i.reconf = reconfInProgress
		s.happened(logfile.Notice, "+slave-reconf-inprog", i)
	}
	if i.reconf == reconfInProgress && i.report.linkUp {
		i.reconf = reconfDone
		s.happened(logfile.Notice, "+slave-reconf-done", i)
	}
}
