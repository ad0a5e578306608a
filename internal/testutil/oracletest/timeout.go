package oracletest

import (
	"os"
	"slices"
	"strings"
	"time"
)

// UsesRaceDetector reports whether the server under test is built with the race detector.
func UsesRaceDetector() bool {
	return slices.Contains(strings.Fields(os.Getenv("VERMILION_BUILD")), "-race")
}

// HangTimeout returns how long a test waits before it considers the server hung. A healthy server needs far less.
func HangTimeout() time.Duration {
	if UsesRaceDetector() { // it makes bulk commands more than ten times slower
		return 10 * time.Minute
	}
	return time.Minute
}
