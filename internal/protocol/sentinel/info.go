package sentinel

import (
	"slices"
	"strconv"
	"strings"

	"vermilion/internal/base/logfile"
)

// report holds the fields of an instance's INFO that a Sentinel uses.
type report struct {
	runID    string
	role     kind
	replicas []listedReplica
	failover string // master_failover_state; "" if the server has no FAILOVER command
	loading  bool

	streamOffset uint64 // master_repl_offset

	isProtected  bool   // it is a Vermilion server with repl-rollback-protection
	replicaRunID string // the run ID with which the server last reported the role of a replica

	// The remaining fields apply to replicas only.
	masterHost string
	masterPort int
	linkUp     bool
	linkDownMs int64 // -1000 if the link has not been up since the replica started
	priority   int   // lower is better; 0 means never promote
	offset     uint64
	announced  bool   // whether SENTINEL REPLICAS lists the replica (replica-announced)
	obstacle   string // why it reports priority 0 although it is configured otherwise, or ""
}

// listedReplica is a replica as the INFO of its master shows it.
type listedReplica struct {
	host   string
	port   int
	online bool // it has got its snapshot
}

const defaultPriority = 100

// noSwitchover is the master_failover_state of a server that is not executing FAILOVER.
const noSwitchover = "no-failover"

// inSwitchover reports whether the server is executing FAILOVER. In that state it delays writes, including PUBLISH, and
// refuses REPLICAOF.
func (r *report) inSwitchover() bool { return r.failover != "" && r.failover != noSwitchover }

// withInfo returns a copy of r that is updated from the output of INFO. Replica fields that are missing from the output
// keep their values.
func (r report) withInfo(info string) report {
	r.role = ""
	r.replicas = nil
	r.failover = ""
	r.linkDownMs = 0
	r.isProtected = false
	r.obstacle = ""
	for line := range strings.SplitSeq(info, "\r\n") {
		name, value, _ := strings.Cut(line, ":")
		switch name {
		case "run_id":
			r.runID = value
		case "role":
			r.role = kind(value)
		case "loading":
			r.loading = value == "1"
		case "master_repl_offset":
			r.streamOffset, _ = strconv.ParseUint(value, 10, 64)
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
		case "repl_rollback_state":
			r.isProtected = value != "off"
		case "replica_promotion_obstacle":
			if value != "none" {
				r.obstacle = value
			}
		case "replica_announced":
			r.announced = value != "0"
		case "master_failover_state":
			r.failover = value
		default:
			if digits, ok := strings.CutPrefix(name, "slave"); ok && digits != "" && digits[0] >= '0' &&
				digits[0] <= '9' {
				if at, ok := replicaAddress(value); ok {
					r.replicas = append(r.replicas, at)
				}
			}
		}
	}
	return r
}

