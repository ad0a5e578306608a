package main

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"vermilion/internal/testutil/campaign"
	"vermilion/internal/testutil/oracletest"
)

// A testRun calls "go test" once for each of its packages, and so learns the CPU time of each. For each failure it
// records a replay: a shell command that reproduces the failure.
type testRun struct {
	packages packageSet        // an entry may end in "/..."
	only     string            // the pattern of the tests to run; empty for all
	onlyIn   map[string]string // by package, a pattern that replaces only
	build    []string          // flags that affect compilation, such as -race; also used in replays
	flags    []string          // other flags of "go test"
	args     []string          // flags passed to the test binaries
	env      []string          // NAME=value pairs; also used in replays
	server   *server           // the server that black-box tests start; may be nil for unit tests
	count    int               // how often each test runs, if more than once
	verbose  bool              // whether to print the output of passed tests too

	// slots is a semaphore with a place for each package that may run at a time. If it is nil, one does.
	slots chan struct{}
	// stamp, if not empty, lets the go command reuse the results of an earlier run. It is project.stamp.
	stamp string
}

// A testResult is the outcome of a test or a subtest.
type testResult struct {
	pkg, name string // pkg is relative to the root of the project
	elapsed   time.Duration
	failed    bool
	skipped   string // the reason, if the test was skipped
}

func (t testResult) isSubtest() bool { return strings.Contains(t.name, "/") }

// run runs the tests in job j. It prints one line per package, and the full output of each failed test.
func (r testRun) run(j *job) error {
	slots := r.slots
	if slots == nil {
		slots = make(chan struct{}, 1)
	}
	var running sync.WaitGroup
	logs, failures := make([]*eventLog, len(r.packages)), make([]error, len(r.packages))
	for i, pkg := range r.packages {
		logs[i] = newEventLog(j.console, r)
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			failures[i] = r.runPackage(j, pkg, logs[i])
		})
	}
	running.Wait()
	if err := j.ctx.Err(); err != nil {
		return err
	}
	failed := map[string]bool{}
	for _, events := range logs {
		j.tests = append(j.tests, events.tests...)
		j.replays = append(j.replays, events.replays...)
		maps.Copy(failed, events.failed)
	}
	if len(failed) > 0 {
		names := strings.Join(slices.Sorted(maps.Keys(failed)), ", ")
		failures = append(failures, fmt.Errorf("tests failed in %s", names))
	}
	if err := errors.Join(failures...); err != nil {
		return err
	}
	if len(j.tests) == 0 {
		return errors.New("no test was run")
	}
	return nil
}

// runPackage tests a package. It returns only those failures that the events do not record.
func (r testRun) runPackage(j *job, pkg string, events *eventLog) error {
	// A suite may kill a server without reading its log, so the servers write their race reports to files instead.
	raceReports, err := os.MkdirTemp("", "vermilion-races")
	if err != nil {
		return err
	}
	defer os.RemoveAll(raceReports)
	cmd := j.process(r.command(pkg, raceReports))
	cmd.Stdout = events
	cmd.Stderr = events
	err = j.wait(cmd)
	if j.ctx.Err() == nil {
		events.failOpenPackages()
	}
	cpu := cpuTime(cmd)
	j.charge(pkg, cpu)
	if len(events.summaries) > 0 {
		j.console.printf("%s\tCPU %.1fs\n", strings.Join(events.summaries, "\n"), cpu.Seconds())
	}
	if races := printFiles(j.console, raceReports); races > 0 {
		events.replays = append(events.replays, r.replayRace(pkg).String())
		return fmt.Errorf("%d processes reported data races in %s", races, pkg)
	}
	if err != nil && len(events.failed) == 0 {
		return fmt.Errorf("go test of %s: %w", pkg, err)
	}
	return nil
}

// compile compiles the tests without linking them. Afterwards, two packages that run at once do not both compile what
// they share, and their CPU times do not depend on what Go's cache had.
func (r testRun) compile(j *job) error {
	byModule := map[string][]string{}
	for _, pattern := range r.packages.patterns() {
		byModule[moduleOf(pattern)] = append(byModule[moduleOf(pattern)], pattern)
	}
	// With -e, a broken package is left for "go test" to report. The template prints nothing.
	flags := slices.Concat([]string{"-e", "-export", "-test", `-f={{""}}`}, r.build)
	var lists []command
	for _, dir := range slices.Sorted(maps.Keys(byModule)) {
		lists = append(lists, command{env: r.env, args: goCommand("list", flags, byModule[dir]...)})
	}
	return j.exec(lists...)
}

