// Command runner runs the project's tests. The scripts test/quick, test/all and test/full start it from the root of the
// project; CONTRIBUTING.md describes the three runs.
//
//	runner quick             the quick run
//	runner standard          the standard run
//	runner full [PART...]    the full run, or some of its parts
//
// A run is a dependency graph of phases, defined in quick.go, standard.go and full.go. Each phase starts when its
// predecessors have ended, so suites that mostly wait for timeouts overlap with CPU-bound phases. The run continues
// after a failure, so that a single run reports all failures. The final report lists the skipped tests, the slowest
// tests, the duration of each phase, the comparisons that could not be made, and a command that reproduces each
// failure.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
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
	case len(args) == 1 && args[0] == "quick":
		return runQuick(ctx)
	case len(args) == 1 && args[0] == "standard":
		return runPlan(ctx, "the standard run", standardRun)
	case len(args) >= 1 && args[0] == "full":
		return runFull(ctx, args[1:])
	}
	return errors.New("usage: test/quick\n       test/all\n       test/full [PART...]")
}

// runPlan runs the phases returned by makePhases and prints the report.
func runPlan(ctx context.Context, name string, makePhases func(*project) []phase) error {
	start := time.Now()
	p, err := openProject()
	if err != nil {
		return err
	}
	defer p.close()
	jobs, err := runPhases(ctx, &console{out: os.Stdout}, p.withFinalCheck(makePhases(p)))
	if err != nil {
		return err
	}
	if !writeReport(os.Stdout, start, jobs) {
		return fmt.Errorf("FAILED: %s", name)
	}
	fmt.Printf("\nPASSED: %s\n", name)
	return nil
}
