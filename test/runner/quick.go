package main

// The quick run is what a newcomer waits for, so it has fixed lists and does not grow with each new package.
var (
	// quickUnits are the packages that the quick run tests in place of the gate.
	quickUnits = packageSet{
		"internal/server/replication/master", "internal/protocol/sentinel", "internal/protocol/replication",
		"internal/persist/wal", "internal/persist/aof", "internal/persist/rdb", "internal/acl", "internal/net/resp",
		"internal/tools/backup/repository", "internal/tools/migrate", "internal/testutil/archtest", "redistest",
	}

	// quickSuites has the patterns of the tests with real processes that the quick run includes, by package.
	quickSuites = map[string]string{
		smokeSuite:               "^Test",
		"test/differential":      "^TestRecorded$",
		"test/reference":         "^TestExamples$|^TestGuides$",
		"test/scenarios/durable": "^TestReadme$",
	}
)

// quickRun returns the phases of the quick run.
func quickRun(p *project) []phase {
	s := p.server("plain", plainBuild)
	units := &testSet{name: "unit tests", testRun: gateCampaigns.suites(s, quickUnits.slowestFirst())}
	units.stamp, units.onlyGo = p.stamp, p.gateSelection()

	suites := gateCampaigns.suites(s, packagesOf(quickSuites))
	suites.stamp, suites.onlyIn = p.stamp, quickSuites
	suites.env = append(suites.env, hidePrograms)
	suites.flags = []string{"-parallel=8"} // they mostly wait for elections

	phases := inTwoPasses([]phase{{name: "build", run: s.build}}, []*testSet{units},
		phase{name: "compile, processes", needs: compiled, run: suites.compile})
	return thenAlone(phases, phase{name: "processes", needs: compiled, run: suites.run})
}
