package sentinel

import (
	"slices"
	"strings"

	"vermilion/internal/base/logfile"
)

// Not every server in a master's list of replicas has that master's data. A former master is listed before it has been
// made a replica, and any server may have been wiped, or have copied one that was. Promoting such a server overwrites
// the others, so a Sentinel asks for evidence first. Redis and Valkey report none, and are trusted as their own
// Sentinel would trust them. So is a server with repl-rollback-protection off, which is how an operator decides.

// maxTimelines is the number of replication IDs that a Sentinel remembers per master.
const maxTimelines = 256

// history returns the replication IDs of a master, or none if its first replica will still bring it a new one.
func (r *report) history() []string {
	if len(r.timelines) == 0 && len(r.replicas) > 0 { // Redis or Valkey
		return []string{r.replicationID}
	}
	return r.timelines
}

// isProtected reports whether the server runs with repl-rollback-protection.
func (r *report) isProtected() bool { return r.rollbackState != "" && r.rollbackState != "off" }

// addTimelines remembers replication IDs of the master, and reports whether any is new. It keeps the earlier ones,
// because a master that comes back empty must not disqualify the replicas that still have its data.
func (m *master) addTimelines(ids []string) (added bool) {
	for _, id := range ids[max(len(ids)-maxTimelines, 0):] {
		if id != "" && len(id) <= idLength && !slices.Contains(m.timelines, id) {
			m.timelines = append(m.timelines, strings.Clone(id)) // a substring would retain all of INFO
			added = true
		}
	}
	m.timelines = m.timelines[max(len(m.timelines)-maxTimelines, 0):]
	return added
}

// Timelines maps the name of a master to the replication IDs that a Sentinel has seen on it, oldest first.
type Timelines map[string][]string

// Timelines returns a copy of the state that Env.Save must store besides that of Rewrite. It has no directive, because
// Redis's Sentinel could then not read the configuration file.
func (s *Sentinel) Timelines() Timelines {
	all := Timelines{}
	for _, m := range s.masters {
		if len(m.timelines) > 0 {
			all[m.name] = slices.Clone(m.timelines)
		}
	}
	return all
}

// LoadTimelines restores the result of Timelines. Call it after Load.
func (s *Sentinel) LoadTimelines(all Timelines) {
	for _, m := range s.masters {
		m.addTimelines(all[m.name])
	}
}

// allowsPromotion reports whether the last INFO of a listed replica allows it to replace its master.
func (s *Sentinel) allowsPromotion(i *instance) bool {
	return i.report.priority != 0 && !s.lacksEvidence(i)
}

// lacksEvidence reports whether nothing shows that a listed replica has its master's data.
func (s *Sentinel) lacksEvidence(i *instance) bool {
	r, m := &i.report, i.master
	switch {
	case !r.isProtected():
		return false
	case r.role != replicaKind && r.replicaRunID != r.runID:
		// A master reports neither a priority nor the age of its data. They are known only if the same process was a
		// replica before, as when another Sentinel has promoted it and then failed.
		return true
	}
	isRelated := slices.ContainsFunc(r.timelines, func(id string) bool { return slices.Contains(m.timelines, id) })
	if len(m.report.history()) > 0 && m.yieldingSince == 0 {
		return !isRelated
	}
	// This Sentinel may have missed the master's latest history, so the replica's own comparison with that master
	// counts too. The address alone proves nothing, since any server can be pointed at it.
	return !s.matchesAddr(m.addr, r.masterHost, r.masterPort) || (!isRelated && !r.confirmed)
}

// followsOtherServer reports whether a listed replica follows another server than its master. It may then be on an
// abandoned timeline, where neither its offset nor its working link says how current it is.
func (s *Sentinel) followsOtherServer(i *instance) bool {
	r := &i.report
	return r.isProtected() && r.role == replicaKind && !s.matchesAddr(i.master.addr, r.masterHost, r.masterPort)
}

// logMissingEvidence tells the operator how to use a server that was passed over for lack of evidence.
func (s *Sentinel) logMissingEvidence(m *master) {
	for _, r := range m.replicas {
		if !r.down && s.lacksEvidence(r) {
			s.env.Log(logfile.Warning, "Not promoting "+r.name+": nothing shows that it has the data of master '"+
				m.name+"'. To allow it, send that server CONFIG SET repl-rollback-protection no.")
		}
	}
}
