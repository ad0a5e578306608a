package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"vermilion/internal/testutil/campaign"
	"vermilion/internal/testutil/s3test"
	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

// A part is a section of the full test run that can be run on its own. Each campaign runs at full size in one part
// only. A part that repeats it in another build or mode takes a sample.
type part struct {
	name    string
	summary string
	plan    func(*project, campaigns) []phase
}

var parts = []part{
	{"units", "unit tests with full-size campaigns", fullUnits},
	{"suites", "black-box suites with full-size campaigns, against the release build", fullSuites},
	{"race", "the concurrent packages and the black-box suites under the race detector", race},
	{"failovers", "1,000 simulated failovers of a Raft group, and 1,000 leaders that lose writes", failovers},
	{"moves", "1,000 simulated slot migrations with faults in a durable cluster, checked for linearizability", moves},
	{"sites", "500 simulated switches between two sites with faults, and 200 losses of the main site", sites},
	{"group", "the black-box suites of commands, against the leader of a Raft group", commandsInGroup},
	{"compressed", "the black-box suites of commands, with every value compressed, or cold", commandsCompressed},
	{"backup", "restores to 200 random positions for each kind of source, after failovers and faults", backups},
	{"soak", "minutes of load on a master and its replica, then a check for leaks", soak},
	{"real-life", "20 minutes of jobs, caching and search on a durable cluster with a backup and faults", realLife},
	{"cgroup", "ten minutes of pressure in cgroups that follow the sizing rule (needs root)", cgroups},
	{"runbooks", "restores, restarts and failovers, each compared with its outcome on Redis 8.8", runbooks},
	{"s3", "backups to a real S3 server, which is built first", s3},
	{"monitoring", "the alert rules and the dashboard's queries in a real Prometheus", monitoring},
	{"systems", "builds for other systems and processors; vet of all builds", otherSystems},
	{"packages", "reproducible builds; installation of the packages in a container (needs root)", packages},
	{"containers", "the image, the Dockerfile and compose.yaml in a Docker engine (needs root)", containers},
	{"kubernetes", "the Helm chart in every mode, on a Kubernetes cluster with one node (needs root)", kubernetes},
	{"fuzz", "coverage-guided fuzzing of every fuzz target", fuzzing},
}

// runFull runs the named parts, or all parts if names is empty.
func runFull(ctx context.Context, names []string) error {
	if slices.Equal(names, []string{"--list"}) {
		fmt.Print(listParts())
		return nil
	}
	selected, err := selectParts(names)
	if err != nil {
		return err
	}
	c, err := fullCampaigns(os.Getenv)
	if err != nil {
		return err
	}
	var failures []error
	for _, part := range selected {
		replayCommand := fmt.Sprintf("%s test/full %s", strings.Join(c.settings(), " "), part.name)
		fmt.Printf("##### %s\n", replayCommand)
		plan := func(p *project) []phase { return part.plan(p, c) }
		failures = append(failures, runPlan(ctx, replayCommand, plan, nil))
		if ctx.Err() != nil {
			break
		}
	}
	return errors.Join(failures...)
}

func listParts() string {
	var list strings.Builder
	for _, p := range parts {
		fmt.Fprintf(&list, "%-13s %s\n", p.name, p.summary)
	}
	return list.String()
}

func selectParts(names []string) ([]part, error) {
	if len(names) == 0 {
		return parts, nil
	}
	var selected []part
	for _, name := range names {
		i := slices.IndexFunc(parts, func(p part) bool { return p.name == name })
		if i < 0 {
			return nil, fmt.Errorf("the full run has no part %q; its parts are:\n%s", name, listParts())
		}
		selected = append(selected, parts[i])
	}
	return selected, nil
}

// fullCampaigns returns the settings for the randomized tests (campaigns) of a full run: full scale and a new seed.
// Environment variables can override both.
func fullCampaigns(getenv func(string) string) (campaigns, error) {
	c := campaigns{scale: 1, seed: campaign.NewSeed()}
	var err error
	if text := getenv(campaign.ScaleVariable); text != "" {
		c.scale, err = campaign.ParseScale(text)
		if err != nil {
			return c, err
		}
	}
	if text := getenv(campaign.SeedVariable); text != "" {
		c.seed, err = campaign.ParseSeed(text)
	}
	return c, err
}