// replicaAddress parses "ip=127.0.0.1,port=6380,state=online,...", or "127.0.0.1,6380,online" from servers before 2.8.
func replicaAddress(text string) (a listedReplica, ok bool) {
	fields := strings.Split(text, ",")
	if len(fields) < 2 {
		return a, false
	}
	port := fields[1]
	a.host = fields[0]
	a.online = slices.Contains(fields, "state=online") || slices.Contains(fields, "online")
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

// applyInfo records an instance's INFO and acts on any changes.
func (s *Sentinel) applyInfo(i *instance, text string) {
	old := i.report
	cur := old.withInfo(text)
	i.info = text
	i.infoAt = s.now
	i.report = cur
	if cur.runID != i.runID {
		if i.runID != "" {
			s.instanceEvent(logfile.Notice, "+reboot", i)
			if m := i.master; i.kind == masterKind && m.rebootDownAfter != 0 {
				m.rebootedSince = s.now
			}
		}
		i.runID = cur.runID
	}
	if cur.role == replicaKind {
		i.report.replicaRunID = cur.runID
	}
	if i.kind == masterKind {
		s.discoverReplicas(i.master, cur.replicas)
	}
	if !strings.EqualFold(cur.masterHost, old.masterHost) || cur.masterPort != old.masterPort {
		i.masterChangedAt = s.now
	}
	if cur.inSwitchover() && !old.inSwitchover() {
		i.switchoverSince = s.now
	}
	if cur.role != i.role {
		s.noteRole(i, cur.role)
	}
	if s.tilt {
		return
	}
	if i.kind != replicaKind {
		s.checkSwitchover(i.master)
		return // if a master reports itself as a replica, checkDown eventually marks it down
	}
	if cur.role == masterKind {
		s.handleReplicaReportingMaster(i)
	} else {
		s.fixReplicaConfig(i)
		s.noteReconf(i)
	}
}

// discoverReplicas adds the master's replicas that this Sentinel does not know yet.
func (s *Sentinel) discoverReplicas(m *master, list []listedReplica) {
	added := false
	for _, at := range list {
		if r, err := s.addReplica(m, at.host, at.port); err == nil {
			s.instanceEvent(logfile.Notice, "+slave", r)
			added = true
		}
	}
	if added {
		s.save()
	}
}

func (s *Sentinel) noteRole(i *instance, role kind) {
	i.role, i.roleSince = role, s.now
	if role == replicaKind {
		i.masterChangedAt = s.now
		if i.kind == masterKind && i.master.failover.state == noFailover {
			s.endFailoverDelay(i.master) // a vote for a switchover must not keep this Sentinel from finishing it
		}
	}
	name := "-role-change" // the reported role differs from the expected one
	if role == i.kind {
		name = "+role-change"
	}
	s.event(logfile.Verbose, name, i, s.describe(i)+" new reported role is "+string(role))
}

// isMasterHealthy reports whether the master is up and has recently confirmed its role, so that replicas may be told to
// follow it.
func (s *Sentinel) isMasterHealthy(m *master) bool {
	return m.role == masterKind && !m.down && !m.objectivelyDown && s.now-m.infoAt < 2*s.timing[infoPeriod]
}

// upFor reports whether more than ms milliseconds have passed since the instance was last marked down. It also returns
// true if the instance was never marked down.
func (s *Sentinel) upFor(i *instance, ms int64) bool {
	return i.downSince == 0 || s.now-i.downSince > ms
}

// handleReplicaReportingMaster handles a replica that reports itself as a master. Either this Sentinel has promoted it,
// or it must be reconfigured as a replica. Reconfiguration is delayed, because another Sentinel may have promoted the
// replica, and the hello that announces the promotion may still be on its way. The master must also have
// confirmed its role since, because it may have handed over to this replica.
func (s *Sentinel) handleReplicaReportingMaster(i *instance) {
	m := i.master
	if i.promoted {
		if m.failover.state == waitPromotion {
			s.promotionDone(i)
		}
		return
	}
	wait := 4 * s.timing[helloPeriod]
	if s.isMasterHealthy(m) && m.infoAt > i.roleSince && s.upFor(i, wait) && s.now-i.roleSince > wait &&
		!i.link.broken {
		s.sendReplicaof(i, m.addr)
		s.instanceEvent(logfile.Notice, "+convert-to-slave", i)
	}
}

// fixReplicaConfig reconfigures a replica that has followed the wrong master, or has been stuck in FAILOVER, for longer
// than failover-timeout.
func (s *Sentinel) fixReplicaConfig(i *instance) {
	m := i.master
	wait := m.failoverTimeout
	misconfigured := s.now-i.masterChangedAt > wait && !s.matchesAddr(m.addr, i.report.masterHost, i.report.masterPort)
	stuck := i.report.inSwitchover() && s.now-i.switchoverSince > wait
	if (misconfigured || stuck) && s.isMasterHealthy(m) && s.upFor(i, wait) && !i.link.broken {
		s.sendReplicaof(i, m.addr)
		s.instanceEvent(logfile.Notice, "+fix-slave-config", i)
	}
}

// noteReconf tracks a replica's progress in switching to the promoted replica.
func (s *Sentinel) noteReconf(i *instance) {
	p := i.master.failover.promoted
	if i.reconf == reconfSent && p != nil && s.matchesAddr(p.addr, i.report.masterHost, i.report.masterPort) {
		i.reconf = reconfInProgress
		s.instanceEvent(logfile.Notice, "+slave-reconf-inprog", i)
	}
	if i.reconf == reconfInProgress && i.report.linkUp {
		i.reconf = reconfDone
		s.instanceEvent(logfile.Notice, "+slave-reconf-done", i)
	}
}
