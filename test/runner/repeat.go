package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
)

const repeatUsage = "test/repeat [-count N] [REVISION]"

// runRepeat repeats the tests that differ from a revision, by default HEAD.
func runRepeat(ctx context.Context, args []string) error {
	flags := flag.NewFlagSet(repeatUsage, flag.ContinueOnError)
	count := flags.Int("count", 20, "how often each test runs")
	if err := flags.Parse(args); err != nil {
		return err
	}
	if flags.NArg() > 1 || *count < 1 {
		return errors.New("usage: " + repeatUsage)
	}
	revision := cmp.Or(flags.Arg(0), "HEAD")
	changed, err := changedTests(revision)
	if err != nil {
		return err
	}
	if len(changed) == 0 {
		return fmt.Errorf("no test differs from %s; name an earlier commit, as in test/repeat HEAD~1", revision)
	}
	for _, pkg := range packagesOf(changed) {
		fmt.Println(pkg, changed[pkg])
	}
	plan := func(p *project) []phase { return repeatRun(p, changed, *count) }
	return runPlan(ctx, fmt.Sprint(*count, " runs of the changed tests"), plan, nil)
}

// repeatRun returns the phases that repeat tests, which are given by package.
func repeatRun(p *project, tests map[string][]string, count int) []phase {
	s := p.server("plain", plainBuild)
	packages := packagesOf(tests)
	setup := []phase{{name: "install", run: install}, {name: "build", run: s.build}}
	var repeats []phase
	repeat := func(name string, r testRun) {
		if len(r.packages) == 0 {
			return
		}
		r.count, r.onlyIn = count, map[string]string{}
		r.flags = []string{"-failfast"}
		for pkg, names := range tests {
			r.onlyIn[pkg] = exactly(names)
		}
		setup = thenAlone(setup, phase{name: "compile " + name, needs: built, run: r.compile})
		repeats = append(repeats, phase{name: name, needs: setupPhases, run: besideBusyLoops(r.run)})
	}
	repeat("tests", gateCampaigns.suites(s, packages.except(invariantPackages...)))
	repeat("invariants", gateCampaigns.tests(invariantsBuild, packages.within(invariantPackages...)))
	return thenAlone(setup, repeats...)
}

// besideBusyLoops returns the body of a phase that calls run while two threads for each core spin.
func besideBusyLoops(run func(*job) error) func(*job) error {
	return func(j *job) error {
		loops := 2 * runtime.NumCPU()
		defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(loops + 1))
		var done atomic.Bool
		var spinning sync.WaitGroup
		for range loops {
			spinning.Go(func() {
				for !done.Load() {
				}
			})
		}
		defer spinning.Wait()
		defer done.Store(true)
		return run(j)
	}
}
