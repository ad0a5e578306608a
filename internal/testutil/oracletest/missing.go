package oracletest

import (
	"os"
	"os/exec"
	"testing"
)

// RequireVariable names the environment variable that turns a missing program from a skip into a failure. test/all and
// test/full set it after they have installed everything. CI=true is unsuitable, because CI services also set it for a
// plain "go test".
const RequireVariable = "VERMILION_REQUIRE_PROGRAMS"

// Missing ends a test that needs a program or file that this machine does not have. The message must name it. The
// test is skipped, or fails if [RequireVariable] is set.
func Missing(tb testing.TB, format string, args ...any) {
	tb.Helper()
	if os.Getenv(RequireVariable) != "" {
		tb.Fatalf(format, args...)
	}
	tb.Skipf(format, args...)
}

// Program returns the path of a program in PATH, or ends the test as [Missing] does.
func Program(tb testing.TB, name string) string {
	tb.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		Missing(tb, "%s is not installed", name)
	}
	return path
}
