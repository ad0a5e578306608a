package main

import (
	"slices"
	"strconv"

	"vermilion/internal/testutil/campaign"
)

// Groups of packages, as trees of folders. A package in none of them is a plain unit test, or a black-box suite if it
// is below test/, so a new package is covered without a change here.
var (
	// invariantPackages are tested with -tags invariants, which poisons freed memory and checks the order of locks.
	// Only the full run tests them in the plain build too.
	invariantPackages = []string{
		"internal/keyspace", "internal/command", "internal/storage", "internal/types", "internal/vector",
	}

	// concurrentPackages share memory between goroutines throughout. The standard run repeats their short tests under
	// the race detector. Those of internal/server start whole servers, so they reach the packages below too.
	concurrentPackages = []string{
		"internal/server/engine", "internal/server", "internal/net/netpoll", "internal/persist/aof", "redistest",
	}

	// slowUnderRace take the longest of the concurrentPackages. They start first, because their phase ends the run.
	slowUnderRace = []string{
		"internal/server/ft", "internal/server/engine", "internal/server/slotmigration", "internal/server/persistence",
	}

	// serialPackages are among the concurrentPackages, but do little concurrently. They run under the race detector
	// only in the full run.
	serialPackages = []string{
		"internal/server/admin", "internal/server/propagate", "internal/server/clusternode",
		"internal/server/keymigration", "internal/server/info", "internal/server/listen", "internal/server/node",
	}

	// sharedStructures are mostly tested by one goroutine. The standard run repeats only their concurrentTests under
	// the race detector.
	sharedStructures = []string{
		"internal/keyspace", "internal/search/exec", "internal/vector/hnsw", "internal/base/logfile",
	}

	// harnessPackages are below test/ but are no black-box suites.
	harnessPackages = []string{"test/oracle", "test/runner"}

	// waitingSuites spend most of their time waiting for the timeouts of clusters, Sentinels and replicas.
	waitingSuites = []string{
		"test/cluster", "test/scenarios/sentinel", "test/stall", "test/clustermanager", "test/replication",
		"test/migrate", "test/soak", "test/encryption",
	}

	// slowSuites take the longest of the other suites, so they start first.
	slowSuites = []string{"test/differential", "test/console"}

	// loadSuites have the loadTests.
	loadSuites = []string{"test/robustness", "test/linearizability"}
)

const (
	// packagingSuite installs packages in a container, which needs root. Only the full run has it.
	packagingSuite = "test/scenarios/packages"
	soakSuite      = "test/soak"

	// loadTests send commands from many clients at once. The standard run repeats them against a server that is built
	// with the race detector.
	loadTests = "MixedLoad|RandomBytes|BlockedLoad|Histories"
	// concurrentTests are the tests of sharedStructures that have several goroutines. TestBigSnapshotIsPointInTime
	// is left to the full run: the race detector takes up to 30 s for it, in the phase that ends last.
	concurrentTests = "Concurrent|GateExcludes|LocksConserve|ScanGuarantee|TestSnapshotIsPointInTime|" +
		"FreeInBackground|WhileDocumentsChange|LinkMoved"
	// bulkTests move so much data that the race detector takes 20 s or more for each. It is left to the full run.
	bulkTests = "TestCopyIsOvertaken|TestCopyOfLargeValue|TestVectorBackpressure|TestCacheReachesSteadyState|" +
		"TestBackfillOfReplicaIgnoresLimit"
)

func (p *project) unitPackages() packageSet {
	all := p.testedPackages()
	return append(all.except("test"), all.in(harnessPackages...)...)
}

func (p *project) blackBoxSuites() packageSet {
	return p.testedPackages().in("test").except(harnessPackages...).except(packagingSuite)
}

// campaigns are the size and the first seed of the randomized tests; see package campaign.
type campaigns struct {
	scale float64
	seed  uint64
}

// times returns c with its scale multiplied by factor.
func (c campaigns) times(factor float64) campaigns { return campaigns{c.scale * factor, c.seed} }

// settings returns the environment variables that select c.
func (c campaigns) settings() []string {
	return []string{
		campaign.ScaleVariable + "=" + strconv.FormatFloat(c.scale, 'g', 4, 64),
		campaign.SeedVariable + "=" + strconv.FormatUint(c.seed, 10),
	}
}

