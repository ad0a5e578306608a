package grouprunbooks

import (
	"errors"
	"strings"
	"testing"
	"time"

	"vermilion/internal/testutil/faulty"
	"vermilion/test/world"
)

// growthRunbooks lead from a single server to a group, and back. TestJourney in test/migrate executes their page.
var growthRunbooks = []runbook{{
	name: "grow a single server",
	scene: func(s *site) {
		s.each("a", inOrder(configuring("requirepass "+password), (*machine).start))
		s.serve("a")
		s.announce("bc")
	},
	steps: steps(
		onEach("a", "configure", asNodeOf("orders", "a")),
		onEach("a", "restart", (*machine).restart),
		onAll("bc", "start", inOrder(asNodeOf("orders", "abc"), (*machine).start)),
		command("RAFT ADD b:6379", leader("a")),
		command("RAFT ADD c:6379", leader("a")),
		waitForHealth("abc"),
		loseDisk("a"),
	),
	wrong:  []target{node("b")},
	groups: []string{"abc"},
}, {
	name:  "return to a single server",
	scene: groupWithChangedUsers,
	steps: steps(
		command("RAFT REMOVE c:6379", leader("abc")),
		command("RAFT REMOVE b:6379 FORCE", leader("abc")),
		onAll("bc", "stop", (*machine).stop),
		request("RAFT DISSOLVE", node("a"), func(_ *site, m *machine) error {
			err := m.send("RAFT", "DISSOLVE")
			if err == nil {
				m.AwaitExit()
			}
			return err
		}),
		onEach("a", "restart", (*machine).restart),
	),
	wrong: []target{node("b")},
	goal: allOf(wantOnAll("a", exactly, "appendonly yes", "CONFIG GET appendonly"),
		wantOnAll("a", exactly, "raft-group ", "CONFIG GET raft-group"),
		wantOnAll("a", exactly, "timeout 3600", "CONFIG GET timeout"),
		wantOnAll("a", exactly, "app default", "ACL USERS")),
}}

func groupWithChangedUsers(s *site) {
	s.startGroup("orders", "abc", "user intern on >secret +@read")
	s.serve("abc")
	for _, line := range []string{"ACL DELUSER intern", "ACL SETUSER app on >secret", "CONFIG SET timeout 3600"} {
		s.must(s.machine("a").send(strings.Fields(line)...))
	}
}

func playStory(t *testing.T, story func(*site)) {
	t.Parallel()
	world.Run(t, func(t *testing.T, w *world.World) { story(newSite(t, w)) })
}

func (s *site) mustReach(goal func(*site) error) {
	s.t.Helper()
	s.must(s.await(func() error { return goal(s) }))
}

func TestDeletedUserDoesNotReturnByHand(t *testing.T) {
	playStory(t, func(s *site) {
		groupWithChangedUsers(s)
		s.each("bca", (*machine).stop)
		a := s.machine("a")
		s.must(a.moveAway("raft"))
		a.unconfigure("raft-")
		if a.start() == nil {
			s.t.Error("the server starts with the deleted user")
		}
	})
}

func TestDissolvedGroupReturnsToItsAOF(t *testing.T) {
	playStory(t, func(s *site) {
		a := s.machine("a")
		a.configure("requirepass "+password, "appendonly yes")
		s.must(a.start())
		s.must(a.send("SET", "k", "single"))
		s.must(inOrder(asNodeOf("orders", "a", "save 3600 1"), (*machine).restart)(a))
		s.mustReach(func(*site) error { return a.send("SET", "k", "group") })
		s.must(a.send("RAFT", "DISSOLVE"))
		a.AwaitExit()
		s.must(a.restart())
		s.mustReach(allOf(wantOnAll("a", exactly, "appendonly yes", "CONFIG GET appendonly"),
			wantOnAll("a", exactly, "group", "GET k")))
	})
}

