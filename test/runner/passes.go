package main

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"

	"vermilion/internal/testutil/oracletest"
	"vermilion/internal/testutil/testclock"
)

// Settings of the environment that select tests.
const (
	// hidePrograms makes tests find no program other than Go, whatever is installed.
	hidePrograms  = oracletest.HideVariable + "=1"
	simulatedOnly = testclock.Variable + "=" + testclock.SimulatedOnly
	realOnly      = testclock.Variable + "=" + testclock.RealOnly
)

// leftToAll is the reason that the report gives for the tests that only the standard run has.
const leftToAll = "left to ./test/all"

// The phases that others depend on.
var (
	installed   = []string{"install"}
	built       = []string{"build"}
	compiled    = []string{"compile"}
	setupPhases = slices.Concat(installed, built)
)

// cores is the semaphore of all first passes.
var cores = make(chan struct{}, runtime.NumCPU())

// A testSet runs the tests of some packages in two passes. The first keeps all cores busy, so its tests skip themselves
// if they need the real clock or another project's program. The second runs those tests, one package at a time.
type testSet struct {
	name string
	testRun
	// onlyGo, if not nil, hides other projects' programs from the second pass too, and selects the tests of that pass.
	onlyGo func(pkg, test string) bool

	postponed map[string][]string // the tests for the second pass, by package
	first     []testResult        // all results of the first pass
}

// narrow returns the sets with only the packages that keep accepts, and without the sets that are then empty.
func narrow(sets []*testSet, keep func(pkg string) bool) []*testSet {
	return slices.DeleteFunc(sets, func(s *testSet) bool {
		s.packages = slices.DeleteFunc(slices.Clone(s.packages), func(pkg string) bool { return !keep(pkg) })
		return len(s.packages) == 0
	})
}

// inTwoPasses returns the phases of a run. setup must have the phases "build" and, unless the sets need only Go,
// "install". beside runs together with the first passes.
func inTwoPasses(setup []phase, sets []*testSet, beside ...phase) []phase {
	compile := phase{name: "compile", needs: built, run: func(j *job) error {
		var failures []error
		for _, s := range sets {
			failures = append(failures, s.compile(j))
		}
		return errors.Join(failures...)
	}}
	phases := slices.Concat(setup, []phase{compile}, beside)
	var last []phase
	for _, s := range sets {
		phases = append(phases, phase{name: s.name, needs: compiled, run: s.firstPass})
		second := phase{name: s.name + ", real clock", needs: compiled, run: s.secondPass}
		if s.onlyGo == nil {
			second.needs = slices.Concat(compiled, installed)
		}
		last = append(last, second)
	}
	return thenAlone(phases, last...)
}

func (s *testSet) firstPass(j *job) error {
	r := s.testRun
	r.env = append(slices.Clone(r.env), hidePrograms, simulatedOnly)
	r.slots = cores
	err := r.run(j)

	s.postponed, s.first = map[string][]string{}, j.tests
	var results []testResult
	for _, t := range j.tests {
		top, _, _ := strings.Cut(t.name, "/")
		switch {
		case !isPostponed(t.skipped):
			results = append(results, t)
		case s.onlyGo != nil && (t.lacksProgram() || !s.onlyGo(t.pkg, top)):
			t.skipped = leftToAll
			results = append(results, t)
		case !slices.Contains(s.postponed[t.pkg], top):
			s.postponed[t.pkg] = append(s.postponed[t.pkg], top)
		}
	}
	j.tests = results
	return err
}

func (s *testSet) secondPass(j *job) error {
	if len(s.postponed) == 0 {
		return nil
	}
	r := s.testRun
	r.env = append(slices.Clone(r.env), realOnly)
	if s.onlyGo != nil {
		r.env = append(r.env, hidePrograms)
	} else {
		r.stamp = "" // the go command does not notice when another project's program changes
	}
	r.flags = append(slices.Clone(r.flags), fmt.Sprint("-parallel=", 2*runtime.NumCPU())) // these tests mostly wait
	r.packages = packagesOf(s.postponed)
	r.onlyIn = map[string]string{}
	for pkg, names := range s.postponed {
		r.onlyIn[pkg] = exactly(names)
	}
	failures := []error{r.run(j)}

	var results []testResult
	for _, t := range j.tests {
		switch {
		case t.skipped == testclock.NeedsSimulated && s.hasRun(t, j.tests):
			continue
		case t.skipped == testclock.NeedsSimulated:
			err := fmt.Errorf("%s in %s needs both clocks, so it has not run in full", t.name, t.pkg)
			failures = append(failures, err)
		case t.lacksProgram():
			t.skipped = leftToAll
		}
		results = append(results, t)
	}
	j.tests = results
	return errors.Join(failures...)
}

// hasRun reports whether nothing is lost because the second pass has skipped a simulated test: the first pass has run
// it, and the second has reached those of its subtests that the first has left.
func (s *testSet) hasRun(simulated testResult, second []testResult) bool {
	found := false
	for _, t := range s.first {
		isSame := func(other testResult) bool { return other.pkg == t.pkg && other.name == t.name }
		isInside := t.pkg == simulated.pkg && inTree(t.name, simulated.name)
		if isSame(simulated) {
			found = t.skipped == ""
		} else if isInside && isPostponed(t.skipped) && !slices.ContainsFunc(second, isSame) {
			return false
		}
	}
	return found
}

// isPostponed reports whether a test that the first pass has skipped for this reason belongs to the second.
func isPostponed(reason string) bool {
	return reason == testclock.NeedsReal || strings.HasPrefix(reason, oracletest.MissingPrefix)
}

func (t testResult) lacksProgram() bool {
	return strings.HasPrefix(t.skipped, oracletest.MissingPrefix)
}

// exactly returns a pattern for "go test" that matches only the top-level tests with these names. It does not depend on
// their order, because it is part of the key of a cached result.
func exactly(names []string) string {
	return "^(" + strings.Join(slices.Sorted(slices.Values(names)), "|") + ")$"
}
