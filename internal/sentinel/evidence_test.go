package sentinel

import (
	"strings"
	"testing"
	"time"
)

func TestPromotionNeedsEvidence(t *testing.T) {
	// Commas separate the lines of INFO, and semicolons successive replies.
	const (
		known     = "repl_timelines:a b"
		former    = "run_id:1,repl_rollback_state:settled,role:master,"
		follower  = "run_id:1,repl_rollback_state:settled,role:slave,master_host:10.0.0.1,master_port:6379,"
		confirmed = follower + "replica_confirmed_by_master:1,"
		elsewhere = confirmed + "master_host:10.0.0.9,"
		related   = "repl_timelines:a"
		unrelated = "repl_timelines:c"
	)
	for _, test := range []struct {
		name, master, candidate string
		want                    bool
	}{
		{"Redis", known, "role:master", true},
		{"empty former master", known, former, false},
		{"former master with old data", known, former + related, false},
		{"former master after a restart of Sentinel", "", former + unrelated, false},
		{"former master that the operator chose", known, former + "repl_rollback_state:off", true},
		{"interrupted failover", known, follower + related + ";" + former + related, true},
		{"replica that restarted as a master", known, follower + related + ";" + former + "run_id:2," + related, false},
		{"replica after a restart of Sentinel", "", confirmed + related, true},
		{"server that only names an unseen master", "", follower + unrelated, false},
		{"server that only names a wiped master", known + ";role:master", follower + unrelated, false},
		{"server that only names a yielding master", known + ",repl_rollback_state:yielding", follower + unrelated, false},
		{"other replica after a restart of Sentinel", "", elsewhere + related, false},
		{"replica of a wiped master", known + ";" + unrelated, follower + related, true},
		{"replica to which the master yields", unrelated + ",repl_rollback_state:yielding", confirmed + related, true},
		{"first replica since the last INFO", known + ";role:master", confirmed + unrelated, true},
		{"unrelated replica that names the master", known, follower + unrelated, false},
		{"replica of an unrelated server", known, elsewhere + unrelated, false},
		{"replica of a related server", known, elsewhere + related, true},
	} {
		s, _ := twoMasters(t)
		s.tilt = true // record INFO without acting on it
		m := s.masters[0]
		r, err := s.addReplica(m, "10.0.0.2", 6379)
		if err != nil {
			t.Fatal(err)
		}
		for i, replies := range map[*instance]string{&m.instance: test.master, r: test.candidate} {
			for info := range strings.SplitSeq(replies, ";") {
				s.applyInfo(i, strings.ReplaceAll(info, ",", "\r\n"))
			}
		}
		if m.report.rollbackState == "yielding" {
			m.yieldingSince = 1
		}
		r.link.broken = false
		if got := s.isEligible(m, r); got != test.want {
			t.Errorf("%s: eligible is %v, want %v", test.name, got, test.want)
		}
	}
}

func TestReplicaOfFormerMasterComesLast(t *testing.T) {
	s, _ := twoMasters(t)
	s.tilt = true
	m := s.masters[0]
	s.applyInfo(&m.instance, "repl_timelines:a b")
	add := func(host, info string) *instance {
		r, err := s.addReplica(m, host, 6379)
		if err != nil {
			t.Fatal(err)
		}
		s.applyInfo(r, "role:slave\r\nrepl_rollback_state:settled\r\nmaster_port:6379\r\n"+info)
		r.link.broken = false
		return r
	}
	stale := add("10.0.0.2", "master_host:10.0.0.9\r\nrepl_timelines:a\r\nslave_repl_offset:900")
	if s.bestReplica(m) != stale {
		t.Error("the only candidate was passed over")
	}
	current := add("10.0.0.4", "master_host:10.0.0.1\r\nrepl_timelines:a b\r\nslave_priority:200")
	if s.bestReplica(m) != current {
		t.Error("the master's own replica was passed over")
	}
}

// A master's history may change in a restart, and the master may fail again before its periodic INFO.
func TestRestartedMasterIsAskedAtOnce(t *testing.T) {
	w := newWorld(t, 1, 2, 3)
	w.Run(21 * time.Second)
	m := w.sentinels()[0].s.masters[0]
	before := m.runID
	w.machines[0].kill()
	w.machines[0].restart()
	w.await(3*time.Second, func() bool { return m.runID != before })
}
