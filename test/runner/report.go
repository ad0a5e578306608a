package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

// slowestShown is the number of tests, and of packages, that the report lists as the slowest.
const slowestShown = 20

// writeReport summarizes a run and reports whether all of its jobs passed. start is the time at which the run began.
// limits may be nil.
func writeReport(w io.Writer, start time.Time, jobs []*job, limits *budgets) (passed bool) {
	writeSkipped(w, jobs)
	writeSlowest(w, jobs)
	writeCPUTimes(w, jobs, limits)
	writePhases(w, start, jobs)
	writeTotals(w, jobs)
	return writeFailures(w, jobs)
}

// writeTotals counts the top-level tests.
func writeTotals(w io.Writer, jobs []*job) {
	var passed, failed, skipped int
	for _, j := range jobs {
		for _, t := range j.tests {
			switch {
			case t.isSubtest():
			case t.failed:
				failed++
			case t.skipped != "":
				skipped++
			default:
				passed++
			}
		}
	}
	fmt.Fprintf(w, "\n%d passed, %d failed, %d skipped\n", passed, failed, skipped)
}

// writeSkipped lists the skipped tests, grouped by reason, so that gaps in coverage are visible.
func writeSkipped(w io.Writer, jobs []*job) {
	byReason := map[string][]string{}
	for _, j := range jobs {
		for _, t := range j.tests {
			if t.skipped != "" {
				reason := j.name + ": " + t.skipped
				byReason[reason] = append(byReason[reason], t.pkg+" "+t.name)
			}
		}
	}
	if len(byReason) > 0 {
		fmt.Fprintln(w, "\nSkipped tests:")
	}
	for _, reason := range slices.Sorted(maps.Keys(byReason)) {
		tests := byReason[reason]
		fmt.Fprintf(w, "  %s: %s", reason, slices.Min(tests))
		if len(tests) > 1 {
			fmt.Fprintf(w, " and %d more", len(tests)-1)
		}
		fmt.Fprintln(w)
	}
}

func writeSlowest(w io.Writer, jobs []*job) {
	type row struct {
		testResult
		phase string
	}
	var rows []row
	for _, j := range jobs {
		for _, t := range j.tests {
			if t.skipped == "" && !t.isSubtest() {
				rows = append(rows, row{t, j.name})
			}
		}
	}
	if len(rows) == 0 {
		return
	}
	slices.SortStableFunc(rows, func(a, b row) int { return cmp.Compare(b.elapsed, a.elapsed) })
	slowest := rows[:min(len(rows), slowestShown)]
	fmt.Fprintf(w, "\nThe %d slowest of %d tests:\n", len(slowest), len(rows))
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	for _, r := range slowest {
		fmt.Fprintf(table, "  %5.1f s\t%s\t%s\t%s\n", r.elapsed.Seconds(), r.pkg, r.name, r.phase)
	}
	table.Flush()
}

// writeCPUTimes lists the packages that have taken the most CPU time in all phases, and those over their budget.
func writeCPUTimes(w io.Writer, jobs []*job, limits *budgets) {
	cpu := map[string]time.Duration{}
	for _, j := range jobs {
		for pkg, used := range j.packageCPU {
			cpu[pkg] += used
		}
	}
	if len(cpu) == 0 {
		return
	}
	packages := packagesOf(cpu)
	slices.SortStableFunc(packages, func(a, b string) int { return cmp.Compare(cpu[b], cpu[a]) })
	fmt.Fprintf(w, "\nThe most CPU time, of %d packages:\n", len(packages))
	for _, pkg := range packages[:min(len(packages), slowestShown)] {
		fmt.Fprintf(w, "  %5.1f s  %s\n", cpu[pkg].Seconds(), pkg)
	}
	if limits == nil {
		return
	}
	over := slices.DeleteFunc(packages, func(pkg string) bool { return cpu[pkg] <= limits.of(pkg) })
	if len(over) > 0 {
		fmt.Fprintln(w, "\nWARNING: over their budget of CPU time, which test/runner/budget.go sets:")
	}
	for _, pkg := range over {
		fmt.Fprintf(w, "  %s: %.0f s instead of %.0f\n", pkg, cpu[pkg].Seconds(), limits.of(pkg).Seconds())
	}
}

func writePhases(w io.Writer, start time.Time, jobs []*job) {
	fmt.Fprintln(w, "\nPhases (seconds):")
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "  phase\tstart\t time\t  CPU\tresult")
	const row = "  %s\t%5.0f\t%5.0f\t%5.0f\t%s\n"
	var elapsed, cpu time.Duration
	for _, j := range jobs {
		result := "ok"
		if j.err != nil {
			result = "FAILED"
		}
		took := j.end.Sub(j.start)
		fmt.Fprintf(table, row, j.name, j.start.Sub(start).Seconds(), took.Seconds(), j.cpu.Seconds(), result)
		elapsed = max(elapsed, j.end.Sub(start))
		cpu += j.cpu
	}
	fmt.Fprintf(table, "  total\t\t%5.0f\t%5.0f\n", elapsed.Seconds(), cpu.Seconds())
	table.Flush()
}

// writeFailures lists the failed jobs and the commands that reproduce them. It returns true if no job failed.
func writeFailures(w io.Writer, jobs []*job) (passed bool) {
	passed = true
	for _, j := range jobs {
		if j.err == nil {
			continue
		}
		passed = false
		fmt.Fprintf(w, "\nFAIL\t%s: %v\n", j.name, j.err)
		if len(j.replays) > 0 {
			fmt.Fprintf(w, "Replay with:\n  %s\n", strings.Join(j.replays, "\n  "))
		}
	}
	return passed
}
