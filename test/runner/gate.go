package main

import (
	"regexp"
	"slices"
)

// gateCampaigns are the randomized tests of the quick run and the gate: a quarter of those of the standard run.
var gateCampaigns = campaigns{scale: 0.05}

// gateSuites has the patterns of the tests with real processes that the gate adds to quickSuites, by package.
var gateSuites = map[string]string{
	"test/compatibility": "^TestFixtures$", // stored data must keep loading
	// This plants a fault, to show that the verification of a group would notice it.
	"test/crossfeature": "^TestContinuousVerification$",
	// These are short, and reach parts of the server that no simulated test does.
	"test/audit":      "^TestAdministrativeCommands$|^TestLoginsAndDenials$|^TestReplicaRecordsNothingOfItsMaster$",
	"test/encryption": "^TestCertificateNamesUser$|^TestCertificateIsReloaded$",
	"test/robustness": "^TestMixedLoad$|^TestRandomBytes$",
}

// lint is the phase of the linters. It reuses what has been compiled for the tests.
var lint = phase{name: "lint", needs: slices.Concat(installed, compiled), run: commands("test/lint")}

// gateRun returns the phases of the gate that follow the quick run.
func gateRun(p *project) []phase {
	s := p.server("plain", plainBuild)
	sets := narrow(p.allPackages(gateCampaigns, s), func(pkg string) bool {
		return pkg != smokeSuite && !slices.Contains(quickUnits, pkg)
	})
	for _, set := range sets {
		set.onlyGo = p.gateSelection()
	}
	setup := []phase{{name: "install", run: commands("test/install-tools linters")}, {name: "build", run: s.build}}
	return inTwoPasses(setup, sets, lint)
}

// gateSelection returns the function that reports whether the gate has a test that needs the real clock.
func (p *project) gateSelection() func(pkg, test string) bool {
	units := p.unitPackages()
	return func(pkg, test string) bool {
		pattern, listed := gateSuites[pkg]
		return slices.Contains(units, pkg) || listed && regexp.MustCompile(pattern).MatchString(test)
	}
}

// allPackages returns the sets that together test each package once, except for the fullRunSuites.
func (p *project) allPackages(c campaigns, s *server) []*testSet {
	builder := c.tests(plainBuild, packageSet{releaseBuilder})
	builder.flags = []string{"-short"}
	withInvariants := p.testedPackages().within(invariantPackages...).slowestFirst()
	sets := []*testSet{
		{name: "tests", testRun: c.suites(s, p.ordinaryPackages())},
		{name: "invariants", testRun: c.tests(invariantsBuild, withInvariants)},
		{name: "release builder", testRun: builder},
	}
	for _, set := range sets {
		set.stamp = p.stamp
	}
	return sets
}