// The sizes of the samples, as fractions of the full size. Each full run has a new seed, and so takes other samples.
const (
	sample      = 0.2
	smallSample = 0.05 // where each case takes several times as long
)

func fullUnits(p *project, c campaigns) []phase {
	units := p.unitPackages().slowestFirst()
	withInvariants := units.within(invariantPackages...)
	setup := []phase{{name: "install", run: install}, {name: "build", run: commands("go build ./...")}}
	return inTwoPasses(setup, []*testSet{
		{name: "unit tests", testRun: c.tests(plainBuild, units.except(invariantPackages...))},
		{name: "invariants", testRun: c.tests(invariantsBuild, withInvariants)},
		{name: "without invariants", testRun: c.scaled(sample).tests(plainBuild, withInvariants)},
	})
}

func fullSuites(p *project, c campaigns) []phase {
	s := p.server("release", releaseBuild)
	suites := c.suites(s, p.blackBoxSuites().except(soakSuite, backupSuite).slowestFirst())
	setup := []phase{{name: "install", run: install}, {name: "build", run: s.build}}
	return inTwoPasses(setup, []*testSet{{name: "suites", testRun: suites}})
}

var (
	// alsoConcurrent are the packages outside concurrentPackages and sharedStructures that start goroutines.
	alsoConcurrent = []string{
		"internal/tools", "internal/net", "internal/observe", "internal/persist/snapshot", "internal/persist/wal",
		"internal/search/index", "internal/search/segment", "internal/storage/compress", "internal/base/cores",
		"internal/base/preauth", "test/redistest",
	}

	// suitesWithoutRace are not repeated under the race detector.
	suitesWithoutRace = []string{
		// The race detector inflates the memory and the delays that these measure.
		soakSuite, "test/stall",
		// These send one command at a time. test/crossfeature runs all commands under the race detector.
		"test/differential", "test/propagation", "test/reference", "test/compatibility", "test/scenarios/types",
		// These test clients, tools and guides. What they make the servers do, the other suites do too.
		"test/interop", "test/console", "test/clustermanager", "test/monitoring", "test/scenarios/durable",
		// test/smoke and test/scenarios/backup run these tools under the race detector, in a fraction of the time.
		backupSuite, "test/migrate",
		// test/durable runs the same code under the race detector, with far fewer servers to start.
		"test/grouprunbooks",
	}
)

func race(p *project, c campaigns) []phase {
	c = c.scaled(smallSample)
	checked := p.server("checked", checkedBuild)
	checked.suiteFlags = checkedBuild
	units := p.unitPackages().within(slices.Concat(slowUnderRace, concurrentPackages, alsoConcurrent)...)
	structures := c.tests(checkedBuild, packageSet(sharedStructures).except(concurrentPackages...))
	structures.only = concurrentTests + "|TestBigSnapshotIsPointInTime"
	suites := c.suites(checked, p.blackBoxSuites().except(suitesWithoutRace...))
	phases := inTwoPasses([]phase{{name: "install", run: install}, {name: "build", run: checked.build}}, []*testSet{
		{name: "unit tests", testRun: c.tests(checkedBuild, units)},
		{name: "data structures", testRun: structures},
	})
	// A second pass would run more tests at once, and instrumented servers that share their cores miss their timeouts.
	return thenAlone(phases, phase{name: "suites", needs: setupPhases, run: suites.run})
}

func failovers(_ *project, c campaigns) []phase {
	return append(durableRounds(c, "TestFailovers(AfterResets)?", "failovers", 500),
		durableRounds(c, "TestDepositions", "depositions", 1000)...)
}

func moves(_ *project, c campaigns) []phase { return durableRounds(c, "TestSlotMoves", "moves", 1000) }

func sites(_ *project, c campaigns) []phase {
	return append(durableRounds(c, "TestSiteSwitches", "switches", 500),
		durableRounds(c, "TestSiteLosses", "losses", 200)...)
}

