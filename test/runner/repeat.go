package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"runtime"
	"slices"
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

// repeatRun returns the phases that repeat tests, which are given by package. They run as in the standard run, but
// with the campaigns of the gate.
func repeatRun(p *project, tests map[string][]string, count int) []phase {
	s := p.server("plain", plainBuild)
	onlyIn := map[string]string{}
	for pkg, names := range tests {
		onlyIn[pkg] = exactly(names)
	}
	sets := narrow(p.allPackages(gateCampaigns, s), func(pkg string) bool { return onlyIn[pkg] != "" })
	for _, set := range sets {
		set.count, set.onlyIn, set.stamp = count, onlyIn, ""
		set.flags = append(set.flags, "-failfast")
	}
	setup := []phase{{name: "install", run: install}, {name: "build", run: s.build}}
	phases := inTwoPasses(setup, sets)
	var hasRun atomic.Bool
	for i, pass := range phases {
		if !slices.Contains(pass.needs, compiled[0]) {
			continue
		}
		phases[i].run = func(j *job) error {
			err := withBusyLoops(func() error { return pass.run(j) })
			if slices.ContainsFunc(j.tests, func(t testResult) bool { return t.skipped == "" }) {
				hasRun.Store(true)
			}
			return err
		}
	}
	return thenAlone(phases, phase{name: "a test has run", run: func(*job) error {
		if !hasRun.Load() {
			return errors.New("all changed tests were skipped, or belong to the full run")
		}
		return nil
	}})
}

// spinning lets one phase at a time have busy loops.
var spinning sync.Mutex

// withBusyLoops calls run while two threads for each core spin.
func withBusyLoops(run func() error) error {
	spinning.Lock()
	defer spinning.Unlock()
	loops := 2 * runtime.NumCPU()
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(loops + 1))
	var done atomic.Bool
	var threads sync.WaitGroup
	for range loops {
		threads.Go(func() {
			for !done.Load() {
			}
		})
	}
	defer threads.Wait()
	defer done.Store(true)
	return run()
}