// env returns the settings, and their translation for rapid, the library that runs the property tests.
func (c campaigns) env() []string {
	const fullChecks = 500
	return append(c.settings(),
		"RAPID_CHECKS="+strconv.Itoa(max(1, int(fullChecks*c.scale))),
		"RAPID_SEED="+strconv.FormatUint(c.seed+1, 10), // 0 would mean a random seed
	)
}

// tests returns the body of a phase that runs packages in a build.
func (c campaigns) tests(build []string, packages packageSet, flags ...string) func(*job) error {
	env := slices.Concat(buildEnv(build), c.env())
	r := testRun{build: build, flags: flags, env: env, packages: packages.patterns()}
	return r.run
}

// suites returns the body of a phase that runs black-box suites against a server.
func (c campaigns) suites(s *server, suites packageSet, flags ...string) func(*job) error {
	env := slices.Concat(buildEnv(s.suiteFlags), c.env())
	r := testRun{server: s, build: s.suiteFlags, flags: flags, env: env, packages: suites.patterns()}
	return r.run
}

// commands returns the body of a phase that runs command lines.
func commands(lines ...string) func(*job) error {
	var list []command
	for _, line := range lines {
		list = append(list, words(line))
	}
	return func(j *job) error { return j.exec(list...) }
}

// suitePhases builds a server and runs black-box suites against it. Two suites that wait run next to one that computes.
func suitePhases(suites packageSet, s *server, c campaigns) []phase {
	waiting := suites.in(waitingSuites...)
	others := suites.except(waitingSuites...).first(slowSuites...)
	return []phase{
		{name: "install", run: install},
		{name: "build", run: s.build},
		{name: "waiting suites", needs: ready, run: c.suites(s, waiting, "-p=2")},
		{name: "other suites", needs: ready, run: c.suites(s, others, "-p=1")},
	}
}

// ready are the first two phases of suitePhases.
var ready = []string{"install", "build"}

// standardRun has three builds: plain, with invariants, and with the race detector. Its campaigns have a fixed size and
// fixed seeds. The black-box suites have priority, because their servers must answer within real timeouts.
func standardRun(p *project) []phase {
	c := campaigns{scale: campaign.DefaultScale}
	units := p.unitPackages()
	concurrent := units.in(concurrentPackages...).except(serialPackages...).first(slowUnderRace...)
	suites := p.blackBoxSuites()
	checked := p.server("checked", checkedBuild)
	raceBuilt := []string{"build, race"}
	dist := testRun{dir: "dist", flags: []string{"-short"}, packages: []string{"./..."}}
	return append(suitePhases(suites, p.server("plain", plainBuild), c), []phase{
		{name: "gofmt", run: checkFormat},
		// These two need nothing that is installed, so they fill the time that the installation takes.
		{name: "vet", after: []string{"build"}, background: true, run: commands("go vet ./...")},
		{name: "dist", after: []string{"vet"}, background: true, run: dist.run},

		{name: "unit tests", needs: ready, background: true,
			run: c.tests(plainBuild, units.except(invariantPackages...), "-p=2")},
		{name: "unit tests, invariants", needs: ready, after: []string{"dist", "waiting suites"}, background: true,
			run: c.tests(invariantsBuild, units.in(invariantPackages...), "-p=2")},

		{name: "build, race", needs: ready, after: []string{"unit tests, invariants"}, background: true,
			run: checked.build},
		{name: "unit tests, race", needs: raceBuilt, after: []string{"unit tests"}, background: true,
			run: c.times(0.1).tests(checkedBuild, concurrent, "-p=3", "-short", "-skip="+bulkTests)},
		{name: "load, race", needs: raceBuilt, after: []string{"other suites"},
			run: c.times(0.5).suites(checked, suites.in(loadSuites...), "-p=1", "-run="+loadTests)},
		{name: "data structures, race", needs: raceBuilt, after: []string{"load, race"}, background: true,
			run: c.tests(checkedBuild, sharedStructures, "-run="+concurrentTests)},
	}...)
}
