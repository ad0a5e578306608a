// Command runner runs the project's tests. It is started by the scripts test/all and test/full, from the root of the
// project; CONTRIBUTING.md describes both runs.
//
//	runner standard          the standard run
//	runner full [PART...]    the full run, or some of its parts
//
// A run is a graph of phases (standard.go, full.go). Each phase starts when its predecessors have ended, so suites
// that mostly wait for timeouts overlap with phases that compile or compute. A failure does not end the run: one run
// shows everything. The report at the end has the skipped tests, the slowest tests, the time of each phase, and a
// command that replays each failure.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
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
	os.Setenv("CGO_ENABLED", "0")
	os.Setenv(oracletest.RequireVariable, "1")
	// Profile-guided optimization would compile everything a second time, and "go test" would repeat vet for each
	// build. Both have phases of their own.
	os.Setenv("GOFLAGS", strings.TrimSpace(os.Getenv("GOFLAGS")+" -pgo=off -vet=off"))
	switch {
	case len(args) == 1 && args[0] == "standard":
		return runPlan(ctx, "the standard run", standardRun)
	case len(args) >= 1 && args[0] == "full":
		return runFull(ctx, args[1:])
	}
	return errors.New("usage: test/all\n       test/full [PART...]")
}

// runPlan runs the phases that plan returns and prints the report.
func runPlan(ctx context.Context, name string, plan func(*project) []phase) error {
	start := time.Now()
	p, err := openProject()
	if err != nil {
		return err
	}
	defer p.close()
	jobs, err := runPhases(ctx, &console{out: os.Stdout}, p.withFinalCheck(plan(p)))
	if err != nil {
		return err
	}
	if !writeReport(os.Stdout, start, jobs) {
		return fmt.Errorf("FAILED: %s", name)
	}
	fmt.Printf("\nPASSED: %s\n", name)
	return nil
}
