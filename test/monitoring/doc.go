// Package monitoring tests the alert rules and the dashboard in dist/helm/vermilion/files.
//
// The files in testdata are unit tests for promtool. They check the thresholds and durations on invented series.
// TestPrometheus checks that the series are real: Prometheus scrapes a deployment of each mode while its nodes die.
// It takes about a minute, so it runs only with the flag -live, as in "test/full monitoring".
package monitoring