// durableRounds runs a simulated test of the durable mode whose flag sets the number of its rounds.
func durableRounds(c campaigns, test, flag string, fullSize float64) []phase {
	r := testRun{
		env: c.settings(), packages: packageSet{durableSuite}, only: "^" + test + "$",
		flags: []string{fmt.Sprintf("-timeout=%.0fm", 30*max(1, c.scale))},
		args:  []string{"-" + flag + "=" + strconv.Itoa(max(1, int(fullSize*c.scale)))},
	}
	return []phase{{name: flag, run: r.run}}
}

// commandSuites are the black-box suites that exercise every command.
var commandSuites = []string{"test/differential", "test/crossfeature"}

// commandsIn returns the body of a phase that runs commandSuites in the modes that these variables turn on.
func commandsIn(p *project, s *server, c campaigns, variables ...string) func(*job) error {
	r := c.suites(s, p.blackBoxSuites().within(commandSuites...))
	for _, name := range variables {
		r.env = append(r.env, name+"=1")
	}
	if slices.Contains(variables, grouptest.Variable) {
		r.flags = append(r.flags, "-parallel=8") // each test first waits for the election in its group
	}
	return r.run
}

func commandsInGroup(p *project, c campaigns) []phase {
	s := p.server("plain", plainBuild)
	return []phase{
		{name: "install", run: install},
		{name: "build", run: s.build},
		{name: "in a group", needs: setupPhases, run: commandsIn(p, s, c.scaled(sample), grouptest.Variable)},
	}
}

func commandsCompressed(p *project, c campaigns) []phase {
	s := p.server("plain", plainBuild)
	return []phase{
		{name: "install", run: install},
		{name: "build", run: s.build},
		{name: "compressed", needs: setupPhases, run: commandsIn(p, s, c.scaled(sample), oracle.CompressVariable)},
		{name: "compressed in a group", needs: setupPhases, after: []string{"compressed"},
			run: commandsIn(p, s, c.scaled(smallSample), oracle.CompressVariable, grouptest.Variable)},
		{name: "cold", needs: setupPhases, after: []string{"compressed in a group"},
			run: commandsIn(p, s, c.scaled(sample), oracle.TierVariable)},
		{name: "cold in a group", needs: setupPhases, after: []string{"cold"},
			run: commandsIn(p, s, c.scaled(smallSample), oracle.TierVariable, grouptest.Variable)},
	}
}

// backups runs all campaigns at once, because they mostly wait for segments to be stored. The test with millions of
// keys needs the machine for itself.
func backups(p *project, c campaigns) []phase {
	const large = "^TestGroupGrows$"
	s := p.server("plain", plainBuild)
	others, growth := c.suites(s, packageSet{backupSuite}), c.suites(s, packageSet{backupSuite})
	others.flags = []string{"-parallel=8", "-skip=S3|" + large}
	growth.only = large
	return []phase{
		{name: "install", run: install},
		{name: "build", run: s.build},
		{name: "backups", needs: setupPhases, run: others.run},
		{name: "growth", needs: setupPhases, after: []string{"backups"}, run: growth.run},
	}
}

func soak(p *project, c campaigns) []phase {
	const fullSeconds = 180
	s := p.server("plain", plainBuild)
	lasts := "-lasts=" + strconv.Itoa(max(20, int(fullSeconds*c.scale))) + "s"
	r := testRun{server: s, env: c.settings(), packages: packageSet{soakSuite}, args: []string{lasts}}
	return []phase{
		{name: "build", run: s.build},
		{name: "soak", needs: built, run: r.run},
	}
}

func realLife(p *project, c campaigns) []phase {
	const fullMinutes = 20
	minutes := max(5, int(fullMinutes*c.scale))
	s := p.server("plain", plainBuild)
	r := testRun{
		server: s, env: c.settings(), packages: packageSet{realLifeSuite}, verbose: true,
		// The timeout is not among the flags, because a replay needs it too.
		args: []string{fmt.Sprintf("-timeout=%dm", minutes+20), fmt.Sprintf("-lasts=%dm", minutes)},
	}
	return []phase{
		{name: "build", run: s.build},
		{name: "real life", needs: built, run: r.run},
	}
}

