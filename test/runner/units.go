package main

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"vermilion/internal/testutil/oracletest"
)

// hidePrograms is the setting with which tests find no program other than Go, whatever is installed.
const hidePrograms = oracletest.HideVariable + "=1"

// A unitRun runs unit tests in two phases, so that they do not wait for the installation. The first phase runs all
// tests with the other programs hidden. The second runs the few tests that asked for such a program.
type unitRun struct {
	testRun
	postponed map[string][]string // the names of those tests, by package
}

// units returns a run of the unit tests of the packages, compiled with the given build flags.
func (c campaigns) units(build []string, packages packageSet, flags ...string) *unitRun {
	r := testRun{build: build, flags: flags, env: c.env(), packages: packages.patterns()}
	return &unitRun{testRun: r, postponed: map[string][]string{}}
}

// phases returns both phases. first provides the name and the schedule, and run is testRun.run or testRun.runCached.
func (u *unitRun) phases(first phase, run func(testRun, *job) error) []phase {
	first.run = func(j *job) error {
		r := u.testRun
		r.env = append(slices.Clone(r.env), hidePrograms, oracletest.RequireVariable+"=")
		err := run(r, j)
		j.tests = slices.DeleteFunc(j.tests, u.postpone)
		return err
	}
	second := phase{
		name: first.name + ", with programs", needs: installed, after: []string{first.name},
		background: first.background, run: u.runPostponed,
	}
	return []phase{first, second}
}

// postpone records a test for the second phase if it has asked for a program, and reports whether it has.
func (u *unitRun) postpone(t testResult) bool {
	if !strings.HasPrefix(t.skipped, oracletest.MissingPrefix) {
		return false
	}
	name, _, _ := strings.Cut(t.name, "/")
	if !slices.Contains(u.postponed[t.pkg], name) {
		u.postponed[t.pkg] = append(u.postponed[t.pkg], name)
	}
	return true
}

func (u *unitRun) runPostponed(j *job) error {
	var failures []error
	for _, pkg := range slices.Sorted(maps.Keys(u.postponed)) {
		r := u.testRun
		r.packages = []string{"./" + pkg}
		r.flags = append(slices.Clone(r.flags), "-run="+exactly(u.postponed[pkg]))
		failures = append(failures, r.run(j))
	}
	return errors.Join(failures...)
}

// exactly returns a pattern for "go test" that matches only the top-level tests with these names.
func exactly(names []string) string { return "^(" + strings.Join(names, "|") + ")$" }
