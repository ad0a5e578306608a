// Command runner runs the project's tests. These scripts start it from the root of the project, and CONTRIBUTING.md
// says when to use each:
//
//	test/quick               runner quick                   the quick run
//	.ci/run                  runner quick, runner gate      the gate
//	test/all [DIR...]        runner standard [DIR...]       the standard run, or its packages in some directories
//	test/full [PART...]      runner full [PART...]          the full run, or some of its parts
//	test/repeat [REVISION]   runner repeat [REVISION]       the changed tests, many times, on a busy machine
//
// A run is a dependency graph of phases, defined in the file of its name. It continues after a failure, so that a
// single run reports all failures. The final report lists the skipped tests, the slowest tests and packages, the
// duration of each phase, and a command that reproduces each failure. The quick run and the gate also name the packages
// that have exceeded their budget of CPU time. That fails no run, because machines differ.
//
// # Two passes
//
// Servers on the real clock miss their timeouts on a busy machine. So the first pass, which keeps all cores busy, has
// only the tests that need neither that clock nor another project's program. The other tests skip themselves, through
// packages testclock and oracletest. The second pass runs them at the end, one package at a time.
//
// The quick run and the gate hide other projects' programs from both passes. The quick run has fixed lists; add to them
// only for a feature that README names. The gate has all other packages. Its second pass has the unit tests, but only a
// few tests of the black-box suites; see gate.go.
//
// # Cached results
//
// The go command reuses the result of a package whose code and input files are unchanged. Outside internal/, where
// tests start the programs and read the documentation, it does so only if no file of the checkout has changed. The
// tests under the race detector, the second pass of the standard run and all of the full run are never cached.
// "go clean -testcache" discards the results.
//
// # Sizes and seeds
//
// Only the full run obeys VERMILION_SEED and VERMILION_SCALE, and by default it picks a new seed. Its randomized tests
// have their full size in one part only; the parts race, group and compressed repeat a sample of them.
//
// The other runs cover the same cases on every machine. The exceptions are tests that need root or a feature of the
// operating system, which are reported as skipped, and loads that run for a fixed time or until their test ends.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"vermilion/internal/testutil/oracletest"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	err := errors.Join(os.Setenv(oracletest.RequireVariable, "1"), os.Setenv("GOFLAGS", goFlags()))
	if err != nil {
		return err
	}
	switch {
	case slices.Equal(args, []string{"quick"}):
		return runPlan(ctx, "the quick run", quickRun, gateBudgets)
	case slices.Equal(args, []string{"gate"}):
		return runPlan(ctx, "the gate", gateRun, gateBudgets)
	case len(args) >= 1 && args[0] == "standard":
		return runStandard(ctx, args[1:])
	case len(args) >= 1 && args[0] == "full":
		return runFull(ctx, args[1:])
	case len(args) >= 1 && args[0] == "repeat":
		return runRepeat(ctx, args[1:])
	}
	return errors.New("usage: test/quick\n       .ci/run\n       test/all [DIR...]\n       test/full [PART...]\n" +
		"       " + repeatUsage)
}

// runPlan runs the phases returned by makePhases and prints the report. limits may be nil.
func runPlan(ctx context.Context, name string, makePhases func(*project) []phase, limits *budgets) error {
	start := time.Now()
	p, err := openProject()
	if err != nil {
		return err
	}
	jobs, err := runPhases(ctx, &console{out: os.Stdout}, p.withFinalCheck(makePhases(p)))
	if err != nil {
		return err
	}
	if !writeReport(os.Stdout, start, jobs, limits) {
		return fmt.Errorf("FAILED: %s", name)
	}
	fmt.Printf("\nPASSED: %s\n", name)
	return nil
}
