package oracletest

import (
	"os"
	"os/exec"
	"testing"
)

// RequireVariable names the environment variable that makes a test fail, instead of being skipped, if a program that it
// needs is missing. The scripts test/all and test/full set it after they have installed everything. The conventional
// CI=true cannot serve this purpose, because CI services set it even for a plain "go test", when the programs are not
// installed.
const RequireVariable = "VERMILION_REQUIRE_PROGRAMS"

// Missing ends a test that needs a program or file that this machine does not have. The message must name what is
// missing. The test is skipped, or fails if [RequireVariable] is set.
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
