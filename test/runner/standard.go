package main

import (
	"context"
	"fmt"
	"path"
	"slices"

	"vermilion/internal/testutil/campaign"
)

// Groups of packages for the race detector; each entry stands for a directory tree.
var (
	// concurrentPackages share memory between goroutines throughout. The standard run repeats their short tests under
	// the race detector. The tests in internal/server start whole servers, so they also cover the lower-level packages.
	concurrentPackages = []string{
		"internal/server", "internal/net/netpoll", "internal/persist/aof",
	}

	// slowUnderRace are the slowest of the concurrentPackages. They start first.
	slowUnderRace = []string{
		"internal/server/engine", "internal/server/persistence",
	}

	// serialPackages are inside the concurrentPackages trees, but use little concurrency. Only the full run tests them
	// under the race detector.
	serialPackages = []string{
		"internal/server/admin", "internal/server/engine/changelog", "internal/server/gossip/clusternode",
		"internal/server/sharding/keymigration", "internal/server/info", "internal/server/listen",
		"internal/server/daemon",
	}

	// sharedStructures are concurrent packages whose tests are mostly single-threaded. The standard run repeats only
	// the tests that match concurrentTests under the race detector.
	sharedStructures = []string{
		"internal/server/ft", "internal/keyspace", "internal/search/exec", "internal/vector/hnsw",
		"internal/base/logfile",
	}

	// loadSuites contain the tests that match loadTests.
	loadSuites = []string{"test/robustness", "test/linearizability", "test/expirystreams"}

	// worldSuites contain the tests that match worldTests.
	worldSuites = []string{
		"test/world", "test/grouptest/simulated", "test/groupnodes", "test/groupports", "test/slotmigration",
		"test/relay",
	}
)

const (
	// loadTests matches the tests that send commands from many clients at once. The standard run repeats them against a
	// server built with the race detector.
	loadTests = "MixedLoad|RandomBytes|BlockedLoad|Histories"
	// worldTests matches a sample of the tests in a simulated world, with every kind of node. The standard run repeats
	// them under the race detector, which makes each cost a few seconds of CPU time.
	worldTests = "SentinelReplacesPausedMaster|GroupSurvivesPowerFailures|ClusterOutlivesALeader|" +
		"VerifyInBackground|MajorityOutvotesTheLeader|CutOffNodeDistrusts|SlowCommitIsVisible|SlowDownload|" +
		"ProxyFollowsFailures|RedirectionsAgreeWithStatus|UnreportedHangup|TestSentinelPort$|" +
		"StateCarriesOn|MissNothing|ReceiptsAreInPlace|TrackingCarriesOn|" +
		"TestMigrateSlots|DuringCutover|MigrationAborted|ImportSlots"
	// concurrentTests matches the multi-goroutine tests in sharedStructures. TestBigSnapshotIsPointInTime is left to
	// the full run, because it takes up to 30 s under the race detector and would lengthen the last phase.
	concurrentTests = "Concurrent|GateExcludes|LocksConserve|ScanGuarantee|TestSnapshotIsPointInTime|" +
		"FreeInBackground|WhileDocumentsChange|LinkMoved|HitsThatKeepChanging|SearchesSeeWhole|ScatterGather$"
	// bulkTests matches the tests that move so much data that each takes 20 s or more under the race detector. Only the
	// full run executes them with the race detector.
	bulkTests = "TestCopyIsOvertaken|TestCopyOfLargeValue|TestVectorBackpressure|TestSnapshotKeepsTheCache|" +
		"TestClientStateIsCharged"
)

// runStandard performs the standard run for the packages in some directory trees, or all of it if there are none.
func runStandard(ctx context.Context, trees []string) error {
	p, err := openProject()
	if err != nil {
		return err
	}
	for i, tree := range trees {
		trees[i] = path.Clean(tree)
		if len(p.testedPackages().except(fullRunSuites...).within(trees[i])) == 0 {
			return fmt.Errorf("the standard run has no tests in %s; name a directory such as internal/acl", tree)
		}
	}
	return runPlan(ctx, "the standard run", func(p *project) []phase { return standardRun(p, trees) }, nil)
}

// standardRun returns the phases of the standard run: all that the gate has, with larger campaigns, and what it leaves
// out. If there are trees, it has only their packages, and no linters.
func standardRun(p *project, trees []string) []phase {
	isWanted := func(pkg string) bool { return len(trees) == 0 || len(packageSet{pkg}.within(trees...)) > 0 }
	c := campaigns{scale: campaign.DefaultScale}
	plain, checked := p.server("plain", plainBuild), p.server("checked", checkedBuild)

	concurrent := p.unitPackages().within(concurrentPackages...).except(serialPackages...).except(sharedStructures...)
	units := c.scaled(0.1).tests(checkedBuild, concurrent.prioritize(slowUnderRace...))
	units.flags = []string{"-short", "-skip=" + bulkTests}
	structures := c.tests(checkedBuild, sharedStructures)
	structures.only = concurrentTests
	worlds := c.scaled(0.1).tests(checkedBuild, worldSuites)
	worlds.only = worldTests
	load := c.scaled(0.5).suites(checked, p.blackBoxSuites().within(loadSuites...))
	load.only = loadTests
	load.packages = slices.DeleteFunc(load.packages, func(pkg string) bool { return !isWanted(pkg) })

	sets := slices.Concat(p.allPackages(c, plain), []*testSet{
		{name: "unit tests, race", testRun: units},
		{name: "data structures, race", testRun: structures},
		{name: "worlds, race", testRun: worlds},
	})
	setup := []phase{{name: "install", run: install}, {name: "build", run: plain.build}}
	var beside []phase
	if len(trees) == 0 {
		beside = append(beside, lint)
	}
	if len(load.packages) == 0 {
		return inTwoPasses(setup, narrow(sets, isWanted), beside...)
	}
	beside = append(beside, phase{name: "build, race", needs: compiled, run: checked.build})
	phases := inTwoPasses(setup, narrow(sets, isWanted), beside...)
	return thenAlone(phases, phase{name: "load, race", needs: []string{"install", "build, race"}, run: load.run})
}
