package grouprunbooks

import (
	"fmt"
	"strconv"
	"strings"
)

// setupRunbooks found a group.
var setupRunbooks = []runbook{{
	name:     "found a group",
	sections: []string{operations + "systemd"},
	scene:    func(s *site) { s.each("abc", (*machine).start) }, // the package starts the service
	steps: steps(
		onEach("abc", "configure", asNodeOf("orders", "abc")),
		onEach("abc", "restart", (*machine).restart),
		waitForHealth("abc"),
		event("the application starts", func(s *site) { s.announce("abc") }),
	),
	groups: []string{"abc"},
}, {
	name:     "found a group with data",
	sections: []string{operations + "From an RDB file or an AOF"},
	scene: func(s *site) {
		s.each("o", inOrder(configuring("requirepass "+password), (*machine).start))
		s.serve("o")
		s.app.setPaused(true)
		s.must(s.machine("o").send("SAVE")) // as it does from time to time
		s.app.setPaused(false)
	},
	steps: steps(
		onEach("o", "stop", (*machine).stop)[0].withWarning("The group would lack any later write"),
		action("copy dump.rdb to", node("b"), func(s *site, m *machine) error {
			s.each("abc", (*machine).empty)
			m.WriteFile("dump.rdb", s.machine("o").ReadFile("dump.rdb"))
			return nil
		}),
		onEach("abc", "configure and start", inOrder(asNodeOf("orders", "abc"), (*machine).start)),
		checkData("abc"),
		event("the application moves", func(s *site) { s.announce("abc") }),
	),
	groups: []string{"abc"},
}, {
	name:     "restore a backup",
	sections: []string{operations + "Backup and restore"},
	scene: func(s *site) {
		healthyGroup(s)
		s.app.setPaused(true)
		s.must(s.machine("a").send("SAVE"))
		s.notes["backup"] = s.machine("a").ReadFile("dump.rdb")
		s.must(s.machine("a").send("SET", "mistake", "made"))
		s.backupMark = s.app.mark()
		s.app.setPaused(false)
	},
	steps: steps(
		action("stop the applications", target{}, pauseApplication),
		onEach("abc", "stop and empty", func(m *machine) error {
			defer m.site.app.forgive(m.site.backupMark, keys...)
			return m.empty()
		}),
		onEach("b", "install the backup on", func(m *machine) error {
			m.WriteFile("dump.rdb", m.site.notes["backup"])
			return nil
		}),
		onEach("abc", "start", (*machine).start),
		checkData("abc"),
		action("start the applications", target{}, resumeApplication),
	),
	groups: []string{"abc"},
	goal:   wantOnAll("abc", exactly, "0", "EXISTS mistake"),
}}

func pauseApplication(s *site, _ *machine) error {
	s.app.setPaused(true)
	return nil
}

func resumeApplication(s *site, _ *machine) error {
	s.app.setPaused(false)
	return nil
}

// checkData returns the step that looks at a new group's keys before the applications use it.
func checkData(group string) step {
	return check("check the data", func(s *site) error {
		if err := s.await(func() error { return s.checkHealth(group) }); err != nil {
			return err
		}
		exists := "EXISTS " + strings.Join(keys, " ")
		if err := s.leader(group).checkReply(exactly, strconv.Itoa(len(keys)), exists); err != nil {
			return fmt.Errorf("%w: %w", errBeginAgain, err)
		}
		return nil
	})
}
