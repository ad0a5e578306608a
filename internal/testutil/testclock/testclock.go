// Package testclock tells the tests that need the real clock from those that do not. Only tests import it.
//
// A server on the real clock has timeouts that a busy machine can reach. So the test runner takes each package twice.
// First it runs many packages at once, and their tests skip themselves when they call [Real]. At the end it runs those
// tests, one package at a time. A plain "go test" runs all tests.
//
// [Simulate] runs a test on the simulated clock, for the harnesses that simulate a network too.
package testclock

import (
	"os"
	"testing"
)

// Variable names the environment variable with which the test runner selects the tests of one clock.
const Variable = "VERMILION_CLOCK"

// The values of [Variable].
const (
	// SimulatedOnly makes [Real] skip its test.
	SimulatedOnly = "simulated"
	// RealOnly is set while the tests run that Real has skipped.
	RealOnly = "real"
)

// NeedsReal is the message with which [Real] skips a test.
const NeedsReal = "needs the real clock"

// NeedsSimulated is the message with which a harness skips a simulated test, in a process that runs only the others.
const NeedsSimulated = "needs the simulated clock"

// Real declares that a test needs the real clock. The harnesses call it before they start a server or a program, so a
// test must call it only if it waits for real timers without them. Only the test's own goroutine may call it.
func Real(tb testing.TB) {
	tb.Helper()
	if os.Getenv(Variable) == SimulatedOnly {
		tb.Skip(NeedsReal)
	}
}