// packageTimeout returns the time after which the tests of a package are considered hung. It grows with the size of the
// randomized tests: some packages need 20 minutes at full size.
func (r testRun) packageTimeout() time.Duration {
	const shortest, atFullSize = 20 * time.Minute, time.Hour
	timeout := shortest
	if slices.Contains(r.build, "-race") || (r.server != nil && slices.Contains(r.server.flags, "-race")) {
		timeout *= 2
	}
	for _, setting := range r.env {
		if text, isScale := strings.CutPrefix(setting, campaign.ScaleVariable+"="); isScale {
			scale, _ := campaign.ParseScale(text) // the runner has written it
			timeout = max(timeout, time.Duration(scale*float64(atFullSize)))
		}
	}
	return timeout
}

// command returns the "go test" command line for a package. Servers write their race reports to the directory
// raceReports.
func (r testRun) command(pkg, raceReports string) command {
	count := max(1, r.count)
	flags := []string{"-json", "-timeout=" + (time.Duration(count) * r.packageTimeout()).String()}
	switch {
	case r.stamp == "":
		flags = append(flags, "-count="+strconv.Itoa(count))
	case !inTree(pkg, "internal"):
		// The go command notices neither a change of the programs that these tests start, nor of a file outside their
		// module. This pattern matches no test, but it is part of the key under which the result is cached.
		flags = append(flags, "-skip="+r.stamp)
	}
	args := r.goTest(slices.Concat(flags, r.selection(pkg)), pkg)
	env := slices.Clone(r.env)
	if r.server != nil {
		env = append(env, "VERMILION_SERVER="+r.server.path, r.server.buildSetting(),
			"GORACE=atexit_sleep_ms=0 log_path="+filepath.Join(raceReports, "race"))
		if r.server.withTools {
			env = append(env, "VERMILION_TOOLS="+filepath.Dir(r.server.path))
		}
	}
	return command{env: env, args: args}
}

// printFiles prints the contents of all files in a directory and returns the number of files.
func printFiles(console *console, folder string) int {
	files, _ := filepath.Glob(filepath.Join(folder, "*"))
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			text = []byte(err.Error())
		}
		console.printf("%s\n", text)
	}
	return len(files)
}

// goTest returns the command line that tests a package. The run and its replays share it.
func (r testRun) goTest(flags []string, pkg string) []string {
	return append(goCommand("test", slices.Concat(r.build, flags), "./"+pkg), r.args...)
}

// selection returns the flags that select and schedule the tests of a package.
func (r testRun) selection(pkg string) []string {
	if only := cmp.Or(r.onlyIn[pkg], r.only); only != "" {
		return append(slices.Clone(r.flags), "-run="+only)
	}
	return r.flags
}

// replayEnv returns the environment shared by all replays of the run. As in the run itself, a test fails instead of
// being skipped if a required program is missing.
func (r testRun) replayEnv() []string {
	env := append([]string{oracletest.RequireVariable + "=1"}, r.env...)
	if r.server != nil {
		env = append(env, r.server.buildSetting())
	}
	return env
}

// replayRace returns the command that reproduces a data race in a server. It repeats the package, because a race
// report does not name the test. It also makes the server exit on the first race, so that the responsible test fails.
func (r testRun) replayRace(pkg string) command {
	return command{
		env:  append(r.replayEnv(), "GORACE=halt_on_error=1"),
		args: r.goTest(append([]string{"-count=1"}, r.selection(pkg)...), pkg),
	}
}

// replay returns the command that reruns one test, or the whole package if testName is empty.
func (r testRun) replay(pkg, testName string) command {
	flags := []string{"-count=" + strconv.Itoa(max(1, r.count))}
	if testName != "" {
		flags = append(flags, "-run", "^"+testName+"$")
	}
	return command{env: r.replayEnv(), args: r.goTest(flags, pkg)}
}
