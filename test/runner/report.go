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

// slowestShown is the number of slow tests that the report lists.
const slowestShown = 20

// writeReport summarizes a run and reports whether all of its jobs passed. start is the time at which the run began.
func writeReport(w io.Writer, start time.Time, jobs []*job) (passed bool) {
	writeSkipped(w, jobs)
	writeSlowest(w, jobs)
	writePhases(w, start, jobs)
	writeNotCompared(w, jobs)
	return writeFailures(w, jobs)
}

// writeSkipped lists the skipped tests, grouped by reason, so that gaps in coverage are visible.
func writeSkipped(w io.Writer, jobs []*job) {
	byReason := map[string][]string{}
	for _, j := range jobs {
		for _, t := range j.tests {
			if t.skipped != "" && !t.wasNotCompared() {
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

// writeNotCompared names, for each missing reference server, the tests that were skipped in whole or in part.
func writeNotCompared(w io.Writer, jobs []*job) {
	tests := map[string]map[string][]string{} // by reason and package
	for _, j := range jobs {
		for _, t := range j.tests {
			if !t.wasNotCompared() {
				continue
			}
			if tests[t.skipped] == nil {
				tests[t.skipped] = map[string][]string{}
			}
			name, _, _ := strings.Cut(t.name, "/")
			tests[t.skipped][t.pkg] = append(tests[t.skipped][t.pkg], name)
		}
	}
	for _, reason := range slices.Sorted(maps.Keys(tests)) {
		fmt.Fprintf(w, "\nWARNING: %s:\n", reason)
		for _, pkg := range slices.Sorted(maps.Keys(tests[reason])) {
			names := tests[reason][pkg]
			slices.Sort(names)
			fmt.Fprintf(w, "  %s: %s\n", pkg, strings.Join(slices.Compact(names), ", "))
		}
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
			if t.skipped == "" {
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