func TestNodesRecordTheirMembers(t *testing.T) {
	playStory(t, func(s *site) {
		twoRegions(s)
		s.machine("b").configure("maxmemory 1gb") // an edit that is yet to be applied
		s.must(s.machine("a").send("RAFT", "SWITCH", "x:6379"))
		s.mustReach(func(s *site) error {
			for _, m := range s.machines("abcxyz") {
				if text := m.config(); !strings.Contains(text, `raft-standby-nodes "a:`) {
					return errors.New(m.Name + " has " + text)
				}
			}
			return nil
		})
		if !strings.Contains(s.machine("b").config(), "maxmemory 1gb") {
			s.t.Error("the operator's edit is gone")
		}
	})
}

func TestStandbyGetsNoVoteBySlip(t *testing.T) {
	playStory(t, func(s *site) {
		healthyGroup(s)
		s.must(s.machine("a").send("RAFT", "ADD", "x:6379"))
		s.each("xy", inOrder(asNodeOf("orders", "abc", standbyNodes), (*machine).start))
		s.mustReach(wantOnAll("a", reportWith, "lists itself in raft-standby-nodes", "RAFT STATUS"))
		time.Sleep(alertDelay)
		s.mustReach(wantOnAll("a", reportWith, "raft_voters_reachable:3", "INFO raft"))
	})
}

func TestGroupObeysMinReplicas(t *testing.T) {
	playStory(t, func(s *site) {
		s.startGroup("orders", "abc")
		s.must(s.machine("a").send("CONFIG", "SET", "min-replicas-to-write", "2"))
		s.mustReach(wantOnAll("a", exactly, "OK", "SET k v"))
		s.each("c", (*machine).crash)
		s.mustReach(func(s *site) error {
			if err := s.machine("a").send("SET", "k", "v"); err == nil || !strings.Contains(err.Error(), "NOREPLICAS") {
				return errors.Join(errNotYet, err)
			}
			return nil
		})
	})
}

func TestDiagnosticSettingsBelongToTheGroup(t *testing.T) {
	playStory(t, func(s *site) {
		s.startGroup("orders", "abc")
		for _, name := range []string{"slowlog-log-slower-than", "latency-monitor-threshold", "hotkeys-top-k"} {
			s.must(s.machine("a").send("CONFIG", "SET", name, "17"))
			s.mustReach(wantOnAll("bc", exactly, name+" 17", "CONFIG GET "+name))
		}
	})
}

func TestSlownessIsAProblem(t *testing.T) {
	playStory(t, func(s *site) {
		healthyGroup(s)
		b := s.machine("b")
		b.OnDisk(func(op faulty.Op, _ string) error {
			if op == faulty.Sync {
				time.Sleep(60 * time.Millisecond)
			}
			return nil
		})
		s.w.SetDistance(s.machine("a").Node, s.machine("c").Node, 70*time.Millisecond)
		s.mustReach(allOf(wantOnAll("ab", reportWith, "has a slow disk", "RAFT STATUS"),
			wantOnAll("a", reportWith, "c:6379 is slow to answer", "RAFT STATUS")))
		b.OnDisk(nil)
		s.w.SetDistance(s.machine("a").Node, s.machine("c").Node, 0)
		s.mustReach(func(s *site) error {
			if problems := s.problems(); problems != nil {
				return errors.New(problems[0])
			}
			return nil
		})
	})
}

func TestCacheHitRate(t *testing.T) {
	playStory(t, func(s *site) {
		s.startGroup("orders", "abc", "cache-databases 1")
		_, err := s.machine("a").session(false, []string{"GET", "job"}, []string{"SELECT", "1"},
			[]string{"SET", "page", "v"}, []string{"MGET", "page", "page", "other"})
		s.must(err)
		s.mustReach(allOf(wantOnAll("a", reportWith, "cache_hits:2", "INFO stats"),
			wantOnAll("a", reportWith, "cache_misses:1", "INFO stats")))
	})
}