func cgroups(p *project, c campaigns) []phase {
	const fullMinutes = 10
	minutes := max(1, int(fullMinutes*c.scale))
	s := p.server("plain", plainBuild)
	r := testRun{
		server: s, env: c.settings(), packages: packageSet{cgroupSuite}, verbose: true,
		args: []string{fmt.Sprintf("-timeout=%dm", minutes+20), fmt.Sprintf("-lasts=%dm", minutes)},
	}
	return []phase{
		{name: "build", run: s.build},
		{name: "cgroup", needs: built, run: r.run},
	}
}

func runbooks(p *project, _ campaigns) []phase {
	s := p.server("plain", plainBuild)
	r := testRun{server: s, packages: packageSet{runbooksSuite}}
	return []phase{
		{name: "install", run: install},
		{name: "build", run: s.build},
		{name: "runbooks", needs: setupPhases, run: r.run},
	}
}

func s3(p *project, c campaigns) []phase {
	s := p.server("plain", plainBuild)
	r := testRun{
		server: s, env: append(c.settings(), s3test.RequireVariable+"=1"), only: "S3",
		packages: packageSet{"internal/tools/backup/...", backupSuite},
	}
	return []phase{
		{name: "install", run: commands("test/install-s3")},
		{name: "build", run: s.build},
		{name: "S3", needs: setupPhases, run: r.run},
	}
}

func monitoring(p *project, _ campaigns) []phase {
	s := p.server("plain", plainBuild)
	r := testRun{server: s, packages: packageSet{"test/monitoring"}, args: []string{"-live"}}
	return []phase{
		{name: "install", run: install},
		{name: "build", run: s.build},
		{name: "monitoring", needs: setupPhases, run: r.run},
	}
}

// otherSystems cross-compiles the project for other platforms, and vets the other build variants.
func otherSystems(*project, campaigns) []phase {
	var builds []command
	for _, target := range []string{"linux/amd64", "linux/arm64", "darwin/arm64", "freebsd/amd64", "windows/amd64"} {
		system, processor, _ := strings.Cut(target, "/")
		if system == runtime.GOOS && processor == runtime.GOARCH {
			continue
		}
		for _, pattern := range []string{"./...", "./test/..."} {
			builds = append(builds, command{
				env: []string{"GOOS=" + system, "GOARCH=" + processor},
				// These binaries are never run, so they need no optimization or debug information.
				args: goCommand("build", []string{"-gcflags=all=-N -l -dwarf=false"}, pattern),
			})
		}
	}
	return []phase{
		{name: "install", run: install},
		{name: "other systems", run: func(j *job) error { return j.exec(builds...) }},
		{name: "vet of other builds", needs: installed, after: []string{"other systems"}, run: vetOtherBuilds},
	}
}

// vetOtherBuilds vets the packages that have files specific to the build tags "invariants" and "race".
func vetOtherBuilds(j *job) error {
	invariants := words("go vet -tags invariants ./internal/base/invariants")
	for _, tree := range invariantPackages {
		invariants.args = append(invariants.args, "./"+tree+"/...")
	}
	checked := words("go vet -race -tags invariants ./internal/base/race ./internal/storage/arena")
	checked.env = buildEnv(checkedBuild)
	return j.exec(invariants, checked)
}

// packages tests the release builds and the installation of the OS packages.
func packages(*project, campaigns) []phase {
	installation := testRun{packages: packageSet{packagingSuite}}
	dist := testRun{packages: packageSet{releaseBuilder}}
	return []phase{
		{name: "install", run: commands("test/install-tools packaging", "test/install-debian")},
		{name: "dist", run: dist.run},
		{name: "installation", needs: installed, after: []string{"dist"}, run: installation.run},
	}
}

func containers(*project, campaigns) []phase {
	r := testRun{build: []string{"-exec=./with-docker"}, packages: packageSet{containersSuite}}
	return []phase{
		{name: "install", run: commands("test/install-docker")},
		{name: "containers", needs: installed, run: r.run},
	}
}

// kubernetes runs several scenarios at once, because they mostly wait for pods.
func kubernetes(*project, campaigns) []phase {
	r := testRun{build: []string{"-exec=./with-cluster", "-parallel=6"}, packages: packageSet{kubernetesSuite}}
	return []phase{
		{name: "install", run: commands("test/install-kubernetes")},
		{name: "chart", needs: installed, run: r.run},
	}
}
