package main

import "slices"

// Groups of packages; each entry stands for a directory tree. A package that is in no group is treated as a black-box
// suite if it is under test/ or dist/, and as an ordinary unit test otherwise. New packages are therefore tested
// without any change here.
var (
	// invariantPackages are tested with -tags invariants, which poisons freed memory and checks lock ordering. Only the
	// full run also tests them without the tag.
	invariantPackages = []string{
		"internal/keyspace", "internal/command", "internal/storage", "internal/types", "internal/vector",
	}

	// harnessPackages are under test/ but are not black-box suites.
	harnessPackages = []string{"test/bench", "test/oracle", "test/redistest", "test/runner"}

	// fullRunSuites are part of the full run only.
	fullRunSuites = []string{
		packagingSuite, containersSuite, kubernetesSuite, cgroupSuite, realLifeSuite, runbooksSuite,
	}
)

const (
	packagingSuite  = "test/scenarios/packages" // installs OS packages in a container, which requires root
	containersSuite = "test/containers"         // needs a Docker engine, which requires root
	kubernetesSuite = "test/kubernetes"         // needs a Kubernetes cluster, which requires root
	cgroupSuite     = "test/cgroup"             // makes cgroups, which requires root
	realLifeSuite   = "test/reallife"           // takes 20 minutes
	runbooksSuite   = "test/runbooks"           // waits for the default timeouts of hundreds of processes

	// releaseBuilder has long tests that download from Debian and recompile the standard library. Only the full run
	// has those.
	releaseBuilder = "dist/build"

	smokeSuite   = "test/smoke"
	soakSuite    = "test/soak"
	durableSuite = "test/durable"
	backupSuite  = "test/backup"
)

// ordinaryPackages returns the packages that the gate and the standard run test without special flags, the slowest
// first.
func (p *project) ordinaryPackages() packageSet {
	all := p.testedPackages().except(fullRunSuites...).except(invariantPackages...).except(releaseBuilder)
	return all.slowestFirst()
}

func (p *project) unitPackages() packageSet {
	all := p.testedPackages()
	return slices.Concat(all.except("test", "dist"), all.within(harnessPackages...))
}

func (p *project) blackBoxSuites() packageSet {
	return p.testedPackages().within("test").except(harnessPackages...).except(fullRunSuites...)
}
